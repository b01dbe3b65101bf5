# A node that leaves loses the CNI configurations that appeared in its cluster, and keeps those that it had before.
# shellcheck disable=SC2015 # die follows any failure
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

mkdir -p bin etc/cni/net.d
printf '#!/bin/sh\nrm -rf etc/kubernetes kubelet\n' >bin/kubeadm
for tool in systemctl systemd-cat ip tc nft ipset iptables-save ip6tables-save iptables-legacy-save ip6tables-legacy-save iptables-nft-save ip6tables-nft-save; do printf '#!/bin/sh\n' >bin/$tool; done
chmod +x bin/*
here() { sed "s#/sys/#$work/sys/#g;s#/var/lib/#$work/#g;s#/run/#$work/run/#g;s#/etc/#$work/etc/#g" "$@"; }
here "$templates/lib/network-clean.sh" "$templates/steps/kubeadm-clean.sh" >clean
{ here "$tests/golden/units/removal/out" "$templates/lib/units.sh" "$templates/lib/outfit.sh" "$templates/lib/state.sh" "$templates/steps/node-reset.sh" && echo 'before && (' && cat clean && echo ') && after'; } >leave

run() { PATH=$work/bin:$PATH wait=0 member=gone how=reset timeout "$PATIENCE" sh "$1" </dev/null >told 2>&1 || die "$1: $(cat told)"; }
ago() { hours=$1 && shift && touch -d "$hours hours ago" "$@"; }
join() { mkdir -p etc/kubernetes/pki kubelet && ago "$1" etc/kubernetes/kubelet.conf kubelet/cpu_manager_state; }
begin() { ago 4 etc/cni/net.d/own && join 3 && ago 2 etc/cni/net.d/plugin; }
only_own_stays() { run leave && { [ "$(ls etc/cni/net.d)" = own ] || die "$1: $(ls etc/cni/net.d)"; }; }

begin
ago 1 etc/kubernetes/kubelet.conf
only_own_stays "after a rotation"

begin
rm kubelet/cpu_manager_state
only_own_stays "with another --root-dir"

begin
echo rejoin >etc/kubernetes/pki/.hactl-begun
run clean
[ -e etc/cni/net.d/plugin ] || die "a node that joins again has lost the plugin's file"
join 1
only_own_stays "after a restore"

# ---- A node that leaves and one that joins again lose the same, and keep what is the user's.

cat >bin/ip <<'S'
#!/bin/sh
[ "$*" = '-o link show' ] || { echo "$*" >>changed; exit; }
for device in lo eth0 lxcbr0 docker0 cni0 flannel.1 vxlan.calico cilium_host@cilium_net cilium_vxlan lxc0123456789ab@if2; do echo "1: $device: <UP>"; done
S
cat >bin/iptables-save <<'S'
#!/bin/sh
printf '%s\n' '*filter' ':FLANNEL-FWD -' ':CILIUM_INPUT -' ':cali-INPUT -' '-A INPUT -m comment --comment "cilium-feeder: x" -j CILIUM_INPUT' \
	'-A INPUT -m comment --comment "cali:Cz_u1" -j cali-INPUT' '-A FORWARD -j FLANNEL-FWD' '-A FORWARD -j KUBE-FORWARD' '-A INPUT -i cni0 -j ACCEPT' COMMIT
S
printf '#!/bin/sh\ncat >rules\n' >bin/iptables-restore
chmod +x bin/*
for way in clean leave; do
	rm -f changed rules
	begin
	echo rejoin >etc/kubernetes/pki/.hactl-begun
	mkdir -p run/flannel cni/networks/cbr0 cni/networks/podman sys/fs/bpf/cilium run/cilium/state run/cilium/cgroupv2 hactl/repaired/1 hactl/etcd-1T2Z
	touch run/flannel/subnet.env
	keep=yes run $way
	[ "$(sed -n 's/^link delete //p' changed | xargs)" = 'cni0 flannel.1 vxlan.calico cilium_host cilium_vxlan lxc0123456789ab' ] || die "$way: $(cat changed)"
	[ "$(xargs <rules)" = '*filter -A INPUT -i cni0 -j ACCEPT COMMIT' ] || die "$way: $(cat rules)"
	for gone in run/flannel cni/networks/cbr0 sys/fs/bpf/cilium run/cilium/state; do [ ! -e $gone ] || die "$way: $gone stays"; done
	for kept in cni/networks/podman run/cilium/cgroupv2 hactl/repaired/1 hactl/etcd-1T2Z; do [ -d $kept ] || die "$way: $kept is gone"; done
done

# A file with the earlier subnet goes only if a plugin will write it again.
for has_plugin in '' yes; do
	begin
	echo '{"bridge": "cni0", "ipam": {"subnet": "10.244.3.0/24"}}' >etc/cni/net.d/plugin
	echo rejoin >etc/kubernetes/pki/.hactl-begun
	export has_plugin
	run clean
	[ "$has_plugin" ] || [ -s etc/cni/net.d/plugin ] || die "the user's file is gone"
done
[ ! -e etc/cni/net.d/plugin ] && grep -rq 10.244.3 hactl/repaired || die "the earlier subnet stays, or its file is lost"
