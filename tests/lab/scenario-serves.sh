#!/bin/bash
# The API stays reachable while the node that holds the VIP is slow, half cut off or restarts, and an etcd
# without a quorum moves nothing. `hactl drill` breaks the rest; tests/bench/failover measures that.
#   RUNS=1 LOST=60 scenario-serves.sh [peers|leader|slow|keepalived|manifest|reboot|expired|blind|vrrp|quorum...]     only these parts
# RUNS says how often each is done, and the median counts. LOST is for how many seconds the quorum is lost.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=expire.sh
. "$(dirname "${BASH_SOURCE[0]}")/expire.sh"
RUNS=${RUNS:-1} LOST=${LOST:-60}
parts=" ${*:-peers leader slow keepalived manifest reboot expired blind vrrp quorum} "

well() { hactl status --config "$W/hactl.yaml" && one_holder; }
median() { sort -n | sed -n "$(((RUNS + 1) / 2))p"; }
worst() { sort -n | tail -1; }

# costs PART LIMIT WORDS: the API is unreachable for LIMIT ms at most, and the VIP is on two nodes for 2 s at most.
costs() {
  local at from all=() both=()
  [[ $parts = *" $1 "* ]] || return
  for ((run = 1; run <= RUNS; run++)); do
    holds "all is well before" within 300 well || return
    at=$(holder)
    within 30 lead "$([ "$1" = leader ] && echo "$at" || another "$at")" || { fail "etcd's leader is moved"; return; }
    for n in m1 m2 m3; do lab ssh "$n" rm -f /run/hactl-vip.moves; done     # other runs must not keep the VIP here
    sleep 2
    from=$(now)
    "$1_" "$at"
    gone_since "$from"
    holders_since "$from"
    all+=("$total") both+=("$several")
  done
  holds "$3: unreachable for ${all[*]} ms" no_more "$(printf '%s\n' "${all[@]}" | median)" "$2"
  holds "    two holders for ${both[*]} ms" no_more "$(printf '%s\n' "${both[@]}" | worst)" 2000
}

without_peers='-p tcp --dport 2380 -j DROP'
cut_etcd() { lab ssh "$1" "iptables -w -I INPUT $without_peers; iptables -w -I OUTPUT $without_peers"; }
mend_etcd() { lab ssh "$1" "iptables -w -D INPUT $without_peers; iptables -w -D OUTPUT $without_peers"; }
peers_() { cut_etcd "$1"; sleep 10; mend_etcd "$1"; }
leader_() { peers_ "$1"; }
slow_() { lab slow "$1" 5; sleep 15; lab slow "$1" 0; }
keepalived_() { lab ssh "$1" pkill -STOP -x keepalived; sleep 10; }

# A kubelet restarts an API server whose manifest has changed.
started() { lab ssh "$1" pgrep -xo kube-apiserver; }
manifest_() {
  local before
  before=$(started "$1")
  lab ssh "$1" "sed -i '/^    edited: /d; s/^  annotations:/&\n    edited: \"$RANDOM\"/' /etc/kubernetes/manifests/kube-apiserver.yaml"
  within 120 restarted "$1" "$before" || fail "the API server restarts"
}
restarted() { [ "$(started "$1")" != "$2" ] && answers "$(address "$1")"; }

boot_id() { lab ssh "$1" cat /proc/1/stat | cut -d' ' -f22; }
reboot_() {
  local before
  before=$(boot_id "$1")
  lab ssh "$1" systemctl reboot
  within 120 rebooted "$1" "$before" || fail "the node reboots"
}
rebooted() { local id; id=$(boot_id "$1"); [ -n "$id" ] && [ "$id" != "$2" ] && answers "$(address "$1")"; }

fresh 3
must "apply makes a cluster" hactl apply --config "$W/hactl.yaml"
watch
watch_holders
costs peers 1500 "etcd is cut off from its peers"
costs leader 2500 "etcd is cut off from its peers, and led them"
costs slow 20000 "5 % of a CPU"   # too little for the check itself
costs keepalived 0 "keepalived hangs"
costs manifest 0 "the API server's manifest is edited"
costs reboot 0 "systemctl reboot"

# part NAME: runs the function of that name, if it was chosen.
part() { [[ $parts != *" $1 "* ]] || { holds "all is well before" within 300 well && "$1"; }; }

has_left() { one_holder && [ "$(holder)" != "$1" ]; }
expired() {
  local at
  at=$(holder)
  expire_api "$at"
  holds "the VIP leaves an API server whose certificate has expired" within 10 has_left "$at"
  restore_api "$at"
}
part expired

# As SELinux would, a firewall keeps the check from every API server.
blind() {
  local at rule='OUTPUT -p tcp --syn --dport 6443 -m owner --uid-owner 0 -j REJECT --reject-with tcp-reset'
  at=$(another "$(holder)")
  lab ssh "$at" "iptables -w -I $rule"
  sleep 6
  refuses 7 "status names a check that cannot connect" "$at: keepalived's check does not reach" -- well
  lab ssh "$at" "iptables -w -D $rule"
}
part blind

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
  holds "    and the API is unreachable for at most 1 s" no_more "$total" 1000
  for n in m1 m2 m3; do lab ssh "$n" iptables -w -D INPUT -p vrrp -j DROP; done
}
part vrrp

# Without two of three members there is no quorum. The VIP stays, and the API is back soon after the quorum.
quorum() {
  local at others from limit=1000
  at=$(holder)
  others=$(echo m1 m2 m3 | tr ' ' '\n' | grep -vx "$at")
  for n in $others; do cut_etcd "$n"; done
  from=$(now)
  sleep "$LOST"
  holds "the quorum is lost for $LOST s: the VIP stays on $at" [ "$(holders)" = "$at" ]
  for n in $others; do mend_etcd "$n"; done
  within 60 leads || fail "etcd has a leader again"
  from=$(now)
  [ "$LOST" -le 60 ] || limit=20000
  within 120 answers $VIP
  sleep 5
  gone_since "$from"
  holds "    and the API is back within $limit ms after the quorum" no_more "$back" $limit
  # After a long time, all API servers restart, and the first one that serves may get the VIP.
  if [ "$LOST" -le 60 ]; then holds "    with the VIP where it was" [ "$(holders)" = "$at" ]; else holds "    with one holder" one_holder; fi
}
leads() { member "$at" | grep -qv ' 0$'; }
part quorum
holds "all is well at the end" within 300 well
