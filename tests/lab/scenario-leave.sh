#!/bin/bash
# Nodes that leave and come back: remove, also of a dead machine, replace, and reset, with the API asked every
# 40 ms. What blocks a drain is named before anything happens.
#   scenario-leave.sh [STAGE...]
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=whole.sh
. "$TOP/tests/lab/whole.sh"
choose_stages 'workers holder dead running killed returns reset' "$@"

# workload KIND NAME NODE: one pod, which starts on NODE if it can
workload() {
  cat <<K
---
apiVersion: apps/v1
kind: $1
metadata: {name: $2}
spec:
  replicas: 1
  selector: {matchLabels: {app: $2}}
  template:
    metadata: {labels: {app: $2}}
    spec:
      containers: [{name: c, image: "$image", imagePullPolicy: Never}]
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - {weight: 100, preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$3]}]}}
K
}
runs_on() { kubectl get pods -l app="$1" --field-selector status.phase=Running -o jsonpath='{.items[*].spec.nodeName}'; }
has_endpoints() { kubectl get endpoints web | grep :443; }
elsewhere() { on=$(runs_on db); echo "$on"; [ -n "$on" ] && [ "$on" != w1 ]; }
stage_workers() {
  image=$(lab ssh w1 "ctr -n k8s.io images ls -q" | grep -m1 'pause:')

  {
    workload StatefulSet db w1
    echo '  serviceName: db'
    workload Deployment web w2
    cat <<K
---
apiVersion: $(kubectl api-versions | grep -m1 ^policy/)
kind: PodDisruptionBudget
metadata: {name: web}
spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 443}]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: policy}
webhooks:
- name: policy.example.com
  clientConfig: {service: {namespace: default, name: web}}
  rules: [{apiGroups: [example.com], apiVersions: [v1], resources: [things], operations: [CREATE]}]
  sideEffects: None
  admissionReviewVersions: [v1]
K
  } >"$W/work.yaml"
  must "pods are made" kubectl apply -f "$W/work.yaml"
  must "and run where they should" within 60 eval '[ "$(runs_on db) $(runs_on web)" = "w1 w2" ]'
  [[ $K8S != 1.20.* ]] || within 20 has_endpoints ||   # see docs/supported.md
    must "a restart helps a first API server that misses changes" hactl restart m1 "${C[@]}"
  must "the webhook's service has its pod" within 60 has_endpoints

  # what blocks a drain
  refuses 1 "a budget that blocks for good is named at once" \
    "webhook policy.example.com" "pod default/web-.* cannot be evicted: .*budget" -- hactl remove w2 --yes "${C[@]}"
  cat "$W/said"
  holds "the node can be used again" lacks SchedulingDisabled kubectl get node w2
  kubectl delete pdb/web validatingwebhookconfiguration/policy >/dev/null

  # a machine dies
  lab kill w1
  begun=$SECONDS
  holds "remove --dead w1" hactl remove --dead w1 --yes "${C[@]}"
  cat "$W/said"
  holds "its StatefulSet's pod runs elsewhere" within 60 elsewhere
  holds "within 30 s of the command" no_more $((SECONDS - begun)) 30
  lab boot w1
  holds "apply takes w1 back" hactl apply "${C[@]}"
}

# ---- the node that clients use, and that leads etcd
member_id() { members m1 | awk -F', ' -v n="$1" '$3 == n {print $1}'; }
leads() { hactl etcd status "${C[@]}" | awk '$2 == "leader" {print $1}'; }
cut_during_reset() {
  lab ssh "$1" systemd-run -q sh -c "'until pkill -STOP -f ^kubeadm.reset; do sleep 0.1; done; pkill -f ^sshd:.root; sleep 8; pkill -CONT -x kubeadm'"
}
forgotten() {
  lacks "/$h\$" kubectl get nodes -o name || return
  some_run || return
  for n in $(masters); do finds_nothing lab ssh "$n" grep -F "$(address "$h")" /etc/keepalived/keepalived.conf || return; done
}
stage_holder() {
  h=$(holder)
  l=$(leads)
  [ "$h" = "$l" ] || lab ssh "$l" "cd /etc/kubernetes/pki/etcd && ETCDCTL_API=3 etcdctl --cacert ca.crt --cert server.crt --key server.key move-leader $(member_id "$h")"
  must "$h holds the VIP and leads etcd" [ "$(holder) $(leads)" = "$h $h" ]
  cut_during_reset "$h"
  watch
  from=$(now)
  holds "remove $h" hactl remove "$h" --yes "${C[@]}"
  cat "$W/said"
  holds "    although it loses the connection" grep "$h: reconnecting" "$W/said"
  gone_since "$from"
  holds "the API was unreachable for at most 200 ms" no_more "$total" 200
  masters() { lab status | awk -v not="$h" '$1 ~ /^m/ && $1 != not && $3 == "running" {print $1}'; }
  watch_end
  holds "2 members are left" members_started 2
  holds "the others have forgotten it" forgotten
  holds "apply takes the machine back" hactl apply "${C[@]}"
  cat "$W/said"
  masters() { lab status | awk '$1 ~ /^m/ && $3 == "running" {print $1}'; }
  holds "3 members, 5 Ready nodes" within 60 eval 'members_started 3 && nodes_ready 5'
}

# ---- a dead machine is removed
# half a minute after a power cut, the stream of etcd's heartbeats is full, and blocks the leader for 10 s
stream_is_full() {
  lab ssh m1 "ss -Htnm state established dst $(address m2) sport = :2380" |
    sed -n 's/.*,tb\([0-9]*\),.*,w\([0-9]*\),.*/\1 \2/p' | awk '$2 >= $1 { full = 1 } END { exit !full }'
}
stage_dead() {
  watch
  lead m1
  lab kill m2
  kubectl delete node m2 >/dev/null   # or hactl would first wait for its lease
  holds "the leader's stream to a dead member fills up" within 90 stream_is_full
  from=$(now)
  holds "remove --dead m2" hactl remove --dead m2 --yes "${C[@]}"
  gone_since "$from"
  holds "the API was always reachable" no_more "$gone" 200
  lab boot m2
  holds "apply takes m2 back" hactl apply "${C[@]}"

  refuses 1 "a machine that runs is not replaced without a word" "still running" -- hactl replace m2 --yes "${C[@]}"
  watch_end
}

# ---- a machine is replaced while it runs. Six nodes on one machine leave no CPU for questions to the API as well.
stage_running() {
  lab replace m4
  sed -i "s/^  - {name: m3, .*/&\n  - {name: m4, address: $(address m4)}/" "$W/hactl.yaml"
  for f in ca.crt healthcheck-client.crt healthcheck-client.key; do lab ssh m1 cat /etc/kubernetes/pki/etcd/$f >"$W/$f"; done
  endpoints=$(for n in m1 m2 m3 m4; do printf 'https://%s:2379,' "$(address $n)"; done)
  while :; do
    ETCDCTL_API=3 op "$(lab image)/usr/bin/etcdctl" --command-timeout 2s --cacert "$W/ca.crt" \
      --cert "$W/healthcheck-client.crt" --key "$W/healthcheck-client.key" --endpoints "${endpoints%,}" endpoint health 2>&1 | grep -c 'is healthy'
    sleep 0.5
  done >"$W/answering" &
  counter=$!
  sleep 10   # m4 has just booted, and shares this machine's CPUs
  within 20 test -s "$W/answering"
  holds "replace m2 m4" hactl replace m2 m4 --yes --accept-new-host-keys "${C[@]}"
  cat "$W/said"
  kill $counter
  sort "$W/answering" | uniq -c | sed 's/$/ members answered/'
  holds "never fewer than 3 members answered" eval '[ "$(sort -n "$W/answering" | head -1)" = 3 ]'
  lab kill m2
  sed -i '/name: m2,/d' "$W/hactl.yaml"
  holds "3 members, 5 Ready nodes" within 60 eval 'members_started 3 && nodes_ready 5'
}

# ---- killed in between
stage_killed() {
  for i in $(seq 10); do
    exec_op "$HACTL" remove m3 --yes "${C[@]}" >"$W/killed" 2>&1 </dev/null &
    remover=$!
    sleep "0.$((i * 37 % 100))"; sleep $((i % 4))
    { kill -KILL $remover; wait $remover; } 2>/dev/null
    holds "killed for the ${i}th time, the same command finishes" hactl remove m3 --yes --wait "${C[@]}"
    [ $((i % 5)) = 0 ] || continue
    holds "apply takes m3 back" hactl apply "${C[@]}"
  done
  holds "3 members, 5 Ready nodes" within 60 eval 'members_started 3 && nodes_ready 5'
}

# ---- a machine that was removed as dead comes back as it was
stage_returns() {
  exec_op "$HACTL" remove m3 --yes "${C[@]}" >"$W/killed" 2>&1 </dev/null &
  remover=$!
  sleep 1
  lab kill m3
  wait $remover
  holds "if the node loses power meanwhile, remove --dead finishes" within 60 hactl remove --dead m3 --yes "${C[@]}"
  lab boot m3
  sleep 10
  holds "it does not take the virtual IP when it comes back" eval 'one_holder && [ "$(holder)" != m3 ]'
  hactl status "${C[@]}" | sed -n '/^problems/,$p'
  holds "apply takes it back" hactl apply "${C[@]}"
  cat "$W/said"
  holds "3 members, 5 Ready nodes" within 60 eval 'members_started 3 && nodes_ready 5'
}

# ---- from the beginning
stage_reset() {
  old=$(lab ssh m1 sha256sum /etc/kubernetes/pki/ca.crt)
  for i in ${RESETS:-1}; do
    cut_during_reset m1
    holds "reset, for the ${i}th time" hactl reset --yes-destroy lab "${C[@]}"
    holds "    although it loses a connection" grep 'm1: reconnecting' "$W/said"
    holds "    which leaves no drop-in of systemd" lab ssh m1 '! ls /etc/systemd/system/*.d/hactl.conf'
    holds "apply makes a new cluster" hactl apply "${C[@]}"
    new=$(lab ssh m1 sha256sum /etc/kubernetes/pki/ca.crt)
    holds "with another CA" [ "$new" != "$old" ]
    old=$new
  done
  hactl kubeconfig --out "$W/admin.conf" "${C[@]}"
  holds "5 nodes are Ready" within 60 nodes_ready 5
}

fresh 3 2
must "apply makes a cluster" hactl apply "${C[@]}"
hactl kubeconfig --out "$W/admin.conf" "${C[@]}"
run_stages
