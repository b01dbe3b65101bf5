#!/bin/bash
# Written by hactl. 'hactl apply' overwrites your changes.
# shellcheck disable=SC2154,SC1091 # variables of shutdown.conf
#
# Lets this node leave in order when its machine shuts down. systemd runs it while the runtime, the
# network and the volumes still work. It deletes no pod: the next kubelet reports the node and its
# pods again. Each step has a short limit, because the API may be going down, too. Each guard has a
# line: CONDITION || return.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export LC_ALL=C
. /etc/hactl/shutdown.conf || exit
[[ $(systemctl is-system-running) = stopping ]] || exit 0
[[ -s /etc/kubernetes/kubelet.conf || -s /etc/kubernetes/manifests/etcd.yaml ]] || exit 0

#{{pods}}
is_running() { grep -qs '^State:[^Z]*$' "/proc/$1/status"; }
has_ended() {
	local pid
	for pid; do
		! is_running "$pid" || return
	done
}
# await END COMMAND...: fails once SECONDS has reached END.
await() {
	until "${@:2}"; do
		((SECONDS < $1)) || return
		sleep 0.2
	done
}

# It would start the pods again. systemd's own stop of it may be ordered after this unit, and
# prevents its restart.
stop_kubelet() {
	local pid
	pid=$(systemctl show -p MainPID --value kubelet)
	systemctl kill kubelet 2>/dev/null
	await $((SECONDS + 5)) has_ended "$pid" || systemctl kill -s KILL kubelet
}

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
		"${@:3}" "$(value server "$1")$2"
}
condition() {
	printf '{"type":"%s","status":"%s","reason":"%s",' "$@"
	printf '"message":"the machine is shutting down","lastTransitionTime":"%s"}' "$since"
}
# mark OBJECT [CONDITION]: as not ready.
mark() {
	ask kubelet "/api/v1/$1/status" -o /dev/null -X PATCH \
		-H 'Content-Type: application/strategic-merge-patch+json' \
		-d "{\"status\":{\"conditions\":[$(condition Ready False NodeShutdown)${2:+,$2}]}}"
}

# flatten PATTERN: prints "PATH VALUE" for each value of the JSON whose path matches, and has only
# plain words: "items.0.metadata.name web". A text keeps its escapes.
flatten() {
	grep -oE '"([^"\]|\\.)*"|[][{},:]|[-+.0-9a-z]+' | awk -v wanted="$1" '
	$0 == "{" { is_list[++depth] = 0; is_key = 1; next }
	$0 == "[" { is_list[++depth] = 1; key[depth] = 0; next }
	$0 == "}" || $0 == "]" { depth--; is_key = 0; next }
	$0 == "," { if (is_list[depth]) key[depth]++; else is_key = 1; next }
	$0 == ":" { is_key = 0; next }
	/^"/ { $0 = substr($0, 2, length - 2) }
	is_key { key[depth] = $0; next }
	{
		path = key[1]
		for (i = 2; i <= depth; i++) path = path "." key[i]
		if (path !~ /^[A-Za-z0-9.]+$/) next
		if (path ~ wanted) print path, $0
	}'
}
# text VARIABLE PATH: without its escapes.
# shellcheck disable=SC2059 # printf resolves them
text() { printf -v "$1" -- "${api[$2]//%/%%}"; }

# Fills api with the fields of the node's pods, and path_of with the path of each UID.
declare -A api path_of
read_pods() {
	local list path value
	local fields='name|namespace|uid|kind|priority|restartPolicy|terminationGracePeriodSeconds'
	list=$(ask kubelet "/api/v1/pods?fieldSelector=spec.nodeName%3D$node" --max-time 10) ||
		return
	while IFS= read -r value; do
		path=${value%% *} value=${value#* }
		api[$path]=$value
		[[ $path != items.+([0-9]).metadata.uid ]] || path_of[$value]=${path%.*.*}
	done < <(flatten "[.]($fields|containerID|containerPort|podIP|preStop[.].*)$" <<<"$list")
}
# find_entry LIST FIELD PATTERN: sets entry to the path of the first one whose field matches. Each
# has a name, or is a port.
find_entry() {
	local i
	for ((i = 0; ${#api[$1.$i.name]} + ${#api[$1.$i.containerPort]}; i++)); do
		# shellcheck disable=SC2053 # a pattern
		[[ ${api[$1.$i.$2]} != $3 ]] || { entry=$1.$i; return 0; }
	done
	return 1
}

# ---- Containers

# Prints "POD_UID CONTAINER PID..." with the first processes of each container, except those of
# static pods and sandboxes.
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
			pids[place[pid]] = pids[place[pid]] " " pid
		}
		for (container in pids) print container pids[container]
	}'
}

# within SECONDS PROGRAM...: ctr would pass a SIGTERM on, and keep waiting.
within() { timeout -s KILL "$@"; }
# Nodes with containerd need not have crictl.
has_ctr() { within 2 ctr -n k8s.io containers info "$id" &>/dev/null; }

# The hooks get their path and their seconds.
exec_hook() {
	local word command=() runtime=(crictl exec --sync)
	while [[ ${api[$1.command.${#command[@]}]+set} ]]; do
		text word "$1.command.${#command[@]}"
		command+=("$word")
	done
	! has_ctr || runtime=(ctr -n k8s.io tasks exec --exec-id hactl-shutdown)
	within "$2" "${runtime[@]}" "$id" "${command[@]}"
}
list_headers() {
	local i value
	for ((i = 0; ${#api[$1.$i.name]}; i++)); do
		text value "$1.$i.value"
		echo "${api[$1.$i.name]}: $value"
	done
}
http_hook() {
	local host=${api[$1.host]:-${api[$pod.status.podIP]}} port=${api[$1.port]} path entry
	text path "$1.path"
	[[ $host != *:* ]] || host="[$host]"
	! find_entry "$spec.ports" name "$port" || port=${api[$entry.containerPort]}
	curl -q -gsk --noproxy '*' --max-time "$2" -H @<(list_headers "$1.httpHeaders") \
		"${api[$1.scheme],,}://$host:$port/${path#/}"
}
# run_hook SECONDS: its output may have secrets.
run_hook() {
	local hook=$spec.lifecycle.preStop
	local seconds=${api[$hook.sleep.seconds]}
	(($1 > 0)) || return 0
	if [[ ${api[$hook.exec.command.0]} ]]; then
		exec_hook "$hook.exec" "$1"
	elif [[ ${api[$hook.httpGet.port]} ]]; then
		http_hook "$hook.httpGet" "$1"
	elif [[ $seconds ]]; then
		sleep $((seconds < $1 ? seconds : $1))
	fi
} </dev/null &>/dev/null

# signal SECONDS PID...: crictl sends the signal that the image asks for.
signal() {
	local pid end=$((SECONDS + $1))
	within $(($1 + 2)) crictl stop --timeout "$1" "$id" &>/dev/null
	for pid in "${@:2}"; do
		! is_running "$pid" || kill -TERM "$pid"
	done
	await $end has_ended "${@:2}"
	for pid in "${@:2}"; do
		! is_running "$pid" || kill -KILL "$pid"
	done
}

# The next kubelet would take the exit status 0 for work that is done. It counts a container that is
# missing as failed.
forget() {
	local runtime=(crictl)
	! has_ctr || runtime=(ctr -n k8s.io containers)
	await $((SECONDS + 3)) within 3 "${runtime[@]}" rm "$id" &>/dev/null
}

# ---- Pods. They end as the kubelet would end them, but not all need to be in the API.

# Sets pod to its path in api, and title to NAMESPACE/NAME.
find_pod() {
	local logs dir
	pod=${path_of[$1]:-none}
	title=${api[$pod.metadata.namespace]}/${api[$pod.metadata.name]}
	[[ $pod = none ]] || return 0
	dir=$(sed -n 's/^podLogsDir: *//p' "$kubelet_file")
	logs=("${dir:-/var/log/pods}"/*_"$1")
	title=${logs[0]##*/} title=${title%_*} title=${title/_//}
}
# Other pods may need this one while they end.
is_needed() {
	local entry
	((${api[$pod.spec.priority]:-0} < 1000000000)) || return 0
	! find_entry "$pod.metadata.ownerReferences" kind DaemonSet || return 0
	[[ $pod = none ]] || return
	[[ $title = @(kube-*|*-system)/* ]]
}
# A Job's podFailurePolicy can ignore a pod that has this condition.
leave_services() {
	local more=''
	[[ ${api[$pod.spec.restartPolicy]} != Never ]] ||
		more=$(condition DisruptionTarget True TerminationByKubelet)
	mark "namespaces/${title%/*}/pods/${title#*/}" "$more"
}

# find_container ID: sets spec to its path in api, policy to when it restarts, and rank to its place
# among the sidecars, which all others follow.
find_container() {
	local kind entry
	spec=none policy='' rank=1000
	for kind in container initContainer; do
		find_entry "$pod.status.${kind}Statuses" containerID "*/$1" || continue
		find_entry "$pod.spec.${kind}s" name "${api[$entry.name]}"
		spec=$entry policy=${api[$entry.restartPolicy]}
	done
	case $spec,$policy in
	*.containers.*,) policy=${api[$pod.spec.restartPolicy]} ;;
	*.initContainers.*,Always) rank=${spec##*.} ;;
	esac
}
# list_followers RANK: prints the processes that end before those of this rank.
list_followers() {
	local id pids spec policy rank
	while read -r _ id pids; do
		find_container "$id"
		((rank <= $1)) || echo "$pids"
	done <<<"$members"
}
# stop_container SECONDS ID PID...
stop_container() {
	local end=$((SECONDS + $1)) id=$2 spec policy rank
	! has_ended "${@:3}" || return 0 # its work is done
	find_container "$id"
	run_hook "$1" || echo "$title: the preStop hook of ${api[$spec.name]} has failed"
	# shellcheck disable=SC2046 # numbers
	await $end has_ended $(list_followers "$rank")
	signal $((end - SECONDS > 2 ? end - SECONDS : 2)) "${@:3}"
	[[ $policy != Always ]] || return 0
	forget || echo "$title: cannot remove the container $id, so its work may count as done"
}
# stop_pod TURN SECONDS
stop_pod() {
	local turn=1 grace=${api[$pod.spec.terminationGracePeriodSeconds]:-$2} container
	! is_needed || turn=2
	((turn == $1)) || return 0
	while read -ra container; do
		stop_container $((grace < $2 ? grace : $2)) "${container[@]:1}" &
	done <<<"$members"
	wait
}
# each_pod COMMAND...: for all at once. Sets members to the pod's lines of list_containers.
# shellcheck disable=SC2013 # words
each_pod() (
	for uid in $(sort -uk 1,1 <<<"$containers" | cut -d ' ' -f 1); do
		{ members=$(grep "^$uid " <<<"$containers") && find_pod "$uid" && "$@"; } &
	done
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
	lease=$(ask "$1" "$path?pretty=false")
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
stop_kubelet
if [[ ! -s /etc/kubernetes/kubelet.conf ]]; then # an etcd machine
	end_server etcd
	exit
fi
containers=$(list_containers)
if mark "nodes/$node"; then
	read_pods || echo "the API does not list the pods, so they end without their hooks"
	each_pod leave_services
	echo "marked the node and its pods as not ready"
	sleep 3 # the EndpointSlices change, and each node follows
else
	has_api=''
	echo "the API does not answer, so the pods stay in their Services, and end without hooks"
fi
# Controllers that have to start elsewhere do so while the pods end.
for name in controller-manager scheduler; do end_leader $name & done
end=$((SECONDS + limit))
each_pod stop_pod 1 $((limit - 3))
each_pod stop_pod 2 $((end - SECONDS > 3 ? end - SECONDS : 3))
wait
echo "stopped the pods"
end_servers
echo "left after $SECONDS s"
