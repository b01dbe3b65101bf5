#!/bin/bash
# hactl apply, killed in the middle three times, makes the cluster when it is run again; it mends a virtual IP
# that nobody holds, and takes no member apart for a mark that an unfinished run left.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=whole.sh
. "$TOP/tests/lab/whole.sh"

# killed REGEX: hactl apply, and SIGKILL for it alone when it has said that.
killed() {
  begin
  reaches "$1" || return
  { kill -KILL "$runner"; wait "$runner"; } 2>/dev/null
  [ $? = 137 ]
}

fresh 3
holds "killed during kubeadm init" killed 'm1: creating the control plane: wait-control-plane'
holds "killed while a node joins" killed 'm[23]: joining the control plane: etcd'
holds "killed when it has taken that up" killed 'm[23]: (kubeadm of an earlier run has finished|joining the control plane)'
must "the same command makes the cluster" hactl apply --config "$W/hactl.yaml"
must "the kubeconfig can be had" hactl kubeconfig --out "$W/admin.conf" --config "$W/hactl.yaml"
holds "3 nodes are Ready through the VIP" nodes_ready 3
holds "etcd has 3 members, all started" members_started 3
fingerprint >"$W/before"
holds "apply again changes nothing" hactl apply --config "$W/hactl.yaml"
fingerprint >"$W/after"
holds "and leaves every file as it was" diff "$W/before" "$W/after"

mark() { lab ssh "$1" "echo $2 >/etc/kubernetes/pki/.hactl-begun"; }
mark m1 init; mark m2 join
holds "a mark left on healthy members is taken for what it is" hactl apply --config "$W/hactl.yaml"
holds "none was reset" grep -Eq 'm2: an earlier kubeadm join had finished; continuing from there' "$W/said"
holds "3 nodes are Ready still" nodes_ready 3

for n in m1 m2 m3; do lab ssh "$n" systemctl stop keepalived; done
holds "nobody holds the VIP" test -z "$(holders)"
holds "apply brings the VIP back" hactl apply --config "$W/hactl.yaml"
holds "exactly one node holds it" one_holder

sed "s/$VIP:6443/10.230.255.169:6443/" "$W/hactl.yaml" >"$W/other.yaml"
refuses 3 "another endpoint than the cluster's is refused" "belongs to the cluster at '$VIP:6443'" -- hactl apply --config "$W/other.yaml"
