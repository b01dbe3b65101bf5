#!/bin/bash
# A cluster with an external etcd, whose members share m2, m3 and w1 with Kubernetes: apply, status, snapshot, restart,
# upgrade, remove and reset. After apply, hactl gets a kubeadm file without etcd, and must follow the manifests.
upgrades=yes
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=external-etcd.sh
. "$TOP/tests/lab/external-etcd.sh"

MEMBERS=(m2 m3 w1)

# status_is EXIT CONDITION: of jq, on the JSON.
status_is() {
  local status=0
  hactl status -o json "${C[@]}" >"$W/status.json" || status=$?
  jq -c '{exitStatus, seconds, problems, etcd}' "$W/status.json"
  [ $status = "$1" ] && jq -e "$2" "$W/status.json"
}
healthy() { status_is 0 '.etcd.external and .etcd.survives == 1 and [.etcd.endpoints[].hasLeader] == [true, true, true]'; }
only_down() { status_is 7 ".seconds < 10 and .etcd.survives == 0 and [.findings[] | select(.risk | not) | .code] == [\"etcd-endpoint-down\"]"; }
processes() { local n; for n in "${MEMBERS[@]}"; do lab ssh "$n" systemctl show -p MainPID external-etcd || return; done; }

create() {
  { cat "$LAB_RUN/kubeadm.yaml"; printf '%s\n' --- 'apiVersion: kubeadm.k8s.io/v1beta3' 'kind: ClusterConfiguration'; external_etcd_config; } >"$W/kubeadm.yaml"
  sed "s#config: .*/kubeadm.yaml#config: $W/kubeadm.yaml#" "$W/hactl.yaml" >"$W/external.yaml"
  must "apply makes the cluster" hactl apply --config "$W/external.yaml"
  show
  holds "no node has a member of kubeadm's" lab ssh m2 test ! -e /etc/kubernetes/manifests/etcd.yaml
  refuses 0 "another apply changes nothing" 'nothing to change' -- hactl apply --config "$W/external.yaml"
  must "clients use it" admin
}

check() {
  holds "status finds 3 endpoints with a leader" within 60 healthy
  refuses 0 "and prints that" 'external: 3 of 3 endpoints answer and have a leader; survives 1 more' -- hactl status "${C[@]}"
  show
  refuses 0 "etcd status lists them" "https://$(address w1):2379 +(leader|member)" -- hactl etcd status "${C[@]}"
  show
}

save() { hactl etcd snapshot "$W/$1" "${C[@]}"; }
restores() { lab ssh w1 "cat >/tmp/$1 && \$(command -v etcdutl etcdctl | head -n 1) snapshot restore /tmp/$1 --data-dir /tmp/$1.d && grep -q probe-19 /tmp/$1.d/member/snap/db" <"$W/$1"; }
snapshot() {
  holds "etcd snapshot saves the data" save whole.db
  holds "etcd's own tool restores it" restores whole.db
  holds "the tar has the key for etcd" tar -tf "$W/whole.db.pki.tar" etc/kubernetes/pki/{ca.key,etcd/ca.crt,apiserver-etcd-client.key}
  refuses 3 "etcd restore refuses" "does not restore an external etcd; .*etcdutl" -- hactl etcd restore "$W/whole.db" --yes-destroy lab "${C[@]}"
  refuses 3 "so does etcd defrag" "does not defragment an external etcd; .*etcdctl defrag" -- hactl etcd defrag "${C[@]}"
}

faults() {
  local drop
  drop="OUTPUT -p tcp -d $(address w1) --dport 2379 --syn -j DROP"
  lab ssh m2 systemctl stop external-etcd
  holds "a member is stopped: status reports only that" within 30 only_down
  refuses 7 "so does etcd status" '2 of 3 endpoints' "etcd at https://$(address m2):2379 is not reachable" -- hactl etcd status "${C[@]}"
  show
  holds "a snapshot comes from another one" save stopped.db
  lab ssh m2 systemctl start external-etcd
  holds "it starts again" within 60 healthy
  lab ssh m1 iptables -I "$drop"
  holds "m1 cannot reach a member: status names m1" status_is 7 '[.findings[] | select(.risk | not) | .code + .node] == ["etcd-endpoint-cut-offm1"]'
  lab ssh m2 iptables -I "$drop"
  lab ssh m3 iptables -I "$drop"
  holds "no node gets an answer, as from a machine that is off: status keeps its time limit" only_down
  holds "and a snapshot is saved" save silent.db
  for n in m1 m2 m3; do lab ssh $n iptables -D "$drop"; done
}

restart_and_upgrade() {
  mkdir "$W/images"
  ln -s "$cache/$LAB_NEXT/images/coredns.tar" "$W/images/"
  holds "restart of m2" hactl restart m2 "${C[@]}"
  refuses 0 "upgrade saves a snapshot, and goes to $LAB_NEXT" 'saved a snapshot of etcd' "upgraded 4 nodes to v$LAB_NEXT" -- \
    hactl upgrade "v$LAB_NEXT" --binaries "$cache/$LAB_NEXT/bin" --images "$W/images" "${C[@]}"
  show
  holds "the cluster is healthy" within 60 healthy
}

keeps_data() { lab ssh "$1" test -s /var/lib/etcd/member/snap/db -a ! -e /etc/kubernetes/kubelet.conf; }
has_objects() { external_etcdctl "$1" get --keys-only /registry/configmaps/default/probe-19 | grep probe; }
leave() {
  local n
  holds "remove m3" hactl remove m3 --yes "${C[@]}"
  show
  sed -i '/name: m3,/d' "$W/hactl.yaml"
  holds "m3 is reset, and has etcd's data" keeps_data m3
  holds "the cluster is healthy, with 3 members" within 60 healthy
  refuses 0 "reset leaves the external etcd" "external etcd still has the cluster's data" -- hactl reset --yes-destroy lab "${C[@]}"
  holds "none of this has restarted a member" same_as "$W/processes" processes
  for n in "${MEMBERS[@]}"; do holds "$n has etcd's data" keeps_data "$n"; done
  lab ssh m2 systemctl restart external-etcd
  holds "a member starts from it, with the cluster's objects" within 30 has_objects m2
}

fresh 3 1
must "an external etcd runs on ${MEMBERS[*]}" external_etcd "${MEMBERS[@]}"
create
check
snapshot
faults
processes >"$W/processes"
restart_and_upgrade
leave
