# shellcheck shell=sh disable=SC2154
# Sends a few packets from the network of a pod of kube-system. Runs after lib/pod-network.sh. Changes nothing.
# In: uid (of the node's DNS pod), service and dns (addresses), peers ("ADDRESS/PORT" of DNS pods), question (a format of
# printf). All but the last may be empty.
# Prints "from dns|other|host|nowhere", and a line for each failure: "service lost", "dns lost", "dns error NAME",
# "ADDRESS lost", "ADDRESS large lost" if only packets of full size are, and "drops RULE" if this node is the cause.
others() {
	for logs in /var/log/pods/kube-system_*_????????-????-????-????-*; do printf '%s\n' "${logs##*_}"; done | paste -sd '|'
}

# A bridge's port then drops what the pod sends to itself through a Service.
lacks_hairpin() {
	read -r link <"/proc/$pid/root/sys/class/net/eth0/iflink" && port=$(grep -lx "$link" /sys/class/net/*/ifindex) &&
		grep -qx 0 "${port%/*}/brport/hairpin_mode"
} 2>/dev/null

if ! command -v bash >/dev/null || ! command -v nsenter >/dev/null; then
	echo from nowhere
	exit 0
elif enter_pod "$uid"; then
	echo from dns
	[ -z "$dns" ] || ! lacks_hairpin || dns=127.0.0.1 # the Service may lead back to this pod
elif enter_pod "$(others | grep -v '?')"; then
	echo from other
else # a node itself need not reach pods elsewhere, and has no route to Services without a default one
	echo from host
	pid=$$ peers='' dns=''
	ip route get "$service" >/dev/null 2>&1 || service=''
fi
mtu=0
read -r mtu 2>/dev/null <"/proc/$pid/root/sys/class/net/eth0/mtu"
export service dns peers question mtu

# shellcheck disable=SC2016 # the inner shell expands it
said=$(nsenter -t "$pid" -n bash -c '
# Prints the code of the answer. printf may end a write at each newline, so sed joins the parts to one packet.
ask() {
	for _ in 1 2; do
		head=$({ printf "$question" | sed "" >&3 && exec timeout 1 od -An -tu1 -N4 <&3; } 3<>"/dev/udp/$1")
		[ -z "$head" ] || { echo $((${head##* } & 15)); return; }
	done
	return 1
}
resolve() {
	names=([2]=SERVFAIL NXDOMAIN NOTIMP REFUSED)
	code=$(ask "$dns/53") || { echo dns lost; return; }
	[ "$code" = 0 ] || echo "dns error ${names[code]:-$code}"
}
# Some plugins tell the sender that a packet is too large, and that is no fault.
try_peer() {
	ask "$1" >/dev/null || { echo "${1%/*} lost"; return; }
	case $1 in *:*) size=$((mtu - 48)) ;; *) size=$((mtu - 28)) ;; esac
	[ "$size" -gt 0 ] && ! said=$(LC_ALL=C ping -n -c 1 -i 0.3 -w 1 -M do -s "$size" "${1%/*}" 2>&1) || return
	[[ $said != *"100% packet loss"* || $said = *rror* ]] || ! ping -n -c 1 -W 1 "${1%/*}" >/dev/null || echo "${1%/*} large lost"
}
[ -z "$service" ] || timeout 2 bash -c ": <>/dev/tcp/$service/443" || echo service lost &
[ -z "$dns" ] || resolve &
for peer in $peers; do try_peer "$peer" & done
wait' 2>/dev/null) || :
[ "$said" ] || exit 0
echo "$said"
# A rule of this node would drop the packets to all peers. Those of the node itself are not forwarded.
[ "$pid" != $$ ] || exit 0
for peer in $peers; do echo "$said" | grep -qxF "${peer%/*} lost" || exit 0; done
[ "$peers" ] || { echo "$said" | grep -qx 'dns lost' && peers=$dns/53; } || exit 0
# shellcheck disable=SC2086 # a list
tell_drops $peers
