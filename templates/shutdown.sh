#!/bin/bash
# Written by hactl. 'hactl apply' overwrites your changes.
# shellcheck disable=SC2015,SC2154,SC1091 # variables of shutdown.conf
#
# Lets this node leave in order when its machine shuts down. systemd runs it after the kubelet has stopped, and while the
# runtime, the network and the volumes still work. It deletes nothing: the next kubelet reports the node and its pods again.
# Each step has a short limit, because the API may be going down, too.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export LC_ALL=C
. /etc/hactl/shutdown.conf || exit
[[ $(systemctl is-system-running) = stopping && -s /etc/kubernetes/kubelet.conf ]] || exit 0

#{{pods}}
# ---- The API

value() { sed -n "s/^ *$1: *//p" "/etc/kubernetes/$2.conf"; }
secret() { local file; file=$(value "$1" "$2") && [[ $file ]] && cat "$file" || value "$1-data" "$2" | base64 -d; }
# ask USER PATH [OPTION...]
ask() {
	curl -q -gsf --noproxy '*' --max-time 3 --cacert <(secret certificate-authority "$1") --cert <(secret client-certificate "$1") \
		--key <(secret client-key "$1") "${@:3}" "$(value server "$1")$2?pretty=false"
}
# mark OBJECT: as not ready. Prints it.
mark() {
	ask kubelet "/api/v1/$1/status" -X PATCH -H 'Content-Type: application/strategic-merge-patch+json' -d '{"status":{"conditions":[
		{"type":"Ready","status":"False","reason":"NodeShutdown","message":"the machine is shutting down","lastTransitionTime":"'"$since"'"}]}}'
}

# ---- Pods

# Prints "POD_UID CONTAINER PID" for the first process of each container, except those of static pods and sandboxes.
list_containers() {
	{ grep -sH '' /proc/[0-9]*/cgroup; grep -sH '^PPid' /proc/[0-9]*/status; grep -sHxE 'pause|conmon' /proc/[0-9]*/comm; } | awk -F / '
		$4 ~ /^cgroup/ && match($0, /pod[0-9a-f]+[-_][-_0-9a-f]+/) {
			pod = substr($0, RSTART + 3, RLENGTH - 3); rest = substr($0, RSTART + RLENGTH); gsub(/_/, "-", pod)
			if (match(rest, /[-\/][0-9a-f]+(\.scope|\/|$)/) && RLENGTH > 64) place[$3] = pod " " substr(rest, RSTART + 1, 64)
		}
		$4 ~ /^status/ { parent[$3] = $4; sub(/.*[ \t]/, "", parent[$3]) }
		$4 ~ /^comm/ { spared[$3] }
		END { for (pid in place) if (!(pid in spared) && !(parent[pid] in place && place[parent[pid]] == place[pid])) print place[pid], pid }'
}

# leave_services UID: prints the UID, the pod's turn and its grace period. Others may need a pod of the second turn.
leave_services() {
	local logs space name object='' grace=$limit turn=1 dir
	dir=$(sed -n 's/^podLogsDir: *//p' "$kubelet_file")
	logs=("${dir:-/var/log/pods}"/*_"$1") && IFS=_ read -r space name _ <<<"${logs[0]##*/}"
	[[ ! $has_api ]] || object=$(mark "namespaces/$space/pods/$name")
	[[ ! $object =~ .*\"terminationGracePeriodSeconds\":([0-9]+) ]] || grace=${BASH_REMATCH[1]} # those of probes come first
	[[ ! $object =~ \"priority\":[12][0-9]{9}[,}] && $object != *'"kind":"DaemonSet"'* ]] || turn=2
	[[ $object || $space != @(kube-*|*-system) ]] || turn=2
	echo "$1 $turn $grace"
}

is_running() { grep -qs '^State:[^Z]*$' "/proc/$1/status"; }
# stop_container ID PID SECONDS: crictl sends the signal that the image asks for.
stop_container() {
	local end=$((SECONDS + $3))
	timeout $(($3 + 2)) crictl stop --timeout "$3" "$1" >/dev/null 2>&1
	kill -TERM "$2" 2>/dev/null
	while is_running "$2" && ((SECONDS < end)); do sleep 0.2; done
	! is_running "$2" || kill -KILL "$2"
}
# stop_pods TURN SECONDS
stop_pods() {
	local uid id pid turn grace
	while read -r uid id pid; do
		read -r _ turn grace < <(grep -m 1 "^$uid " <<<"$pods")
		[[ $turn != "$1" ]] || stop_container "$id" "$pid" $((grace < $2 ? grace : $2)) &
	done <<<"$containers"
	wait
}

# ---- The control plane

# end_leader NAME: its other instances would wait 15 s for the lease to expire.
end_leader() {
	local lease=/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-$1 holder
	[[ $(pod_pids "kube-$1") ]] && pod_end TERM "kube-$1" && [[ $has_api ]] || return 0
	holder=$(ask "$1" "$lease" | grep -o "\"holderIdentity\":\"$(uname -n)_[-0-9a-f]*\"") || return 0
	ask "$1" "$lease" -o /dev/null -X PUT -H 'Content-Type: application/json' -d "$(ask "$1" "$lease" | grep -F "$holder" | sed 's/"holderIdentity":"[^"]*"/"holderIdentity":""/')"
}

# ---- In this order

since=$(date -u +%Y-%m-%dT%H:%M:%SZ) has_api=yes
containers=$(list_containers)
mark "nodes/$node" >/dev/null || has_api=''
pods=$(cut -d ' ' -f 1 <<<"$containers" | sort -u | { while read -r uid; do [[ ! $uid ]] || leave_services "$uid" & done; wait; })
[[ $has_api ]] || echo "the API does not answer, so the pods stay in their Services"
[[ ! $has_api ]] || sleep 3 # the EndpointSlices change, and each node follows
# Controllers that have to start elsewhere do so while the pods end.
for name in controller-manager scheduler; do end_leader $name & done
begun=$SECONDS
(stop_pods 1 $((limit - 3)))
(stop_pods 2 $((limit - SECONDS + begun > 3 ? limit - SECONDS + begun : 3)))
wait
# While it shuts down, an API server leaves the VIP, the proxies and its Service. etcd hands over its leadership.
# Without a delay, it would end before the VIP has moved; keepalived's own stop then has the order.
if grep -qs shutdown-delay-duration /etc/kubernetes/manifests/kube-apiserver.yaml || ! systemctl -q is-active keepalived; then
	for name in kube-apiserver etcd; do pod_end TERM $name; done
fi
echo "left after $SECONDS s"
