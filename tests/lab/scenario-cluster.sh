#!/bin/bash
# hactl init, join --control-plane and join make a cluster of 3+1 that answers through the VIP; apply then
# changes nothing; the API stays when its server, its host or its host's return would take it away.
#   --short   of the faults only the first, and no claim about time: for machines that do other things as well
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

short=
[ "${1:-}" != --short ] || short=yes
in_time() { [ "$short" ] || holds "$@"; }

fresh 3 1
must "init makes the first control-plane node" hactl init --config "$W/hactl.yaml"
fingerprint >"$W/before"
refuses 6 "join --dry-run shows what it would do" 'm3: would join the control plane' -- hactl join --control-plane --dry-run --config "$W/hactl.yaml"
holds "and changes nothing" diff "$W/before" <(fingerprint)
must "join --control-plane joins the two others" hactl join --control-plane --config "$W/hactl.yaml"
must "join joins the worker" hactl join --config "$W/hactl.yaml"

# ---- what there is now
kubeconfig_is_private() {
  hactl kubeconfig --out "$W/admin.conf" --config "$W/hactl.yaml" && [ "$(stat -c %a "$W/admin.conf")" = 600 ] &&
    grep -q "server: https://$VIP:6443" "$W/admin.conf"
}
must "kubeconfig writes a 0600 file that points at the VIP" kubeconfig_is_private
must "4 nodes are Ready through the VIP" nodes_ready 4
holds "exactly one node holds the VIP" one_holder
proxies_run() {
  kubectl -n kube-system get pods -l k8s-app=kube-proxy --no-headers >"$W/proxies" && cat "$W/proxies" &&
    [ "$(awk '$2 == "1/1" && $3 == "Running"' "$W/proxies" | wc -l)" = 4 ]
}
holds "kube-proxy runs on all 4: its document survived" within 60 proxies_run
untainted() { kubectl get nodes -o jsonpath='{.items[*].spec.taints[*].key}' >"$W/taints" && cat "$W/taints" && ! grep -q node-role "$W/taints"; }
holds "no control-plane node is tainted" untainted
case $K8S in
  1.2[0-3].*) taints=master;;
  1.24.*) taints="control-plane master";;
  *) taints=control-plane;;
esac
tainted() {
  hactl taint m2 --config "$W/hactl.yaml" && ! untainted &&
    [ "$(grep -o 'node-role[^ ]*' "$W/taints" | cut -d/ -f2 | sort | xargs)" = "$taints" ]
}
holds "taint adds what kubeadm $K8S adds: $taints" tainted
holds "and removes it" eval 'hactl taint --remove --config "$W/hactl.yaml" && untainted'
keys_are_private() {
  local n key
  for n in m1 m2 m3; do
    for key in ca.key sa.key front-proxy-ca.key etcd/ca.key; do
      [ "$(lab ssh "$n" stat -c %a:%U:%G "/etc/kubernetes/pki/$key")" = 600:root:root ] || { echo "$n $key"; return 1; }
    done
  done
}
holds "the CA keys are 0600 and root's on all three" keys_are_private
keepalived_is_tracked() {
  local n
  for n in m1 m2 m3; do
    lab ssh "$n" 'keepalived --config-test && grep -q track_file /etc/keepalived/keepalived.conf' || { echo "$n"; return 1; }
    ! lab ssh "$n" 'journalctl -q -u keepalived | grep -E "SECURITY VIOLATION|not used|Truncating"' || { echo "$n"; return 1; }
  done
}
holds "keepalived accepts its file and complains of nothing, and tracks the claim" keepalived_is_tracked
etcd_keeps_its_data() {
  kubectl -n kube-system get configmap kubeadm-config -o jsonpath='{.data.ClusterConfiguration}' | tr -d '\n' |
    grep -E 'initial-cluster-state(:| +value:) existing'
}
holds "after an upgrade no etcd founds a second cluster" etcd_keeps_its_data
no_tokens_left() {
  lab ssh m1 kubeadm --kubeconfig /etc/kubernetes/admin.conf token list >"$W/tokens" && cat "$W/tokens" &&
  [ "$(grep -c '^[a-z0-9]\{6\}\.' "$W/tokens")" -le 1 ]   # kubeadm init makes one
}
holds "no token of a join is left" no_tokens_left

# ---- again
fingerprint >"$W/before"
holds "apply again exits 0" hactl apply --config "$W/hactl.yaml"
holds "and says that nothing changed" grep -Eiq 'nothing.*(change|to do)|unchanged|no change' "$W/said"
fingerprint >"$W/after"
holds "and leaves every file on every node as it was" diff "$W/before" "$W/after"

one_holder_answers() { one_holder && answers "$VIP"; }

# ---- the API server stops on the node that holds the VIP
watch
first=$(holder)
at=$(now)
lab ssh "$first" mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/
own_stopped() { ! answers "$(address "$1")"; }
holds "the API server of $first stops" within 60 own_stopped "$first"
moved() { one_holder && [ "$(holder)" != "$1" ]; }
holds "the VIP leaves $first" within 30 moved "$first"
sleep 5
gone_since "$at"
in_time "API server stopped on the holder: the API is gone for 5 s at most ($gone ms)" no_more "$gone" 5000
holds "and answers through the VIP" answers "$VIP"
at=$(now)
lab ssh "$first" mv /root/kube-apiserver.yaml /etc/kubernetes/manifests/
holds "the API server of $first comes back" within 120 answers "$(address "$first")"
sleep 5
gone_since "$at"
in_time "API server back on $first: the API is never gone ($total ms)" no_more "$total" 0
holds "exactly one node holds the VIP, and the API answers through it" one_holder_answers
[ ! "$short" ] || exit 0

# ---- power cut on the node that holds it
second=$(holder)
at=$(now)
lab kill "$second"
holds "the VIP is taken over" within 30 one_holder
sleep 5
gone_since "$at"
holds "power cut on the holder: the API is gone for 4 s at most ($gone ms)" no_more "$gone" 4000
holds "and answers through the VIP" answers "$VIP"
at=$(now)
lab boot "$second"
holds "$second boots and its API server answers" within 180 answers "$(address "$second")"
sleep 20
gone_since "$at"
holds "the holder boots again: the API is never gone ($total ms)" no_more "$total" 0
holds "exactly one node holds the VIP" one_holder
holds "4 nodes are Ready" within 60 nodes_ready 4
