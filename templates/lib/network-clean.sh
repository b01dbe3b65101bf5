# shellcheck shell=sh disable=SC2015
# Removes what kube-proxy, Flannel, Calico and Cilium leave on a node, so that it can get another pod subnet or plugin
# without a reboot. Each function can be repeated, and none fails.

# The names of their chains, and Flannel's and Cilium's comments.
plugins_rules='KUBE-|FLANNEL-|flanneld |CILIUM_|"?cilium[-:]|cali[-:]'

# A pod may have used another backend than the node's own iptables. Podman and nerdctl use the same CNI programs as pods.
clean_rules() {
	[ -d /run/libpod ] || [ -d /var/lib/nerdctl ] || plugins_rules="CNI-|$plugins_rules"
	for tool in iptables ip6tables iptables-legacy ip6tables-legacy iptables-nft ip6tables-nft; do
		rules=$("$tool-save") && printf '%s\n' "$rules" | grep -Eq "$plugins_rules" || continue
		printf '%s\n' "$rules" | grep -Ev "$plugins_rules" | "$tool-restore"
	done
	nft list tables | grep -E ' (kube-proxy|kube-network-policies|flannel-ipv[46]|calico)$' | while read -r _ family table; do
		nft delete table "$family" "$table"
	done
	ipset list -n | grep -E '^(KUBE-|cali[46]0|cilium_)' | while read -r name; do ipset destroy "$name"; done
}

# Their routes go with them.
clean_devices() {
	ip -o link show | sed -E 's/^[0-9]+: ([^:@]*).*/\1/' | while read -r device; do
		case $device in
		kube-ipvs0 | cni0 | flannel.1 | flannel-v6.1 | flannel-wg* | flannel.ipip | *.calico | wireguard.cali | cali??????????? | cilium_* | lxc_health | lxc????????????)
			ip link delete "$device"
			;;
		*) # before Linux 6.6, Cilium's programs are filters
			[ -d /run/cilium ] || continue
			for way in ingress egress; do
				tc filter show dev "$device" $way | sed -n 's/.* pref \([0-9]*\) bpf .* cil_.*/\1/p' | while read -r rank; do
					tc filter delete dev "$device" $way pref "$rank"
				done
			done
			;;
		esac
	done
	[ -d /var/lib/calico ] || return 0
	ip address flush dev tunl0
	for family in -4 -6; do ip $family route flush proto 80; done # Felix's
}

# forget_subnet [FILE...]: afterwards, no pod can get an address of the earlier subnet. The files are CNI configurations
# that a plugin writes again; those that have a bridge's subnet are moved aside.
forget_subnet() {
	rm -rf /run/flannel/subnet.env
	for file; do
		grep -qs '"cni0"' "$file" && grep -q '"subnet"' "$file" || continue
		kept=/var/lib/hactl/repaired/$(date -u +%Y%m%dT%H%M%SZ)${file%/*}
		mkdir -p "$kept" && mv "$file" "$kept"
	done
}

# Podman and nerdctl have their networks there, too. /run/calico and /run/cilium contain a mount of all control groups.
clean_state() {
	first=$(grep -LE '"name": *"(podman|bridge)"' /etc/cni/net.d/*.conf* | head -n 1)
	own=$(tr -d ' \t\n' <"${first:-/dev/null}" | grep -oE '"name":"[A-Za-z0-9_-]+"' | head -n 1 | cut -d '"' -f 4)
	case $first in *podman* | *nerdctl*) own='' ;; esac
	for network in cbr0 k8s-pod-network $own; do rm -rf "/var/lib/cni/networks/${network:?}"; done
	rm -rf /run/flannel /var/lib/cni/flannel /var/lib/calico/nodename /var/lib/calico/mtu /run/cilium/state
	rm -rf /sys/fs/bpf/cilium /sys/fs/bpf/tc/globals/cilium_* /sys/fs/bpf/calico /sys/fs/bpf/tc/globals/cali_*
}

# clean_network [FILE...]: once the node has no pods. The files are for forget_subnet.
clean_network() {
	clean_rules
	clean_devices
	clean_state
	forget_subnet "$@"
	return 0
} 2>/dev/null </dev/null

# drop_bridge: while pods run. The kubelet gives those whose sandbox has ended a new one.
# shellcheck disable=SC2013,SC3013 # paths without spaces; dash and BusyBox have -ef
drop_bridge() {
	for pod in $(crictl pods -q --state ready); do # CRI-O's sandboxes have no process
		! crictl inspectp "$pod" | grep -Eq '"network": *"POD"' || crictl stopp "$pod" >/dev/null
	done
	for file in $(grep -lsx pause /proc/[0-9]*/comm); do
		process=${file%/comm}
		[ "$process/ns/net" -ef /proc/self/ns/net ] || ! grep -Eqs '[-/]pod[0-9a-f]{8}' "$process/cgroup" || kill "${process##*/}"
	done
	ip link delete cni0
	return 0
} 2>/dev/null
