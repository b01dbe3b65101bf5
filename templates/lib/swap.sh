# shellcheck shell=sh disable=SC2154
# Swaps files of the control plane in one stop, waits until it works, and otherwise restores the node. Comes after render.sh.
# In: state (a directory), limit (seconds for each pod), and in $state/restarts: the pods, and 'kubelet'.
# $state has the earlier files (see files.sh), and $state/trying exists until the node works. It is empty until the
# way back begins.
# Prints the cause last. Exit status: 2 nothing was changed, 3 the node was restored, 4 it does not work even so.
# shellcheck disable=SC2086,SC2046 # lists and plain words
new=$state/new kept=$state
# No etcd starts with this line: not from a new patch, and not from its earlier manifest.
one_time="^ *- [\"']?--force-new-cluster(=[1tT][a-zA-Z]*)?[\"']? *(#.*)?\$"

# ---- files

# place NAME MASK FILE: a file that exists keeps its owner, and of its mode what MASK has.
place() {
	[ ! -e "$3" ] || { chown --reference="$3" "$new/$1" && chmod "$(printf %o $((0$(stat -Lc %a "$3") & $2)))" "$new/$1"; } || return
	file_swap "$new/$1" "$3"
}

place_manifests() {
	for name; do
		! grep -qE -e "$one_time" "$new/manifests/$name.yaml" || { echo "a patch gives etcd --force-new-cluster, which splits the cluster" >&2 && return 1; }
		file_swap "$new/manifests/$name.yaml" "$manifests/$name.yaml" || return
	done
}

# ---- processes

# option POD NAME DEFAULT
option() { sed -n "s/^ *- [\"']\{0,1\}--$2=\([^\"' ]*\).*/\1/p" "$manifests/$1.yaml" | tail -n 1 | grep . || echo "$3"; }
setting() { sed -n "s/^$1: *\"\{0,1\}\([^\" ]*\).*/\1/p" "$kubelet_file" | grep . || echo "$2"; }
# A server at :: also answers IPv4, and the node may have no ::1.
url() { case $2 in 0.0.0.0 | ::) echo "$1://127.0.0.1:$3" ;; *:*) echo "$1://[$2]:$3" ;; *) echo "$1://$2:$3" ;; esac; }
ask() { curl -q -gsk --noproxy '*' --max-time 3 -o /dev/null -w '%{http_code}' "$1"; }

# Asks as the kubelet's probes do. If the API server refuses them, the kubelet ends it again and again.
answers() {
	command -v curl >/dev/null || return 0
	case $1 in
	kubelet) [ "$(setting healthzPort 10248)" != 0 ] || return 0
		at=$(url http "$(setting healthzBindAddress 127.0.0.1)" "$(setting healthzPort 10248)")/healthz ;;
	etcd) at=$(option etcd listen-metrics-urls http://127.0.0.1:2381) && at=${at%%,*}/health ;;
	kube-apiserver) at=$(url https "$(option "$1" advertise-address 127.0.0.1)" "$(option "$1" secure-port 6443)")/readyz ;;
	kube-scheduler) at=$(url https "$(option "$1" bind-address 127.0.0.1)" "$(option "$1" secure-port 10259)")/healthz ;;
	*) at=$(url https "$(option "$1" bind-address 127.0.0.1)" "$(option "$1" secure-port 10257)")/healthz ;;
	esac
	answer=$(ask "$at")
	case $answer in 200) ;; 40[13]) [ "$1" != kubelet ] && ! grep -q 'path: /\(readyz\|healthz\)' "$manifests/$1.yaml" ;; *) false ;; esac
}

pids() { if [ "$1" = kubelet ]; then systemctl show -p MainPID --value kubelet | grep -vx 0; else pod_pids "$1"; fi; }
# Prints the logs of the containers that have started since the restart, the newest last.
logs() { find "$(setting podLogsDir /var/log/pods)"/kube-system_"$1"-*/"$1" -name '*.log' -newer "$state/started" -printf '%T@ %p\n' 2>/dev/null | sort -n | cut -d ' ' -f 2-; }
wake() { woken=yes; start_etcd_alone || restart_kubelet; }
keeps_ending() {
	if [ "$1" = kubelet ]; then
		systemctl show -p SubState --value kubelet | grep -qE 'auto-restart|failed' && { [ "$woken" ] || { wake; false; }; }
	else
		[ "$woken" ] && [ -z "$now" ] && [ "$(logs "$1")" ] && [ $((ended += 1)) -ge 20 ]
	fi
}
last_error() {
	if [ "$1" = kubelet ]; then journalctl -u kubelet -o cat -n 100; else logs "$1" | tail -n 2 | xargs -r tail -qn 400 | cut -d ' ' -f 4-; fi |
		sed -n 's/^\([Ee]rror: \|flag provided\|invalid value\|panic: \)/&/p; s/.*"command failed" err="\(.*\)"$/\1/p; s/^F[0-9]\{4\} [^]]*] //p
			s/.*\("Failed to [^"]*"\) err="\(.*\)"$/\2/p; s/.*"level":"\(fatal\|panic\)".*"msg"://p' | tail -n 1 | sed 's/\\"/"/g' | cut -c 1-400
}

# await NAME [TIMES]: until the same process has answered so often; by default, for 3 s. Sets cause otherwise. What has
# ended gets one more start, without a back-off: a pod may only have waited for etcd, and a kubelet can panic by chance
# while cAdvisor starts.
await() {
	calm=0 ended=0 last='' answer='' since=$(date +%s) woken=
	while now=$(pids "$1"); [ $(($(date +%s) - since)) -lt "$limit" ]; do
		if [ "$now" ] && [ "$now" = "$last" ] && answers "$1"; then calm=$((calm + 1)); else calm=0; fi
		[ $calm -lt "${2:-6}" ] || { touch "$state/answered.$1"; return 0; }
		! keeps_ending "$1" || break
		[ "$now$woken" ] || [ $(($(date +%s) - since)) -lt 8 ] || wake
		last=$now
		sleep 0.5
	done
	cause=$(last_error "$1")
	case $answer in 40[13]) cause="it refuses the kubelet's probes with status $answer" ;; esac
	cause="$1 does not come back: ${cause:-it was not healthy after $limit s}"
	return 1
}
all_pids() { for name; do pids "$name"; done; }
all_answer() { for name; do answers "$name" || return; done; }
# await_all NAME...: they spend their 3 s together, unless one falters.
await_all() {
	for name; do await "$name" 1 || return; done
	running=$(all_pids "$@")
	for _ in 1 2 3 4 5; do
		sleep 0.5
		all_answer "$@" || running=none
	done
	[ "$running" = "$(all_pids "$@")" ] || for name; do await "$name" || return; done
}

# Prints what restarts, of these. The API server goes first: etcd waits up to 7 s for its clients when it stops.
among() { for name; do ! grep -qx "$name" "$state/restarts" || echo "$name"; done; }
await_restarts() { await_all $(among kubelet etcd kube-apiserver kube-controller-manager kube-scheduler); }
stop_pods() {
	pods=$(among kube-apiserver etcd kube-controller-manager kube-scheduler)
	[ -z "$pods" ] || systemctl stop kubelet
	for name in $pods; do pod_end TERM "$name"; done
}
start() {
	touch "$state/started"
	[ ! -d "$kept/placed${timers%/*}" ] || systemctl daemon-reload
	[ ! -s "$state/restarts" ] || start_etcd_alone || restart_kubelet
	await_restarts
}

# Prints the pods of the control plane that the running kubelet has refused.
refused() {
	journalctl -q -b -o cat _PID="$(pids kubelet)" | grep -E 'Failed to admit pod|Pod admission denied' |
		sed -En 's#.*pod="kube-system/(etcd|kube-apiserver|kube-controller-manager|kube-scheduler)-.*#\1#p' | sort -u
}
# A kubelet that starts may judge pods by the room that its Node had with the other settings. It ends those that do not fit,
# and admits them only at its next start.
readmit() {
	[ "$(among kubelet)" ] && names=$(refused) && [ "$names" ] || return 0
	restart_kubelet
	await kubelet || return
	[ -z "$(refused)" ] || { cause="the kubelet refuses the pods of the control plane" && return 1; }
	for name in $names; do await "$name" || return; done
}

# ---- all of it

before_undo() { :; } # a later script may define its own
undo() {
	echo undo >"$state/trying"
	before_undo
	stop_pods
	lost=$(files_restore)
	[ -z "$(among etcd)" ] || ! grep -qE -e "$one_time" "$manifests/etcd.yaml" || sed -Ei "/$one_time/d" "$manifests/etcd.yaml"
	start && readmit || return
	[ -z "$lost" ] || { cause="cannot restore $lost" && return 1; }
	rm -f "$state/trying"
}
go_back() {
	undo || { echo "$cause" && exit 4; }
	exit 0
}
give_up() {
	first=$cause
	undo && status=3 || status=4
	echo "$first"
	exit $status
}

# swap COMMAND...: it changes the files while the pods are down.
swap() {
	stop_pods
	if "$@" 2>"$state/errors"; then start && rm "$state/trying" && exit 0; else cause=$(tail -n 1 "$state/errors"); fi
	give_up
}
