#!/bin/bash
# shellcheck disable=SC2016 # eval and the nodes expand these
# Bare hosts in three routed subnets, with a proxy on every node, fast failover and no VIP.
#   scenario-local.sh [STAGE...]
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=local.sh
. "$TOP/tests/lab/local.sh"

log_in() { hactl kubeconfig --out "$W/admin.conf" "${C[@]}"; }
stage_create() {
  fresh --bare --routed 3 1
  echo "failover: {localDNS: true, $FAST}" >>"$W/hactl.yaml"
  power_command
  refuses 6 "a dry run has a plan" "would configure the node.s proxy" -- hactl apply --install --dry-run "${C[@]}"
  must "apply --install makes and verifies the cluster" hactl apply --install "${C[@]}"
  holds "all kubelets use their proxy" kubelets_use_proxy m1 m2 m3 w1
  holds "the package's own HAProxy does not run" finds_nothing lab ssh w1 systemctl is-enabled haproxy
  holds "diff is empty" hactl diff "${C[@]}"
  must "kubeconfig writes a file" log_in
  for n in m1 m2 m3; do holds "its context for $n works" kubectl --context "lab-$n" get nodes; done
  holds "the Service kubernetes leads to the proxies" service_leads_to "${PROXY%:*}"
}

scrapes() { [ "$(kubectl -n kube-system get endpoints hactl-apiservers -o json | jq '.subsets[0].addresses | length')" = 3 ]; }
stage_repair() {
  holds "Prometheus would find 3 API servers" within 30 scrapes
  kubectl delete endpointslice kubernetes hactl-kubernetes >/dev/null
  lab ssh w1 systemctl stop hactl-proxy
  holds "status reports deleted endpoints" reports local-api-broken
  holds "and a stopped proxy" reports proxy-stopped
  holds "apply repairs both" hactl apply "${C[@]}"
  holds "verify passes" hactl verify "${C[@]}"
}

connections() { lab ssh w1 "ss -Htnp state established dst $PROXY" | awk '/"kube-proxy"/ { print $3 }' | sort; }
signal_etcd() { local n; for n in "${@:2}"; do lab ssh "$n" pkill "-$1" -x etcd & done; wait; }
stage_crash() {
  local all
  mapfile -t all < <(masters)
  note_ready
  holds "a killed proxy returns" lab ssh w1 "pkill -KILL -x haproxy; curl -fsk --retry 5 --retry-delay 1 --retry-all-errors https://$PROXY/version"
  lab ssh m2 'for i in $(seq 25); do pkill -KILL -x kube-apiserver; sleep 1; done'
  must "the API server of m2 crashes for 25 s, and returns" within 180 healthy
  holds "no node was NotReady meanwhile" stayed_ready
  signal_etcd STOP m3 && sleep 25 && signal_etcd CONT m3
  holds "nor while the etcd of m3 hangs" stayed_ready
  must "it returns" within 180 healthy
  sleep 10 && connections >"$W/connections"
  signal_etcd STOP "${all[@]}" && sleep 7 && signal_etcd CONT "${all[@]}" && sleep 8
  holds "kube-proxy keeps its connections through a stall of all etcd members" same_as "$W/connections" connections
  must "the cluster is healthy" within 180 healthy
}

only_lost() { given_up | jq -se --slurpfile before "$W/given-up" "(. - \$before | map(.[0]) | unique) == [\"$1\"]"; }
stage_drill() {
  local victim
  for victim in '' w1; do
    holds "drill --workloads needs no VIP" hactl drill --workloads --yes --settle 1s --repeat "${RUNS:-1}" ${victim:+--node $victim} "${C[@]}"
    sed 's/^/      /' "$W/said"
  done
}

add_node() { lab replace "$2" && sed -i "s/^  - {name: $1, .*/&\n  - {name: $2, address: $(address "$2")}/" "$W/hactl.yaml"; }
stage_lose() {
  local new=(--install --accept-new-host-keys "${C[@]}")
  note_ready
  lab kill m1
  must "m1 loses power for good; kubeconfig chooses another server" log_in
  add_node w1 w2
  must "w2 joins" hactl join w2 "${new[@]}"
  holds "only m1 has become NotReady" only_lost m1
  lab kill w2
  add_node m3 m4
  must "m4 replaces m1 while w2 is off" hactl replace --dead m1 m4 --yes "${new[@]}"
  sed -i '/name: m1,/d' "$W/hactl.yaml"
  holds "the kubelets use their proxy" kubelets_use_proxy m2 m3 m4
  holds "status reports the list of w2" reports proxy-outdated
  refuses 7 "its last servers cannot leave" 'w2 cannot be reached' -- hactl remove m2 m3 --yes --dry-run "${C[@]}"
  lab boot w2
  holds "apply gives it the new list" eval 'hactl apply "${C[@]}" && lab ssh w2 grep "server.m4" /etc/haproxy/hactl-proxy.conf'
  must "w2 leaves" hactl remove w2 --yes --allow-pod-loss "${C[@]}"
  holds "without its proxy" lacks 'hactl|198\.18' lab ssh w2 'ls /etc/haproxy /etc/systemd/system/{,*.d}; ip -o addr'
  lab kill w2
  sed -i '/name: w2,/d' "$W/hactl.yaml"
}

# The API server of the first node hangs until the second one has started its etcd.
stage_blackout() {
  local all n
  mapfile -t all < <(everyone)
  for n in "${all[@]}"; do lab kill "$n"; done
  lab boot "${all[0]}"
  holds "all nodes lose power; the first one starts its etcd alone" within 120 lab ssh "${all[0]}" pgrep -x etcd
  for n in "${all[@]:1}"; do lab boot "$n"; done
  must "the cluster returns by itself" within 300 healthy
  holds "verify passes" hactl verify "${C[@]}"
}

choose_stages 'create repair crash drill lose blackout' ${1:+create} "$@"
run_stages
