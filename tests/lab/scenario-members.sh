#!/bin/bash
# shellcheck disable=SC2016 # eval expands these
# Three control-plane nodes, on which repair must not replace an intact etcd member.
#   scenario-members.sh [STAGE...]
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
PATIENCE=${PATIENCE:-120}

repair() { hactl repair --yes "$@" "${C[@]}"; }
healthy() { hactl status "${C[@]}"; }
finds() { { hactl status -o json "${C[@]}" || :; } | jq -e --arg n "$1" --arg c "$2" '.findings[] | select(.node == $n and .code == $c)'; }
state() { fingerprint && etcdctl m3 member list; }

# A starting member knows its peers, and compares its data with theirs, only once it has a snapshot of its log.
stage_create() {
  fresh 3 0
  sed -i "s|config: .*kubeadm.yaml|config: $W/kubeadm.yaml|" "$W/hactl.yaml"
  cat "$LAB_RUN/kubeadm.yaml" - >"$W/kubeadm.yaml" <<'K'
---
apiVersion: kubeadm.k8s.io/v1beta2
kind: ClusterConfiguration
etcd: {local: {extraArgs: {snapshot-count: "100"}}}
K
  must "apply makes a cluster" eval 'hactl apply "${C[@]}" && within $PATIENCE healthy'
}

serves() { etcdctl "$1" get /canary --consistency s --print-value-only | grep -x "$2"; }
# etcd maps its file, so it serves the change at once. A page that it writes at that moment may undo the change.
spoil() {
  local db=$LAB_RUN/nodes/$1/disk/etcd/member/snap/db at
  grep -abo intact-canary "$db" | while IFS=: read -r at _; do printf broken | dd of="$db" bs=1 seek="$at" conv=notrunc status=none; done
  sleep 2 && serves "$1" broken-canary
}
has_snapshot() { lab ssh "$1" 'ls /var/lib/etcd/member/snap/*.snap'; }
# After a compaction that it has missed, a member cannot compare itself and starts. Then it is stopped once more.
stops() { finds "$1" etcd-data-differs || { ! serves "$1" intact-canary || lab ssh "$1" pkill -x etcd; false; }; }
run_on() { hactl exec "${C[@]}" "$@"; }
# paste_line LINE: runs it as a user would who has hactl.yaml in the current directory, and answers yes.
paste_line() {
  local line=${1//hactl exec/run_on}
  [ -n "$line" ] && eval "${line/%hactl repair/repair}"
}

stage_diverged() {
  local way
  lab ssh m1 grep -Eqi 'initial-?corrupt-?check' /etc/kubernetes/manifests/etcd.yaml || { echo "      skipped: kubeadm $K8S does not let etcd check its data"; return; }
  must "all members have a value" eval 'etcdctl m1 put /canary intact-canary && within $PATIENCE has_snapshot m1 && within $PATIENCE has_snapshot m2'
  must "m2 leads, and serves another value" eval 'lead m2; within 30 spoil m2'
  must "the intact m1 does not start again" within "$PATIENCE" stops m1
  state >"$W/before"
  refuses 7 "    a dry run refuses" 'have different data' -- hactl repair --dry-run "${C[@]}"
  refuses 7 "    repair refuses" 'm2: etcd has the hash [0-9]+' 'm3: etcd has the hash [0-9]+' 'm1: .*log names m2 ' 'nothing was changed' -- repair
  way=$(sed -n 's/.*to keep the data of m3, m1, run: //p' "$W/said")
  holds "    and changes nothing" same_as "$W/before" state
  holds "    not even with a snapshot" prints_nothing saved_before repair "${C[@]}"
  must "the way out that it prints works" paste_line "$way"
  holds "    the cluster is healthy" within "$PATIENCE" healthy
  holds "    all members have the intact value" eval 'serves m1 intact-canary && serves m2 intact-canary && serves m3 intact-canary'
  holds "    m1 was not replaced" lab ssh m1 '! ls -d /var/lib/hactl/etcd-*/member'
  holds "    m2 keeps its old database" lab ssh m2 'grep -c broken-canary /var/lib/hactl/etcd-*/member/snap/db.differs'
}

stage_booted() {
  state >"$W/before"
  must "m2 loses its power, and boots" eval 'lab kill m2 && lab boot m2 && within $PATIENCE lab ssh m2 true'
  holds "    repair, run at once, waits for it and succeeds" repair
  cp "$W/said" "$W/repaired"
  holds "    without a plan" finds_nothing grep 'plan: ' "$W/repaired"
  holds "    and changes nothing" same_as "$W/before" state
}

choose_stages 'create diverged booted' ${1:+create} "$@"
run_stages
