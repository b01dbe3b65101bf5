#!/bin/bash
# Clusters of earlier releases, with and without the fields that protect them, and one of plain kubeadm get this release's
# 'apply' with the shortest file, beside a client.
#   scenario-defaults.sh [last|last_fields|third|third_fields|adopted...]
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=unnoticed.sh
. "$TOP/tests/lab/unnoticed.sh"

processes() { local n; for n in m1 w1; do lab ssh "$n" "pgrep -x 'kube.*|etcd|containerd|keepalived'" || return; done; }
# gets PATTERN: of the fields that are on, as diff lists them.
gets() {
  hactl diff -o json "${C[@]}" >"$W/diff.json" &&
    jq -r '[.defaults[] | select(.value | test("^(false|none)$") | not) | "\(.field | split(".")[-1])=\(.value)"] | join(" ")' "$W/diff.json" | tee /dev/stderr | grep -xF "$1"
}
has_snapshot() { hactl maintenance "${C[@]}" && hactl etcd snapshots "${C[@]}" | grep '^m1:'; }
is_in_use() { admin && kubectl -n kube-system wait --for condition=Ready pods --all --timeout 180s && processes >"$W/processes"; }
takes_apply() {
  must "clients use it" is_in_use
  unnoticed apply
  holds "    no process has restarted" same_as "$W/processes" processes
  holds "    diff is empty, and the cluster has $1" gets "$1"
  holds "    m1 saves a snapshot" has_snapshot
  holds "    it is healthy" hactl status "${C[@]}"
}
# made_by COMMIT [LINE...]
made_by() {
  must "$1 is built" eval "EARLIER=$1 build_earlier"
  fresh 1 1
  printf '%s\n' "${@:2}" | cat "$W/hactl.yaml" - >"$W/earlier.yaml"
  EARLIER=$1 must "it makes a cluster" earlier apply --config "$W/earlier.yaml"
}

USUAL='renewCertificates=true every=12h keep=6 copyTimeout=30m'
stage_last() { made_by "$LAST" && takes_apply "$USUAL"; }
stage_third() { made_by "${RELEASES[0.3.0]}" && takes_apply "$USUAL"; }
stage_last_fields() {
  # shellcheck disable=SC2016 # the node expands it
  made_by "$LAST" 'security: {profile: cis-1.12, protect: true}' 'failover: {localDNS: true}' 'gracefulShutdown: 20s' 'reserve: auto' \
    "maintenance: {etcd: true, snapshots: {every: 1h, keep: 9, copyCommand: 'cp \"\$@\" /root'}}"
  takes_apply 'renewCertificates=true etcd=true every=1h keep=9 copyCommand=*** copyTimeout=30m gracefulShutdown=20s reserve=auto localDNS=true profile=cis-1.12 signKubeletCertificates=true encryptSecrets=true'
  holds "    and copies it" within 60 lab ssh m1 'ls /root/*.db.pki.tar'
}
stage_third_fields() {
  made_by "${RELEASES[0.3.0]}" 'security: {encryptSecrets: true, signKubeletCertificates: true, protect: true}' 'failover: {localDNS: true}'
  takes_apply "$USUAL localDNS=true signKubeletCertificates=true encryptSecrets=true"
  holds "    the record of security.protect is gone" lab ssh m1 test ! -e /etc/kubernetes/pki/hactl-protect.yaml
}
stage_adopted() {
  local C=(--config "$W/hactl.yaml") VIP
  fresh 1 1
  VIP=$(address m1)
  printf 'apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\nkubernetesVersion: v%s\ncontrolPlaneEndpoint: %s:6443\n---\n' "$K8S" "$VIP" |
    cat - "$LAB_RUN/kubeadm.yaml" >"$W/by-hand.yaml"
  must "kubeadm makes a cluster" lab ssh m1 'cat >/root/kubeadm.yaml && kubeadm init --config /root/kubeadm.yaml' <"$W/by-hand.yaml"
  must "and joins a worker" lab ssh w1 "$(lab ssh m1 kubeadm token create --print-join-command)"
  mkdir -p "$W/adopted" "$W/home/.ssh" && cp "$LAB_RUN"/{id_ed25519,known_hosts} "$W/home/.ssh"
  must "hactl adopts it" eval "(cd '$W/adopted' && hactl_at_home adopt root@$VIP)"
  holds "the file has no off value" lacks ': false$' cat "$W/adopted/hactl.yaml"
  grep ^ssh: "$W/hactl.yaml" | cat <(sed '/^ssh:/,/^[a-z]/{/^ssh:/d;/^ /d}' "$W/adopted/hactl.yaml") - >"$W/adopted/own.yaml"
  C=(--config "$W/adopted/own.yaml")
  takes_apply "$USUAL"
}

choose_stages 'last last_fields third third_fields adopted' "$@"
run_stages
