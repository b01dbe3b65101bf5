#!/bin/bash
# Two control-plane nodes and three etcd machines, from bare hosts. The lab's workers are these machines.
#   scenario-machines.sh [STAGE...]     create, and only these others
#   silence    measures the API while a member loses power or is frozen; OWN_LIST=1 also does that without the proxy
#   guards     with a member down, no command stops a second one; a new machine takes its place
#   planned    restarts, a reboot, a defragmentation and snapshots, under a client
#   plane      a control-plane node loses power
#   restore    all three machines are lost
#   last       two of them are lost
# shellcheck disable=SC2016 # eval or another shell expands it
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

MACHINES=(w1 w2 w3)
etcd_is() { hactl status -o json "${C[@]}" >"$W/status.json"; jq -c '{findings, etcd}' "$W/status.json" && jq -e "$1" "$W/status.json"; }
is_fit() { must "status finds 3 members and no problem" within 180 etcd_is '.healthy and .etcd.voting == 3 and .etcd.survives == 1'; }
leads() { lab ssh "$1" curl -s http://127.0.0.1:2381/metrics | grep -x 'etcd_server_is_leader 1' >/dev/null; }
leader() { local n; for n in "${MACHINES[@]}"; do ! leads "$n" || echo "$n"; done; }
follower() { local n; for n in "${MACHINES[@]}"; do leads "$n" || { echo "$n" && return; }; done; }
new_machine() { lab kill "$1" && lab replace "$1" && ssh-keygen -q -f "$LAB_RUN/known_hosts" -R "$(address "$1")" >/dev/null; }

stage_create() {
  must "apply is killed while a member joins" killed_when "grep -q \"w2: .*'etcd-join'\" $W/killed.log" apply --install "${C[@]}"
  must "the same command creates the cluster" hactl apply --install --wait "${C[@]}"
  show
  admin >/dev/null
  is_fit
  holds "the API lists only the control-plane nodes" nodes_ready 2
  holds "an etcd machine has no key of the cluster" prints_nothing lab ssh w2 find /etc/kubernetes -name sa.key -o -path '*/pki/ca.*' -o -name '*.conf'
  holds "another apply changes nothing" eval 'hactl apply --install "${C[@]}" 2>&1 | tee /dev/stderr | grep "nothing to change"'
  holds "diff finds nothing" hactl diff "${C[@]}"
  holds "exec reaches them" eval 'hactl exec etcd "${C[@]}" -- hostname | sort | xargs | grep -x "w1: w1 w2: w2 w3: w3"'
}

all_serve() { local n; for n in "${MACHINES[@]}"; do lab ssh "$n" curl -fsm 2 http://127.0.0.1:2381/health || return; done; }
# cost FROM: until the last request that failed, or took over a second, was answered or given up.
cost() { awk -v from="$1" '$2 >= from && ($4 != 200 || $2 - $1 > 1) { first = first && first < $1 ? first : $1; last = $2 } END { printf "%d", 1000 * (last - first) }' "$W/probes"; }
# outage NAME BREAK MEND: of the commands, with a member.
outage() {
  local since
  : >"$W/probes" && PROBE_LIMIT=60 PROBE_EVERY=0.2 watch
  since=$(now)
  eval "$2"
  sleep "${HOLD:-8}"
  eval "$3"
  sleep 3
  watch_end
  figure "$1" "$(cost "$since")"
  within 120 all_serve
}
silence() {
  local n role
  for role in follower leader; do
    n=$($role)
    outage "$1-frozen-$role" "lab ssh $n pkill -STOP -x etcd" "lab ssh $n pkill -CONT -x etcd"
    n=$($role)
    outage "$1-power-$role" "lab kill $n" "lab boot $n"
  done
}
use_servers() {   # of both API servers
  local n
  for n in m1 m2; do
    lab ssh "$n" "sed -i 's#--etcd-servers=.*#--etcd-servers=$1#' /etc/kubernetes/manifests/kube-apiserver.yaml && pkill -KILL -x kube-apiserver; systemctl restart kubelet"
  done
  for n in m1 m2; do within 120 lab ssh "$n" "pgrep -f '[e]tcd-servers=$1 ' && curl -kfs https://127.0.0.1:6443/readyz"; done
}
stage_silence() {
  local n
  silence proxy
  is_fit
  [ -n "${OWN_LIST:-}" ] || return 0
  use_servers "$(for n in "${MACHINES[@]}"; do echo "https://$(address "$n"):2379"; done | paste -sd ,)"
  HOLD=45 outage list-frozen-follower "lab ssh $(follower) pkill -STOP -x etcd" "for n in ${MACHINES[*]}; do lab ssh \$n pkill -CONT -x etcd; done"
  n=$(follower) && HOLD=45 outage list-power-follower "lab kill $n" "lab boot $n"
  use_servers https://127.0.0.1:2389
}

stage_guards() {
  lab kill w1
  holds "status names the machine" within 60 etcd_is 'any(.findings[]; .code == "etcd-machine-unreachable" and .node == "w1") and .etcd.survives == 0'
  refuses 9 "restart refuses a second one" 'without w2 etcd would lose its quorum' -- hactl restart w2 "${C[@]}"
  holds "and the API works" kubectl create configmap meanwhile
  new_machine w1
  must "apply gives a new machine its member" hactl apply --install --accept-new-host-keys "${C[@]}"
  show
  is_fit
  sed 's/^\(  - {name: w3, address: \)[^,}]*/\1'"$(address m2)"'/; /name: m2,/d' "$W/hactl.yaml" >"$W/wrong.yaml"
  refuses 1 "a node is no etcd machine" 'is a node of a Kubernetes cluster' -- hactl apply --config "$W/wrong.yaml"
}

stage_planned() {
  local since
  : >"$W/probes" && PROBE_EVERY=0.1 watch
  since=$(now)
  holds "all members restart" hactl restart etcd "${C[@]}"
  holds "one reboots" hactl restart --reboot w2 "${C[@]}"
  holds "all are defragmented" hactl etcd defrag "${C[@]}"
  gone_since "$since"
  watch_end
  holds "no request has failed" test "${lost%/*}.${unwritten%/*}" = 0.0
  holds "the timers run" eval 'for n in m1 w1; do lab ssh $n systemctl start hactl-maintenance || exit; done; lab ssh w1 "grep -E \"^[1-9][0-9]* 0 \" /var/lib/hactl/maintenance/etcd.result"'
  holds "a control-plane node has saved a snapshot" with_etcd hactl etcd verify "$(hactl etcd snapshots -o json "${C[@]}" | jq -r '.snapshots[-1].name')" "${C[@]}"
  is_fit
}

stage_plane() {
  lab kill m1
  holds "the API works without m1" within 60 kubectl create configmap without-m1
  lab boot m1
  is_fit
}

stage_restore() {
  local n
  must "an object is written" kubectl create secret generic saved --from-literal a=b
  must "a snapshot" hactl etcd snapshot "$W/lab.db" "${C[@]}"
  for n in "${MACHINES[@]}"; do new_machine "$n"; done
  refuses 7 "apply starts no empty etcd" "no etcd machine has the cluster's data" -- hactl apply --accept-new-host-keys "${C[@]}"
  must "one command restores it" hactl etcd restore --install --accept-new-host-keys --yes-destroy lab "$W/lab.db" "${C[@]}"
  show
  holds "the Secret is back" kubectl get secret saved
  is_fit
}

stage_last() {
  must "an object is written" kubectl create configmap last
  new_machine w1 && new_machine w2
  must "the last member's data is enough" hactl etcd restore --install --accept-new-host-keys --yes-destroy lab --from-member w3 "${C[@]}"
  holds "the object is there" kubectl get configmap last
  is_fit
}

choose_stages 'create silence guards planned plane restore last' ${1:+create} "$@"
fresh --bare 2 3
sed -i 's/^workers:/etcd:/' "$W/hactl.yaml"
run_stages
must "reset" hactl reset --yes-destroy lab "${C[@]}"
for n in $(everyone); do
  holds "$n is empty" prints_nothing lab ssh "$n" 'find /etc/kubernetes /etc/hactl /var/lib/etcd /var/lib/hactl /etc/haproxy/hactl* /etc/systemd/system/{,kubelet.service.d/*}hactl* -type f 2>/dev/null || :'
done
