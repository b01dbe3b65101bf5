#!/bin/bash
# hactl drill --workloads agrees with an independent client, also breaks a worker, and leaves nothing after a kill.
#   scenario-drill-workloads.sh [STAGE...]
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
choose_stages 'power worker kill' "$@"

DRILL=(drill --config "$W/hactl.yaml" --yes --budget 3600s --settle 1s)
measure() { hactl "${DRILL[@]}" -o json --report "$W/drill.html" "$@" >"$W/drill.json"; }
service_address() { kubectl -n "$1" get service "$2" -o 'jsonpath={.spec.clusterIP}'; }

# found EXPRESSION: in Python, about the keys of the result and its rows.
found() { python3 - "$W/drill.json" "$1" <<'P'
import json, sys
result, = (r for r in map(json.loads, open(sys.argv[1])) if r["event"] == "scenario")
print(result)
assert eval(sys.argv[2], {**result, **result.get("workloads", {})})
P
}

# series ROW: for how many seconds the independent client's largest series of failures lasted.
series() {
  sort -n "$W/inside" | awk -v row="$1" '$2 != row { next } $1 > last + 10 { first = $1; n = 0 }
    { last = $1 } ++n > most { most = n; span = last - first } END { print span + 0 }'
}
# Requests fail by chance, so two clients differ by a few seconds.
agrees() { found "abs($1['ms'] / 1000 - $(series "$1")) < 8"; }

nothing_left() {
  local n
  some_run || return
  lacks hactl-drill kubectl -n kube-system get leases,jobs,replicasets,pods,services,endpointslices,serviceaccounts,roles,rolebindings -o name || return
  for n in $(everyone); do
    finds_nothing lab ssh "$n" 'pgrep -l "openssl|systemd-socket" || pgrep -f "[h]actl-client" || test -e /run/hactl-drill' || return
  done
}

stage_power() {
  local client leader
  leader=$(controller_leader)
  must "$leader leads the controllers, and has a pod of CoreDNS" move_dns_to "$leader"
  ip netns exec "hl${LAB_ID:-}-w1" setpriv --pdeathsig TERM python3 "$TOP/tests/lab/inside.py" \
    "$(service_address kube-system kube-dns)" "$(service_address default kubernetes)" >"$W/inside" 3>&- &
  client=$!
  holds "a drill cuts its power" measure --workloads --hold 8m --node "$leader"
  kill $client && wait $client
  { sed -n '/<pre>/,/<\/pre>/s/<\/*pre>\|$//p' "$W/drill.html"; echo "independent: DNS $(series dns) s, API $(series api) s"; } | sed 's/^/      /'
  holds "an independent client agrees about DNS" agrees dns
  holds "and about the API" agrees api
  holds "DNS, the Service, a watch and the controllers fail, and recover" found 'all(r["ms"] and not r["open"] for r in (dns, service, watch, controllers))'
  holds "the node is NotReady, and then its pod is replaced" found 'notReady["ms"] < replaced["ms"] and not replaced["open"]'
  holds "nothing is left" within 30 nothing_left
}

stage_worker() {
  holds "a drill cuts the power of a worker" measure --workloads --node w1 --hold 70s
  holds "only its pods are lost" found 'node == "w1" != seenFrom and service["ms"] and not notReady["open"] and not holder["switches"]'
  holds "the replacement is not claimed" found 'replaced["open"]'
  holds "nothing is left" within 30 nothing_left
}

stage_kill() {
  local drill
  exec_op "$HACTL" "${DRILL[@]}" --workloads --node w1 --scenario network --hold 10s </dev/null &>"$W/killed" &
  drill=$!
  must "a drill begins its fault" within 120 grep -q 'cutting the node off' "$W/killed"
  sleep 3
  kill -KILL $drill
  holds "its pods exist when it is killed" kubectl -n kube-system wait --for condition=Initialized pods -l hactl-drill
  holds "the cluster deletes everything" within 180 nothing_left
  holds "all nodes are Ready" within 60 nodes_ready 4
}

fresh 3 1
power_command
must "apply creates the cluster" hactl apply --config "$W/hactl.yaml"
must "the operator can use it" admin
run_stages
