# A node that leaves loses the CNI configurations that appeared in its cluster, and keeps those that it had before.
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

mkdir -p bin etc/cni/net.d
printf '#!/bin/sh\nrm -rf etc/kubernetes kubelet\n' >bin/kubeadm
for tool in systemctl ip iptables-save iptables-restore ip6tables-save ip6tables-restore; do printf '#!/bin/sh\n' >bin/$tool; done
chmod +x bin/*
here() { sed "s#/var/lib/#$work/#g;s#/run/#$work/run/#g;s#/etc/#$work/etc/#g" "$@"; }
here "$templates/kubeadm-clean.sh" >clean
{ here "$templates/node-reset.sh" && echo 'before && (' && cat clean && echo ') && after'; } >leave

run() { PATH=$work/bin:$PATH wait=0 member=gone how=reset timeout 60 sh "$1" </dev/null >told 2>&1 || die "$1: $(cat told)"; }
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
