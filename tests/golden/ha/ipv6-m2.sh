#!/bin/sh
# Written by hactl. 'hactl apply' overwrites your changes.
#
# Exits with 1 if this node must not hold the VIP. keepalived runs it every second. Version 2.2.7 does so even
# while an earlier run continues, although it logs "skipping run".
#
# - Asks this node's API server every second, and twice as often while it holds the VIP.
# - If the answer is bad, asks the other control-plane nodes, too, and compares: reads from etcd, answers
#   without etcd, does not answer. If another node is better, this one gives the VIP up.
# - If all are alike, nothing moves: etcd elects a leader, or has lost its quorum.
# - If it cannot even reach another node, it was cut off, and gives the VIP up.
# - If this node suddenly gets too little CPU time to ask the others, it gives the VIP up, too.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export LC_ALL=C
has_vip() { ip -o addr show to 'fd00:10:230:255::168' | grep -q .; }
who_else() { timeout "$1" arping -D -c 1 -w 1 -I 'eth0' 'fd00:10:230:255::168' 2>/dev/null | grep -oE '(..:){5}..'; }
own='[fd00:10:230:255::12]:6443' others='[fd00:10:230:255::13]:6443 [fd00:10:230:255::11]:6443' node='m2'
pki=/etc/kubernetes/pki etcd_pki=/etc/kubernetes/pki/etcd

# Finds and ends the processes of this node's control plane, and restarts its kubelet.
# In: node (its name in the cluster).

# pod_pids NAME: prints the processes of the static pod kube-system/NAME. A program's name proves nothing: other pods run
# etcd, too. A process's cgroup has the UID of its pod, which has no dashes if the pod is static. The directory of the
# pod's logs has both its UID and its name, which ends with the host name if that has changed. If that directory was deleted,
# it is enough that this kubelet runs the pod.
pod_pids() (
	set +ef
	dir=$(sed -n 's/^podLogsDir: *//p' /var/lib/kubelet/config.yaml 2>/dev/null)
	host=$(sed y/ABCDEFGHIJKLMNOPQRSTUVWXYZ/abcdefghijklmnopqrstuvwxyz/ /proc/sys/kernel/hostname 2>/dev/null)
	grep -lsx "$(printf %.15s "$1")" /proc/[0-9]*/comm | while read -r file; do
		process=${file%/comm}
		uid=$(sed -n 's#.*[-/]pod\([0-9a-f]\{32\}\)[./].*#\1#p' "$process/cgroup" 2>/dev/null | head -n 1)
		[ "$uid" ] || continue
		for logs in "${dir:-/var/log/pods}"/*_"$uid"; do
			case ${logs##*/} in
			"kube-system_$1-${node}_$uid" | "kube-system_$1-${host}_$uid") echo "${process##*/}" ;;
			"*_$uid") [ ! -d "/var/lib/kubelet/pods/$uid" ] || echo "${process##*/}" ;;
			esac
		done
	done
)

# pod_signal SIGNAL NAME: fails if the pod does not run.
pod_signal() {
	# shellcheck disable=SC2046 # a list
	set -- "$1" $(pod_pids "$2")
	[ $# -gt 1 ] && kill -s "$@" 2>/dev/null
}

# pod_end SIGNAL NAME: returns when its present processes have ended. After 10 s they get a SIGKILL, which does not harm
# etcd's data. Fails after a minute.
pod_end() (
	for pid in $(pod_pids "$2"); do
		for try in $(seq 300); do
			case $try in 1) kill -s "$1" "$pid" ;; 50) kill -s KILL "$pid" ;; *) kill -0 "$pid" ;; esac 2>/dev/null || continue 2
			sleep 0.2
		done
		echo "cannot stop $2" >&2
		return 1
	done
)

# A kubelet waits up to 5 minutes before it starts a container that has ended several times. A restart skips that wait.
restart_kubelet() { systemctl restart kubelet 9>&-; }

# A move breaks connections that are being opened. So for its last moment, a holder forwards new ones to the next holder:
# they wait in the kernel's ARP queue until that node announces the VIP. The rule expires by itself.
forward() {
	[ "$others" ] && ! who_else 0.05 || return # a router that answers for every address would send them back
	ip neigh flush to 'fd00:10:230:255::168' nud reachable nud stale nud delay nud probe # an earlier holder
	timeout 0.5 nft 'table netdev hactl {
		set ports { type inet_service; flags timeout; elements = { 6443 timeout 2s }; }
		chain drain {
			type filter hook ingress device "eth0" priority 0
			ip daddr fd00:10:230:255::168 tcp dport @ports tcp flags & (syn | ack) == syn fwd ip to fd00:10:230:255::168 device "eth0"
		}
	}'
}
drain() {
	sleep 0.3 &
	forward >/dev/null 2>&1
	wait $!
	linger
}
# Without the VIP, a node cannot send the answers to requests that are under way. With this route it can. It also answers
# ARP requests, so the route must go again within a second.
lingers=/run/hactl-vip.lingers
linger() { true >$lingers && ip route add local 'fd00:10:230:255::168' dev lo metric 1 2>/dev/null; }
let_go() {
	ip route del local 'fd00:10:230:255::168' dev lo metric 1 2>/dev/null
	rm -f $lingers
	timeout 0.5 nft delete table netdev hactl 2>/dev/null
}
unmute() { timeout 0.5 nft delete table netdev hactl_mute 2>/dev/null; }
# At a shutdown, systemd kills etcd only after the network has gone, and the other members would need an election.
# Only a leader obeys, so the first other member that can take over does.
hand_over() {
	etcd cluster/member/list {} | grep -oE '"ID": ?"[0-9]+"' | while IFS=: read -r _ id; do
		etcd maintenance/transfer-leadership "{\"targetID\":$id}"
	done
}
# An API server whose etcd stops at the same time can hang until systemd kills it after 90 s. So it goes first.
end_api() { pod_end TERM kube-apiserver; }
etcd() {
	self='[fd00:10:230:255::12]:6443'
	curl -q -sf --noproxy '*' --max-time 2 --cacert "$etcd_pki/ca.crt" --cert "$etcd_pki/healthcheck-client.crt" \
		--key "$etcd_pki/healthcheck-client.key" -d "$2" "https://${self%:*}:2379/v3/$1"
}
run=/run/hactl-vip.run # without it, await_next does not start keepalived again
case ${1:-} in # ExecStop and ExecStopPost of keepalived.service
stopping) ! has_vip || drain; rm -f $run; exit 0 ;;
stopped) let_go; unmute; [ "$(systemctl is-system-running)" != stopping ] || { hand_over >/dev/null; end_api; }; exit 0 ;;
esac

# Run at high priority, so that a busy machine does not look like a failed API server. keepalived hands its own on.
read -r _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ nice _ _ started _ </proc/$$/stat
[ "$nice" = -19 ] || renice -n -19 -p $$ $PPID >/dev/null 2>&1
set -f # URLs are not file name patterns

# /readyz fails while a server that shuts down still answers. The second question needs etcd; the
# kubelet's certificate allows it.
question='{readyz?exclude=etcd&exclude=etcd-readiness,api/v1/namespaces/default/services/kubernetes}'
cert=/var/lib/kubelet/pki/kubelet-client-current.pem
if [ -r $cert ]; then cert="--cert $cert"; else cert=; fi
ca=$pki/ca.crt
if [ -r "$ca" ]; then trust="--cacert $ca"; else trust=-k; fi

# shellcheck disable=SC2086 # an option and its file
get() { exec curl -q -s --noproxy '*' --fail-early $cert -o /dev/null -w ' %{http_code}/%{ssl_verify_result}' "$@"; }

# ask SECONDS HOST:PORT: prints 2 if the server reads from etcd, 1 if it only answers, else 0.
# 401 and 403 count as healthy: the server runs, but refuses the request. Clients refuse a certificate that has
# expired (10). Its other faults do not count, because clients may use another name or CA.
SHUTS_DOWN=3 # its exit status for a server that still reads from etcd, but not for long
ask() {
	case $2 in
	/*) set -- --max-time "$1" --unix-socket "$2" http://localhost/alive ;; # asks HAProxy for its own verdict
	*) set -- --max-time "$1" "https://$2/$question" ;;
	esac
	# shellcheck disable=SC2086 # an option and its file
	codes=$(get $trust "$@")
	case $?$codes in
	'60 000/10') echo 1 && return ;;
	35* | 51* | 60* | 77*) codes=$(get -k "$@") ;;
	esac
	case $codes in
	'' | ' 000'*) echo 0 ;;
	' 5'*' 200'*) echo 1 && return $SHUTS_DOWN ;;
	*' 000'* | *' 5'*) echo 1 ;;
	' '*' '[0-9]*) echo 2 ;;
	*) if [ "$3" = --unix-socket ]; then echo 2; else echo 1; fi ;; # the time ran out after the first answer
	esac
}

# Sets now and idle, in hundredths of a second since the machine started.
clock() {
	read -r now idle </proc/uptime
	now=$((${now%.*} * 100 + 1${now#*.} - 100)) idle=$((${idle%.*} * 100 + 1${idle#*.} - 100))
}
# If the processors had no rest since the last question, a slow answer is no sign of a broken server.
is_busy() { clock && [ $((10 * (idle - idle_then))) -le $((now - asked)) ]; }

# Prints what another node answers and, in a cluster, whether it neither takes a connection nor refuses it.
ask_other() {
	answer=$(ask 0.2 "$1")
	echo "$answer"
	[ "$answer" = 0 ] && [ -e /etc/kubernetes/kubelet.conf ] || return
	if is_busy; then patience=1; else patience=0.4; fi
	case $(curl -q -ksv --noproxy '*' --max-time $patience -o /dev/null "https://$1" 2>&1) in
	*onnected* | *stablished* | *ALPN* | *refused*) ;; # a new curl reports a connection only after the TLS handshake
	*) echo lost ;;
	esac
}

# This node has three times as long as the others, so that of two slow nodes only one gives way. After an
# election, an etcd follower needs up to 0.5 s more than the leader. After a longer outage, API servers need
# seconds for each answer, for up to 10 s.
none_served=/run/hactl-vip.none-served
ask_all() {
	for other in $others; do ask_other "$other" & done
	if [ -e $none_served ]; then patience=3; elif is_busy; then patience=1.5; else patience=$1; fi
	echo "own$(ask "$patience" '[fd00:10:230:255::12]:6443')" & # in the background, so that the pipeline ends with judge
}

listens() { [ "$(ss -Hltn 'sport = :6443')" ]; }

# After 3 moves in 10 minutes, a holder that is only slow keeps the VIP: the load moves along with it, and
# slows down the next node.
moves=/run/hactl-vip.moves stays=/run/hactl-vip.stays
tell() { logger -t hactl-vip "giving the VIP up: $1" & }
note_move() { clock && echo $((now / 100)) >>$moves; }
is_restless() {
	clock
	recent=0
	[ ! -e $moves ] || while read -r at; do
		[ $((now / 100 - at)) -ge 600 ] || recent=$((recent + 1))
	done <$moves
	[ $recent -ge 3 ]
}

# leave_if_late TIME: a node that is starved of CPU time needs seconds to ask the others. Only a node that has been a
# healthy holder for 10 s gives way without asking. If all nodes starve, or recover from an outage, the VIP must not wander.
healthy_holder=/run/hactl-vip.healthy-holder
leave_if_late() {
	[ "$others" ] && read -r since 2>/dev/null <$healthy_holder && clock || return 0
	[ $now -ge "$1" ] && [ $now -ge $((since + 1000)) ] && ! is_restless || return 0
	true >$healthy_holder
	note_move
	tell "this node gets almost no CPU time"
	exit 1
}
runs() { [ "$(ss -Hltn 'sport = :6443')" ]; }
health() { curl -q -s --noproxy '*' --max-time 0.5 http://127.0.0.1:2381/health 'http://[::1]:2381/health'; }
has_etcd() { [ -e /etc/kubernetes/manifests/etcd.yaml ]; }
# An election of etcd ends within 2.5 s.
another_serves() { for other in $others; do ask 2.5 "$other" & done | grep -q 2; }
# Without a leader, the kubelets restart the API servers, each at its own time, and a move would gain nothing.
# They may restart etcd, too, and an etcd that is losing its leader does not answer.
has_no_leader() {
	case $(health) in
	*false*) ;;
	*true*) false ;;
	*) has_etcd && ! another_serves ;;
	esac
}
# Without a quorum, waiting requests can clog the holder's API server. Its silence may be older than etcd's new leader.
has_recovered() { [ -e $none_served ] && [ "$(ask 3 '[fd00:10:230:255::12]:6443')" != 0 ]; }

grade() { case $1 in 2) echo reads from etcd ;; 1) echo is not ready ;; *) echo does not answer ;; esac; }
give_way() {
	if listens && has_vip; then
		is_restless && [ "$(ask 3 "$own")" = 2 ] && touch $stays && exit 0
		if [ $state = $SHUTS_DOWN ]; then
			drain
			sleep 0.5 && let_go &
		fi
		note_move
		tell "another node's API server $(grade "$best"), and this node's $(grade "$own_answer")"
	fi
	exit 1
}
# Where VRRP packets are lost between healthy nodes, a second one takes the VIP, and clients follow both in turn. So the
# earlier holder gives way, until the new one fails. It asks by ARP who else has the VIP, and believes only the MAC
# address of one other node, which must serve: a router may answer for every address, a node that hangs for its own.
rival=/run/hactl-vip.rival
hears_rival() { # SECONDS: sets other
	mac=$(who_else "$1") || return
	set --
	for other in $others; do
		host=${other%:*} host=${host#[} host=${host%]}
		! ip neigh show to "$host" | grep -iq "$mac" || set -- "$@" "$other"
	done
	[ $# = 1 ] && other=$1
}
# Two nodes that have taken the VIP at the same time must not give way at the same time.
is_settled() {
	clock
	last=$(tail -n 1 $moves 2>/dev/null)
	[ $((now / 100 - ${last:--99})) -ge 8 ]
}
announce() { has_vip && arping -U -c 1 -I 'eth0' 'fd00:10:230:255::168'; }
# keepalived's announcements would take the clients back, and each change breaks the connections that are open.
mute() {
	timeout 0.5 nft 'table netdev hactl_mute {
		set muted { type ipv4_addr; flags timeout; elements = { fd00:10:230:255::168 timeout 2s }; }
		chain mute {
			type filter hook egress device "eth0" priority 0
			arp saddr ip fd00:10:230:255::168 arp daddr ip @muted drop
		}
	}' 2>/dev/null # needs Linux 5.16
}
# Within an interval between adverts, one of two holders gives way by itself.
look_for_rival() {
	hears_rival 2 && has_vip && is_settled && ! is_restless || return
	mute &
	sleep 0.2
	if hears_rival 0.4 && [ "$(ask 0.4 "$other")" = 2 ] && has_vip; then
		touch $rival
		sleep 2 # until keepalived has given the VIP up
	fi
	wait
	unmute
	[ -e $rival ] || announce >/dev/null
}
# The earlier holder may take the clients back just before it gives way. keepalived would need up to a second to tell them.
announce_when_alone() {
	who_else 2 || return 0
	for _ in $(seq 30); do
		if who_else 0.05; then sleep 0.05; else announce & fi
	done
}
if [ "${1:-}" = took-vip ]; then # notify_master in keepalived.conf
	note_move
	announce_when_alone >/dev/null
	exit
fi

# If a firewall rejects this node's packets, the other API servers seem to have stopped. But then another node takes the VIP.
shut_out=/run/hactl-vip.shut-out
is_shut_out() {
	case $others in *' '*) ;; *) return 1 ;; esac # a router that answers for every address would look like the only other node
	has_vip || [ -e $shut_out ] || return
	hears_rival 0.2 || { [ -e $shut_out ] && hears_rival 1; } || { rm -f $shut_out && return 1; }
	[ -e $shut_out ] || ! another_serves || return # all may be slow
	[ -e $shut_out ] || tell "this node does not serve, and another one has the VIP, too"
	touch $shut_out || :
}
# Reads the answers as they come, and decides as soon as they are enough. Returns 2 if this node serves after all.
judge() {
	own_answer='' best=0
	# shellcheck disable=SC2086 # a list
	set -- $others
	while read -r answer; do
		case $answer in
		own*) own_answer=${answer#own} ;;
		lost)
			shift
			# without them, etcd on this node has no quorum, whatever the own answer will be
			[ $# = 0 ] && has_etcd || continue
			! has_vip || tell "this node reaches no other control-plane node"
			return 1
			;;
		*) [ "$answer" -le "$best" ] || best=$answer ;;
		esac
		[ "$own_answer" ] || continue
		[ "$own_answer" -lt 2 ] || return 2
		[ "$best" -le "$own_answer" ] || { [ "$best" = 1 ] && { has_no_leader || has_recovered; }; } || give_way
	done
	[ -z "$others" ] || { [ $# != 0 ] && { [ "$best" != 0 ] || ! is_shut_out; }; }
}

# The kubelet waits up to 5 minutes before it starts an API server again that has exited. Restarting the kubelet skips that wait.
no_etcd=/run/hactl-vip.no-etcd
start_api() {
	! runs || return 0
	if ! health | grep -q true; then
		[ -e $no_etcd ] || touch $no_etcd
	elif [ "$(find $no_etcd -mmin +1 2>/dev/null)" ]; then
		rm -f $no_etcd
		systemctl --no-block try-restart kubelet
	fi
	return 1
}

await_election() { [ ! -e $none_served ] && another_serves; }
# No other node was better at once. It may be after an election, or it may serve slowly: then this node has twice as long.
ask_again() {
	true >$healthy_holder # the runs that pile up meanwhile may start late
	if await_election; then
		ask_all 0.7 | judge || return
	else
		clock && echo $now 1<>$none_served
		another_serves || return 0
	fi
	best=2 own_answer=$(ask 5 '[fd00:10:230:255::12]:6443')
	[ "$own_answer" != 2 ] && another_serves || return 0
	[ "$(ask 1 '[fd00:10:230:255::12]:6443')" = 2 ] || (give_way) # a request from before a recovery may still fail
}
# A node without the VIP asks the others only every 4 s, and repeats its last exit status meanwhile. If all slow nodes
# asked all others every second, they would get slower still.
compared=/run/hactl-vip.compared ended=/run/hactl-vip.ended
repeat_if_recent() {
	clock
	read -r at 2>/dev/null <$compared && [ $now -lt $((at + 400)) ] && read -r last 2>/dev/null <$ended && exit "$last"
	echo $now 1<>$compared
}
compare() {
	leave_if_late $((asked + 10 * tenths + 40))
	has_vip || repeat_if_recent
	ask_all 0.6 | judge && ask_again
	verdict=$?
	[ $verdict != 2 ] || return
	true >$healthy_holder
	[ $verdict = 0 ] || rm -f $none_served
	start_api &
	exit $verdict
}

# A node that was reset has left the cluster. The others no longer send it adverts, so it would take the
# VIP. To prevent this, stop its keepalived. 'hactl apply' starts it again if the node comes back.
is_member() { [ -e /etc/kubernetes/kubelet.conf ] || [ -e /etc/kubernetes/manifests/kube-apiserver.yaml ]; }
mark=/var/lib/hactl/member
if is_member; then
	[ -e $mark ] || { mkdir -p -m 700 ${mark%/*} && touch $mark; }
elif [ -e $mark ] && [ ! -e /var/lib/hactl/resetting ]; then # hactl itself resets nodes to join them again
	rm -f $mark
	systemctl --no-block disable --now keepalived
	exit 1
fi

# If keepalived hangs, another node takes the VIP, and this one still has it. So each run waits for the
# next one, and restarts keepalived if there is none.
read -r _ asked idle_then 2>/dev/null <$run
clock
echo $$ $now $idle >$run
await_next() {
	clock
	[ $now -ge $((started + 45)) ] && [ $now -lt $((started + 75)) ] || sleep 0.5 # usually, the next run is half a second away
	sleep 1
	sleep 0.5 # if the machine itself was paused, keepalived needs a moment
	read -r last _ 2>/dev/null <$run && [ "$last" = $$ ] && kill -0 $PPID 2>/dev/null && rm -f $rival &&
		systemd-run -q sh -c 'systemctl kill -s KILL keepalived; systemctl restart keepalived'
}
trap 'echo $? 1<>$ended; await_next &' EXIT
leave_if_late $((started + 20))

command -v curl >/dev/null || exit 0 # without it, all nodes are alike
if [ -e $rival ]; then # for an hour: VRRP may work again
	if [ "$(find $rival -mmin -60)" ] && { [ "$(ask 0.6 '[fd00:10:230:255::168]:6443')" != 0 ] || [ "$(ask 0.6 '[fd00:10:230:255::168]:6443')" != 0 ]; }; then
		start_api &
		exit 1
	fi
	rm -f $rival
	unmute
fi
# To compare costs several times as much, which a busy machine cannot spare.
serves() {
	if is_busy; then tenths=6; else tenths=2; fi
	[ ! -e $none_served ] || tenths=30
	asked=$now idle_then=$idle
	answer=$(ask $((tenths / 10)).$((tenths % 10)) "$own")
	state=$?
	[ "$answer" = 2 ]
}
serves || compare
if has_vip; then
	[ -s $healthy_holder ] || [ $now -ge $((started + 20)) ] || echo $now >$healthy_holder
	look_for_rival &
	sleep 0.4
	serves || compare
else
	true >$healthy_holder
fi
[ ! -e $rival ] || exit 1
echo $((now / 100)) 1<>/run/hactl-vip.served # for 'hactl status'; never empty
[ ! -e $stays ] || { has_vip && [ "$(find $stays -mmin -1)" ]; } || rm -f $stays # a slow holder also has good moments
[ ! -e $none_served ] || { read -r since <$none_served && [ $now -lt $((since + 1000)) ]; } || rm -f $none_served
[ ! -e $shut_out ] || rm -f $shut_out
[ ! -e $lingers ] || let_go # if that was interrupted
[ -e $no_etcd ] && start_api && rm -f $no_etcd
exit 0
