#!/bin/bash
# shellcheck disable=SC2016 # eval and the nodes expand these
# A cluster with a VIP gets proxies and fast failover under a client inside, and goes back.
#   scenario-local-move.sh [STAGE...]
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=local.sh
. "$TOP/tests/lab/local.sh"
# shellcheck source-path=SCRIPTDIR source=unnoticed.sh
. "$TOP/tests/lab/unnoticed.sh"

describe() { printf '%s\n' "$@" | cat "$W/plain.yaml" - >"$W/hactl.yaml"; }
has_everything() {
  holds "    all kubelets use their proxy" kubelets_use_proxy m1 m2 m3 w1
  holds "    so does the Service kubernetes" service_leads_to "${PROXY%:*}"
  holds "    diff is empty" hactl diff "${C[@]}"
}

stage_create() {
  fresh 3 1
  cp "$W/hactl.yaml" "$W/plain.yaml"
  describe 'failover: {localDNS: false}'
  must "apply makes a cluster" hactl apply "${C[@]}"
  must "with DNS" eval 'admin && kubectl -n kube-system rollout status deployment coredns'
}

stage_guards() {
  describe 'loadBalancer: local' "failover: {$FAST}"
  refuses 3 "plain apply does not move the cluster" 'apply --reconfigure' -- hactl apply "${C[@]}"
  holds "status follows the cluster" within 60 healthy
  lab ssh w1 ip route add 198.18.0.0/15 via 10.230.255.1
  refuses 1 "a route to the proxies' address is refused" 'within the route 198.18.0.0/15' -- hactl apply --reconfigure "${C[@]}"
  lab ssh w1 ip route del 198.18.0.0/15
  kubectl apply -f - >/dev/null <<<'{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "api"},
    "spec": {"podSelector": {}, "egress": [{"ports": [{"port": 6443}]}]}}'
  refuses 1 "a policy needs consent" 'NetworkPolicy default/api' -- hactl apply --reconfigure "${C[@]}"
  refuses 6 "with it, a dry run has a plan" "would add the proxies" -- hactl apply --reconfigure --ignore-network-policies --dry-run "${C[@]}"
  kubectl delete networkpolicy api >/dev/null
}

stage_on() {
  describe 'loadBalancer: local' "failover: {$FAST}"
  note_ready
  unnoticed apply --reconfigure
  has_everything
  holds "    no node was NotReady" stayed_ready
  holds "    the kubelet has its timers" lab ssh w1 'grep -a HTTP2_PING_TIMEOUT_SECONDS=4 /proc/$(pgrep -x kubelet)/environ'
}

stage_dns() {
  describe 'loadBalancer: local' "failover: {localDNS: true, $FAST}"
  holds "localDNS follows" hactl apply "${C[@]}"
  has_everything
}

stage_back() {
  local n
  describe 'failover: {localDNS: false}'
  note_ready
  unnoticed apply --reconfigure
  holds "    no node was NotReady" stayed_ready
  holds "    the Service kubernetes leads to the API servers" service_leads_to "$(address m1)" "$(address m2)" "$(address m3)"
  for n in $(everyone); do
    holds "    $n has neither a proxy nor short timers" lacks '198\.18|haproxy|HTTP2|nodeLeaseDurationSeconds: [1-9]|node-monitor' \
      lab ssh "$n" 'ip -o addr && ps -eo args && systemctl cat kubelet && cat /etc/kubernetes/*.conf /var/lib/kubelet/config.yaml'
  done
  describe
  holds "    diff is empty" hactl diff "${C[@]}"
}

choose_stages 'create guards on dns back' ${1:+create on} "$@"
run_stages
