# Prints who holds the lock of this node, or nothing if it is free.
[ -e /run/hactl.lock ] || exit 0
flock -n /run/hactl.lock true || head -c 500 /run/hactl.holder
