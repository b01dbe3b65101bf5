#!/bin/bash
# etcd: a snapshot during 200 writes per second does not stop the writers and can be restored; a
# damaged one is refused; defragmentation of a full database costs clients next to nothing.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

fresh 3
C=$W/hactl.yaml
sed -i "s|config: .*kubeadm.yaml|config: $W/kubeadm.yaml|" "$C"
{ cat "$LAB_RUN/kubeadm.yaml"; cat <<'K'; } >"$W/kubeadm.yaml"
---
apiVersion: kubeadm.k8s.io/v1beta2
kind: ClusterConfiguration
etcd: {local: {extraArgs: {quota-backend-bytes: "200000000"}}}
K
echo 'maintenance: {etcd: false, snapshots: none}' >>"$W/hactl.yaml"   # or the nodes would clear the alarm, and copy the data under the writers
must "apply makes a cluster" hactl apply --config "$C"
hactl kubeconfig --out "$W/admin.conf" --config "$C"

e() { local c=$1; shift; hactl etcd "$c" --config "$C" "$@"; }
# The operator has etcd and etcdctl, which verify needs.
mkdir "$W/bin" "$W/pki"
ln -s "$(lab image)"/usr/bin/etcd* "$W/bin"
PATH=$PATH:$W/bin
for f in ca.crt:ca.crt healthcheck-client.crt:client.crt healthcheck-client.key:client.key; do
  lab ssh m1 cat "/etc/kubernetes/pki/etcd/${f%:*}" >"$W/pki/${f#*:}"
done
load() { exec_op "$TOP/tests/lab/etcd-load.py" "$(address "$leader")" "$W/pki" "$@"; }

# ---- status
members() {
  e status >"$W/members" || return
  cat "$W/members"
  leader=$(awk '$2 == "leader" {print $1}' "$W/members")
  [ "$(grep -c ' 3\.[0-9]*\.[0-9]* .* 200\.0 MB ' "$W/members")" = 3 ] &&
    grep -q "3 of 3 .* leader $leader; survives 1 more failure" "$W/members"
}
holds "etcd status shows three members, the leader, sizes and quotas" within 60 members
cat "$W/members"

# ---- a snapshot under load
must "100 MB are written" eval '(load fill 1000 100000)'
# As on machines of their own: the leader, the member that confirms its writes, and the writers have a CPU for themselves.
# The copied member and all else share the other one, and the operator does not write to their disk.
backups=$(mktemp -d /dev/shm/hactl-XXXXXX)
trap 'ended=$?; rm -rf "$backups"; finish $ended' EXIT
sync
copied=$(printf 'm1\nm2\nm3\n' | grep -vx "$leader" | head -1)
for n in m1 m2 m3; do lab pin $n 1; done
for n in m1 m2 m3; do [ $n = "$copied" ] || lab ssh $n 'for p in $(pgrep -x etcd); do taskset -acp 0 $p; done' >/dev/null; done
elsewhere() { op setsid -w taskset -c 1 "$HACTL" "$@" </dev/null; }
exec_op taskset -c 0 "$TOP/tests/lab/etcd-load.py" "$(address "$leader")" "$W/pki" rate 200 >"$W/writes" &
writer=$!
sleep 12
must "clients write" test -s "$W/writes"
from=$(now)
holds "a snapshot during 200 writes per second" elsewhere etcd snapshot "$backups" --config "$C"
to=$(now)
kill "$writer"
wait "$writer" 2>/dev/null
cat "$W/said"
holds "it is from a member that does not lead" grep "MB from $copied$" "$W/said"
for n in m1 m2 m3; do lab pin $n 0,1; done
latency() {
  python3 - "$W/writes" "$from" "$to" <<'P'
import sys

begun, ended = map(float, sys.argv[2:])
writes = [tuple(map(float, line.split())) for line in open(sys.argv[1]) if line.count(" ") == 1]


def rate(when, since, until):
    ms = sorted(ms for at, ms in writes if since < at < until)
    print(f"{when}: {len(ms) / (until - since):.0f} writes/s in {until - since:.1f} s, "
          f"median {ms[len(ms) // 2]:.1f} ms, 99 % {ms[len(ms) * 99 // 100]:.1f} ms")
    return ms[len(ms) // 2]


before = rate("before", begun - 10, begun)
sys.exit(rate("meanwhile", begun, ended) > 2 * before)
P
}
holds "the latency of writes does not double" latency
cat "$W/said"

# ---- what the file is worth
db=$(echo "$backups"/lab-*Z-*.db)
holds "only its owner can read it, and the keys" \
  [ "$(stat -c %a "$db" "$db.pki.tar" | xargs)" = "600 600" ]
holds "etcd's own tool accepts it" op etcdctl snapshot status "$db"
holds "verify restores it" hactl etcd verify "$db"
cp "$W/said" "$W/counts"
counted() {
  grep " $1$" "$W/counts"
  [ "$(awk -v k="$1" '$2 == k {print $1}' "$W/counts")" = \
    "$(kubectl get "$1" -A --no-headers | wc -l)" ]
}
holds "it has as many nodes, secrets and pods as the API" \
  eval 'counted nodes && counted secrets && counted pods'
holds "the keys are those of the cluster" eval 'tar -xOf "$db.pki.tar" etc/kubernetes/pki/sa.key |
  cmp - <(lab ssh m2 cat /etc/kubernetes/pki/sa.key)'
head -c -100000 "$db" >"$W/cut.db"
refuses 1 "a file that is cut off is refused" 'cut.db: not a complete snapshot' -- \
  hactl etcd verify "$W/cut.db"
cp "$db" "$W/changed.db"
printf hactl | dd of="$W/changed.db" bs=1 seek=50000000 conv=notrunc 2>/dev/null
refuses 1 "one with changed bytes is refused" 'changed.db: damaged' -- \
  hactl etcd verify "$W/changed.db"
rm "$W"/c*.db
sleep 1
holds "--keep removes the old one" eval 'e snapshot "$backups" --keep 1 && [ ! -e "$db" ] &&
  [ "$(ls "$backups"/*.db | wc -l)" = 1 ]'

# ---- a full database
refuses 1 "etcd is filled" 'database space exceeded' -- eval '(load fill 1500 100000)'
refuses 7 "status shows the alarm" "the database is full" "run .hactl repair. to compact" -- e status
cat "$W/said"
holder=$(holder)
watch
from=$(now)
holds "defrag --disarm" e defrag --disarm
cat "$W/said"
order=$(sed -n 's/^\(m[123]\): defragmented.*/\1/p' "$W/said" | xargs)
holds "the leader and the VIP's holder are the last ($order)" \
  eval '[[ $order = m?\ m?\ $holder && ($leader = "$holder" || $order = m?\ $leader\ m?) ]]'
gone_since "$from"
holds "the API was unreachable for half a second at most" no_more "$total" 500
watch_end
holds "all is well again" within 30 e status
cat "$W/said"
holds "etcd accepts writes" kubectl create configmap after
