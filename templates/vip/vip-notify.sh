
# keepalived runs vip.notify through this script. Calls wait for each other, and one for a state that the node
# has left meanwhile does nothing, so that it cannot undo a later one.
notify={{program}}
if [ "${1:-}" = INSTANCE ]; then
	exec 9>/run/hactl-vip.notify-lock
	flock 9
	if has_vip; then holds=MASTER; else holds=; fi
	case $3 in
	MASTER) [ "$holds" ] || exit 0 ;;
	*) [ ! "$holds" ] || exit 0 ;;
	esac
	timeout -k 5 60 $notify "$@" 9>&-
	exit
fi
