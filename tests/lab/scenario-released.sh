#!/bin/bash
# Clusters, guests, snapshots and download directories of earlier releases work with this one.
#   scenario-released.sh [RELEASE...]     by default all; 'first' is the program from before 0.1.0
# MASTERS=1 uses one control-plane node and a worker, except for 'first'.
upgrades=yes
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=unnoticed.sh
. "$TOP/tests/lab/unnoticed.sh"

OLD=(--config "$W/old.yaml")   # lacks the node that this release adds
CIS='security: {profile: cis-1.12}'
PROXIES=('loadBalancer: local' 'failover: {localAPI: true, localDNS: true, nodeTimeout: 16s, evictAfter: 30s}')
MASTERS=${MASTERS:-3}
if [ "$MASTERS" = 1 ]; then LATE=w1 CLIENT=m1 OUTAGE=(--allow-outage); else LATE=m$MASTERS OUTAGE=(); fi

add() { printf '%s\n' "$@" >>"$W/hactl.yaml"; }
# Clients notice when the only API server restarts.
reconfigure() { MAY_FAIL=${OUTAGE[*]} beside_client hactl apply --reconfigure "${OUTAGE[@]}" "$@" "${C[@]}"; }
# choose RELEASE: makes it the program that 'earlier' runs.
choose() { EARLIER=${RELEASES[$1]} && must "it is built" build_earlier; }

# made_by RELEASE [LINE...]: an air-gapped cluster with these lines in its file, and its snapshot.
made_by() {
  choose "$1"
  fresh --bare "$MASTERS" 1
  rm -rf "$W"/{now,next,lab.db*,admin.conf}
  add "${@:2}"
  sed "/name: $LATE,/d" "$W/hactl.yaml" >"$W/old.yaml"
  must "it fills a directory" earlier download "$W/now" "${C[@]}"
  must "and one for $LAB_NEXT" earlier download "$W/next" --kubernetes-version "${LAB_NEXT%.*}" "${C[@]}"
  lab cut mirror
  must "it makes a cluster without $LATE" earlier apply --from "$W/now" "${OLD[@]}"
  must "with an administrator" admin
  must "a Secret is written" kubectl create secret generic kept --from-literal a=b
  must "it saves a snapshot with the keys" earlier etcd snapshot --with-pki "$W/lab.db" "${OLD[@]}"
  holds "this release finds the cluster healthy" within 60 hactl status "${OLD[@]}"
}

# guest [own_key]: encrypts with hactl's key, or with one in kubeadm.files. In a subshell, because hosted.sh has functions of
# the same names.
guest() (
  # shellcheck source-path=SCRIPTDIR source=hosted.sh
  . "$TOP/tests/lab/hosted.sh"
  settings() { guest_file a "apiServer: {extraArgs: [{name: event-ttl, value: ${1#*=}}]}"; }
  sed -E '/^(kubernetesVersion|networkPlugin):/d; s/profile: cis-1.12/encryptSecrets: true/' "$W/old.yaml" >"$W/all.yaml"
  describe_guest a 7443 && sed -i 's#/hactl.yaml,#/old.yaml,#' "$W/a.yaml" || exit
  if [ $# != 0 ]; then
    settings() { options "$1"; }
    new_key && sed -i "s#^  config: .*#&\n  files: $W/files#" "$W/a.yaml"
  fi
  settings event-ttl=1h && earlier apply "${A[@]}" || exit
  within 60 hactl status "${A[@]}" && hactl apply "${A[@]}" && hactl diff "${A[@]}" || exit
  [ $# = 0 ] || hactl apply --reconfigure "${A[@]}" 2>&1 | tee /dev/stderr | grep 'nothing to change' || exit
  settings event-ttl=2h && hactl apply --reconfigure --allow-outage "${A[@]}" || exit
  lab ssh m1 pgrep -f "'[k]ube-apiserver .*--event-ttl=2h'" && hactl reset --yes-destroy a "${A[@]}"
)
changes_guest() { lab mend mirror; holds "it changes a guest of that release" guest "$@"; lab cut mirror; }

adds_node() {
  beside_client hactl apply "${OLD[@]}"
  must "it adds $LATE from the directory" hactl apply --from "$W/now" "${C[@]}"
  holds "all nodes are Ready" within 60 nodes_ready $((MASTERS + 1))
  holds "one holds the VIP" one_holder
  holds "diff is empty" hactl diff "${C[@]}"
  refuses 6 "the other directory is good for an upgrade" "would upgrade the control plane" -- \
    hactl upgrade --from "$W/next" --dry-run "${OUTAGE[@]}" "${C[@]}"
}

takes_fields() {
  add 'maintenance: {etcd: true}' 'gracefulShutdown: 60s' 'reserve: auto'
  reconfigure --from "$W/now"
  holds "status misses no field" lacks 'unit-differs|no-reserve' hactl status -o json "${C[@]}"
  holds "diff is empty" hactl diff "${C[@]}"
  holds "the nodes save snapshots" hactl maintenance "${C[@]}"
}

restores() {
  must "the Secret is deleted" kubectl delete secret kept
  must "the old snapshot is restored with the directory's etcdutl" hactl etcd restore "$W/lab.db" --from "$W/now" --yes-destroy lab "${C[@]}"
  must "apply joins the other nodes again" hactl apply --from "$W/now" "${C[@]}"
  holds "the Secret is back" within 30 kubectl get secret kept
  holds "the cluster is healthy" within 60 hactl status "${C[@]}"
  holds "diff is empty" hactl diff "${C[@]}"
  holds "verify passes" hactl verify "${C[@]}"
  ! grep -qxF "$CIS" "$W/hactl.yaml" || holds "it has the profile" hactl verify --security "${C[@]}"
}

gets_proxies() {
  lab mend mirror
  add "${PROXIES[@]}"
  reconfigure --install
  holds "diff is empty" hactl diff "${C[@]}"
}

# That release has no smoke tests, and so rolls out any setting.
repairs_setting() {
  local usual=$LAB_RUN/kubeadm.yaml
  printf '%s\n' 'apiVersion: kubeadm.k8s.io/v1beta4' 'kind: ClusterConfiguration' \
    'apiServer: {extraArgs: [{name: authorization-mode, value: RBAC}]}' --- | cat - "$usual" >"$W/harm.yaml"
  sed "s#$usual#$W/harm.yaml#" "$W/old.yaml" >"$W/bad.yaml"
  earlier apply --reconfigure --allow-outage --config "$W/bad.yaml" >/dev/null 2>&1
  must "that release rolls out a setting that leaves no node Ready" within 120 nodes_ready 0
  holds "this one repairs the cluster with the corrected file" hactl apply --reconfigure --allow-outage "${OLD[@]}"
}

stage_first() {
  local from
  choose first
  fresh 3
  must "it makes a cluster" earlier apply "${C[@]}"
  must "which clients use" admin
  lab ssh m1 'systemctl stop keepalived; sleep 1; systemctl start keepalived; sleep 2'   # the holder has a low priority
  watch
  watch_holders
  from=$(now)
  must "apply gives it the present files" hactl apply "${C[@]}"
  sleep 3
  holds "    and status has no complaint about the VIP" lacks 'VIP.s check|keepalived is not' hactl status "${C[@]}"
  holds "    the VIP stays" [ "$(moves_since "$from")" = 0 ]
  gone_since "$from" && holds "    no request fails" no_more $((${lost%/*} + ${unwritten%/*})) 0
  watch_end
  watch_holders_end
}
stage_0.1.0() { made_by 0.1.0; changes_guest own_key; repairs_setting; adds_node; restores; }
stage_0.2.0() { made_by 0.2.0 "$CIS"; changes_guest; adds_node; restores; gets_proxies; }
stage_0.3.0() { made_by 0.3.0 "$CIS" "${PROXIES[@]}"; adds_node; takes_fields; restores; }
stage_0.4.0() { made_by 0.4.0 "$CIS" "${PROXIES[@]}"; adds_node; takes_fields; restores; }

choose_stages 'first 0.1.0 0.2.0 0.3.0 0.4.0' "$@"
run_stages
