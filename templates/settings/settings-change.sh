# shellcheck shell=sh disable=SC2154
# Changes a node's settings, restarts what uses them, and waits until that works. Otherwise, it restores the node.
# In: how (change; undo: the last one), written (pods whose manifests change), certs (kubeadm's names), kubeconfigs and
# server (their new URL), restarts (pods and 'kubelet'), limit (seconds for each), place_files (a function), keeps (yes:
# a lasting copy of the manifests), and in $state/new: kubeadm.yaml, and the files of that function.
# $state has the earlier files (see lib/files.sh), and $state/trying exists until the node works.
# Prints the cause last. Exit status: 2 nothing was changed, 3 the node was restored, 4 it does not work even so.
# shellcheck disable=SC2086,SC2317,SC2329 # lists and plain words; called by name
new=$state/new kept=$state
# No etcd starts with this line: not from a new patch, and not from its earlier manifest.
one_time="^ *- [\"']?--force-new-cluster(=[1tT][a-zA-Z]*)?[\"']? *(#.*)?\$"

# ---- files

# place NAME MASK FILE: a file that exists keeps its owner, and of its mode what MASK has.
place() {
	[ ! -e "$3" ] || { chown --reference="$3" "$new/$1" && chmod "$(printf %o $((0$(stat -Lc %a "$3") & $2)))" "$new/$1"; } || return
	file_swap "$new/$1" "$3"
}

# The key goes first: as long as the certificate is the earlier one, the next run signs again.
sign() {
	case $1 in etcd-*) from=$etcd_pki to=$new/pki/etcd name=${1#etcd-} ;; *) from=$pki to=$new/pki name=$1 ;; esac
	mkdir -p "$to" && cp "$from/ca.crt" "$from/ca.key" "$to" && kubeadm_into "$new/pki" "$pki" certs "$1" --config "$new/kubeadm.yaml" &&
		{ [ "$1" != apiserver ] || add_bridge "$to/$name.crt"; } && file_swap "$to/$name.key" "$from/$name.key" && file_swap "$to/$name.crt" "$from/$name.crt"
}

change_files() {
	place_files || return
	for name in $certs; do sign "$name" || return; done
	for name in $kubeconfigs; do
		sed "s#^\( *server: \).*#\1$server#" "/etc/kubernetes/$name" >"$new/$name" && file_swap "$new/$name" "/etc/kubernetes/$name" || return
	done
	[ -z "$written" ] || render "$new/kubeadm.yaml" "$new/manifests" || return
	for name in $written; do
		! grep -qE -e "$one_time" "$new/manifests/$name.yaml" || { echo "a patch gives etcd --force-new-cluster, which splits the cluster" >&2 && return 1; }
		file_swap "$new/manifests/$name.yaml" "$manifests/$name.yaml" || return
	done
}

# ---- copies from an earlier run

# witnesses COMMAND...: calls it with files that an upgrade, a renewal or a rotation replaces, but no change of settings.
witnesses() { "$@" "$pki/ca.crt" "$pki/sa.pub" "$pki/apiserver-kubelet-client.crt" "$pki/front-proxy-client.crt" 2>/dev/null; }
image() { grep -hsom 1 'image: [^ ]*' "$@"; }
era() {
	witnesses sha256sum
	stat -Lc %s:%Y "$(command -v kubelet)" 2>/dev/null
	for pod in etcd kube-apiserver kube-controller-manager kube-scheduler; do image "$manifests/$pod.yaml" || :; done
}
note_era() { era | file_stage "$kept/era" && file_commit "$kept/era"; }

# Earlier releases of hactl recorded neither the era nor what they placed. Prints the signs of later work.
later_work() {
	begun=$(find "$kept/before" "$kept/absent" -type f -printf '%C@\n' | sort -n | head -n 1)
	{ witnesses stat -Lc %.9Y; stat -Lc %.9Z "$(command -v kubelet)"; } | awk -v begun="$begun" '$1 > begun'
	placed=$(find "$state/started" -newer "$state/trying" -printf %T@ | grep .) || placed=$(($(stat -c %Y "$state/trying") + 300))
	files_kept | while IFS= read -r file; do
		if grep -q '^ *client-certificate' "$kept/before$file"; then
			[ "$(grep -v '^ *server: ' "$file")" = "$(grep -v '^ *server: ' "$kept/before$file")" ] || echo "$file"
		else
			[ ! -e "$kept/before$file" ] || [ "$(image "$file")" = "$(image "$kept/before$file")" ] || echo "$file"
			find "$file" -newermt "@$placed"
		fi
	done
} 2>/dev/null
# A certificate does not show whether that change has signed it, so the present ones stay.
adopt_copies() {
	[ -e "$state/trying" ] && [ -z "$(later_work)" ] || return
	for pair in "$pki/apiserver" "$etcd_pki/server" "$etcd_pki/peer"; do
		rm -f "$kept/before$(readlink -m "$pair.crt")" "$kept/before$(readlink -m "$pair.key")"
	done
	files_claim && note_era
}
is_same_era() { if [ -e "$kept/era" ]; then [ "$(era)" = "$(cat "$kept/era")" ]; else adopt_copies; fi; }

# An interrupted change keeps all its copies or none, because the files depend on each other. Its restarts are still due.
begin() {
	[ -e "$state/trying" ] || rm -f "$state/restarts"
	if [ ! -e "$state/trying" ] || ! is_same_era || [ "$(files_foreign)" ]; then
		echo none >"$kept/era" && files_forget && note_era || return
	fi
	for name in $restarts; do echo "$name"; done >>"$state/restarts" && : >"$state/trying" && sync -d "$state/restarts" "$state/trying"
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

# await NAME: until the same process has answered for 3 s. Sets cause otherwise. What has ended gets one more start,
# without a back-off: a pod may only have waited for etcd, and a kubelet can panic by chance while cAdvisor starts.
await() {
	calm=0 ended=0 last='' answer='' since=$(date +%s) woken=
	while now=$(pids "$1"); [ $(($(date +%s) - since)) -lt "$limit" ]; do
		if [ "$now" ] && [ "$now" = "$last" ] && answers "$1"; then calm=$((calm + 1)); else calm=0; fi
		[ $calm -lt 6 ] || return 0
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

# Prints what restarts, of these. The API server goes first: etcd waits up to 7 s for its clients when it stops.
among() { for name; do ! grep -qx "$name" "$state/restarts" || echo "$name"; done; }
stop_pods() {
	pods=$(among kube-apiserver etcd kube-controller-manager kube-scheduler)
	[ -z "$pods" ] || systemctl stop kubelet
	for name in $pods; do pod_end TERM "$name"; done
}
start() {
	touch "$state/started"
	[ ! -d "$kept/placed${timers%/*}" ] || systemctl daemon-reload
	[ ! -s "$state/restarts" ] || start_etcd_alone || restart_kubelet
	for name in $(among kubelet etcd kube-apiserver kube-controller-manager kube-scheduler); do await "$name" || return; done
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

undo() {
	touch "$state/trying"
	stop_pods
	lost=$(files_restore)
	[ -z "$(among etcd)" ] || ! grep -qE -e "$one_time" "$manifests/etcd.yaml" || sed -Ei "/$one_time/d" "$manifests/etcd.yaml"
	start && readmit || return
	[ -z "$lost" ] || { cause="cannot restore $lost" && return 1; }
	rm -f "$state/trying"
}
trap 'rm -rf "$new"' EXIT
if [ "$how" = undo ]; then
	is_same_era || { echo "the node has got another release or other certificates since the change" && exit 2; }
	undo || { echo "$cause" && exit 4; }
	exit
fi
if [ "$kubeconfigs" ] && command -v curl >/dev/null && [ "$(ask "$server/healthz")" = 000 ]; then
	echo "the node does not reach $server" && exit 2
fi
[ -z "${keeps:-}" ] || cp -a $manifests "$state/replaced-$(date -u +%Y%m%dT%H%M%SZ)" || exit 2
begin || exit 2
stop_pods
if { change_files && note_era; } 2>"$state/errors"; then
	! start || { rm "$state/trying" && exit; }
else
	cause=$(tail -n 1 "$state/errors")
fi
first=$cause
undo && status=3 || status=4
echo "$first"
exit $status
