#!/bin/bash
# Two control-plane nodes and three etcd machines, from bare hosts. The lab's workers are these machines.
#   scenario-machines.sh [STAGE...]     create, and only these others
#   move       instead of create: a stacked etcd moves under a writing client, with kills and an undo
#   silence    measures the API while a member loses power or is frozen; OWN_LIST=1 also does that without the proxy
#   guards     with a member down, no command stops a second one; a new machine takes its place
#   planned    restarts, a reboot, a defragmentation and snapshots, under a client
#   settings   the members get another option; one that stops etcd is taken back
#   replace    a machine leaves and joins again; a dead one is replaced
#   repair     a stopped kubelet, a frozen member and a damaged database
#   drill      a frozen leader, and a machine that shuts down
#   upgrade    to LAB_NEXT, killed after the first member
#   ca         a new CA, killed on a machine
#   export     from a node's snapshot
#   plane      a control-plane node loses power
#   restore    all three machines are lost
#   last       two of them are lost
#   earlier    after move: a snapshot from before it
#   nothing    the control-plane nodes are lost, too
# shellcheck disable=SC2016 # eval or another shell expands it
upgrades=yes CLIENT=m2
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=unnoticed.sh
. "$TOP/tests/lab/unnoticed.sh"

MACHINES=(w1 w2 w3)
etcd_is() { hactl status -o json "${C[@]}" >"$W/status.json"; jq -c '{findings, etcd}' "$W/status.json" && jq -e "$1" "$W/status.json"; }
is_fit() { must "status finds 3 members and no problem" within 180 etcd_is '.healthy and .etcd.voting == 3 and .etcd.survives == 1'; }
leads() { lab ssh "$1" curl -s http://127.0.0.1:2381/metrics | grep -x 'etcd_server_is_leader 1' >/dev/null; }
leader() { local n; for n in "${MACHINES[@]}"; do ! leads "$n" || echo "$n"; done; }
follower() { local n; for n in "${MACHINES[@]}"; do leads "$n" || { echo "$n" && return; }; done; }
new_machine() { lab kill "$1" && lab replace "$1" && ssh-keygen -q -f "$LAB_RUN/known_hosts" -R "$(address "$1")" >/dev/null; }

list_machines() { sed -i '/^etcd: none/d; s/^#etcd:/etcd:/; s/^#  - {name: w/  - {name: w/' "$W/hactl.yaml"; }
unlist_machines() { sed -i 's/^etcd:/#&/; s/^  - {name: w/#&/' "$W/hactl.yaml"; }
log_in() {
  lab ssh m1 cat /etc/kubernetes/admin.conf >"$W/admin.conf"
  for field in client-certificate client-key; do sed -n "s/^ *$field-data: //p" "$W/admin.conf" | base64 -d; done >"$W/client.pem"
}

# Creates ConfigMaps through the VIP, and prints each with its status.
write_all() {
  local i=0
  while sleep 0.2; do
    op curl -sk -m 10 --noproxy '*' --cert "$W/client.pem" -o /dev/null -w "%{http_code} configmap/$1-$((++i)) $(date +%T)\n" -H 'Content-Type: application/json' \
      -d "{\"metadata\":{\"name\":\"$1-$i\"}}" "https://$VIP:6443/api/v1/namespaces/default/configmaps"
  done
}
list_lost() { kubectl get configmaps -o name >"$W/there" && awk '$1 == 201 { print $2 }' "$W/written" | { grep -vxFf "$W/there" || :; }; }
# beside_writer CMD...: and beside a client inside.
beside_writer() {
  local writer
  write_all "w$SECONDS" >"$W/written" 3>&- &
  writer=$!
  beside_client "$@"
  { kill $writer && wait $writer; } 2>/dev/null
  holds "    none of $(wc -l <"$W/written") writes has failed" lacks '^([^2]|2[^0]|20[^1])' cat "$W/written"
  holds "    all acknowledged ones are there" prints_nothing list_lost
}
# killed_at PATTERN ARGUMENT...: once the log has that line.
killed_at() { killed_when "grep -Eq \"$1\" $W/killed.log" "${@:2}" --wait "${C[@]}"; }

move_partly() {
  local at
  for at in "m.: .*'etcd-proxy'" "w2: .*'etcd-join'" "m.: .*'etcd-servers'" "m1: .*'etcd-end'"; do
    LATER=1 killed_at "$at" apply --reconfigure --install || return
  done
}
move_wholly() { killed_at "'etcd-layout'" apply --reconfigure && hactl apply --reconfigure --wait "${C[@]}"; }
stage_move() {
  unlist_machines
  printf -- '---\napiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration\netcd: {local: {extraArgs: {quota-backend-bytes: "3000000000"}}}\n' >>"$LAB_RUN/kubeadm.yaml"
  must "a cluster with stacked etcd" hactl apply --install "${C[@]}"
  admin >/dev/null
  move_and_undo
  move_again
}
move_and_undo() {
  list_machines
  refuses 1 "apply does not move it" 'apply --reconfigure' -- hactl apply --install "${C[@]}"
  refuses 6 "a dry run shows the move" 'would join etcd' 'would remove its etcd member' -- hactl apply --reconfigure --install --dry-run "${C[@]}"
  beside_writer move_partly
  holds "status names the unfinished move" within 30 etcd_is 'any(.unfinished[]; .work == "etcd-move")'
  refuses 1 "an upgrade waits for it" 'etcd is moving' -- hactl upgrade "v$LAB_NEXT" --install --wait "${C[@]}"
  unlist_machines && echo 'etcd: none' >>"$W/hactl.yaml"
  beside_writer hactl apply --reconfigure --wait "${C[@]}"
  must "the cluster is stacked again" within 60 etcd_is '.healthy and .etcd.voting == 2 and .unfinished == []'
  holds "diff finds nothing" hactl diff "${C[@]}"
}
move_again() {
  list_machines
  beside_writer move_wholly
  is_fit
  holds "diff finds nothing" hactl diff "${C[@]}"
  holds "the members have the cluster's quota" lab ssh w3 pgrep -f '[q]uota-backend-bytes=3000000000'
  holds "the nodes have nothing of theirs left" prints_nothing lab ssh m1 'find /var/lib/etcd /etc/kubernetes /var/lib/hactl -name member -path "/var/lib/etcd/*" -o -name "peer.*" -o -name etcd.yaml -o -name "etcd-move*"'
  unlist_machines
  holds "a file without the lines keeps the machines" eval 'hactl apply --reconfigure "${C[@]}" && lab ssh m1 grep 2389 /etc/kubernetes/manifests/kube-apiserver.yaml'
  list_machines
}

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

set_option() {
  [ -e "$W/kubeadm.first" ] || sed '/^etcd:/d' "$LAB_RUN/kubeadm.yaml" >"$W/kubeadm.first"
  cp "$W/kubeadm.first" "$LAB_RUN/kubeadm.yaml"
  grep -q ClusterConfiguration "$W/kubeadm.first" || printf -- '---\napiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration\n' >>"$LAB_RUN/kubeadm.yaml"
  echo "etcd: {local: {serverCertSANs: [etcd.example], extraArgs: {$1}}}" >>"$LAB_RUN/kubeadm.yaml"
}
stage_settings() {
  set_option 'no-such-option: "1"'
  refuses 7 "an option that stops etcd is taken back" 'no-such-option' 'has restored the machine' -- hactl apply --reconfigure "${C[@]}"
  set_option 'quota-backend-bytes: "4000000000"'
  refuses 6 "diff names a new option" 'w1.*quota-backend-bytes' -- hactl diff "${C[@]}"
  refuses 6 "so does apply" 'not applied.*quota-backend-bytes' -- hactl apply "${C[@]}"
  beside_writer hactl apply --reconfigure "${C[@]}"
  holds "a member has it, and the name" lab ssh w2 "pgrep -f '[q]uota-backend-bytes=4000000000' && openssl x509 -noout -text -in /etc/kubernetes/pki/etcd/server.crt | grep etcd.example"
  holds "diff finds nothing" hactl diff "${C[@]}"
}

leave_and_join() { hactl remove --yes "$1" "${C[@]}" && hactl apply --install "${C[@]}"; }
stage_replace() {
  beside_writer leave_and_join "$(leader)"
  refuses 1 "a machine that runs is not dead" 'still running' -- hactl replace --yes w2 "${C[@]}"
  lab kill w2 && lab replace w2
  beside_writer hactl replace --yes --install --accept-new-host-keys w2 "${C[@]}"
  is_fit
  holds "diff finds nothing" hactl diff "${C[@]}"
}

stage_repair() {
  lab ssh w1 'systemctl stop kubelet; pkill -KILL -x etcd'
  holds "repair starts a kubelet" hactl repair --yes "${C[@]}"
  show
  lab ssh w2 pkill -STOP -x etcd
  holds "repair ends a frozen member" hactl repair --yes "${C[@]}"
  show
  lab ssh w3 'truncate -s 8K /var/lib/etcd/member/snap/db; pkill -KILL -x etcd; systemctl restart kubelet'
  holds "status names a damaged database" within 60 etcd_is 'any(.findings[]; .code == "etcd-member-damaged" and .node == "w3")'
  holds "repair replaces the member" hactl repair --yes "${C[@]}"
  show
  is_fit
}

reboot_plainly() {
  local before
  before=$(booted "$1") && lab ssh "$1" systemd-run -q --on-active 1 systemctl reboot && within 120 has_booted "$1" "$before" && within 120 all_serve
}
stage_drill() {
  local n
  holds "drill freezes the leader" hactl drill --yes --scenario etcd-hang --budget 5s --settle 1s "${C[@]}"
  show
  n=$(leader)
  beside_writer reboot_plainly "$n"
  holds "its etcd has ended in order" lab ssh "$n" "journalctl --merge -t hactl-shutdown | grep 'stopped etcd'"
}

upgrade_with_kill() { killed_at "w.: .*'upgrade-member'.*(done|changed)" upgrade "v$LAB_NEXT" --install && hactl upgrade "v$LAB_NEXT" --install --wait "${C[@]}"; }
stage_upgrade() {
  beside_writer upgrade_with_kill
  show
  sed -i '/^kubernetesVersion:/d' "$W/hactl.yaml"
  holds "a machine has the new kubelet and etcd 3.6" lab ssh w3 "kubelet --version | grep v$LAB_NEXT && grep 'image:.*:3[.]6' /etc/kubernetes/manifests/etcd.yaml"
  holds "another upgrade changes nothing" eval 'hactl upgrade "v$LAB_NEXT" --install "${C[@]}" 2>&1 | tee /dev/stderr | grep "already run"'
  holds "diff finds nothing" hactl diff "${C[@]}"
  is_fit
}

rotate_with_kill() { LATER=1 killed_at "w2: .*'keys'" keys rotate ca --yes-destroy lab && hactl keys rotate ca --yes-destroy lab --wait "${C[@]}"; }
stage_ca() {
  lab ssh w1 cat /etc/kubernetes/pki/etcd/ca.crt >"$W/etcd-ca.crt"
  beside_client rotate_with_kill
  show
  log_in
  holds "the machines have another CA" lacks "$(sed -n 5p "$W/etcd-ca.crt" | tr + .)" lab ssh w1 cat /etc/kubernetes/pki/etcd/ca.crt
  is_fit
}

stage_export() {
  must "a node saves a snapshot" eval 'kubectl create configmap exported && hactl etcd snapshot "$W/export.db" "${C[@]}"'
  holds "an export has its objects" eval 'hactl etcd export "$W/export.db" --namespace default "${C[@]}" | grep "name: exported"'
  holds "history and bundle include the machines" eval 'hactl history "${C[@]}" | grep -E " w[1-3] " && hactl bundle --out "$W/bundle.tar" "${C[@]}" && tar -tf "$W/bundle.tar" | grep w2'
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

stage_earlier() {
  must "a snapshot from before the move is restored" hactl etcd restore --yes-destroy lab "$(saved_before move "${C[@]}")" "${C[@]}"
  holds "kubeadm-config has the machines again" eval 'kubectl -n kube-system get configmap kubeadm-config -o yaml | grep 2389'
  is_fit
}

stage_nothing() {
  local n
  must "a snapshot" eval 'kubectl create configmap all-lost && hactl etcd snapshot "$W/all.db" "${C[@]}"'
  for n in m1 m2 "${MACHINES[@]}"; do new_machine "$n"; done
  must "one command restores it" hactl etcd restore --install --accept-new-host-keys --yes-destroy lab "$W/all.db" "${C[@]}"
  holds "the object is back" kubectl get configmap all-lost
  is_fit
}

if [[ " $* " = *' move '* ]]; then first=move more=earlier; else first=create more=; fi
choose_stages "$first $more silence guards planned settings replace repair drill export upgrade ca plane restore last nothing" ${1:+$first} "$@"
fresh --bare 2 3
sed -i 's/^workers:/etcd:/' "$W/hactl.yaml"
run_stages
must "reset" hactl reset --yes-destroy lab "${C[@]}"
for n in $(everyone); do
  holds "$n is empty" prints_nothing lab ssh "$n" 'find /etc/kubernetes /etc/hactl /var/lib/etcd /var/lib/hactl /etc/haproxy/hactl* /etc/systemd/system/{,kubelet.service.d/*}hactl* -type f 2>/dev/null || :'
done
