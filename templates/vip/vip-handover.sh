# ---- The handover at a planned stop, of keepalived or of the API server.

# A move breaks connections that are being opened. So for its last moment, a holder forwards new ones to the next holder:
# they wait in the kernel's ARP queue until that node announces the VIP. The rule expires by itself.
forward() {
	((${#others[@]})) && ! who_else 0.05 || return # a router that answers for every address would send them back
	ip neigh flush to "$arp" nud reachable nud stale nud delay nud probe # an earlier holder
	timeout 0.5 nft "table netdev hactl {
		set ports { type inet_service; flags timeout; elements = { ${entry##*:} timeout 2s }; }
		chain drain {
			type filter hook ingress device \"$interface\" priority 0
			ip daddr $arp tcp dport @ports tcp flags & (syn | ack) == syn fwd ip to $arp device \"$interface\"
		}
	}"
}
# Without the VIP, a node cannot send the answers to requests that are under way. With this route it can. It also answers
# ARP requests, so the route must go again within a second.
linger() { : >"$run.lingers" && ip route add local "$arp" dev lo metric 1 2>/dev/null; }
# An idle client, such as kube-proxy with its watch, would notice the move only after 30 s. A reset needs such a route, too.
reset_connections() {
	local source=$vip
	[[ $vip != *:* ]] || source="[$vip]"
	((${#others[@]})) && ! has_vip && [[ $(ss -Htn state established src "$source") ]] || return 0
	: >"$run.lingers" && ip route add local "$vip" dev lo metric 1
	ss -Ktn state connected src "$source"
	ip route del local "$vip" dev lo metric 1
	ss -Ktn state connected src "$source" # clients on this node have connected again meanwhile
} >/dev/null 2>&1
# The next holder drops those resets, because they come from an address of its own. So it ends the connections to the
# VIP's API port that have no other end on this node.
reset_own_clients() {
	local from to
	ss -Htn state established dst "$entry" | while read -r _ _ from to _; do
		[[ $(ss -Htn state connected src "$to" dst "$from") ]] || ss -Ktn src "$from" dst "$to"
	done
} >/dev/null 2>&1
let_go() {
	reset_connections
	ip route del local "$arp" dev lo metric 1 2>/dev/null
	[[ $arp == "$vip" ]] || ip route del local "$vip" dev lo metric 1 2>/dev/null
	rm -f "$run.lingers"
	timeout 0.5 nft delete table netdev hactl 2>/dev/null
}
drain() {
	forward >/dev/null 2>&1
	sleep 0.25 # for open connections; on a busy node, the rule alone can take that long
	linger
}

# While the API server shuts down. With a moment out of VRRP, keepalived tells the others to take over at once.
say_goodbye() {
	drain
	claim=-254 && write_claim
	sleep 0.2
	{ sleep 0.3 && let_go; } &
	clock && look_for_vip
}

etcd() {
	curl -q -sf --noproxy '*' --max-time 2 --cacert "$etcd_pki/ca.crt" --cert "$etcd_pki/healthcheck-client.crt" \
		--key "$etcd_pki/healthcheck-client.key" -d "$2" "https://${self%:*}:$etcd_port/v3/$1"
}
# At a shutdown, systemd kills etcd only after the network has gone, and the other members would need an election.
# Only a leader obeys, so the first other member that can take over does.
hand_over_etcd() {
	etcd cluster/member/list {} | grep -oE '"ID": ?"[0-9]+"' | while IFS=: read -r _ id; do
		etcd maintenance/transfer-leadership "{\"targetID\":$id}"
	done
}

keepalived_stops() { ! has_vip || drain || :; }
# An API server whose etcd stops at the same time can hang until systemd kills it after 90 s. So it goes first.
keepalived_stopped() {
	let_go
	rm -f "$run.rival"
	[[ ${SERVICE_RESULT:-} != success ]] || rm -f "$run.claim" # otherwise, the watcher may continue
	[[ $(systemctl is-system-running) == stopping ]] || return 0
	hand_over_etcd >/dev/null
	pod_end TERM kube-apiserver
}
