#!/bin/bash
# A cluster is upgraded to another release while clients use the API. The upgrade is killed after ten of its
# steps, and its node loses power while kubeadm works there. The same command continues.
# LAB_K8S is the release it begins with, LAB_NEXT the one it gets.
export LAB_K8S=${LAB_K8S:-1.33.4} LAB_NEXT=${LAB_NEXT:-1.34.3}
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

NEXT=$LAB_NEXT
new=${LAB_CACHE:-/var/cache/hactl-lab}/$NEXT
C=(--config "$W/hactl.yaml")
# The nodes have all images already: copying them all takes minutes on a small machine.
mkdir "$W/images"
ln -s "$new/images/coredns.tar" "$W/images/"
U=("v$NEXT" --binaries "$new/bin" --images "$W/images" "${C[@]}")

# all_run VERSION: every kubelet reports it, and every pod of the control planes has its image.
all_run() {
  local n
  kubectl get nodes --no-headers >"$W/nodes" && cat "$W/nodes" && [ "$(grep -c " Ready .* v$1 *$" "$W/nodes")" = 5 ] || return
  for n in m1 m2 m3; do
    [ "$(lab ssh $n "grep -h 'image: .*/kube-.*:v$1$' /etc/kubernetes/manifests/*" | wc -l)" = 3 ] || return
  done
}
# begun_on: sets node to the one on which kubeadm works
begun_on() { for node in m1 m2 m3; do ! lab ssh $node "ls /var/lib/hactl/upgrading" || return 0; done; return 1; }
# killed_when CMD...: CMD comes to exit 0 during an upgrade, which is then killed
killed_when() {
  local run
  : >"$W/killed" # what the run before has said does not count
  exec_op "$HACTL" upgrade "${U[@]}" </dev/null >"$W/killed" 2>&1 &
  run=$!
  within 240 "$@" || return
  { kill -KILL $run; wait $run; } 2>/dev/null
  [ $? = 137 ]
}
step_done() { grep -E '^[mw][0-9].*: (copied|upgraded|drained|handed)' "$W/killed"; }
unchanged() { "$@" 2>&1 | tee "$W/again" && grep -q "all nodes already run v$NEXT" "$W/again"; }

fresh 3 2
must "apply makes a cluster of $K8S" hactl apply "${C[@]}"
must "which clients use" admin
refuses 6 "a dry run shows what would change" 'm1.*: would upgrade the control plane' 'w1.*: would upgrade the kubelet' -- hactl upgrade --dry-run "${U[@]}"
refuses 3 "a minor release cannot be left out" 'upgrade to a release of v1\.[0-9]+ first' -- hactl upgrade v1.36.0 "${C[@]}"
refuses 1 "nodes without the new kubeadm are named" "m2.*: kubeadm is v$K8S, not v$NEXT" -- hactl upgrade "v$NEXT" "${C[@]}"

watch
from=$(now)
for i in $(seq 5); do holds "it is killed after a step, $i of 10" killed_when step_done; tail -1 "$W/killed"; done
holds "it is killed while kubeadm works" killed_when begun_on
lab kill "$node"
lab boot "$node"
within 60 lab ssh "$node" true
for i in $(seq 6 10); do holds "it is killed after a step, $i of 10" killed_when step_done; tail -1 "$W/killed"; done
holds "the same command upgrades the cluster" hactl upgrade "${U[@]}"
sed 's/^/      | /' "$W/said" | tail -3
gone_since "$from"   # sets total
watch_end
holds "the API was unreachable for 500 ms at most" no_more "$total" 500
holds "and never gone altogether" no_more "$silent" 1000
saved() { ls -l "$W"/home/.local/state/hactl/lab/etcd-v"$K8S".db; }
holds "etcd's state before it is saved" saved
holds "all nodes are Ready with $NEXT" all_run "$NEXT"
fingerprint >"$W/before"
begun=$(date +%s%N)
holds "another upgrade does nothing" unchanged hactl upgrade "${U[@]}"
echo "      in $((($(date +%s%N) - begun) / 1000000)) ms"
fingerprint >"$W/after"
holds "and touches no file" cmp "$W/before" "$W/after"
holds "status finds the cluster healthy" hactl status "${C[@]}"
