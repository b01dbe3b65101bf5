#!/bin/bash
# A plain reboot fails no request of a client on another node. The cluster is that of docs/examples/production.yaml or, with
# DEFAULTS=1, one with a VIP alone. The stage 'without' only prints what fails without gracefulShutdown.
#   scenario-reboot.sh [worker|leader|drill|update|cut|all|busy|without...]
# shellcheck disable=SC2016 # another shell expands it
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=service.sh
. "$TOP/tests/lab/service.sh"
# shellcheck source-path=SCRIPTDIR source=unnoticed.sh
. "$TOP/tests/lab/unnoticed.sh"
# shellcheck source-path=SCRIPTDIR source=shutdown.sh
. "$TOP/tests/lab/shutdown.sh"

is_whole() {
  nodes_ready 4 && hactl status "${C[@]}" >/dev/null && [ "$(kubectl get pods -l app=hello -o json | jq '[.items[].status.containerStatuses[0] | select(.ready)] | length')" = 4 ]
}
# reboot NODE: returns when it serves again.
reboot() { reboot_plainly "$1" && within 300 is_whole; }
# pod NAME NODE SCRIPT [CPU]
pod() {
  jq -n --arg name "$1" --arg node "$2" --arg script "$3" --arg cpu "${4:-0}" --arg image "$IMAGE" '{apiVersion: "v1", kind: "Pod", metadata: {name: $name, labels: {app: "test"}},
    spec: {nodeName: $node, tolerations: [{operator: "Exists"}], volumes: [{name: "data", hostPath: {path: "/root"}}], containers: [{name: "a", image: $image,
    command: ["bash", "-c", $script], resources: {requests: {cpu: $cpu}}, volumeMounts: [{name: "data", mountPath: "/data"}]}]}}' | kubectl create -f - &&
    kubectl wait --for condition=Ready --timeout 120s pod "$1"
}

stage_worker() {
  must "a pod needs 10 s to save its data" pod saver w1 'trap "sleep 10; echo saved >>/data/saved; exit" TERM; sleep infinity & wait'
  lab ssh w1 systemctl restart kubelet hactl-shutdown
  holds "a restart of the kubelet and the unit ends no pod" finds_nothing lab ssh w1 test -e /root/saved
  must "a Job, a preStop hook and a sidecar run there" create_tenants w1
  CLIENT=m1 beside_client reboot w1
  check_tenants w1
  holds "    the pod has saved its data, and still exists" eval 'lab ssh w1 grep saved /root/saved && kubectl delete pod saver --now'
}
leader() { local n; n=$(controller_leader); lead "$n" >/dev/null; for other in m1 m2 m3; do [ "$(holder)" = "$n" ] || lab ssh "$(holder)" systemctl restart keepalived; : $other; sleep 2; done; echo "$n"; }
stage_leader() {
  local n
  n=$(leader)
  echo "      $n leads; $(holder) holds the VIP"
  beside_client reboot "$n"
}
stage_drill() {
  holds "drill --scenario reboot" hactl drill --scenario reboot --workloads --yes --settle 1s "${C[@]}"
  tail -n 22 "$W/said" | tee "$W/drill" | sed 's/^/      | /'
  holds "it reports no failed request of its pod" test "$(grep -cE ' failed for +none ' "$W/drill")" = 3
  must "the cluster is whole" within 300 is_whole
}
stage_update() {
  unnoticed restart --reboot control-plane --exec 'apt-get install -y --reinstall keepalived haproxy'
  kubectl rollout restart deployment hello >/dev/null
  must "the cluster is whole" within 300 is_whole
}
stage_cut() {
  lab ssh w1 iptables -I OUTPUT -p tcp --dport 6443 -j DROP
  holds "a worker that cannot reach the API reboots" eval 'before=$(booted w1); lab ssh w1 "systemd-run -q --on-active 1 systemctl reboot";
    within 120 lab ssh w1 "journalctl -t hactl-shutdown | grep -q \"does not answer\"" && within 120 has_booted w1 "$before"'
  lab ssh w1 iptables -D OUTPUT -p tcp --dport 6443 -j DROP 2>/dev/null   # a container keeps its network
  must "the cluster is whole" within 300 is_whole
}
stage_all() {
  local n
  declare -A was
  for n in $(everyone); do was[$n]=$(booted "$n"); done
  for n in $(everyone); do lab ssh "$n" systemd-run -q --on-active 3 systemctl reboot; done
  for n in $(everyone); do holds "all reboot together, and $n does not hang" within 150 has_booted "$n" "${was[$n]}"; done
  must "the cluster returns by itself" within 400 is_whole
}

write_ms() {
  for _ in {1..41}; do
    op curl -fsk -m 20 --noproxy '*' --cert "$W/client.pem" -o /dev/null -w '%{time_pretransfer} %{time_total}\n' -H 'Content-Type: application/json' \
      -d '{"metadata":{"generateName":"w-"}}' "https://$VIP:6443/api/v1/namespaces/default/configmaps"
  done | awk '{ print int(($2 - $1) * 1000) }' | sort -n | sed -n "$1p"
}
# Each node gets a pod that requests and burns all the CPU that is left.
burn() {
  local n left
  for n in m1 m2 m3; do
    left=$(kubectl get node,pods -A -o json | jq --arg n $n 'def m: if . == null then 0 elif endswith("m") then .[:-1] | tonumber else tonumber * 1000 end;
      (.items[] | select(.kind == "Node" and .metadata.name == $n).status.allocatable.cpu | m) -
      ([.items[] | select(.spec.nodeName == $n).spec.containers[].resources.requests.cpu | m] | add)')
    pod "burn-$n" $n 'for i in 1 2 3 4; do while :; do :; done & done; wait' "${left}m" >/dev/null
  done
  figure "$1-median" "$(write_ms 21)"
  figure "$1-p90" "$(write_ms 37)"
  kubectl delete pods -l app=test --now >/dev/null
}
stage_busy() {
  burn busy-write-with-reserve
  echo 'reserve: none' >>"$W/hactl.yaml"
  must "the cluster loses its reserve" hactl apply --reconfigure "${C[@]}"
  burn busy-write-without
}
stage_without() {
  echo 'gracefulShutdown: none' >>"$W/hactl.yaml"
  must "apply removes the unit" hactl apply "${C[@]}"
  MAY_FAIL=1 CLIENT=m1 beside_client reboot w1
  MAY_FAIL=1 beside_client reboot "$(leader)"
}

choose_stages 'worker leader drill update cut all busy without' "$@"
fresh --bare 3 1
IMAGE=images.lab/plugin:1
sed -i '/^schedulable:/d; s/\(name: w1, [^}]*\)/\1, groups: [storage]/' "$W/hactl.yaml"
sed -n "/^schedulable:/,\$ { ${DEFAULTS:+/^loadBalancer:/d; s/^failover:.*/failover: \{localDNS: false\}/;} p; }" "$TOP/docs/examples/production.yaml" >>"$W/hactl.yaml"
must "apply makes the cluster" hactl apply --install "${C[@]}"
give_etcdctl m1 m2 m3
must "a Service has a pod on each node" eval 'admin && create_service && kubectl patch deployment hello -p "{\"spec\":{\"replicas\":4,\"strategy\":{\"type\":\"Recreate\",\"rollingUpdate\":null},
  \"template\":{\"spec\":{\"tolerations\":[{\"operator\":\"Exists\",\"effect\":\"NoExecute\"}],\"affinity\":{\"podAntiAffinity\":{\"requiredDuringSchedulingIgnoredDuringExecution\":
  [{\"topologyKey\":\"kubernetes.io/hostname\",\"labelSelector\":{\"matchLabels\":{\"app\":\"hello\"}}}]}}}}}}" && kubectl rollout status deployment hello && within 200 is_whole'
SERVICE=$(service_address hello)
run_stages
