#!/bin/bash
# keepalived as hactl configures it, against the arithmetic of `hactl config explain vip`: for 3 and 5 nodes,
# combinations of up to two failures give the holder that it names, and no event costs more than it
# predicts. Without Kubernetes: a small server stands in for each API server.
#   scenario-vrrp.sh [five|holders|outages|quiet|multicast|families|clusters...]     only these parts
# EVERY=1 tries all 105 combinations of 5 nodes, instead of every fifth.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=vrrp.sh
. "$TOP/tests/lab/vrrp.sh"
export PROBE_LIMIT=0.9   # the stand-ins are never slow

parts=" ${*:-five holders outages quiet multicast families clusters} "
wants() { [[ $parts == *" $1 "* ]]; }

start() {
  fresh "$1"
  must "$1 stand-ins for API servers" stand_ins
  must "$1 nodes take the rendered files" deploy
  must "one node holds the VIP" within 20 one_carrier
  holds "all $1 are healthy" within 20 healthy
}

# ---- who holds it: every combination of up to two failures
explain() { hactl config explain vip -o json --config "$W/hactl.yaml" >"$W/explained"; }
# combinations: one a line, "m1=api m2=node", as JSON's "failed" has them
combinations() { grep -o '"failed":{[^}]*}' "$W/explained" | sort -u | sed 's/"failed":{//;s/[}"]//g;s/:/=/g;s/,/ /g'; }
# named HOLDER COMBINATION: who holds the VIP then, says the arithmetic
named() {
  local failed
  failed=$(sed 's/\([a-z0-9]*\)=\([a-z]*\)/"\1":"\2"/g;s/ /,/g' <<<"$2")
  grep -oF "{\"failed\":{$failed},\"holder\":\"$1\",\"then\":\"" -A0 "$W/explained" >/dev/null || return
  grep -oE "\{\"failed\":\{$failed\},\"holder\":\"$1\",\"then\":\"[a-z0-9]*" "$W/explained" | sed 's/.*"//'
}
break_all() { local f; for f in $1; do case $f in *=api) api_down "${f%=*}" & ;; *=etcd) etcd_down "${f%=*}" & ;; *) lab cut "${f%=*}" & ;; esac; done; wait_all; }
mend_all() { local f; for f in $1; do case $f in *=api) api_up "${f%=*}" & ;; *=etcd) etcd_up "${f%=*}" & ;; *) lab mend "${f%=*}" & ;; esac; done; wait_all; }
combination() {
  local before after want
  before=$(carriers | xargs)
  want=$(named "$before" "$1") || { echo "the arithmetic does not say"; return 1; }
  break_all "$1"
  within 12 carried_by "$want" && sleep 1.5 && carried_by "$want" || { echo "$before held it, then $(carriers | xargs), not $want"; mend_all "$1"; sleep 5; return 1; }
  mend_all "$1"
  within 12 healthy && sleep 1.5 && keeps "$want" || { echo "restored: $(carriers | xargs), not $want"; return 1; }
}
# The first one takes it if there was no holder.
keeps() { if [ -z "$1" ]; then one_carrier; else carried_by "$1"; fi; }
check_holders() {   # check_holders COUNT EVERY
  local c right=0 all=0
  explain || return
  while read -r c <&4; do
    all=$((all + 1))
    if combination "$c" >"$W/wrong" 2>&1; then right=$((right + 1)); else echo "$c: $(tail -1 "$W/wrong")"; fi
  done 4< <(combinations | sed -n "0~$2p")
  echo "$right of $all"
  [ "$all" = $(($1 / $2)) ] && [ $right = "$all" ]
}

# ---- what it costs
median() { sort -n | head -n 2 | tail -n 1; }
# costs EVENT GOAL: on the holder. If it misses the goal, the median of three counts.
costs() {
  local what=$1 goal=$2 i first at limit all=()
  limit=$(grep -oE "\"event\":\"$what\",\"holder\":\"[a-z0-9]*\",\"then\":\"[a-z0-9]*\",\"minMs\":[0-9]*,\"maxMs\":[0-9]*" "$W/explained" | sed 's/.*://' | sort -n | tail -1)
  # The probe asks every 40 ms, and needs some time for an answer.
  [ -z "$limit" ] || goal=$((limit + 100 < goal ? limit + 100 : goal))
  for i in 1 2 3; do
    # A node that boots keeps a small machine busy, and the checks of all nodes slow.
    within 60 one_carrier && within 60 healthy || { fail "$what: all is well before"; return 1; }
    sleep 2
    first=$(carriers)
    at=$(now)
    "break_$what" "$first"
    sleep "${3:-4}"
    gone_since "$at" >"$W/gone"
    all+=("$gone")
    "mend_$what" "$first"
    ! no_more "${all[0]}" "$goal" || break
  done
  holds "$what: the median of ${all[*]} ms is at most $goal ms${limit:+ (predicted: $limit ms)}" \
    no_more "$(printf '%s\n' "${all[@]}" | median)" "$goal"
}
one_carrier() { [ "$(carriers | wc -w)" = 1 ]; }
break_keepalivedStops() { lab ssh "$1" systemctl stop keepalived; }
mend_keepalivedStops() { lab ssh "$1" systemctl start keepalived; }
break_apiStops() { api_down "$1"; }
mend_apiStops() { api_up "$1"; }
break_apiHangs() { api_hangs "$1"; }
mend_apiHangs() { api_up "$1"; }
break_etcdStops() { etcd_down "$1"; }
mend_etcdStops() { etcd_up "$1"; }
break_etcdHangs() { etcd_hangs "$1"; }
mend_etcdHangs() { etcd_up "$1"; }
break_powerCut() { lab kill "$1"; }
mend_powerCut() { lab boot "$1"; lab ssh "$1" systemctl start keepalived; etcd_up "$1"; api_up "$1"; }
break_networkCut() { lab cut "$1"; }
mend_networkCut() { lab mend "$1"; }
# Silently: the holder sees its cable plugged in. Without its peers, its etcd does not serve.
# cut_off NODE [CHAIN]: packets from (INPUT) and to (OUTPUT) the other control-plane nodes are lost; clients reach it.
cut_off() {
  local chain other rules=''
  for other in "${ALL[@]}"; do
    [ "$other" = "$1" ] || for chain in ${2:-INPUT OUTPUT}; do
      if [ "$chain" = INPUT ]; then rules+="iptables -A INPUT -s $(address "$other") -j DROP;"
      else rules+="iptables -A OUTPUT -d $(address "$other") -j DROP;"; fi
    done
  done
  lab ssh "$1" "$rules systemctl kill -s STOP standin-etcd"
}
join_again() { lab ssh "$1" iptables -F; etcd_up "$1"; }
break_cutOff() { cut_off "$1"; }
mend_cutOff() { join_again "$1"; }
break_cannotSend() { cut_off "$1" OUTPUT; }
mend_cannotSend() { join_again "$1"; }
break_networkMended() { cut_off "$1"; sleep 6; at=$(now); join_again "$1"; }
mend_networkMended() { :; }
break_nodeReturns() { api_down "$1"; lab ssh "$1" systemctl stop keepalived; sleep 4; at=$(now); lab ssh "$1" systemctl start keepalived; sleep 2; api_up "$1"; }
mend_nodeReturns() { :; }

# ---- a keepalived that hangs: two holders, until it is restarted
hangs_and_is_restarted() {
  local first
  first=$(carriers)
  lab ssh "$first" pkill -STOP -x keepalived
  sleep 1
  within 5 one_carrier && ! carried_by "$first" && lab ssh "$first" systemctl is-active -q keepalived
}

# ---- nothing moves without a reason
no_move_in() {
  local before
  before=$(moves)
  sleep "$1"
  echo "$before moves before, $(moves) after"
  [ "$(moves)" = "$before" ] && one_carrier
}

# ---- one holder throughout
# one_throughout SECONDS: looked at ten times a second
one_throughout() {
  local until=$((SECONDS + $1)) n=0
  while [ $SECONDS -lt $until ]; do
    [ "$(carriers | wc -w)" = 1 ] || { echo "held by '$(carriers | xargs)'"; return 1; }
    n=$((n + 1))
    sleep 0.1
  done
  echo "$n looks"
}
block_multicast() { local n; for n in "${ALL[@]}"; do lab ssh "$n" 'iptables -A INPUT -d 224.0.0.0/4 -j DROP && iptables -A OUTPUT -d 224.0.0.0/4 -j DROP' || return; done; }
restart_all() { local n; for n in "${ALL[@]}"; do lab ssh "$n" systemctl restart keepalived & done; wait_all; within 10 one_carrier; }
all_etcds_hang() { local n; for n in "${ALL[@]}"; do etcd_hangs "$n" & done; wait_all; }
start_all_etcds() { local n; for n in "${ALL[@]}"; do etcd_up "$n" & done; wait_all; }
leaves_each_time() {
  local first
  for _ in 1 2 3 4 5 6; do
    within 20 healthy || return
    first=$(carriers)
    etcd_hangs "$first"
    within 10 moved_from "$first" || return
    etcd_up "$first"
  done
}
stop_all_apis() { local n; for n in "${ALL[@]}"; do api_down "$n" & done; wait_all; }
start_all_apis() { local n; for n in "${ALL[@]}"; do api_up "$n" & done; wait_all; }

# ---- two addresses, IPv6
VIP6=fd00:10:230:255::168
configure() { sed "s|^vip:.*|$1|" "$W/hactl.yaml" >"$W/other.yaml"; }
moves_together() {
  local first
  first=$(carriers)
  [ "$(carriers $VIP6)" = "$first" ] || { echo "$first and $(carriers $VIP6)"; return 1; }
  api_down "$first"
  within 10 moved_from "$first" && sleep 1 && [ "$(carriers)" = "$(carriers $VIP6)" ] || { echo "$(carriers) and $(carriers $VIP6)"; return 1; }
  answers "[$VIP6]" && answers $VIP || return
  api_up "$first"
}
moved_from() { one_carrier && [ "$(carriers)" != "$1" ]; }
only_ipv6() {
  sed "s|^endpoint:.*|endpoint: '[$VIP6]:6443'|;s|10\.230\.255\.\([0-9]*\)}|fd00:10:230:255::\1}|" "$W/hactl.yaml" >"$W/six.yaml"
  deploy "$W/six.yaml" && within 15 six_held_by_one && [ -z "$(carriers)" ]
}
six_held_by_one() { [ "$(carriers $VIP6 | wc -w)" = 1 ]; }

# ---- two clusters on one network: m1 m2 m3, and m4 m5 with an address and an ID of their own
VIP_B=10.230.255.169
two_clusters() {
  sed '/name: m[45],/d' "$W/hactl.yaml" >"$W/a.yaml"
  sed '/name: m[123],/d;s/255\.168/255.169/;s|^vip:.*|vip: {virtualRouterID: 52}|' "$W/hactl.yaml" >"$W/b.yaml"
  stop_keepalived
  deploy "$W/a.yaml" m1 m2 m3 && deploy "$W/b.yaml" m4 m5 && within 15 each_has_one
}
each_has_one() { case $(carriers) in m1 | m2 | m3) ;; *) return 1 ;; esac; case $(carriers $VIP_B) in m4 | m5) ;; *) return 1 ;; esac; }
each_fails_over_alone() {
  local a b
  a=$(carriers) b=$(carriers $VIP_B)
  api_down "$a"
  within 10 moved_from "$a" && each_has_one && [ "$(carriers $VIP_B)" = "$b" ] || { echo "$(carriers), $(carriers $VIP_B)"; return 1; }
  api_down "$b"
  within 10 eval "[ \"\$(carriers $VIP_B)\" != $b ] && each_has_one" || { echo "$(carriers), $(carriers $VIP_B)"; return 1; }
  api_up "$a"
  api_up "$b"
}
stop_keepalived() { local n; for n in "${ALL[@]}"; do lab ssh "$n" systemctl stop keepalived & done; wait_all; }

if wants five || wants clusters; then start 5; fi
if wants five; then
  holds "5 nodes: the combinations give the holder that the arithmetic names" check_holders 105 "${EVERY:-5}"
fi
if wants clusters; then
  must "two clusters on one network, with two IDs, have a VIP each" two_clusters
  holds "and fail over each for itself" each_fails_over_alone
fi
start 3
must "the arithmetic is told" explain
if wants holders; then
  holds "3 nodes: every one of 36 combinations gives the holder that the arithmetic names" check_holders 36 1
fi
if wants outages; then
  watch
  costs keepalivedStops 250
  costs apiStops 1700
  costs apiHangs 1800
  costs etcdStops 1800
  costs etcdHangs 1800
  costs cutOff 1800 6
  costs cannotSend 1800 6
  costs powerCut 1000
  costs networkCut 1000
  costs networkMended 1000 3
  costs nodeReturns 0
  watch_end
fi
if wants quiet; then
  for _ in 1 2 3 4 5 6; do timeout 60 sh -c 'while :; do :; done' & done
  holds "six busy processes on this machine's $(nproc) cores: no move in 60 s" no_move_in 60
  wait_all
  all_etcds_hang
  holds "etcd has lost its quorum: no move in 20 s" no_move_in 20
  start_all_etcds
  holds "a holder whose etcd hangs gives the VIP up, each time" leaves_each_time
  start_all_etcds
  within 20 healthy
  holds "keepalived hangs on the holder: another node takes over, and it is restarted" hangs_and_is_restarted
fi
if wants multicast; then
  must "multicast is blocked on all nodes" block_multicast
  holds "and one node gets the VIP after a restart" restart_all
  sleep 2
  holds "unicast: one holder throughout 20 s" one_throughout 20
  holds "all API servers are down" stop_all_apis
  sleep 4
  holds "and one node has the VIP throughout" one_throughout 5
  holds "after a restart without any API server, as before kubeadm init, one node gets it" restart_all
  sleep 2
  holds "and keeps it" one_throughout 5
  start_all_apis
  within 20 healthy
fi
if wants families; then
  configure "vip: {address: ['$VIP', '$VIP6']}"
  holds "a VIP of each family is taken" deploy "$W/other.yaml"
  within 20 healthy
  holds "both are on one node, and move together" moves_together
  within 20 healthy
  holds "IPv6 alone: one node holds $VIP6" only_ipv6
  deploy
fi
