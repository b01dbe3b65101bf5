# The states of units, as templates/cluster/unit-state.sh and facts.sh print them.
. "$(dirname "$0")/lib.sh"

templates=$tests/../templates
mkdir bin
printf '#!/bin/sh\ncase $* in *ActiveState*) cat shown ;; esac\n' >bin/systemctl
chmod +x bin/systemctl
read -r up _ </proc/uptime
echo "$up 0" >uptime # this clock stands still
sed 's#/proc/uptime#uptime#' "$templates/lib/processes.sh" "$templates/run/facts.sh" >facts.sh
sed 's#/proc/uptime#uptime#' "$templates/cluster/unit-state.sh" >unit-state.sh

# shows STATE JOB RESTARTS SECONDS: since the kubelet became active.
shows() {
	printf 'NRestarts=%s\nId=kubelet.service\nActiveState=%s\nJob=%s\nActiveEnterTimestampMonotonic=%s000000\n' \
		"$3" "$1" "$2" $((${up%.*} - $4)) >shown
}
prints() { PATH=$work/bin:$PATH unit=kubelet sh "$1" >out 2>errors; grep -qx "$2" out || die "$1 lacks $2: $(cat shown out errors)"; }
both() { prints unit-state.sh "kubelet_active=$1" && prints facts.sh "kubelet_active=$1"; }

shows active '' 0 0 && both active
shows inactive '' 0 60 && both inactive
shows inactive 117 0 60 && both activating # as at boot
shows active '' 4 60 && both active
prints facts.sh kubelet_restarted=yes
prints facts.sh 'booted_s=[0-9][0-9]*'
shows active '' 4 -900 && both active # with lxcfs, the two clocks differ
shows active '' 4 1 && prints unit-state.sh kubelet_active=activating
