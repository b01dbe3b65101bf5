# Restores the node now instead of waiting for the timer.
[ ! -f /run/hactl-drill/undo ] || sh /run/hactl-drill/undo || exit 1
[ ! -e /run/hactl-drill ] || { echo "/run/hactl-drill still exists" >&2; exit 1; }
! systemctl -q is-active hactl-drill.timer || { echo "the timer hactl-drill is still running" >&2; exit 1; }
