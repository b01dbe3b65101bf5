#!/bin/bash
# The node's own kubeadm judges the user's file before anything changes.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# with FIELDS KUBELET_FIELDS COMMAND...
with() {
  printf 'apiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration\n%s\n---\n' "$1" >"$W/kubeadm.yaml"
  printf 'apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n%s\n---\n' "$2" >>"$W/kubeadm.yaml"
  cat "$LAB_RUN/kubeadm.yaml" >>"$W/kubeadm.yaml"
  hactl "${@:3}" --config "$W/hactl.yaml"
}

fresh 1
sed -i "s#config: .*/kubeadm.yaml#config: $W/kubeadm.yaml#" "$W/hactl.yaml"
fingerprint >"$W/before"
for command in preflight apply; do
  refuses 1 "$command stops for what kubeadm refuses" "kubeadm refuses its file: .*kubeadm.yaml:3:24: certSANs 'a_b'" -- \
    with 'apiServer: {certSANs: [a_b]}' 'maxPod: 50' $command
done
holds "nothing has changed" diff "$W/before" <(fingerprint)
refuses 6 "what kubeadm init tolerates is a warning, and is not applied" "kubeadm.yaml:7:1: unknown field 'maxPod'" 'created the control plane' -- \
  with '' 'maxPod: 50' apply
