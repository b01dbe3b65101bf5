#!/bin/bash
# Settings with which the processes start and the cluster breaks are taken back, and a broken cluster is repaired by its
# file alone. Name stages to run only those. MASTERS=1 uses one control-plane node.
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# file [PART NAME VALUE]: the kubeadm file has only this setting.
file() {
  local cluster='' kubelet=''
  case ${1:-} in '') ;; kubelet) kubelet="$2: $3" ;; *) cluster="$1: {extraArgs: [{name: $2, value: '$3'}]}" ;; esac
  cat - "$LAB_RUN/kubeadm.yaml" >"$W/kubeadm.yaml" <<K
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
$cluster
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
$kubelet
---
K
}
reconfigure() { hactl apply --reconfigure --allow-outage "${C[@]}" "$@"; }
is_as_before() { file && hactl diff "${C[@]}" && hactl verify "${C[@]}"; }
max_pods_is() { kubectl get --raw "/api/v1/nodes/$1/proxy/configz" | jq -e ".kubeletconfig.maxPods == $2"; }

taken_back() {   # taken_back QUESTION PART NAME VALUE
  file "${@:2}"
  refuses 7 "$3: $4 is taken back" "the proof '$1' fails" "the cluster has its earlier settings" -- reconfigure
  grep -m 1 "the proof '" "$W/said"
  holds "diff is empty, and verify passes" is_as_before
}
harm() {
  taken_back kubelet-login apiServer authorization-mode RBAC
  taken_back pod-token apiServer api-audiences vault
  taken_back new-pod apiServer disable-admission-plugins ServiceAccount
  taken_back apis apiServer runtime-config batch/v1=false
  taken_back logs kubelet enableDebuggingHandlers false
  taken_back '(room|pods)' kubelet maxPods 2
  taken_back controllers controllerManager controllers '*,-endpointslice'
  holds "the proof has left nothing" lacks hactl-proof kubectl -n kube-system get all,endpointslices,endpoints -o name
}

repair() {
  local n
  for n in $(masters); do lab ssh "$n" "sed -i 's/=Node,RBAC/=RBAC/' /etc/kubernetes/manifests/kube-apiserver.yaml"; done
  must "a setting leaves no node Ready" within 180 nodes_ready 0
  file
  holds "the file repairs the cluster" reconfigure --discard-edits
  cat "$W/said"
  holds "diff is empty, and verify passes" is_as_before
}

no_api() {
  local n
  for n in $(masters); do lab ssh "$n" "sed -i 's/=Node,RBAC/=Nonsense/' /etc/kubernetes/manifests/kube-apiserver.yaml"; done
  for n in $(masters); do must "$n has no API server" within 90 lab ssh "$n" '! pgrep -x kube-apiserver'; done
  holds "the file goes out over SSH" reconfigure
  cat "$W/said"
  holds "diff is empty, and verify passes" is_as_before
}

workers() {
  file kubelet maxPods 77
  holds "a setting is tried on one worker" reconfigure w1
  holds "it has the setting" max_pods_is w1 77
  holds "and another node has not" max_pods_is m1 110
  file kubelet maxPods 88
  lab ssh w1 'systemctl mask --now containerd' 2>/dev/null
  must "the worker loses its runtime" within 90 nodes_ready "${MASTERS:-3}"
  refuses 7 "it is skipped" "w1: skipped" "m1: changed the settings" -- reconfigure
  cat "$W/said"
  refuses 6 "diff shows that it lags" "w1.*maxPods" -- hactl diff "${C[@]}"
  lab ssh w1 'systemctl unmask containerd' 2>/dev/null
  lab kill w1
  file
  refuses 4 "a worker that is off is skipped" "w1: " "m1: changed the settings" -- reconfigure
  refuses 6 "diff shows that it lags" "w1.*maxPods" -- hactl diff "${C[@]}"
  lab boot w1
  holds "the next run reaches it" reconfigure
  holds "diff is empty, and verify passes" is_as_before
}

fresh "${MASTERS:-3}" 1
file
sed -i "s#^  config: .*#  config: $W/kubeadm.yaml#" "$W/hactl.yaml"
must "apply makes a cluster" hactl apply "${C[@]}"
admin >/dev/null
[ $# != 0 ] || set -- harm repair no_api workers
for stage; do
  case $stage in harm) harm ;; repair) repair ;; no_api) no_api ;; workers) workers ;; *) fail "'$stage' is a stage" ;; esac
done
