#!/bin/bash
# Bare hosts that cannot reach the mirror become a cluster from a directory of `hactl download`, and get
# the next release from another directory. scenario-released.sh restores one.
#   scenario-offline.sh [bad_input|upgrade...]     only these parts, and the creation
# shellcheck disable=SC2012,SC2015,SC2016 # plain names; 'A && B || C' is meant; another shell or awk expands it
upgrades=yes
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
parts=" ${*:-bad_input upgrade} "
part() { [[ $parts != *" $1 "* ]] || "$1"; }
DIR=$W/a:\ directory NEXT=$W/next

state() { lab ssh m1 'dpkg -l | cksum; ls /var/lib/hactl /etc/containerd 2>&1 || :'; }
sent() { grep ": send .*status" "$(ls -t "$W"/home/.local/state/hactl/lab/log/* | head -n 1)"; }
seconds() { local begun; begun=$(date +%s%3N) && "$@" >/dev/null && echo "$(($(date +%s%3N) - begun)) ms"; }

bad_input() {
  local image
  state >"$W/before"
  image=$(echo "$DIR"/images/*kube-proxy*)
  cp -p "$image" "$W/image"
  truncate -s -1 "$image"
  refuses 2 "a file that is cut off" 'kube-proxy.* has another size' -- hactl apply --from "$DIR" "${C[@]}"
  echo >>"$image"
  refuses 2 "a file that has changed" 'kube-proxy.* has changed' -- hactl apply --from "$DIR" "${C[@]}"
  mv "$W/image" "$image"
  refuses 2 "another release" "has Kubernetes v$LAB_NEXT, but the cluster needs v$K8S" -- hactl apply --from "$NEXT" "${C[@]}"
  sed -i.right 's/"amd64"/"arm64"/' "$DIR/index.json"
  refuses 2 "another architecture" 'on arm64, but the node has debian-.* on amd64' -- hactl apply --from "$DIR" "${C[@]}"
  mv "$DIR/index.json.right" "$DIR/index.json"
  refuses 6 "a dry run" 'would install kubeadm' 'would import .*/kube-apiserver' -- hactl apply --from "$DIR" --dry-run "${C[@]}"
  holds "nothing has changed" same_as "$W/before" state
}

fresh --bare 1 1
holds "--list names packages, images and etcd's release" eval 'hactl download --list "${C[@]}" | cut -d " " -f 1 | uniq | xargs | grep -x "package image file"'
must "a download is killed" killed_when 'ls "$DIR"/packages/kube*.part' download "$DIR" "${C[@]}"
refuses 2 "and its directory is refused" 'has no index.json' -- hactl apply --from "$DIR" "${C[@]}"
must "the same command finishes" hactl download "$DIR" "${C[@]}"
shown <"$W/said"
find "$DIR" -type f ! -name index.json -printf '%p %i %T@\n' | sort >"$W/files"
holds "and a third time keeps every file" eval 'hactl download "$DIR" "${C[@]}" && find "$DIR" -type f ! -name index.json -printf "%p %i %T@\n" | sort | diff "$W/files" -'
must "the next release is downloaded" hactl download "$NEXT" --kubernetes-version "${LAB_NEXT%.*}" "${C[@]}"
lab cut mirror
part bad_input

must "apply is killed during a copy" killed_when '[ "$(find "$LAB_RUN"/nodes/m1/root/var/lib/hactl/packages -name "kube*.part" -size +0 2>/dev/null)" ]' apply --from "$DIR" "${C[@]}"
must "the same command makes the cluster" hactl apply --from "$DIR" --wait "${C[@]}"
shown <"$W/said"
holds "    and has verified it" grep 'ended the test with pods' "$W/said"
sent >"$W/sent"
holds "    m1 has not got libc6, which it had, and w1 no API server" eval 'grep -q m1.*kubelet "$W/sent" && ! grep /libc6_ "$W/sent" && lacks apiserver lab ssh w1 ctr -n k8s.io images ls -q'
holds "    its images are pinned" lab ssh w1 "ctr -n k8s.io images ls | grep 'kube-proxy:v$K8S .*pinned=pinned'"
holds "    and no copy is left" prints_nothing lab ssh m1 find /var/lib/hactl -path /var/lib/hactl/snapshots -prune -o -size +1M -print
holds "a second apply copies nothing" eval 'seconds hactl apply --from "$DIR" "${C[@]}" >"$W/times" && finds_nothing sent'
echo "      apply --from: $(cat "$W/times"); apply --install: $(seconds hactl apply --install "${C[@]}" 2>/dev/null); status: $(seconds hactl status "${C[@]}")"

upgrade() {
  must "the upgrade needs only its directory" hactl upgrade --from "$NEXT" --allow-outage "${C[@]}"
  shown <"$W/said"
  hactl kubeconfig --out "$W/admin.conf" "${C[@]}" 2>/dev/null
  holds "    all kubelets have the new release" eval '[ "$(kubectl get nodes | grep -c " v$LAB_NEXT")" = 2 ]'
  holds "    only the new kube-proxy is pinned" lab ssh w1 "[ \"\$(ctr -n k8s.io images ls -q labels.hactl==pinned | grep kube-proxy)\" = registry.k8s.io/kube-proxy:v$LAB_NEXT ]"
  holds "verify passes" within 60 hactl verify "${C[@]}"
}
part upgrade
