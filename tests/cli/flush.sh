# A script flushes a file or a directory with 'sync -d', and a whole tree with 'sync -f'. Without an option, the sync of uutils
# flushes every file system, and so hangs on a dead NFS mount.
. "$(dirname "$0")/lib.sh"

cd "$tests/.." || exit
status=0
grep -rnE '(^|[&|;{("]|then|do|else)[[:space:]]*sync($|[;)]| [^-a-z]| -[^df])' templates pkg cmd --include='*.sh' --include='*.c' \
	>"$work/found" || status=$?
[ $status = 1 ] || die "use 'sync -d FILE' or 'sync -f TREE': $(cat "$work/found")"
