#!/bin/bash
# etcd restore is one command, also if it is killed.
#   scenario-restore.sh [STAGE...]
#   snapshot   bad snapshots are refused, a dry run counts the cost, and a restore is killed after each step
#   member     the last member has a damaged log, and the other control-plane nodes stay off
#   plane      the only control-plane node is replaced by a bare one, and the worker's pods keep running
#   machines   all machines are replaced by bare ones: with a node's own snapshot and another release in the file, then offline
upgrades=yes
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=whole.sh
. "$TOP/tests/lab/whole.sh"
# shellcheck source-path=SCRIPTDIR source=service.sh
. "$TOP/tests/lab/service.sh"

write() {   # write NAME COUNT: by 10 clients, as each waits for every answer
  local first writers=()
  for first in $(seq 10); do
    for i in $(seq "$first" 10 "$2"); do
      printf -- '---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s-%s}\n' "$1" "$i"
    done | kubectl create -f - >/dev/null &
    writers+=($!)
  done
  wait "${writers[@]}"
}
objects() { kubectl get configmaps -n default -o name >"$1"; }
same_objects() { objects "$W/now" && diff "$W/objects" "$W/now"; }
restore() { hactl etcd restore --yes-destroy lab --config "$C" "$@"; }
killed_once() { killed_when "${*@Q}" etcd restore --yes-destroy lab --config "$C" --wait "${with[@]}" "$W/lab.db"; }
is_idle() { hactl apply --config "$C" 2>&1 | tee /dev/stderr | grep "nothing to change"; }
hello_answers() { [ "$(ask_service "$1" "http://$(service_address hello)/health")" = OK ]; }
whole_again() { nodes_ready 4 && members_started 3 && same_objects; }

running_in() {   # running_in NAMESPACE NODE: its containers, with their processes
  lab ssh "$2" "space=$1"' && ids=$(ctr -n k8s.io c ls -q "labels.\"io.kubernetes.pod.namespace\"==$space") && tasks=$(ctr -n k8s.io t ls) &&
    for c in $ids; do awk -v id="$c" "\$1 == id && /RUNNING/ { print \$1, \$2 }" <<<"$tasks"; done'
}
late() { local n; some_run && for n in $(everyone); do running_in late "$n" || return; done; }
stage_snapshot() {
  fresh 3 1
  sed '/name: \(m2\|m3\|w1\),/d; s/^workers:$/workers: []/' "$C" >"$W/one.yaml"
  must "there was another cluster" hactl apply --config "$W/one.yaml"
  must "with a snapshot" hactl etcd snapshot "$W/other.db" --config "$W/one.yaml"
  must "it is reset" hactl reset --yes-destroy lab --config "$W/one.yaml"
  create
  must "objects are written" write before 500
  objects "$W/objects"
  must "a snapshot" hactl etcd snapshot "$W/lab.db" --config "$C"
  python3 - "$W/lab.db" "$W/newer.db" <<'P'
import hashlib, re, sys

data = open(sys.argv[1], "rb").read()[:-32]
new = re.sub(rb"clusterVersion3\.\d", b"clusterVersion3.9", data)
assert new != data
open(sys.argv[2], "wb").write(new + hashlib.sha256(new).digest())
P
  refuses 1 "one of a newer etcd is refused" "snapshot is of etcd 3.9, and the node has 3.[4-8]" -- restore "$W/newer.db"
  head -c -100000 "$W/lab.db" >"$W/cut.db"
  python3 - "$W/lab.db" "$W/changed.db" <<'P'
import sys

data = bytearray(open(sys.argv[1], "rb").read())
data[500000] ^= 1
open(sys.argv[2], "wb").write(data)
P
  refuses 1 "one that is cut off is refused" "cut.db: not a complete snapshot" -- restore "$W/cut.db"
  refuses 1 "one with a changed bit is refused" "changed.db: damaged" -- restore "$W/changed.db"
  refuses 1 "a member does not replace a quorum" "etcd has a quorum" -- restore --from-member m1
  refuses 1 "another cluster's snapshot is refused" "snapshot is of another cluster" -- restore "$W/other.db"
  lab ssh m1 mount -t tmpfs -o size=1m none /var/lib/etcd
  refuses 1 "without room on m1's disk, it is refused" "m1.*'/var/lib/etcd' has 1 MB left; [0-9]+ MB are needed" -- restore "$W/lab.db"
  lab ssh m1 umount /var/lib/etcd
  holds "and nothing has stopped" whole_again
  must "1,000 more objects are written" write after 1000
  kubectl get configmaps -o name | grep /before | xargs -n 50 -P 10 "$LAB" op kubectl --kubeconfig "$W/admin.conf" delete >/dev/null
  holds "and 500 are deleted" lacks /before kubectl get configmaps -o name
  image=$(lab ssh w1 "ctr -n k8s.io images ls -q" | grep -m1 'pause:')
  kubectl create namespace late >/dev/null
  printf '%s\n' --- "{apiVersion: v1, kind: Pod, metadata: {name: late, namespace: late}, spec: {containers: [{name: c, image: '$image', imagePullPolicy: Never}]}}" >"$W/late.yaml"
  within 20 kubectl create -f "$W/late.yaml"   # the namespace gets its service account a moment later
  holds "a pod runs that the snapshot does not have" within 60 eval 'late | grep .'

  refuses 6 "a dry run counts the cost" 'snapshot is .* old' '^ *default +1000 +500 +0$' '^ *late +[1-9][0-9]* +0 +0$' 'hactl etcd export' \
    'would join the control plane' -- restore --dry-run "$W/lab.db"
  show

  lab ssh m1 'mv /usr/bin/etcd?tl /root' # so that the one in etcd's image has to do
  holds "a restore is killed while etcd stops on m1" killed_once lab ssh m1 test -s /var/lib/hactl/restore/manifests/etcd.yaml
  lab kill m1
  lab boot m1
  refuses 1 "when m1 has lost power, too, apply refuses to work" "run it again to continue" -- hactl apply --config "$C"
  for step in "unpacked the snapshot" "stopped the control plane" "restarted the kubelet" "started etcd" "started the control plane" "cleaned up" "joined the control plane"; do
    ! grep -q "$step" "$W/killed" || continue   # the kill before came that late
    holds "the same command is killed when it has $step" killed_once grep "$step" "$W/killed"
  done
  must "the same command restores the snapshot" restore --wait "$W/lab.db"
  show
  lab ssh m1 'mv /root/etcd?tl /usr/bin'
  holds "3 members, 4 Ready nodes, and exactly the snapshot's objects" whole_again
  holds "the later pod's containers end" within 60 prints_nothing late
  holds "each node has its old data" eval 'for n in m1 m2 m3; do lab ssh $n "ls -d /var/lib/hactl/etcd-*/member" || exit; done'
  holds "apply changes nothing" is_idle
}

create() {
  must "apply makes a cluster" hactl apply "$@" --config "$C"
  rm -f "$W/admin.conf" && hactl kubeconfig --out "$W/admin.conf" --config "$C"
}

stage_member() {
  [ -n "$ours" ] || { fresh 3 1 && create; }
  must "an object is written" kubectl create configmap last
  sleep 1   # etcd writes its database every 100 ms
  lab kill m2 && lab kill m3
  lab ssh m1 'for wal in /var/lib/etcd/member/wal/*.wal; do dd if=/dev/urandom of="$wal" bs=1k seek=8 count=1 conv=notrunc status=none; done'
  refuses 0 "m1's log is damaged, so the restore uses its database, and names the others" \
    'm1: etcd crashes: .*; continuing with its database' 'm2.*does not answer' 'ended the test with pods' -- restore --from-member m1
  show
  holds "it has the object" kubectl get configmap last
}

new_machines() {
  local n
  for n; do lab kill "$n" && lab replace "$n" && ssh-keygen -q -f "$LAB_RUN/known_hosts" -R "$(address "$n")" >/dev/null; done
  with=(--accept-new-host-keys --install)
}
hello_pids() { running_in default w1 | sort; }
run_on_worker() {
  kubectl cordon m1 && create_service && kubectl rollout status deployment hello --timeout 120s && kubectl uncordon m1 &&
    hello_pids | tee "$W/pids" | grep .
}
stage_plane() {
  fresh --bare 1 1
  create --install
  must "a Service has two pods on the worker" run_on_worker
  must "a snapshot" hactl etcd snapshot "$W/lab.db" --config "$C"
  new_machines m1
  mv "$W/lab.db.pki.tar" "$W/keys"
  refuses 1 "without the keys, the restore is refused" "needs the cluster's keys.*lab.db.pki.tar" -- restore "${with[@]}" "$W/lab.db"
  mv "$W/keys" "$W/lab.db.pki.tar"
  refuses 6 "a dry run" 'would install kubeadm' "would start the control plane with the snapshot's data" -- restore --dry-run "${with[@]}" "$W/lab.db"
  show
  must "one command restores it" restore "${with[@]}" "$W/lab.db"
  show
  holds "the worker's pods have kept running" same_as "$W/pids" hello_pids
  holds "the kubelet of m1 renews its certificate" lab ssh m1 grep kubelet-client-current /etc/kubernetes/kubelet.conf
  holds "apply changes nothing" is_idle
}

is_back() {
  holds "the old kubeconfig finds 4 Ready nodes" nodes_ready 4
  holds "the Secret is there" kubectl get secret saved
  holds "the Service answers" hello_answers m2
  holds "all nodes have the snapshot's release" eval 'kubectl get nodes --no-headers | grep -c "v$K8S$" | grep -x 4'
  holds "status and diff find nothing" eval 'hactl status --config "$C" && hactl diff --config "$C"'
  holds "apply changes nothing" is_idle
}
stage_machines() {
  local step saved
  fresh --bare 3 1
  must "a directory is downloaded" hactl download "$W/kit" --config "$C"
  create --install
  must "it has a Service and a Secret" eval 'create_service && kubectl create secret generic saved --from-literal a=b'
  must "m2 saves a snapshot by itself" lab ssh m2 'flock /run/hactl-maintenance.lock rm -rf /var/lib/hactl/snapshots /var/lib/hactl/maintenance && systemctl start hactl-maintenance'
  saved=$(lab ssh m2 'ls /var/lib/hactl/snapshots/*/*.db')
  lab ssh m2 cat "$saved" >"$W/lab.db" && lab ssh m2 cat "$saved.pki.tar" >"$W/lab.db.pki.tar"
  sed -i /^kubernetesVersion:/d "$C"
  new_machines m1 m2 m3 w1
  for step in "installed packages" "copied the snapshot's keys" "prepared the control plane" "started etcd" "m2: joining the control plane"; do
    holds "the restore is killed at: $step" killed_once grep "$step" "$W/killed" "$W/killed.log"
  done
  must "the same command brings the cluster back" restore --wait "${with[@]}" "$W/lab.db"
  show
  is_back
  new_machines m1 m2 m3 w1
  lab cut mirror
  must "and so it does offline" restore --accept-new-host-keys --from "$W/kit" "$W/lab.db"
  show
  is_back
}

C=$W/hactl.yaml with=()
choose_stages 'snapshot member plane machines' "$@"
run_stages
