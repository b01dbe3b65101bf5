#!/bin/bash
# Written by hactl. 'hactl apply' overwrites your changes.
# shellcheck disable=SC2154,SC1091 # variables of shutdown.conf
#
# Lets this node leave in order when its machine shuts down. systemd runs it after the kubelet has
# stopped, and while the runtime, the network and the volumes still work. It deletes nothing: the
# next kubelet reports the node and its pods again. Each step has a short limit, because the API may
# be going down, too. Each guard has a line: CONDITION || return.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export LC_ALL=C
. /etc/hactl/shutdown.conf || exit
[[ $(systemctl is-system-running) = stopping ]] || exit 0
[[ -s /etc/kubernetes/kubelet.conf ]] || exit 0

#{{pods}}
# ---- The API

value() { sed -n "s/^ *$1: *//p" "/etc/kubernetes/$2.conf"; }
secret() {
	local file
	file=$(value "$1" "$2")
	if [[ $file ]]; then cat "$file"; else value "$1-data" "$2" | base64 -d; fi
}
# ask USER PATH [OPTION...]
ask() {
	curl -q -gsf --noproxy '*' --max-time 3 --cacert <(secret certificate-authority "$1") \
		--cert <(secret client-certificate "$1") --key <(secret client-key "$1") \
		"${@:3}" "$(value server "$1")$2?pretty=false"
}
# mark OBJECT: as not ready. Prints it.
mark() {
	ask kubelet "/api/v1/$1/status" -X PATCH \
		-H 'Content-Type: application/strategic-merge-patch+json' \
		-d '{"status":{"conditions":[{"type":"Ready","status":"False",
		"reason":"NodeShutdown","message":"the machine is shutting down",
		"lastTransitionTime":"'"$since"'"}]}}'
}

# ---- Pods

# Prints "POD_UID CONTAINER PID" for the first process of each container, except those of static
# pods and sandboxes.
list_containers() {
	{
		grep -sH '' /proc/[0-9]*/cgroup
		grep -sH '^PPid' /proc/[0-9]*/status
		grep -sHxE 'pause|conmon' /proc/[0-9]*/comm
	} | sed 's#^/proc/##' | awk -F / '
	$2 ~ /^status/ { parent[$1] = $2; sub(/.*[ \t]/, "", parent[$1]) }
	$2 ~ /^comm/ { spared[$1] }
	$2 ~ /^cgroup/ {
		if (!match($0, /pod[0-9a-f]+[-_][-_0-9a-f]+/)) next # a static pod has no dashes
		pod = substr($0, RSTART + 3, RLENGTH - 3); rest = substr($0, RSTART + RLENGTH)
		gsub(/_/, "-", pod)
		match(rest, /[-\/][0-9a-f]+(\.scope|\/|$)/)
		if (RLENGTH <= 64) next
		place[$1] = pod " " substr(rest, RSTART + 1, 64)
	}
	END {
		for (pid in place) {
			if (pid in spared) continue
			if (parent[pid] in place && place[parent[pid]] == place[pid]) continue
			print place[pid], pid
		}
	}'
}

# leave_services UID: prints the UID, the pod's turn and its grace period. Others may need a pod of
# the second turn.
leave_services() {
	local logs space name object='' grace=$limit turn=1 dir
	dir=$(sed -n 's/^podLogsDir: *//p' "$kubelet_file")
	logs=("${dir:-/var/log/pods}"/*_"$1")
	IFS=_ read -r space name _ <<<"${logs[0]##*/}"
	[[ ! $has_api ]] || object=$(mark "namespaces/$space/pods/$name")
	# Those of probes come first.
	[[ ! $object =~ .*\"terminationGracePeriodSeconds\":([0-9]+) ]] || grace=${BASH_REMATCH[1]}
	[[ ! $object =~ \"priority\":[12][0-9]{9}[,}] ]] || turn=2
	[[ $object != *'"kind":"DaemonSet"'* ]] || turn=2
	[[ $object || $space != @(kube-*|*-system) ]] || turn=2
	echo "$1 $turn $grace"
}
# shellcheck disable=SC2013 # words
all_leave_services() {
	local uid
	for uid in $(sort -uk 1,1 <<<"$containers" | cut -d ' ' -f 1); do
		leave_services "$uid" &
	done
	wait
}

is_running() { grep -qs '^State:[^Z]*$' "/proc/$1/status"; }
# stop_container ID PID SECONDS: crictl sends the signal that the image asks for.
stop_container() {
	local end=$((SECONDS + $3))
	timeout $(($3 + 2)) crictl stop --timeout "$3" "$1" &>/dev/null
	is_running "$2" || return 0
	kill -TERM "$2"
	while is_running "$2"; do
		((SECONDS < end)) || { kill -KILL "$2"; return; }
		sleep 0.2
	done
}
# stop_pods TURN SECONDS
stop_pods() (
	while read -r uid id pid; do
		read -r _ turn grace < <(grep -m 1 "^$uid " <<<"$pods")
		[[ $turn = "$1" ]] || continue
		stop_container "$id" "$pid" $((grace < $2 ? grace : $2)) &
	done <<<"$containers"
	wait
)

# ---- The control plane

# end_leader NAME: its other instances would wait 15 s for the lease to expire.
end_leader() {
	local path=/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-$1 lease own
	own="\"holderIdentity\":\"$(uname -n)_[-0-9a-f]*\""
	[[ $(pod_pids "kube-$1") ]] || return 0
	pod_end TERM "kube-$1" || return
	[[ $has_api ]] || return 0
	lease=$(ask "$1" "$path")
	[[ $lease =~ $own ]] || return 0
	ask "$1" "$path" -o /dev/null -X PUT -H 'Content-Type: application/json' \
		-d "${lease/"${BASH_REMATCH[0]}"/'"holderIdentity":""'}" || return
	echo "released the lease of kube-$1"
}
# While it shuts down, an API server leaves the VIP, the proxies and its Service. etcd hands over
# its leadership.
end_server() {
	[[ $(pod_pids "$1") ]] || return 0
	pod_end TERM "$1" || return
	echo "stopped $1"
}
# Without a delay, an API server would end before the VIP has moved. keepalived's own stop then has
# the order.
end_servers() {
	grep -qs shutdown-delay-duration /etc/kubernetes/manifests/kube-apiserver.yaml ||
		! systemctl -q is-active keepalived || return 0
	end_server kube-apiserver
	end_server etcd
}

# ---- In this order

since=$(date -u +%Y-%m-%dT%H:%M:%SZ) has_api=yes
containers=$(list_containers)
mark "nodes/$node" >/dev/null || has_api=''
pods=$(all_leave_services)
if [[ $has_api ]]; then
	echo "marked the node and its pods as not ready"
	sleep 3 # the EndpointSlices change, and each node follows
else
	echo "the API does not answer, so the pods stay in their Services"
fi
# Controllers that have to start elsewhere do so while the pods end.
for name in controller-manager scheduler; do end_leader $name & done
end=$((SECONDS + limit))
stop_pods 1 $((limit - 3))
stop_pods 2 $((end - SECONDS > 3 ? end - SECONDS : 3))
wait
echo "stopped the pods"
end_servers
echo "left after $SECONDS s"
