#!/bin/bash
# The upgrade of control planes. back: two bad API servers are taken back. kills: it is killed at each step, and a node loses
# power. half_done: it continues that of the last release. single: one node with ECDSA keys and patches.
# external_ca: one without the CA's key.
#   scenario-one-stop.sh [STAGE...]
upgrades=yes
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
choose_stages 'back kills half_done single external_ca' "$@"
U=("v$LAB_NEXT" --binaries "$cache/$LAB_NEXT/bin")

create() {   # create NODES COMMAND
  fresh "$1"
  must "$2 makes a cluster of $K8S" "$2" apply "${C[@]}"
  must "which clients use" admin
  created=$2
}
need_cluster() { [ "${created:-}" = hactl ] || create 3 hactl; }
files() {
  local n
  for n in $(masters); do lab ssh "$n" 'cd /etc/kubernetes && find manifests pki *.conf -type f | sort | xargs sha256sum'; done
  kubectl -n kube-system get configmap kubeadm-config -o jsonpath='{.data}'
}
has_same_files() { files | diff "$W/before" -; }
healthy() { hactl status -o json "${C[@]}" | jq -e '({problems, unfinished} | debug | empty), .healthy and .unfinished == []'; }
all_run() {
  kubectl get nodes -o json | jq -e "all(.items[]; .status.nodeInfo.kubeletVersion == \"v$LAB_NEXT\")" &&
    kubectl -n kube-system get pods -o json | jq -e "all(.items[].spec.containers[].image | select(test(\"/kube-\")); endswith(\":v$LAB_NEXT\"))"
}
is_upgraded() {
  holds "all kubelets, control planes and kube-proxies run $LAB_NEXT" all_run
  holds "status finds no problem and no unfinished work" healthy
  created=''
}

goes_back() {   # goes_back SENTENCE OPTION VALUE CAUSE: kubeadm gives the new API server that option
  kubectl -n kube-system get configmap kubeadm-config -o yaml | sed '/resourceVersion\|uid:/d' >"$W/cm.yaml"
  sed "0,/^      extraArgs:/s||&\n      - {name: $2, value: $3}|" "$W/cm.yaml" | kubectl replace -f - >/dev/null
  files >"$W/before"
  refuses 7 "$1" "$4" "restored the node, so no node has the new release" -- hactl upgrade "${U[@]}" --discard-edits --skip-etcd-patch "${C[@]}"
  show
  holds "all manifests, keys and kubeadm-config are as before" has_same_files
  kubectl replace -f "$W/cm.yaml" >/dev/null
  holds "status finds no problem and no unfinished work" within 120 healthy
  holds "pods work" hactl verify "${C[@]}"
}
stage_back() {
  need_cluster
  goes_back "an API server that does not start is taken back" audit-policy-file /missing 'kube-apiserver does not come back: .*missing'
  goes_back "and so is one that shuts the kubelets out" authorization-mode RBAC "the proof 'kubelet-login' fails"
}

has_logged() { grep -m 1 -E "$1" "$W/killed.log"; }
marked() { for node in $(masters); do ! lab ssh "$node" "test -e /var/lib/hactl/upgrade/plane/$1" || return 0; done; return 1; }
stage_kills() {
  local step
  need_cluster
  for step in snapshot programs upgrade-etcd upgrade proof upgrade-kubeadm; do
    LATER=$([[ $step = upgrade* ]] && echo 3 || echo 0) \
      holds "it is killed in the step $step" killed_when "has_logged \"step '$step' started\"" upgrade "${U[@]}" "${C[@]}"
  done
  LATER=5 holds "it is killed while a control plane is down" killed_when 'marked trying' upgrade "${U[@]}" "${C[@]}"
  lab kill "$node" && lab boot "$node"
  must "that node has lost power, and is back" within 60 lab ssh "$node" true
  for step in drain upgrade-kubelet uncordon addons-rollout; do
    holds "it is killed in the step $step" killed_when "has_logged \"step '$step' started\"" upgrade "${U[@]}" "${C[@]}"
  done
  holds "the same command ends the upgrade" hactl upgrade "${U[@]}" "${C[@]}"
  is_upgraded
}

has_new_etcd() { for node in $(masters); do ! lab ssh "$node" "grep -q 'Mov.*kube-apiserver.yaml' /var/lib/hactl/kubeadm.log" || return 0; done; return 1; }
stage_half_done() {
  create 3 last_release
  HACTL=$cache/hactl-$LAST/build/hactl holds "its upgrade is killed while kubeadm replaces an API server" killed_when has_new_etcd upgrade "${U[@]}" "${C[@]}"
  lab kill "$node" && lab boot "$node"
  must "that node has lost power, and is back" within 60 lab ssh "$node" true
  holds "this release ends the upgrade" hactl upgrade "${U[@]}" "${C[@]}"
  is_upgraded
}

serial() { op openssl s_client -connect "$(address m1):6443" </dev/null 2>/dev/null | openssl x509 -noout -serial; }
stage_single() {
  local before
  fresh 1
  lab ssh m1 "mkdir /etc/patches && echo '{metadata: {labels: {patched: x}}}' >/etc/patches/kube-scheduler.yaml"
  printf -- '---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: %s\n%s\n' ClusterConfiguration 'encryptionAlgorithm: ECDSA-P256' \
    InitConfiguration 'patches: {directory: /etc/patches}' >>"$LAB_RUN/kubeadm.yaml"
  must "apply makes a cluster with one node" hactl apply "${C[@]}"
  must "which clients use" admin
  before=$(serial)
  lab ssh m1 'mv /etc/kubernetes/pki/front-proxy-ca.key /root && sha256sum /etc/kubernetes/pki/front-proxy-client.crt >/root/sum'
  must "it is upgraded without the key of one CA" hactl upgrade "${U[@]}" --allow-outage "${C[@]}"
  show
  holds "kubeadm has restarted nothing" test "$(grep -rhc 'manifests of kube-.* are equal, skipping' "$W/home" --include m1.log)" = 3
  holds "the API server shows a new certificate" test "$(serial)" != "$before"
  holds "that of the other CA stays" lab ssh m1 sha256sum -c /root/sum
  holds "the patch stays" lab ssh m1 grep patched: /etc/kubernetes/manifests/kube-scheduler.yaml
  is_upgraded
}

stage_external_ca() {
  fresh 1
  echo 'security: {signKubeletCertificates: false}' >>"$W/hactl.yaml"
  must "apply makes a cluster with one node" hactl apply "${C[@]}"
  must "which clients use" admin
  lab ssh m1 'cd /etc/kubernetes && rm pki/ca.key super-admin.conf && sha256sum pki/apiserver.crt *.conf >/root/sum'
  must "it is upgraded without ca.key and super-admin.conf" hactl upgrade "${U[@]}" --allow-outage --discard-edits --skip-etcd-patch "${C[@]}"
  show
  holds "that CA's certificates stay" lab ssh m1 'cd /etc/kubernetes && sha256sum -c /root/sum && test ! -e super-admin.conf'
  is_upgraded
}

run_stages
