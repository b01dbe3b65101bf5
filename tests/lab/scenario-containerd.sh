#!/bin/bash
# Machines whose containerd no kubelet can use, as packages install it: they are named, and --install repairs them.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

fresh 1 2
C=(--config "$W/hactl.yaml")
toml() { lab ssh "$1" "cd /etc/containerd && cp config.toml /root && $2 && systemctl restart containerd"; }
toml w1 'printf "disabled_plugins = [\n  \47cri\47,\n]\n" >config.toml'
lab ssh w2 'cd /etc/containerd && mkdir conf.d && sed -i "1i imports = [\"/etc/containerd/conf.d/*.toml\"]" config.toml'
toml w2 'sed -i "s/SystemdCgroup = true/SystemdCgroup = false/" config.toml && chmod 600 config.toml'
faults=("w1: containerd does not work for Kubernetes" "w2: containerd does not use systemd") systemd=true
[[ $K8S != 1.20.* ]] || faults=("${faults[0]}") systemd=false   # its kubelets use cgroupfs
refuses 1 "they are named before anything changes" "${faults[@]}" -- hactl apply "${C[@]}"
refuses 1 "--install repairs w1, although there is no cluster yet" "w1: configured containerd" "no cluster to join" -- \
  hactl apply --install w1 "${C[@]}"
works() {
  lab ssh w1 'systemctl restart containerd && ctr plugins ls | grep " cri .* ok" && containerd config dump' | grep "SystemdCgroup = $systemd"
}
holds "its containerd starts again with what Kubernetes needs" works
lab ssh w1 'cp /root/config.toml /etc/containerd/ && systemctl restart containerd'   # the laboratory's own sandbox image
must "apply --install repairs w2 and makes the cluster" hactl apply --install "${C[@]}"
kept() { lab ssh w2 'cd /etc/containerd && systemctl restart containerd && [ "$(stat -c %a config.toml)" = 600 ] && cmp config.toml.hactl-old <(sed "s/SystemdCgroup = true/SystemdCgroup = false/" /root/config.toml)'; }
[ $systemd = false ] || holds "with its old file beside the new one" kept
imports() { lab ssh w2 'printf "version = 2\nroot = \"/imported\"\n" >/etc/containerd/conf.d/late.toml && containerd config dump' | grep /imported; }
[ $systemd = false ] || holds "and it still imports other files" imports
hactl kubeconfig --out "$W/admin.conf" "${C[@]}"
holds "3 nodes are Ready" within 60 nodes_ready 3
