# shellcheck shell=sh disable=SC2013,SC3013 # paths without spaces; dash and BusyBox have -ef
# enter_pod UIDS: sets pid to a process of one of these pods (a|b) that has its own network. Fails if there is none.
# A process's cgroup has the UID of its pod. A runtime's own processes may be in there, too.
enter_pod() {
	pid=''
	[ "$1" ] || return
	for file in $(grep -lsE "pod($(echo "$1" | sed 's/-/[-_]/g'))" /proc/[0-9]*/cgroup); do
		process=${file%/cgroup}
		if [ ! -e "$process/ns/net" ] || [ "$process/ns/net" -ef /proc/self/ns/net ]; then continue; fi
		pid=${process##*/}
		[ ! -d "$process/root/var/run/secrets" ] || break # the sandbox has no token
	done
	[ "$pid" ]
}

# Prints "COUNTERS TOOL RULE" for the policies and rules of the chains FORWARD that drop packets.
count_drops() {
	for tool in "$1" "$1-legacy" "$1-nft"; do
		[ "$tool" = "$1" ] || [ ! "$(command -v "$tool")" -ef "$(command -v "$1")" ] || continue
		"$tool-save" -c | sed -En "s/^:FORWARD DROP (.*)/\1 $tool -P FORWARD DROP/p; s/^(\[[0-9:]+]) (-A FORWARD .*-j (DROP|REJECT).*)/\1 $tool \2/p"
	done
}

# The policies of nftables have no counters.
list_closed_chains() {
	nft list chains | awk '$1 == "table" { table = $2 " " $3 } $1 == "chain" { chain = $2 }
		/hook forward.*policy drop/ && chain != "FORWARD" { print table, chain }' | while read -r family table chain; do
		nft list chain "$family" "$table" "$chain" | grep -v 'ct state' | grep -qE 'accept|jump|goto' ||
			echo "nft chain $family $table $chain has 'policy drop'"
	done
}

# tell_drops ADDRESS/PORT...: connects from the pod, and prints "drops RULE" if this node has dropped a packet meanwhile.
tell_drops() {
	case $1 in *:*) kind=ip6tables ;; *) kind=iptables ;; esac
	before=$(count_drops $kind)
	# shellcheck disable=SC2016 # the inner shell expands it
	nsenter -t "$pid" -n bash -c 'for to; do timeout 0.3 bash -c ": <>/dev/tcp/$to" & done; wait' - "$@"
	{ count_drops $kind | grep -vxF "$before" | cut -d ' ' -f 2- && list_closed_chains; } | sed -n '1s/^/drops /p'
} 2>/dev/null
