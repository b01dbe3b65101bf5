#!/bin/bash
# The API stays reachable while the node that holds the VIP is half cut off or restarts, and an etcd
# without a quorum moves nothing. `hactl drill` breaks the rest; tests/bench/failover measures that.
#   RUNS=1 LOST=60 scenario-serves.sh [PART...]     only these parts
# RUNS says how often each is done, and the median counts. A single run in which a request fails gets 4 more.
# LOST is for how many seconds the quorum is lost. tests/bench/limits judges the times.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=expire.sh
. "$(dirname "${BASH_SOURCE[0]}")/expire.sh"
# shellcheck source-path=SCRIPTDIR source=outages.sh
. "$(dirname "${BASH_SOURCE[0]}")/outages.sh"
RUNS=${RUNS:-1}
parts=" ${*:-peers leader rejected keepalived child killed manifest kubelet reboot reboot_leader handover distant expired blind unheard vrrp alike named metrics sudden tools silent_first quorum} "

well() { hactl status --config "$W/hactl.yaml" && one_holder; }
median() { sort -n | awk '{ v[NR] = $0 } END { print v[int(NR / 2) + 1] }'; }

# costs PART WORDS [READS]: another node takes the VIP, and one holder remains. With READS, only that many reads fail, and no write.
costs() {
  local at from runs=$RUNS moves=() failures=() excused=${3:-}
  [[ $parts = *" $1 "* ]] || return
  for ((run = 1; run <= runs; run++)); do
    holds "all is well before" within 300 well || return
    at=$(holder)
    within 30 lead "$([[ $1 = *leader ]] && echo "$at" || another "$at")" || { fail "etcd's leader is moved"; return; }
    sleep 2
    from=$(now)
    "$1_" "$at"
    gone_since "$from"
    [ "$unwritten" != '?' ] || { fail "$2: the probe has a report"; return; }
    holders_since "$from"
    figure "$1" "$total"
    figure "two-holders-$1" "$several"
    moves+=("$(takeovers "$from")") failures+=("$((${unwritten%/*} + (${lost%/*} > excused ? ${lost%/*} - excused : 0)))")
    [ -z "$excused" ] || [ "${failures[-1]}" = 0 ] || [ "$runs" != 1 ] || runs=5
  done
  holds "$2: the VIP moves (${moves[*]})" [ "$(printf '%s\n' "${moves[@]}" | median)" -ge 1 ]
  holds "    and one holder remains" one_holder
  [ -z "$excused" ] || holds "    ${failures[*]} requests failed, beyond $excused reads" no_more "$(printf '%s\n' "${failures[@]}" | median)" 0
}

fresh 3
must "apply makes a cluster" hactl apply --config "$W/hactl.yaml"
must "the probe has objects to read and write" admin
watch
watch_holders
costs peers "etcd is cut off from its peers"
costs leader "etcd is cut off from its peers, and led them"
costs rejected "a firewall rejects the other nodes' packets"
# Such a keepalived cannot hand connections over, so requests that are under way fail.
costs keepalived "keepalived hangs"
costs child "only keepalived's child hangs"
costs killed "keepalived is killed"
costs manifest "the API server's manifest is edited" 0
costs kubelet "the kubelet restarts the API server" 0
costs reboot "systemctl reboot" 0
# etcd fails a read that is under way when its leader changes. API servers repeat it since 1.23 (kubernetes#105069).
if [[ $K8S = 1.2[012].* ]]; then
  costs reboot_leader "systemctl reboot of etcd's leader" 1
else
  costs reboot_leader "systemctl reboot of etcd's leader" 0
fi

# part NAME: runs the function of that name, if it was chosen.
part() { [[ $parts != *" $1 "* ]] || { holds "all is well before" within 300 well && "$1"; }; }

has_left() { one_holder && [ "$(holder)" != "$1" ]; }
# A move can only hurt a connection that is being opened at that moment. Ten moves make that likely.
handover() {
  local from at n slowest
  from=$(now)
  for _ in {1..10}; do
    at=$(holder)
    lab ssh "$at" 'systemctl stop keepalived; sleep 1; systemctl start keepalived; sleep 1'
  done
  gone_since "$from"
  holds "keepalived stops on the holder, 10 times: no request fails" no_more $((${lost%/*} + ${unwritten%/*})) 0
  slowest=$(awk -v from="$from" -v vip=$VIP '$1 >= from && $3 == vip && $2 - $1 > s { s = $2 - $1 } END { printf "%d", 1000 * s }' "$W/probes")
  figure handover-slowest "$slowest"
  holds "    and the VIP has moved each time" [ "$(moves_since "$from")" -ge 20 ]
  for n in m1 m2 m3; do holds "    and $n has no rule left" lab ssh $n 'nft list tables >/run/tables && ! grep hactl /run/tables'; done
}
part handover

# The others drop the first data of each connection from the holder, so their answers take over 0.2 s.
distant() {
  local at n
  at=$(holder)
  for n in m1 m2 m3; do
    [ "$n" = "$at" ] || lab ssh "$n" nft -f - <<N
table ip distant {
  set seen { type inet_service; flags dynamic, timeout; timeout 5s; }
  chain input {
    type filter hook input priority 0
    ip saddr $(address "$at") tcp dport 6443 tcp flags & psh == psh tcp sport != @seen add @seen { tcp sport } drop
  }
}
N
  done
  cut_etcd "$at"
  holds "the VIP leaves a holder without etcd, although the others are slow" within 30 has_left "$at"
  mend_etcd "$at"
  for n in m1 m2 m3; do [ "$n" = "$at" ] || lab ssh "$n" nft delete table ip distant; done
}
part distant

expired() {
  local at
  at=$(holder)
  expire_api "$at"
  local reloads=40   # the check keeps a connection for up to 30 s
  [[ $K8S != 1.20.* ]] || reloads=100   # it reads its certificate once a minute
  holds "the VIP leaves an API server whose certificate has expired" within "$reloads" has_left "$at"
  restore_api "$at"
}
part expired

# As SELinux would, a firewall keeps the check from every API server.
blind() {
  local at rule='OUTPUT -p tcp --syn --dport 6443 -m owner --uid-owner 0 -j REJECT --reject-with tcp-reset'
  at=$(another "$(holder)")
  lab ssh "$at" "iptables -w -I $rule; systemctl restart hactl-vip"
  sleep 6
  refuses 7 "status names a check that cannot connect" "$at: keepalived's check does not reach" -- well
  lab ssh "$at" "iptables -w -D $rule"
}
part blind

# Each change of the VIP's MAC address breaks a client's connections. The earlier holder may take the clients back once
# before it gives way.
unheard() {
  local at n changes
  for _ in 1 2; do
    for n in m1 m2 m3; do lab ssh "$n" rm -f /run/hactl-vip.rival; done
    sleep 3
    at=$(holder)
    lab op timeout 5 ip monitor neigh >"$W/neighbors" &
    lab ssh "$at" 'iptables -w -I OUTPUT -p vrrp -j DROP; sleep 4; iptables -w -D OUTPUT -p vrrp -j DROP'
    wait $!
    changes=$(grep "^$VIP " "$W/neighbors" | grep -o 'lladdr [^ ]*' | uniq | wc -l)
    holds "the VRRP packets of $at are lost: a client changes nodes 3 times at most ($changes)" no_more "$changes" 3
    holds "    and the VIP has left" has_left "$at"
  done
  lab ssh "$at" rm -f /run/hactl-vip.rival
}
part unheard

# A firewall that drops VRRP packets everywhere makes every node take the VIP. One must remain. Clients may follow
# one that gives way until the other announces itself again.
vrrp() {
  local n from
  from=$(now)
  for n in m1 m2 m3; do lab ssh "$n" iptables -w -I INPUT -p vrrp -j DROP; done
  sleep 12
  holders_since "$from"
  gone_since "$from"
  holds "VRRP packets are lost everywhere: one holder remains, after $several ms" one_holder
  figure vrrp "$total"
  for n in m1 m2 m3; do lab ssh "$n" iptables -w -D INPUT -p vrrp -j DROP; done
}
part vrrp

# What hits all nodes alike moves nothing.
stays() {   # stays WORDS CMD...
  local from
  holds "all is well before" within 300 well || return
  from=$(now)
  holds "$1" "${@:2}"
  holds "    and the VIP stays" no_more "$(moves_since "$from")" 0
}
election() {
  local at
  at=$(another "$(holder)")
  within 30 lead "$at" && lab ssh "$at" 'pkill -STOP -x etcd; sleep 5; pkill -CONT -x etcd' && sleep 2
}
no_space() {
  local n
  # 1 is ACTIVATE, and NOSPACE.
  for n in m1 m2 m3; do
    lab ssh "$n" "cd /etc/kubernetes/pki/etcd && curl -sf --cacert ca.crt --cert server.crt --key server.key \
      -d '{\"action\":1,\"alarm\":1,\"memberID\":\"$(printf %u "0x$(member "$n" | cut -d' ' -f1)")\"}' https://127.0.0.1:2379/v3/maintenance/alarm" || return
  done
  sleep 10
  hactl status -o prometheus --config "$W/hactl.yaml" >"$W/metrics"
  etcdctl m1 alarm disarm && [ "$(grep -c 'code="etcd-full"' "$W/metrics")" = 1 ]
}
# Each member's syncs take 300 ms more. A limit on writes per second would delay the members unevenly.
delay_syncs() {   # delay_syncs SECONDS
  local pid members=()
  for pid in $(pgrep -x etcd); do
    ! grep -q "/hactl-lab${LAB_ID:-}-" "/proc/$pid/cgroup" || members+=(-p "$pid")
  done
  timeout "$1" strace -qq -f -o /dev/null -e trace=fsync,fdatasync -e inject=fsync,fdatasync:delay_exit=300ms "${members[@]}"
}
write_ms() {
  local begun
  begun=$(date +%s%3N)
  etcdctl m1 put /slow disk >/dev/null   # may time out
  echo $(($(date +%s%3N) - begun))
}
slow_disks() {
  local usual slow=0
  usual=$(write_ms)
  delay_syncs 20 &
  sleep 15 && slow=$(write_ms)
  wait $!
  echo "a write took $slow ms instead of $usual"
  [ "$slow" -gt $((usual + 200)) ]
}
alike() {
  stays "etcd elects another leader" election
  stays "etcd is full, and the metrics say so once" no_space
  stays "all disks are slow" slow_disks
}
part alike

says() { grep -F "$1" <<<"$(well)"; }

# names WORDS REGEX BREAK MEND: commands for the node that holds the VIP, or arguments for `lab HOW`. The line is about
# that node, or ABOUT.
names() {
  local at begun
  holds "all is well before" within 300 well || return
  for _ in 1 2 3; do at=$(holder) && [ "$at" ] && break; done   # packets are lost
  within 10 lab "${HOW:-ssh}" "$at" "$3"
  sleep 4
  begun=$(date +%s%3N)
  hactl status --config "$W/hactl.yaml" >"$W/status" 2>&1
  begun=$(($(date +%s%3N) - begun))
  within 10 lab "${HOW:-ssh}" "$at" "$4"
  holds "status names $1" grep -E "${ABOUT:-$at}: $2" "$W/status" || shown <"$W/status"
  cat "$W/said"
  figure status $begun
}
drop() { names "$1" "$2" "iptables -w -I INPUT $3 -j DROP; iptables -w -I OUTPUT $4 -j DROP" \
  "iptables -w -D INPUT $3 -j DROP; iptables -w -D OUTPUT $4 -j DROP; rm -f /run/hactl-vip.rival"; }
named() {
  local n peers='--src-range 10.230.255.11-10.230.255.13' loss='INPUT -s 10.230.255.1 -m statistic --mode random --probability 0.05 -j DROP'
  local closed='INPUT -i eth0 -p tcp --dport 6443 -j DROP'
  for n in m1 m2 m3; do lab ssh "$n" "iptables -w -I $loss"; done
  names "an etcd that hangs" "etcd: .*; .*run 'hactl repair m" 'pkill -STOP -x etcd' 'pkill -CONT -x etcd'
  names "an API server that hangs" "API server: .*; .*run 'hactl repair m" \
    'pkill -STOP -x kube-apiserver' 'pkill -CONT -x kube-apiserver'
  drop "an etcd without peers" "etcd is cut off.*check the network" '-p tcp --dport 2380' '-p tcp --dport 2380'
  drop "a node that reaches no peer" "etcd is cut off.*check the network" \
    "-i eth0 -m iprange $peers" "-o eth0 -m iprange ${peers/src/dst}"
  drop "lost VRRP packets" ".*VRRP packets.*; allow IP protocol 112" '-p vrrp' '-p vrrp'
  for n in m1 m2 m3; do lab ssh "$n" "iptables -w -D $loss"; done
  HOW=slow names "a node with 5 % of a CPU" ".*(its load is|may be overloaded).*; check 'top'" 5 0
  names "a holder behind a closed port" "holds the VIP, but this machine cannot connect" "iptables -w -I $closed" "iptables -w -D $closed"
  closed="INPUT -d $VIP -p tcp --dport 6443 -j DROP"
  ABOUT=$VIP:6443 names "a firewall that drops only the VIP" ".*no firewall drops packets for it" "iptables -w -I $closed" "iptables -w -D $closed"
  closed='INPUT -s 10.230.255.1 -p tcp --dport 6443 -j REJECT'
  for n in m1 m2 m3; do lab ssh "$n" "iptables -w -I $closed"; done
  holds "status says when the endpoint answers only through SSH" within 30 says "only through SSH"
  for n in m1 m2 m3; do lab ssh "$n" "iptables -w -D $closed"; done
}
part named

# has_metric NAME LEAST MOST
has_metric() { awk -v name="hactl_$1" -v a="$2" -v b="${3:-$2}" '$1 == name && $2 >= a && $2 <= b { ok = 1 } END { exit !ok }' "$W/metrics"; }
metrics_are_true() {
  local begun at day=86400
  begun=$(date +%s) at=$(holder)
  hactl etcd snapshot "$W/etcd.db" --config "$W/hactl.yaml" &&
    hactl status -o prometheus --config "$W/hactl.yaml" | tee "$W/metrics" &&
    has_metric healthy 1 && has_metric endpoint_up 1 &&
    has_metric "vip_held{node=\"$at\"}" 1 && has_metric "vip_held{node=\"$(another "$at")\"}" 0 &&
    has_metric etcd_members 3 && has_metric etcd_members_up 3 && has_metric etcd_survives 1 &&
    has_metric 'etcd_size_bytes{node="m1"}' 100000 500000000 && has_metric 'etcd_quota_bytes{node="m1"}' $((2 << 30)) &&
    has_metric 'certificate_expiry_seconds{node="m1"}' $((begun + 364 * day)) $((begun + 365 * day)) &&
    has_metric etcd_snapshot_seconds "$begun" "$(date +%s)"
}
metrics() { holds "the metrics are those of this cluster" metrics_are_true; }
part metrics

sudden() {
  local at manifest=/etc/kubernetes/manifests/kube-apiserver.yaml
  at=$(another "$(holder)")
  lab ssh "$at" "cp -p $manifest /root/api.yaml; sed -i /--shutdown-delay-duration/d $manifest"
  holds "status offers the shutdown delay to a node without it" within 30 says "$at: the API server shuts down without a delay"
  lab ssh "$at" "cp -p /root/api.yaml $manifest"
}
part sudden

tools() {
  lab ssh m2 mv /usr/sbin/nft /root
  holds "status names a node without nft" says "m2: nft is not installed"
  refuses 0 "and so does preflight" "m2: .*nft is not installed" -- hactl preflight --config "$W/hactl.yaml"
  lab ssh m2 mv /root/nft /usr/sbin
}
part tools

# Without a quorum, the kubelets restart the API servers and may restart etcd. The holder's can be the first.
silent_first() {
  local at others n from
  at=$(holder)
  others=$(masters | tr ' ' '\n' | grep -vx "$at")
  for n in $others; do cut_etcd "$n"; done
  sleep 12
  from=$(now)
  lab ssh "$at" "pkill -STOP -x 'etcd|kube-apiserver'; sleep 12; pkill -CONT -x 'etcd|kube-apiserver'"
  holds "without a quorum, the VIP stays on a node whose API server and etcd are silent" no_more "$(moves_since "$from")" 0
  for n in $others; do mend_etcd "$n"; done
  # A kubelet counts failed liveness probes until one succeeds, and sends one every 10 s. It would add this outage to the next.
  within 120 answers "$VIP" && sleep 15
}
part silent_first

quorum() { quorum_ "$(holder)"; }
part quorum
holds "all is well at the end" within 300 well
