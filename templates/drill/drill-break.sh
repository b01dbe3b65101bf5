# Breaks one thing on this node, after starting a timer that restores it.
# In: what (the scenario), seconds (until the timer runs), undo (drill-undo.sh), vips (a line for each
# virtual IP: the address, and its 32-bit words in decimal), address (the node's own), peers (the
# addresses of the other control-plane nodes).
case $what in
stop | api | api-crash | api-hang | restart | etcd | etcd-hang | vrrp | isolate | network) ;;
*) echo "unknown word '$what'" >&2; exit 2 ;;
esac
set -eu
umask 077
dir=/run/hactl-drill
if [ -f "$dir/undo" ]; then
	echo "an earlier drill has not been undone; run 'sh $dir/undo' on this node" >&2
	exit 1
fi
rm -rf "$dir" # left by a drill that was interrupted before it broke anything
mkdir "$dir"
broken=no
trap '[ $broken = yes ] || { exec 9>&-; [ ! -f "$dir/undo" ] || sh "$dir/undo"; rm -rf "$dir"; }' EXIT

# The interfaces to cut off: those with the node's address and the virtual IPs.
addresses="$address $(printf '%s\n' "$vips" | cut -d ' ' -f 1 | tr '\n' ' ')"
interfaces=$(for a in $addresses; do ip -o addr show to "${a%%\%*}" || :; done | awk '$2 != "lo" { print $2 }' | sort -u | tr '\n' ' ')
case $what in
restart | api-crash | api-hang) pod=kube-apiserver ;;
etcd*) pod=etcd ;;
*) pod= ;;
esac
{
	echo "what=$what interfaces='$interfaces' pod=$pod"
	printf '%s\n' "$undo"
} >"$dir/undo"

# Restart: retry if the node cannot be restored.
systemd-run -q --unit=hactl-drill --on-active="$seconds" --timer-property=AccuracySec=100ms \
	--property=Restart=on-failure --property=RestartSec=2 /bin/sh "$dir/undo"
systemctl -q is-active hactl-drill.timer || {
	echo "cannot start the timer that restores this node; nothing was broken" >&2
	exit 1
}

# Prints the SSH_CONNECTION of this session. sudo hides it, but a parent process has it.
ssh_connection() {
	p=$$
	while [ "${p:-0}" -gt 1 ]; do
		c=$(tr '\0' '\n' <"/proc/$p/environ" 2>/dev/null | sed -n 's/^SSH_CONNECTION=//p')
		[ -z "$c" ] || break
		p=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$p/status" 2>/dev/null)
	done
	echo "${c:-}"
}

# What to drop, for nft and for iptables. Empty: everything.
nft_arriving='' nft_leaving='' arriving='' leaving=''

# cut_iptables TOOL CLIENT PORT: drops this traffic of the interfaces, except hactl's SSH connection.
cut_iptables() {
	command -v "$1" >/dev/null || { echo "$1 is not installed, and nft does not work" >&2; exit 1; }
	echo "$1" >>"$dir/made"
	"$1" -w -N HACTL-DRILL-IN
	"$1" -w -N HACTL-DRILL-OUT
	if [ -n "$2" ]; then
		"$1" -w -A HACTL-DRILL-IN -s "$2" -p tcp --dport "$3" -j ACCEPT
		"$1" -w -A HACTL-DRILL-OUT -d "$2" -p tcp --sport "$3" -j ACCEPT
	fi
	if [ "$1" = ip6tables ]; then # neighbor discovery for the node's own address, like ARP
		for t in 135 136; do
			"$1" -w -A HACTL-DRILL-IN -p icmpv6 --icmpv6-type $t -j ACCEPT
			"$1" -w -A HACTL-DRILL-OUT -s "$own6" -p icmpv6 --icmpv6-type $t -j ACCEPT
		done
	fi
	# shellcheck disable=SC2086 # words
	"$1" -w -A HACTL-DRILL-IN $arriving -j DROP
	# shellcheck disable=SC2086 # words
	"$1" -w -A HACTL-DRILL-OUT $leaving -j DROP
	for i in $interfaces; do
		"$1" -w -I INPUT -i "$i" -j HACTL-DRILL-IN
		"$1" -w -I FORWARD -i "$i" -j HACTL-DRILL-IN
		"$1" -w -I FORWARD -o "$i" -j HACTL-DRILL-OUT
		"$1" -w -I OUTPUT -o "$i" -j HACTL-DRILL-OUT
	done
}

# by_nft FAMILY [OPTION...]: runs one nft transaction. Records the table first, so that it is
# removed later, and deletes the record if nft fails.
by_nft() {
	echo "nft $1" >>"$dir/made"
	shift
	nft "$@" 2>>"$dir/said" && return
	sed -i '$d' "$dir/made"
	return 1
}

# Does the same with one nftables table, which appears and disappears at once and leaves nothing
# behind. It sees packets after destination NAT and before source NAT, because SSH may arrive on a
# port other than sshd's.
cut_nft() {
	family=ip
	case $1 in *:*) family=ip6 ;; esac
	names=$(printf '"%s",' $interfaces)
	by_nft inet -f - <<N
table inet hactl_drill {
	chain inward {
		type filter hook prerouting priority -90; policy accept;
		iifname != { $names } accept
		${1:+$family saddr $1 tcp dport $2 accept}
		icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept
		$nft_arriving drop
	}
	chain outward {
		type filter hook postrouting priority 90; policy accept;
		oifname != { $names } accept
		${1:+$family daddr $1 tcp sport $2 accept}
		ip6 saddr $own6 icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept
		$nft_leaving drop
	}
}
N
}

# bytecode WORD...: prints a BPF program that drops ARP packets from an IPv4 address (one word), or
# neighbor advertisements for an IPv6 address (four words). The offsets include the Ethernet header.
bytecode() {
	if [ $# = 1 ]; then
		echo "4,32 0 0 28,21 0 1 $1,6 0 0 2,6 0 0 4294967295"
	else
		echo "14,48 0 0 20,21 0 11 58,48 0 0 54,21 0 9 136,32 0 0 62,21 0 7 $1,32 0 0 66,21 0 5 $2,32 0 0 70,21 0 3 $3,32 0 0 74,21 0 1 $4,6 0 0 2,6 0 0 4294967295"
	fi
}

silence_tc() {   # silence_tc INTERFACE NUMBER WORD...
	i=$1 pref=$2 made=yes protocol=arp
	shift 2
	[ $# = 1 ] || protocol=ipv6
	! tc qdisc show dev "$i" | grep -q clsact || made=no
	# Filters of other programs may decide first.
	grep -qs "^$i " "$dir/tc" || ! tc filter show dev "$i" egress | grep -q . || return 1
	echo "$i $made $pref $protocol" >>"$dir/tc"
	[ $made = no ] || tc qdisc add dev "$i" clsact || return 1
	tc filter add dev "$i" egress pref "$pref" protocol $protocol bpf da bytecode "$(bytecode "$@")"
} 2>/dev/null

silence_nft() {   # silence_nft INTERFACE CHAIN VIP WORD...
	match="arp saddr ip $3"
	[ $# = 4 ] || match="icmpv6 type nd-neighbor-advert @th,64,128 0x$(printf '%08x%08x%08x%08x' "$4" "$5" "$6" "$7")"
	by_nft netdev "add table netdev hactl_drill
		add chain netdev hactl_drill $2 { type filter hook egress device \"$1\" priority 0; }
		add rule netdev hactl_drill $2 $match drop"
} 2>/dev/null

# Stops the node from answering for a virtual IP and announcing it. Firewalls do not see ARP or
# keepalived's announcements, so neighbors would keep using this node, unlike after a cable is
# pulled.
silence() {
	[ -n "$vips" ] || return 0
	chain=0
	for interface in $interfaces; do
		n=0
		while read -r vip words; do
			n=$((n + 1)) chain=$((chain + 1))
			# shellcheck disable=SC2086 # words
			silence_nft "$interface" "out$chain" "$vip" $words || silence_tc "$interface" $n $words ||
				echo "neither tc nor nft can stop $interface from announcing $vip; the outage may be longer than with a pulled cable"
		done <<V
$vips
V
	done
}

cut_off() {
	[ -n "$interfaces" ] || { echo "no network interface has the address $address" >&2; exit 1; }
	# shellcheck disable=SC2046 # four words
	set -- $(ssh_connection)
	client=${1:-} port=${4:-}
	client=${client%%\%*}
	client=${client#::ffff:}
	own6=::
	case $address in *:*) own6=${address%%\%*} ;; esac
	case $client in *:*) own6=${3%%\%*} ;; esac
	! cut_nft "$client" "$port" || return 0
	command -v iptables >/dev/null 2>&1 || { tail -n 3 "$dir/said" >&2; exit 1; }
	client4=$client client6=
	case $client in *:*) client4='' client6=$client ;; esac
	# Use only the IP versions of the cluster: iptables would create tables for the other one
	# that stay.
	case $addresses in *.*) cut_iptables iptables "$client4" "$port" ;; esac
	case $addresses in *:*) cut_iptables ip6tables "$client6" "$port" ;; esac
}

lose_vrrp() {
	nft_arriving='meta l4proto 112' nft_leaving='meta l4proto 112' arriving='-p 112' leaving='-p 112'
	cut_off
}

isolate() {
	addresses=$peers family=ip # addresses: they decide which iptables to use
	case $peers in *:*) family=ip6 ;; esac
	list=$(echo "$peers" | tr ' ' ,)
	nft_arriving="$family saddr { $list }" nft_leaving="$family daddr { $list }" arriving="-s $list" leaving="-d $list"
	cut_off
}

# Restores the manifest at the next boot, which the timer does not survive.
restore_at_boot() {
	touch -r /etc/systemd/system "$dir/stamp-units"
	touch -r /etc/systemd/system/multi-user.target.wants "$dir/stamp-wants" 2>/dev/null || :
	(umask 022 && cat >/etc/systemd/system/hactl-drill-boot.service) <<U
[Unit]
Description=Puts back what a drill of hactl took away
Before=kubelet.service
[Service]
Type=oneshot
ExecStart=-/bin/mv -n /etc/kubernetes/manifests/.hactl-drill-kube-apiserver.yaml /etc/kubernetes/manifests/kube-apiserver.yaml
ExecStart=/bin/rm -f /etc/systemd/system/multi-user.target.wants/hactl-drill-boot.service /etc/systemd/system/hactl-drill-boot.service
[Install]
WantedBy=multi-user.target
U
	systemctl -q enable hactl-drill-boot.service
}

# The kubelet ignores manifests whose names begin with a dot.
stop_api() {
	cd /etc/kubernetes/manifests
	[ -f kube-apiserver.yaml ] || { echo "/etc/kubernetes/manifests/kube-apiserver.yaml does not exist" >&2; exit 1; }
	touch -r . "$dir/stamp"
	restore_at_boot
	mv kube-apiserver.yaml .hactl-drill-kube-apiserver.yaml
}

# send SIGNAL PROGRAM
send() {
	pids=$(pod_pids "$pod")
	[ -n "$pids" ] || { echo "$2 is not running" >&2; return 1; }
	echo "$pids" >"$dir/signaled"
	# shellcheck disable=SC2086 # a list
	kill -s "$1" $pids
}

# A frozen kubelet does not start etcd again. The manifest must stay: before a kubelet starts a pod that was removed, it
# waits for its API server, which waits for etcd.
stop_etcd() {
	systemctl kill -s STOP kubelet
	send TERM etcd
}

# The frozen kubelet keeps it down until the node is restored.
crash_api() {
	systemctl kill -s STOP kubelet
	send KILL "the API server"
}

stop_keepalived() {
	systemctl -q is-active keepalived || { echo "keepalived is not running" >&2; exit 1; }
	systemctl stop keepalived
}

# From here on, restoring waits for this script. If the timer was faster, break nothing.
late="this took so long that it was undone before"
[ -d "$dir" ] || { echo "$late" >&2; exit 1; }
exec 9>>"$dir/lock"
flock 9
[ -f "$dir/undo" ] || { echo "$late" >&2; exit 1; }

case $what in
stop) stop_keepalived ;;
api) stop_api ;;
api-crash) crash_api ;;
api-hang) send STOP "the API server" ;;
restart) send TERM "the API server" ;;
etcd) stop_etcd ;;
etcd-hang) send STOP etcd ;;
vrrp) lose_vrrp ;;
isolate) isolate ;;
network) silence; cut_off ;;
esac
broken=yes
