#!/bin/bash
# shellcheck disable=SC2016 # eval and the nodes expand these
# Breaks a cluster of 3 + 1 in each way of faults.sh. status must name the cause, and repair or its advice must cure it.
#   [ROWS='NAME...'] scenario-repair.sh [STAGE...]
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=local.sh
. "$TOP/tests/lab/local.sh"
# shellcheck source-path=SCRIPTDIR source=expire.sh
. "$TOP/tests/lab/expire.sh"
declare -A code who where how tenants
names=()
row() { names+=("$1") code[$1]=$2 who[$1]=$3 where[$1]=$4 how[$1]=$5; }
# shellcheck source-path=SCRIPTDIR source=faults.sh
. "$TOP/tests/lab/faults.sh"
PATIENCE=${PATIENCE:-120}

cause() { if [ "${where[$1]}" = - ]; then eval "${how[$1]}"; else lab ssh "${where[$1]}" "${how[$1]}"; fi; }
repair() { hactl repair --yes "$@" "${C[@]}"; }
# finds CODE: as a cause. Sets advice to its command.
finds() {
  hactl status -o json "${C[@]}" | jq '.findings[]' >"$W/findings"
  jq -c 'select(.risk | not) | [.code, .node, .cause.code, .text, .fix]' "$W/findings"
  mapfile -t advice < <(jq -rs "map(select(.code == \"$1\" and .cause == null))[0].command[]?" "$W/findings")
  [ ${#advice[@]} != 0 ]
}
follow() { if [ "${advice[0]}" = hactl ]; then hactl "${C[@]}" "${advice[@]:1}" "$@"; else "${advice[@]}"; fi; }
# After an outage, kube-proxy waits up to a minute before it asks the API again.
works() { within "$PATIENCE" healthy && within 60 hactl verify "${C[@]}"; }

pause_image() { lab ssh m1 ctr -n k8s.io images ls -q | grep -m 1 /pause:; }
# working SECONDS: the programs that have run for so long on each node, and the processes of its tenant.
working() {
  local n uid
  for n in $(everyone); do
    uid=${tenants[$n]:-}
    lab ssh "$n" ps -eo etimes=,comm=,pid=,cgroup:2000= | awk -v n="$n" -v least="$1" -v uid="pod${uid//-/.}." '$1 < least { next }
      $2 ~ /^(kube|etcd$|containerd$|keepalived|haproxy|coredns|dns$)/ { print n, $2 }
      $2 == "pause" && uid != "pod." && $4 ~ uid { print n, "tenant", $3 }' | sort -u
  done
}
note_working() { working 20 >"$W/worked" && grep -q ' kubelet$' "$W/worked"; }
still_works() { working 0 >"$W/works" && ! grep -vxFf "$W/works" "$W/worked"; }
add_tenants() {
  local n
  for n in $(everyone); do
    kubectl run "tenant-$n" -l tenant=yes --image "$(pause_image)" --overrides "{\"spec\":{\"nodeName\":\"$n\",\"tolerations\":[{\"operator\":\"Exists\"}]}}" || return
  done
  kubectl wait --for condition=Ready pod -l tenant --timeout "${PATIENCE}s"
}
# It keeps their UIDs, because a fault may stop the API.
has_tenants() {
  local n
  must "each node has a tenant" add_tenants
  for n in $(everyone); do tenants[$n]=$(kubectl get pod "tenant-$n" -o 'jsonpath={.metadata.uid}'); done
}

try_row() {
  holds "$1" cause "$1"
  holds "    status finds ${code[$1]}" within "$PATIENCE" finds "${code[$1]}"
  holds "    other things work" note_working
  if [ "${who[$1]}" = repair ]; then
    [ "${advice[1]:-}" = repair ] || { fail "    status advises repair"; advice=(hactl repair); }
    holds "    ${advice[*]}" eval 'follow --yes && healthy'
    holds "    and has broken nothing" still_works
  else
    refuses 7 "    repair prints the step" "${advice[*]:0:3}" -- repair
    holds "    and has broken nothing" still_works
    holds "    the step works" follow
  fi
  must "    the cluster works" works
}

stage_create() {
  fresh 3 1
  must "apply makes a cluster" eval 'hactl apply "${C[@]}" && admin && works'
  fingerprint >"$W/before"
  holds "repair leaves it alone" eval 'repair && same_as "$W/before" fingerprint'
}
stage_rows() {
  local name
  has_tenants
  for name in ${ROWS:-${names[*]}}; do try_row "$name"; done
  must "the tenants leave" kubectl delete pods --all --grace-period 1
}

stage_spare() {
  local runc
  runc=$(lab ssh w1 command -v runc)
  holds "kube-proxy hangs on w1, where no container can start" lab ssh w1 "$FREEZE_PROXY && mv $runc $runc.away"
  holds "    status finds that" eval 'within $PATIENCE finds services-down && note_working'
  refuses 7 "    repair keeps its pod" 'a copy of it does not start' -- repair
  holds "    and has broken nothing" still_works
  must "    with runc, it restarts it" eval 'lab ssh w1 mv "$runc.away" "$runc" && repair && works'
}

# blocked NODE RULE WORDS: status and repair name the firewall, and leave it alone.
blocked() {
  holds "$1 has the rule $2" lab ssh "$1" "iptables -I INPUT $2 && systemctl restart kubelet"
  holds "    status finds that" within "$PATIENCE" eval "hactl status \"\${C[@]}\" | tee /dev/stderr | grep '$1: .*$3'; [ \${PIPESTATUS[0]}\${PIPESTATUS[2]} = 70 ]"
  holds "    other things work" note_working
  refuses 7 "    repair names it" "$3" 'nothing was changed' -- repair
  holds "    and has broken nothing" still_works
  must "    without the rule, the cluster works" eval "lab ssh $1 'iptables -D INPUT $2' && works"
}
stage_firewall() {
  blocked w1 '-p tcp --dport 10250 -j REJECT --reject-with icmp-host-prohibited' 'allow TCP port 10250'   # kubeadm#1520
  blocked "$([ "$(holder)" = m3 ] && echo m2 || echo m3)" '-p 112 -j DROP' 'allow IP protocol 112'   # keepalived#821
}

stage_two() {
  holds "two faults at once" eval 'cause kubelet-certificate-lost && cause member-reverted && within $PATIENCE finds etcd-member-damaged'
  fingerprint >"$W/before"
  refuses 6 "    a dry run has both cures" 'm3: would remove its etcd member' 'w1: would' -- hactl repair --dry-run "${C[@]}"
  refuses 2 "    without a terminal, it needs --yes" 'plan: ' -- hactl repair "${C[@]}"
  holds "    neither has changed a file" same_as "$W/before" fingerprint
  must "    one repair cures both" eval 'repair && works'
  holds "    m3 keeps the damaged data" lab ssh m3 'ls /var/lib/hactl/etcd-*/member/snap/db'
  refuses 6 "    the snapshot could be restored" would -- hactl etcd restore --dry-run "$(saved_before repair "${C[@]}")" "${C[@]}"
}

killed_after() { killed_when "grep \"'$1' changed\" $W/killed.log" repair --yes --wait "${C[@]}"; }
stage_kill() {
  holds "a member is damaged" eval 'cause database-zeroed && within $PATIENCE finds etcd-member-damaged'
  holds "    repair is killed after the removal" killed_after etcd-leave
  holds "    and after the new member's start" killed_after etcd-start
  must "    the same command finishes" eval 'repair --wait && works'
}

data_sums() { sha256sum "$(member_dir m2)"/wal/*.wal "$(member_dir m3)"/wal/*.wal && fingerprint; }
advises_restore() { finds etcd-member-damaged && [ "${advice[2]}" = restore ]; }
stage_majority() {
  holds "two of three members are damaged" eval 'zero_database m2 m3 && within $PATIENCE advises_restore'
  data_sums >"$W/before"
  refuses 7 "    repair only names the restore" 'etcd restore --from-member m1' 'nothing was changed' -- repair
  holds "    and changes nothing" same_as "$W/before" data_sums
  must "    the restore works" eval 'follow --yes-destroy lab && hactl apply "${C[@]}" && works'
}

# A StatefulSet's pod that prefers w1, and can run everywhere.
add_database() {
  kubectl apply -f - <<Y && within "$PATIENCE" database_is_on w1
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      tolerations: [{key: node-role.kubernetes.io/control-plane}]
      affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [w1]}]}}]}}
      containers: [{name: db, image: "$(pause_image)"}]
Y
}
database_is_on() { kubectl get pod db-0 -o 'jsonpath={.spec.nodeName} {.status.phase}' | grep -x "$1 Running"; }
stage_dead() {
  must "w1 runs a StatefulSet" add_database
  refuses 1 "    --dead refuses a machine that runs" 'SSH still answers' -- repair --dead w1
  lab ssh w1 systemctl stop kubelet ssh
  refuses 1 "    also without SSH and a kubelet" 'still answers' -- repair --dead w1
  lab kill w1
  holds "    it accepts one that is off" within "$PATIENCE" repair --dead w1
  holds "    whose pod starts elsewhere" within "$PATIENCE" database_is_on 'm.'
  lab boot w1
  must "    repair takes w1 back" eval 'within $PATIENCE finds out-of-service && follow --yes && works && kubectl delete statefulset db --cascade=foreground'
}

stage_drain() {
  must "w1 runs a pod that a dead webhook would refuse" eval 'add_database && add_webhook && sleep 2'
  refuses 1 "    a reboot stops before it" 'validate.policy.example' -- hactl restart --reboot w1 "${C[@]}"
  holds "    the pod still runs" eval 'database_is_on w1 && kubectl delete validatingwebhookconfiguration policy'
  cause kubelet-config-deleted
  must "remove does not wait for a dead kubelet" hactl remove w1 --yes "${C[@]}"
  holds "    its pod starts elsewhere" within "$PATIENCE" database_is_on 'm.'
  must "    apply joins it again" eval 'hactl apply "${C[@]}" && works && kubectl delete statefulset db'
}

# The steps of docs/operations.md.
stage_shutdown() {
  local n
  holds "all nodes shut down" eval 'hactl etcd snapshot "$W/last.db" "${C[@]}" &&
    hactl exec w1 "${C[@]}" -- systemd-run --on-active=5 --timer-property=AccuracySec=1 poweroff &&
    hactl exec m1 m2 m3 "${C[@]}" -- systemd-run --on-active=5 --timer-property=AccuracySec=1 poweroff && within 200 prints_nothing everyone'
  for n in m1 m2 m3 w1; do lab kill $n; lab boot $n; done
  must "    and start again" eval 'repair && works'
}

stage_expired() {
  expire_all
  holds "all certificates have expired" within "$PATIENCE" finds certificate-expired
  must "    the first advice cures that" eval 'follow --yes && works'
}

stage_early() {
  has_tenants
  holds "all certificates begin tomorrow, as if the clocks had been set back" postdate_all
  holds "    status finds that" within "$PATIENCE" finds certificate-not-valid-yet
  holds "    the tenants work" eval 'within 60 eval "note_working && grep -q tenant $W/worked"'
  must "    repair cures it" eval 'repair && works'
  holds "    and has broken nothing" still_works
  must "the tenants leave" kubectl delete pods --all --grace-period 1
}

# move NODE: it boots with an address that is higher by 10. 'lab ssh' no longer reaches it.
move() {
  local n old new
  old=$(address "$1") && new=${old%.*}.$((${old##*.} + 10))
  lab ssh "$1" systemctl disable -q kubelet keepalived && lab kill "$1" && lab boot "$1" || return
  ip netns exec "hl${LAB_ID:-}-$1" sh -ec "sysctl -qw net.ipv4.conf.eth0.promote_secondaries=1; ip addr add $new/24 dev eth0; ip addr del $old/24 dev eth0"
  echo "route replace 172.16.${old##*.}.0/24 via $new # $1" >>"$LAB_RUN/routes"   # in the place of a network plugin
  for n in $(everyone); do sed "/# $n/d" "$LAB_RUN/routes" | ip -n "hl${LAB_ID:-}-$n" -batch -; done
  sed -i "s/$old}/$new}/" "$W/hactl.yaml"
  hactl ssh setup --accept-new-host-keys "${C[@]}" && hactl exec "$1" "${C[@]}" -- systemctl enable -q --now kubelet keepalived
}
try_move() {   # try_move NODE [OPTION]
  must "$1 gets another address" move "$1"
  holds "    status finds that" within "$PATIENCE" finds address-changed
  holds "    repair moves the node" follow --yes
  holds "    apply follows" hactl apply "${C[@]}"
  holds "    and a reboot" hactl restart --reboot "$@" "${C[@]}"
  must "    the cluster works" works
}
stage_address() { try_move m3; }
stage_addresses() {
  must "two nodes get other addresses at once" eval 'move m1 && move m2'
  holds "    repair moves them" repair
  must "    the cluster works" works
}

stage_single() {
  fresh 1 1
  must "a cluster has one member and a snapshot" eval 'hactl apply "${C[@]}" && admin && hactl etcd snapshot "$W/single.db" "${C[@]}"'
  holds "    the member is damaged" eval 'zero_database m1 && within $PATIENCE advises_restore'
  refuses 7 "    repair shows the panic, and names the snapshot" panic "restore $W/single.db" -- repair
  must "    which works" eval 'follow --yes-destroy lab && works'
  try_move m1 --allow-outage
}

# The snapshot has the pod subnet of the earlier machine.
stage_subnet() {
  fresh --bare 1 1
  must "a cluster has a snapshot" eval 'hactl apply --install "${C[@]}" && hactl etcd snapshot "$W/subnet.db" "${C[@]}"'
  must "    and then another w1" eval 'lab kill w1 && lab replace w1 && hactl replace w1 --install --accept-new-host-keys --yes "${C[@]}"'
  must "    a restore" hactl etcd restore --yes-destroy lab "$W/subnet.db" "${C[@]}"
  holds "    leaves nothing to repair" hactl status "${C[@]}"
  holds "    and pods work" hactl verify "${C[@]}"
}

row proxy-masked proxy-stopped repair w1 'systemctl disable --now hactl-proxy'
row proxy-config-deleted proxy-stopped repair m2 'rm /etc/haproxy/hactl-proxy.conf; systemctl stop hactl-proxy'
row service-emptied local-api-broken repair - 'kubectl delete endpoints/kubernetes endpointslice/kubernetes'
row master-conf-emptied kubelet-file-damaged repair m3 ": >$K/kubelet.conf; $AGAIN"
WITH_PROXIES="${names[*]: -4} member-reverted kubelet-conf-emptied kube-proxy-deleted" names=("${names[@]::${#names[@]}-4}")
stage_local() {
  fresh 3 1
  sed -i -E '/^(endpoint|vip):/d' "$W/hactl.yaml"
  printf '%s\n' 'loadBalancer: local' "failover: {$FAST}" >>"$W/hactl.yaml"
  must "apply makes a cluster with proxies" eval 'hactl apply "${C[@]}" && rm -f "$W/admin.conf" && hactl kubeconfig --out "$W/admin.conf" "${C[@]}" && works'
  ROWS=$WITH_PROXIES stage_rows
}

choose_stages 'create rows spare firewall two kill dead drain shutdown expired early majority address addresses single subnet local' ${1:+create} "$@"
run_stages
