#!/bin/bash
# The VIP moves only if that gains something: not on an overbooked host, and not if its check dies.
#   scenario-calm.sh [cost|overbooked|starved|watcher|unwanted|restart...]     only these parts
# PERCENT (25) is an overbooked node's share of a CPU. A slow machine needs more: a holder must still answer now and then.
# shellcheck disable=SC2016 # another shell or awk expands it
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

well() { hactl status "${C[@]}" && one_holder; }
says() { grep -F "$1" <<<"$(hactl status "${C[@]}")"; }
has_left() { one_holder && [ "$(holder)" != "$1" ]; }
# vacant FROM: the longest time without a holder, in ms.
vacant() {
  awk -v from="$1" '{ n += $3 - has[$2]; has[$2] = $3; if (since && $1 >= from && $1 - since > most) most = $1 - since; since = n ? 0 : $1 }
    END { printf "%d", 1000 * most }' "$W/holders"
}
stayed() { holds "    the VIP stays" [ "$(moves_since "$1")" = 0 ]; }
no_request_failed() { gone_since "$1" && holds "    no request fails" no_more $((${lost%/*} + ${unwritten%/*})) 0; }

# ticks NODE: CPU time of the control plane, and of keepalived with its check, with their children that have ended.
ticks() {
  lab ssh "$1" 'sum() { for pid; do cat /proc/$pid/stat; done 2>/dev/null | awk "{ n += \$14 + \$15 + \$16 + \$17 } END { print n }"; }
    echo $(sum $(pgrep -x "kube-apiserver|etcd|kube-controller|kube-scheduler")) \
      $(sum $(grep -lE "/(keepalived|hactl-vip).service" /proc/[0-9]*/cgroup | cut -d/ -f3))'
}
cost() {
  local n
  watch_end
  sleep 10
  for n in m1 m2 m3; do ticks $n; done >"$W/before"
  sleep 60
  for n in m1 m2 m3; do ticks $n; done | paste "$W/before" - | awk '{ plane += $3 - $1; check += $4 - $2
    printf "      m%d: %.1f %%\n", NR, 100 * ($4 - $2) / ($3 - $1) }
    END { printf "      keepalived and its check take %.1f %% of the CPU time of the idle control plane\n", 100 * check / plane }'
  watch
}

limit_all() { local n; for n in m1 m2 m3; do lab slow $n "$1"; done; }
overbooked() {
  local from
  from=$(now)
  for _ in 1 2 3; do limit_all "${PERCENT:-25}" && sleep 30 && limit_all 0 && sleep 10; done
  gone_since "$from"
  holds "all nodes have ${PERCENT:-25} % of a CPU, three times: at most 1 move ($(takeovers "$from"))" no_more "$(takeovers "$from")" 1
  holds "    and one holder remains" one_holder
  figure overbooked-vacant "$(vacant "$from")"
  [ "$(takeovers "$from")" = 0 ] || sleep 60   # until then, the new holder expects the load to follow the VIP
}

another_holds() { awk -v at="-$1$" '$2 !~ at { n += $3 - has[$2]; has[$2] = $3 } END { exit !n }' "$W/holders"; }
# After a late advert, another node has the VIP only until the next one.
is_taken() { local from; another_holds "$1" && from=$(now) && sleep 1 && another_holds "$1" && [ "$(takeovers "$from")" = 0 ]; }
starves() {
  local at from status
  at=$(holder) from=$(now)
  lab slow "$at" 5
  within 9 is_taken "$at"
  status=$?
  lab slow "$at" 0
  [ $status = 0 ] && within 5 has_left "$at" && sleep 10 && moved_once "$from"
}
starved() {
  holds "a holder with 5 % of a CPU gives way within 10 s, and the VIP moves only once" starves
  watch_end
  within 60 well && sleep 20
  holds "    also without clients" starves
  watch
}

watcher() {
  local at from
  at=$(holder) from=$(now)
  lab ssh "$at" systemctl kill -s KILL hactl-vip
  holds "the check is killed: systemd starts it again, and status says so" within 20 says "$at: the VIP's check ended or hung"
  lab ssh "$at" systemctl kill -s STOP hactl-vip
  holds "the check hangs: status says so" within 12 says "$at: the VIP's check is not running, or hangs"
  holds "    and systemd starts it again" within 30 well
  lab ssh "$at" 'pkill -STOP -f "[a]sk.own"; sleep 4; pkill -CONT -f "[a]sk.own"'
  lab ssh "$at" systemctl stop hactl-vip
  holds "the check is stopped: status says so" within 12 says "$at: the VIP's check is not running"
  holds "    and apply starts it" eval 'hactl apply "${C[@]}" && well'
  stayed "$from"
}

unwanted() {
  local at n from others
  at=$(holder) from=$(now)
  others=$(masters | grep -vx "$at")
  for n in $others; do lab ssh "$n" systemctl stop keepalived; done
  lab ssh "$at" pkill -STOP -x kube-apiserver
  holds "the holder hangs, and no other keepalived runs: status says so" within 30 says "$at: another node serves better, but does not take"
  stayed "$from"
  for n in $others; do lab ssh "$n" systemctl start keepalived; done
  holds "    until one does" within 10 has_left "$at"
  lab ssh "$at" pkill -CONT -x kube-apiserver
}

restart() {
  local from
  from=$(now)
  holds "hactl restarts the holder" hactl restart "$(holder)" "${C[@]}"
  grep 'the API was' "$W/said" | sed 's/^/      | /'
  no_request_failed "$from"
}

fresh 3
must "apply makes a cluster" hactl apply "${C[@]}"
must "which clients use" admin
watch
watch_holders
# shellcheck disable=SC2048 # words
for part in ${*:-cost overbooked starved watcher unwanted restart}; do
  holds "all is well before" within 120 well && "$part"
done
