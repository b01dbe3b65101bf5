#!/bin/bash
# shellcheck disable=SC2016 # eval and the nodes expand these
# What happens when a cluster of 1 + 1 nodes cannot get its proxies and fast failover at the first try.
#   scenario-local-undo.sh [STAGE...]
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=local.sh
. "$TOP/tests/lab/local.sh"
CHANGE=(apply --reconfigure --allow-outage "${C[@]}")

stage_create() {
  fresh 1 1
  must "apply makes a cluster" eval 'hactl apply "${C[@]}" && admin'
  must "a snapshot is saved" hactl etcd snapshot "$W/before.db" "${C[@]}"
  printf '%s\n' 'loadBalancer: local' "failover: {$FAST}" >>"$W/hactl.yaml"
}

killed_at() { killed_when "grep '$1' $W/killed" "${CHANGE[@]}" --wait; }
stage_kill() { holds "the change is killed after the first kubelet" killed_at 'w1: moved to the endpoint'; }

wall() { lab ssh w1 iptables -w -t raw "$1" PREROUTING -i cni0 -d "$2" -j DROP; }
stage_walls() {
  wall -I "${PROXY%:*}"
  refuses 7 "pods that cannot reach the proxy stop the switch" "w1: its pods cannot reach the API at $PROXY" -- hactl "${CHANGE[@]}" --wait
  wall -D "${PROXY%:*}"
  wall -I 10.96.0.1
  refuses 7 "pods that cannot reach the Service cause a rollback" 'w1: its pods cannot reach' 'm1: restored the earlier settings' 'w1: restored the earlier settings' -- hactl "${CHANGE[@]}"
  wall -D 10.96.0.1
  holds "    the Service leads to the API server" service_leads_to "$(address m1)"
  holds "    the kubelet has no timers" lacks HTTP2 lab ssh w1 'tr "\0" "\n" </proc/$(pgrep -x kubelet)/environ'
}

stage_finish() {
  holds "the change is killed after the API server" killed_at 'm1: changed the settings'
  must "the same command finishes it" hactl "${CHANGE[@]}" --wait
  holds "    diff is empty" hactl diff "${C[@]}"
  holds "    the only control-plane kubelet uses its own server" finds_nothing kubelets_use_proxy m1
  sed "s/$VIP/${VIP%.*}.169/" "$W/hactl.yaml" >"$W/other.yaml"
  refuses 3 "plain apply does not move the VIP" 'does not have the VIP' -- hactl apply --config "$W/other.yaml"
}

stage_restore() {
  must "the snapshot from before is restored" hactl etcd restore --yes-destroy lab "$W/before.db" "${C[@]}"
  holds "    the Service leads to the proxies" service_leads_to "${PROXY%:*}"
  holds "    status warns of joins" reports join-without-proxy
  holds "    its advice works" hactl "${CHANGE[@]}"
  holds "    diff is empty" hactl diff "${C[@]}"
}

choose_stages 'create kill walls finish restore' ${1:+create finish} "$@"
run_stages
