# shellcheck shell=bash disable=SC2154
# Faults that `hactl drill` does not have. NAME_ NODE breaks the node, and returns when the fault has ended.
# They need lib.sh.

export PROBE_LIMIT=0.9   # as in a drill; a longer one hides short outages

without_peers='-p tcp --dport 2380 -j DROP'
cut_etcd() { lab ssh "$1" "iptables -w -I INPUT $without_peers; iptables -w -I OUTPUT $without_peers"; }
mend_etcd() { lab ssh "$1" "iptables -w -D INPUT $without_peers; iptables -w -D OUTPUT $without_peers"; }
peers_() { cut_etcd "$1"; sleep 6; mend_etcd "$1"; }
leader_() { peers_ "$1"; }
# To the node, the others look as if their API servers had stopped.
rejected_() {
  local rule='-m iprange --src-range 10.230.255.11-10.230.255.13 -j REJECT'
  lab ssh "$1" "iptables -w -I INPUT -i eth0 $rule; iptables -w -I OUTPUT -o eth0 ${rule/src/dst}; sleep 10
    iptables -w -D INPUT -i eth0 $rule; iptables -w -D OUTPUT -o eth0 ${rule/src/dst}"
}
killed_() { lab ssh "$1" systemctl kill -s KILL keepalived; sleep 6; }
slow_() { lab slow "$1" 5; sleep 12; lab slow "$1" 0; }
keepalived_() { lab ssh "$1" pkill -STOP -x keepalived; sleep 6; }
# The child speaks VRRP. Its parent does not notice that it hangs.
child_() {
  local pid
  pid=$(lab ssh "$1" cat /run/vrrp.pid)
  lab ssh "$1" "kill -STOP $pid && sleep 6 && test ! -e /proc/$pid" || fail "keepalived's child hangs, and is killed"
}

# A kubelet restarts an API server whose manifest has changed.
started() { lab ssh "$1" pgrep -xo kube-apiserver; }
manifest_() {
  local before
  before=$(started "$1")
  lab ssh "$1" "sed -i '/^    edited: /d; s/^  annotations:/&\n    edited: \"$RANDOM\"/' /etc/kubernetes/manifests/kube-apiserver.yaml"
  within 120 restarted "$1" "$before" || fail "the API server restarts"
}
# After a failed liveness probe, a kubelet sends this signal, and starts the server again.
kubelet_() {
  local before
  before=$(started "$1")
  lab ssh "$1" kill "$before"
  within 30 restarted "$1" "$before" >/dev/null && return
  lab ssh "$1" systemctl restart kubelet   # after earlier crashes, it would wait for up to 5 minutes
  within 90 restarted "$1" "$before" || fail "the API server restarts"
}
restarted() { [ "$(started "$1")" != "$2" ] && answers "$(address "$1")"; }

boot_id() { lab ssh "$1" cat /proc/1/stat | cut -d' ' -f22; }
reboot_() {
  local before
  before=$(boot_id "$1")
  lab ssh "$1" systemctl reboot
  within 210 rebooted "$1" "$before" || fail "the node reboots"
  left_first "$1" || fail "keepalived stops before the pods"
}
reboot_leader_() { reboot_ "$1"; }
left_first() {   # pods that systemd does not stop as units are killed after all units
  lab ssh "$1" journalctl -b -1 -o cat _PID=1 |
    awk '/^Stopped keepalived/ { vip = NR } /^Stopping cri-containerd/ && !vip { exit } END { exit !vip }'
}
rebooted() { local id; id=$(boot_id "$1"); [ -n "$id" ] && [ "$id" != "$2" ] && answers "$(address "$1")"; }

# Without two of three members there is no quorum. The VIP stays, and the API is back soon after the quorum.
LOST=${LOST:-60}
quorum_() {   # needs `watch` and `watch_holders`
  local at=$1 others from lasted=$SECONDS
  others=$(echo m1 m2 m3 | tr ' ' '\n' | grep -vx "$at")
  (for n in $others; do cut_etcd "$n" & done; wait)   # in between, the VIP would have a reason to move
  from=$(now)
  sleep "$LOST"
  holds "the quorum is lost for $LOST s: the VIP stays on $at" no_more "$(moves_since "$from")" 0 || why_moved "$at" "$from"
  for n in $others; do mend_etcd "$n"; done
  within 60 has_leader "$at" || fail "etcd has a leader again"
  lasted=$((SECONDS - lasted))   # TCP may try again much later, and kubelets end their API servers after 70 s
  from=$(now)
  within 120 answers "$VIP"
  sleep 5
  gone_since "$from"
  holds "    and the API is back" answers "$VIP"
  figure quorum-back "$back"
  [ "$lasted" -gt 70 ] || figure quorum-after-another "$total"
  # After a long time, all API servers restart, and the first one that serves may get the VIP.
  if [ "$lasted" -le 70 ]; then
    holds "    with the VIP where it was" [ "$(holders)" = "$at" ] || why_moved "$at" "$from"
  else
    holds "    with one holder" one_holder
  fi
  return 0
}
why_moved() { lab ssh "$1" journalctl -t hactl-vip -t Keepalived_vrrp --since "@${2%.*}" | shown; }
has_leader() { member "$1" | grep -qv ' 0$'; }
