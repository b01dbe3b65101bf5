#!/bin/bash
# A cluster's life on Debian 13 with sudo-rs and uutils, which Ubuntu has from 25.10 on. The user's sudo needs a password.
export LAB_SUITE=trixie LAB_RUST=1 LAB_K8S=1.34.3 LAB_NEXT=
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

says() { local want=$1; shift; "$@" 2>&1 | tee /dev/stderr | grep -E -- "$want" >/dev/null; }
is_healthy() { within 60 hactl status "${C[@]}"; }

fresh 3 1
echo lab-dev >"$W/password"
sed -i "s|^ssh: {user: root|ssh: {sudoPasswordFile: $W/password, user: dev|" "$W/hactl.yaml"
must "the nodes have sudo-rs" says sudo-rs hactl exec "${C[@]}" --no-sudo m1 -- sudo --version
must "and uutils" says /usr/bin/coreutils hactl exec "${C[@]}" m1 -- 'readlink -f "$(command -v timeout)"'

must "apply makes the cluster" hactl apply "${C[@]}"
holds "which is healthy" hactl status "${C[@]}"
fingerprint >"$W/before"
holds "a second apply has nothing to do" hactl apply --dry-run "${C[@]}"
holds "and changes no file" eval 'hactl apply "${C[@]}" && diff "$W/before" <(fingerprint)'
must "kubeconfig" hactl kubeconfig --out "$W/user.conf" "${C[@]}"
holds "bundle" hactl bundle --out "$W/bundle.tar" "${C[@]}"
complaints='unexpected argument|invalid (value|option|date)|panicked at'
holds "no tool complains in its reports" lacks "$complaints" tar xOf "$W/bundle.tar"

admin >/dev/null
watch
from=$(now)
holds "certs renew" hactl certs renew --all "${C[@]}"
gone_since "$from"
holds "the API was always reachable" no_more "$gone" 200

from=$(now) first=$(holder)
lab kill "$first"
holds "another node takes the VIP after a power cut" within 30 one_holder
sleep 5
gone_since "$from"
holds "the API was gone for 4 s at most" no_more "$gone" 4000
watch_end
lab boot "$first"
must "the node comes back" within 120 hactl status "${C[@]}"
holds "drill" hactl drill --yes --settle 2s --budget 20s "${C[@]}"

must "etcd snapshot" hactl etcd snapshot "$W/lab.db" "${C[@]}"
must "an object is deleted" kubectl delete configmap probe-0
holds "etcd restore" hactl etcd restore --yes-destroy lab "$W/lab.db" "${C[@]}"
holds "brings it back" kubectl get configmap probe-0
must "apply joins the others again" hactl apply "${C[@]}"
must "the cluster is healthy" is_healthy

lab ssh w1 'echo TZ=EST5 >>/etc/environment'
holds "restart --reboot, west of Greenwich" hactl restart w1 --reboot --timeout 150 "${C[@]}"
holds "remove" hactl remove m3 --yes "${C[@]}"
holds "apply takes the node back" hactl apply "${C[@]}"
holds "the cluster is healthy" is_healthy
holds "reset" hactl reset --yes-destroy lab "${C[@]}"
holds "leaves no VIP" no_holder
