# shellcheck shell=sh disable=SC2154
# Prints the state of a unit as facts.sh does. In: unit. Changes nothing.
systemctl show -p ActiveState,Job,NRestarts,ActiveEnterTimestampMonotonic "$unit" 2>/dev/null | {
	state='' job='' restarts=0 since=0
	while IFS='=' read -r key value; do
		case $key in
		ActiveState) state=$value ;;
		Job) job=$value ;;
		NRestarts) restarts=$value ;;
		ActiveEnterTimestampMonotonic) since=$value ;;
		esac
	done
	read -r up _ </proc/uptime
	# A kubelet that keeps crashing is active for a moment each time.
	case $unit,$state,$restarts,$((${up%.*} - since / 1000000)) in kubelet,active,[1-9]*,[012]) state=activating ;; esac
	case $state,$job in inactive,[1-9]* | failed,[1-9]*) state=activating ;; esac
	echo "${unit}_active=$state"
}
