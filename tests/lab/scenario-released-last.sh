#!/bin/bash
# An air-gapped cluster of the last release, with proxies, fast failover and the CIS profile, takes the changelog's steps
# beside a client. Its snapshot and its download directory still work.
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=unnoticed.sh
. "$TOP/tests/lab/unnoticed.sh"

must "the last release is built" build_last
fresh --bare 3 1
printf '%s\n' 'loadBalancer: local' 'security: {profile: cis-1.12}' \
  'failover: {localAPI: true, localDNS: true, nodeTimeout: 16s, evictAfter: 30s}' >>"$W/hactl.yaml"
must "it fills a directory" last_release download "$W/now" "${C[@]}"
lab cut mirror
must "it makes the cluster" last_release apply --from "$W/now" "${C[@]}"
must "with an administrator" admin
must "a Secret is written" kubectl create secret generic kept --from-literal a=b
must "it saves a snapshot with the keys" last_release etcd snapshot --with-pki "$W/lab.db" "${C[@]}"

holds "this release finds the cluster healthy" hactl status "${C[@]}"
unnoticed apply
printf '%s\n' 'maintenance: {etcd: true}' 'gracefulShutdown: 60s' 'reserve: auto' >>"$W/hactl.yaml"
unnoticed apply --reconfigure --from "$W/now"
holds "status misses no field" lacks 'unit-differs|no-reserve' hactl status -o json "${C[@]}"
holds "diff is empty" hactl diff "${C[@]}"
holds "the nodes save snapshots" hactl maintenance "${C[@]}"

must "the Secret is deleted" kubectl delete secret kept
must "the old snapshot is restored" hactl etcd restore "$W/lab.db" --from "$W/now" --yes-destroy lab "${C[@]}"
must "apply joins the other nodes again" hactl apply --from "$W/now" "${C[@]}"
holds "the Secret is back" kubectl get secret kept
for command in status diff verify 'verify --security'; do
  # shellcheck disable=SC2086 # words
  holds "$command passes" hactl $command "${C[@]}"
done
