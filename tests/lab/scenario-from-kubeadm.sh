#!/bin/bash
# A v1beta1 file with 'kubernetesVersion: stable' becomes a cluster on bare hosts, with the commands of docs/from-kubeadm.md.
#   scenario-from-kubeadm.sh [install|from...]
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# The lab has its own network plugin, mirror and key. Without 'schedulable', only 'hactl taint' removes the taints.
type_line() {
  local line=${1/root@10.0.0.11-13/--network-plugin none root@$(address m1)-13}
  [[ $line != 'hactl init' && $line != 'hactl join'* ]] || line+=" $supply"
  eval "$line" || return
  [[ $1 = *'config init'* ]] || return 0
  sed -i "/^networkPlugin:/d; /^schedulable:/d; s#^ssh:#&\n  identityFile: $LAB_RUN/id_ed25519\n  knownHostsFile: $LAB_RUN/known_hosts#" hactl.yaml
  lab config | sed -n '/^networkPlugin:/,$p' >>hactl.yaml
  [ "$supply" = --install ] || { hactl download offline && lab cut mirror; }
}

create() {
  local line lines
  fresh --bare 3
  cd "$W" && rm -rf hactl.yaml kubeadm.yaml home/.kube || exit
  cat - "$LAB_RUN/kubeadm.yaml" >kubeadm-config.yaml <<Y
$(sed "s/10.0.0.9/$VIP/; s#10.244.0.0/16#172.16.0.0/16#" "$TOP/docs/examples/kubeadm-v1beta1.yaml")
  serviceSubnet: 10.112.0.0/16
---
apiVersion: kubeadm.k8s.io/v1beta1
kind: InitConfiguration
bootstrapTokens: [{token: abcdef.0123456789abcdef, ttl: 24h0m0s}]
---
Y
  mapfile -t lines < <(sed -n '/^\x60\{3\}sh/,/^\x60\{3\}/ { /^hactl /s/ *\(#.*\)\?$//p; }' "$TOP/docs/from-kubeadm.md")
  for line in "${lines[@]}"; do must "$line" type_line "$line"; done
  cp home/.kube/config admin.conf
  holds "the file still says stable" grep -x 'kubernetesVersion: stable' kubeadm.yaml
  holds "3 nodes are Ready" within 60 nodes_ready 3
  holds "none has a taint" within 30 prints_nothing kubectl get nodes -o 'jsonpath={.items[*].spec.taints}'
  holds "the API server of m3 has the file's flags" lab ssh m3 pgrep -f "'[k]ube-apiserver .*--event-ttl=2h.*10.112.0.0/16'"
  holds "and the installed release" lab ssh m3 grep "kube-apiserver:v$K8S" /etc/kubernetes/manifests/kube-apiserver.yaml
  holds "the example token is not valid" lacks abcdef lab ssh m1 kubeadm token list
  echo "schedulable: true" >>hactl.yaml
  holds "diff is empty" hactl diff
  holds "verify passes" hactl verify
}
stage_install() { supply=--install && create; }
stage_from() { supply='--from offline' && create; }

choose_stages 'install from' "$@"
run_stages
