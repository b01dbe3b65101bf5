#!/bin/bash
# etcd restore: bad snapshots are refused, and a restore is killed after each step and run again. Then one node serves
# exactly the right objects, and apply joins the others again. scenario-pages.sh loses the quorum, and all machines.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=whole.sh
. "$TOP/tests/lab/whole.sh"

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
killed_once() { killed_when "${*@Q}" etcd restore --yes-destroy lab --config "$C" "$W/lab.db"; }
whole_again() { nodes_ready 4 && members_started 3 && same_objects; }

late() {   # the running containers of that pod
  local n
  some_run || return
  for n in $(everyone); do
    lab ssh "$n" 'ids=$(ctr -n k8s.io c ls -q "labels.\"io.kubernetes.pod.namespace\"==late") && tasks=$(ctr -n k8s.io t ls) &&
      for c in $ids; do sed -n "/^$c .*RUNNING/p" <<<"$tasks"; done' || return
  done
}
from_snapshot() {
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

  lab ssh m1 'mv /usr/bin/etcd?tl /root' # so that the one in etcd's image has to do
  holds "a restore is killed while etcd stops on m1" killed_once lab ssh m1 test -s /var/lib/hactl/restore/manifests/etcd.yaml
  lab kill m1
  lab boot m1
  refuses 1 "when m1 has lost power, too, apply refuses to work" "run it again to continue" -- hactl apply --config "$C"
  for step in "unpacked the snapshot" "stopped the control plane" "restarted the kubelet" "started etcd" "started the control plane"; do
    ! grep -q "$step" "$W/killed" || continue   # the kill before came that late
    holds "the same command is killed when it has $step" killed_once grep "$step" "$W/killed"
  done
  must "the same command restores the snapshot" restore "$W/lab.db"
  cat "$W/said"
  lab ssh m1 'mv /root/etcd?tl /usr/bin'
  holds "m1 has exactly the snapshot's objects" within 30 same_objects
  holds "it is the only member" eval 'members m1 | tee /dev/stderr | wc -l | grep -qx 1'
  holds "its containers end" within 60 prints_nothing late
  must "apply joins the others again" hactl apply --config "$C"
  cat "$W/said"
  holds "3 members, 4 Ready nodes, the same objects" within 60 whole_again
  holds "each node has its old data" eval 'for n in m1 m2 m3; do lab ssh $n "ls -d /var/lib/hactl/etcd-*/member" || exit; done'
  holds "apply again changes nothing" eval 'hactl apply --config "$C" 2>&1 | grep "nothing to change"'
}

fresh 3 1
C=$W/hactl.yaml
sed '/name: \(m2\|m3\|w1\),/d; s/^workers:$/workers: []/' "$C" >"$W/one.yaml"
must "there was another cluster" hactl apply --config "$W/one.yaml"
must "with a snapshot" hactl etcd snapshot "$W/other.db" --config "$W/one.yaml"
must "it is reset" hactl reset --yes-destroy lab --config "$W/one.yaml"
must "apply makes a cluster" hactl apply --config "$C"
hactl kubeconfig --out "$W/admin.conf" --config "$C"
from_snapshot
