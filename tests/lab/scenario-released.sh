#!/bin/bash
# A cluster, a snapshot and download directories of an earlier release work with this one.
#   scenario-released.sh [COMMIT]     by default 0.2.0, with the CIS profile and a guest
upgrades=yes
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
TWO=(--config "$W/two.yaml")

RELEASED=${1:-79505d09}

# In a subshell, because hosted.sh has functions of the same names.
try_guest() (
  # shellcheck source=/dev/null
  . "$TOP/tests/lab/hosted.sh"
  local guest=(--config "$W/a.yaml")
  sed -E '/^(kubernetesVersion|networkPlugin):/d; s/profile: cis-1.12/encryptSecrets: true/' "$W/two.yaml" >"$W/all.yaml"
  describe_guest a 7443 && sed -i 's#/hactl.yaml,#/two.yaml,#' "$W/a.yaml" && released apply "${guest[@]}" || exit
  within 60 hactl status "${guest[@]}" && hactl diff "${guest[@]}" || exit
  guest_file a 'apiServer: {extraArgs: [{name: event-ttl, value: 2h}]}'
  hactl apply --reconfigure --allow-outage "${guest[@]}" && lab ssh m1 pgrep -f "'[k]ube-apiserver .*--event-ttl=2h'" && hactl reset --yes-destroy a "${guest[@]}"
)

must "the earlier release is built" build_released
fresh --bare 3
[ $# != 0 ] || echo 'security: {profile: cis-1.12}' >>"$W/hactl.yaml"
sed '/name: m3,/d' "$W/hactl.yaml" >"$W/two.yaml"
must "it fills a directory" released download "$W/now" "${C[@]}"
must "and one for $LAB_NEXT" released download "$W/next" --kubernetes-version "${LAB_NEXT%.*}" "${C[@]}"
lab cut mirror
must "it makes a cluster of two" released apply --from "$W/now" "${TWO[@]}"
must "and a kubeconfig" released kubeconfig --out "$W/admin.conf" "${TWO[@]}"
must "a Secret is written" kubectl create secret generic kept --from-literal a=b
must "it saves a snapshot with the keys" released etcd snapshot --with-pki "$W/lab.db" "${TWO[@]}"

holds "this release finds the cluster healthy" within 60 hactl status "${TWO[@]}"
[ $# != 0 ] || { lab mend mirror; holds "it changes a guest of the earlier release" try_guest; lab cut mirror; }
must "it adds a third node from the directory" hactl apply --from "$W/now" "${C[@]}"
holds "3 nodes are Ready" within 60 nodes_ready 3
holds "one holds the VIP" one_holder
holds "diff is empty" hactl diff "${C[@]}"
refuses 6 "the other directory is good for an upgrade" "would upgrade the control plane" -- hactl upgrade --from "$W/next" --dry-run "${C[@]}"

must "the Secret is deleted" kubectl delete secret kept
must "the snapshot is restored with the directory's etcdutl" hactl etcd restore "$W/lab.db" --from "$W/now" --yes-destroy lab "${C[@]}"
holds "the Secret is back" within 30 kubectl get secret kept
must "apply joins the other nodes again" hactl apply --from "$W/now" "${C[@]}"
holds "the cluster is healthy" within 60 hactl status "${C[@]}"
[ $# != 0 ] || holds "and has the profile" hactl verify --security "${C[@]}"
