#!/bin/bash
# scenario-dns.sh [STAGE...]: failover.localDNS, under clients in the nodes' network namespaces.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

declare -A clients

system() { kubectl -n kube-system "$@"; }
set_field() { sed -i '/^failover:/d' "$W/hactl.yaml" && echo "failover: {localDNS: $1}" >>"$W/hactl.yaml"; }
preference() { system get service kube-dns -o 'jsonpath={.spec.trafficDistribution}'; }
all_run() { system rollout status daemonset hactl-coredns --timeout 120s; }
nodes_of_deployment() { system get pods -l 'k8s-app=kube-dns,!hactl-coredns' -o 'jsonpath={.items[*].spec.nodeName}' | xargs -n 1; }

start_clients() {
  local n
  for n; do
    ip netns exec "hl${LAB_ID:-}-$n" setpriv --pdeathsig TERM python3 "$TOP/tests/lab/inside.py" 10.96.0.10 10.96.0.1 >"$W/inside.$n" 3>&- &
    clients[$n]=$!
  done
  sleep 2
}
lose_no_lookup() {
  local n
  kill "${clients[@]}"
  wait "${clients[@]}"
  for n in "${!clients[@]}"; do
    holds "$n loses no lookup $1" grep -E '^dns: 0 of [1-9]' "$W/inside.$n" || grep ' dns ' "$W/inside.$n" | shown
    tail -n 2 "$W/inside.$n" | shown
  done
  clients=()
}

turn_on() {
  set_field true
  refuses 6 "diff lists it" failover.localDNS -- hactl diff "${C[@]}"
  must "apply turns it on" hactl apply "${C[@]}"
  shown <"$W/said"
  holds "every node has its pod" all_run
}

stage_restart() {
  local n
  n=$(everyone | grep -vxF "$(nodes_of_deployment)" | tail -n 1)
  start_clients "$n"
  holds "the only pod of CoreDNS on $n is deleted" system delete pod -l hactl-coredns --field-selector "spec.nodeName=$n"
  holds "it returns" all_run
  sleep 2
  lose_no_lookup "while its own pod restarts"
}

stage_edit() {
  start_clients m3 w1
  system set image daemonset hactl-coredns coredns=localhost/missing:1
  refuses 0 "status finds another image" 'hactl-coredns differs' -- hactl status "${C[@]}"
  holds "apply corrects it" hactl apply "${C[@]}"
  system rollout restart daemonset hactl-coredns
  holds "all pods are replaced" all_run
  lose_no_lookup "meanwhile"
  holds "a restart is no difference" hactl diff "${C[@]}"
}

# The mark makes hactl run kubeadm upgrade again, which replaces the Service and the Deployment.
stage_upgrade() {
  sed -i '/^failover:/d' "$W/hactl.yaml"
  lab ssh m2 "echo apply v$K8S >/var/lib/hactl/upgrading"
  start_clients w1
  refuses 0 "an upgrade restores it, also without the field" 'restored failover.localDNS' -- hactl upgrade "v$K8S" "${C[@]}"
  shown <"$W/said"
  lose_no_lookup "in the upgrade"
  holds "the Service prefers the same node" test "$(preference)" = PreferSameNode
  holds "diff is empty" hactl diff "${C[@]}"
}

stage_power() {
  local victim others
  victim=$(holder)
  mapfile -t others < <(everyone | grep -vx "$victim")
  start_clients "${others[@]}"
  lab kill "$victim"
  holds "$victim loses power, and becomes NotReady" within 150 kubectl wait node "$victim" --for condition=Ready=Unknown --timeout 20s
  sleep 5
  lose_no_lookup "in the power cut"
  lab boot "$victim"
  holds "it returns" within 180 nodes_ready 4
  holds "and so do its pods of CoreDNS" system rollout status deployment coredns --timeout 180s
}

turn_off() {
  set_field false
  start_clients w1
  holds "false takes it away" hactl apply "${C[@]}"
  shown <"$W/said"
  holds "no pod is left" within 60 prints_nothing system get pods -l hactl-coredns -o name
  lose_no_lookup "meanwhile"
  holds "the Service is kubeadm's again" prints_nothing preference
}

count_one_node() {
  system scale deployment coredns --replicas 1
  sleep 2
  refuses 0 "status counts DNS on one node" 'CoreDNS is ready only on' -- hactl status "${C[@]}"
  system scale deployment coredns --replicas 2
  holds "the second pod returns" system rollout status deployment coredns --timeout 60s
}

choose_stages "restart edit upgrade power" "$@"
[ "$(cut -d. -f2 <<<"$K8S")" -ge 34 ] || { pass "Kubernetes $K8S cannot prefer the same node, so nothing is tested"; exit; }
fresh 3 1
set_field false
must "apply makes a cluster" hactl apply "${C[@]}"
admin >/dev/null
turn_on
run_stages
turn_off
count_one_node
