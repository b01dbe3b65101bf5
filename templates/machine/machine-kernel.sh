# Sets up the kernel for pods, also for the next boot. A container cannot load modules, and has no limits of its own.
# In: six (yes: the cluster uses IPv6), plugin (its name, or empty), joined (yes: only turn forwarding on).
set -e
sys=/proc/sys
is() { [ "$(cat "$sys/$1" 2>/dev/null)" = "$2" ]; }
[ -z "$joined" ] || ! is net/ipv4/ip_forward 1 || exit 0

if ! in_container; then
	updates /etc/modules-load.d/hactl.conf "$OURS
overlay
br_netfilter" || :
	if ! { [ -d $sys/net/bridge ] && grep -qw overlay /proc/filesystems; } && change "load the modules overlay and br_netfilter"; then
		modprobe -a overlay br_netfilter || fail "the running kernel lacks them; install its modules, or reboot into a newer kernel"
	fi
fi

settings() { # as names of files: those of interfaces can have dots
	echo net/ipv4/ip_forward 1
	! in_container || [ -d $sys/net/bridge ] && printf 'net/bridge/bridge-nf-call-%s 1\n' iptables ip6tables
	in_container || echo fs/inotify/max_user_instances "$(awk '{ print ($1 > 8192 ? $1 : 8192) }' $sys/fs/inotify/max_user_instances)"
	[ "$six" ] || return 0
	# With forwarding, the kernel ignores the routers' advertisements on an interface, unless it has the value 2.
	for name in $(ip -6 route show default | sed -n 's/.* dev \([^ ]*\).*/\1/p' | sort -u); do
		is "net/ipv6/conf/$name/accept_ra" 0 || echo "net/ipv6/conf/$name/accept_ra 2"
	done
	printf 'net/ipv6/conf/%s/forwarding 1\n' all default
}
# The file's name comes after those with numbers, so that none of them undoes it.
updates /etc/sysctl.d/hactl.conf "$OURS
$(settings | sed 's/ / = /')" || :
settings | while read -r name value; do
	is "$name" "$value" || ! change "set $(echo "$name" | tr / .) to $value" || echo "$value" >"$sys/$name"
done

# Both would remove what a network plugin sets up.
if [ -d /etc/NetworkManager/conf.d ] && updates /etc/NetworkManager/conf.d/hactl.conf "$OURS
[keyfile]
unmanaged-devices+=$(printf 'interface-name:%s;' 'cali*' 'tunl*' 'vxlan*.calico' 'flannel*' cni0 'cilium_*' 'lxc*')"; then
	systemctl try-reload-or-restart NetworkManager
fi
[ "$plugin" != cilium ] || ! systemctl -q is-active systemd-networkd || updates /etc/systemd/networkd.conf.d/hactl.conf "$OURS
[Network]
ManageForeignRoutes=no
ManageForeignRoutingPolicyRules=no" || :
