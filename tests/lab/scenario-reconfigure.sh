#!/bin/bash
# A running cluster follows its files: ten settings, two that break something, edits by hand, runs that are killed, and
# another VIP. Name stages to run only those.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

POLICY=$W/files/etc/kubernetes/audit/policy.yaml
api='' manager='' scheduler='' etcd='' kubelet='' proxy='' names=''

# Writes the kubeadm file from those variables.
write_file() {
  cat >"$W/kubeadm.yaml" <<K
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
apiServer:
  certSANs: [$names]
  extraArgs:
  - {name: audit-policy-file, value: /etc/kubernetes/audit/policy.yaml}
  - {name: audit-log-path, value: /var/log/audit/api.log}
$api
  extraVolumes:
  - {name: policy, hostPath: /etc/kubernetes/audit, mountPath: /etc/kubernetes/audit, readOnly: true}
  - {name: log, hostPath: /var/log/audit, mountPath: /var/log/audit, pathType: DirectoryOrCreate}
controllerManager: {$manager}
scheduler: {$scheduler}
etcd: {local: {$etcd}}
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
$kubelet
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
conntrack: {maxPerCore: 0, min: 0}
$proxy
K
}
audits() { printf 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata, resources: [{resources: [%s]}]}]\n' "$1" >"$POLICY"; }

# shellcheck disable=SC2120 # holds and refuses pass its arguments
reconfigure() { write_file && hactl apply --reconfigure "${C[@]}" "$@"; }
changes_nothing() { fingerprint >"$W/before" && reconfigure 2>&1 | grep 'nothing to change' && fingerprint | diff "$W/before" -; }
on_all() { local n; for n in $1; do lab ssh "$n" "$2" || { echo "not on $n"; return 1; }; done; }
has_word() { on_all "m1 m2 m3" "tr '\\0' '\\n' </proc/\$(pgrep -x $1)/$2 | grep -qx -e '$3'"; }   # has_word PROGRAM cmdline|environ WORD
contents() { fingerprint | grep -E '^(#|[0-9a-f]{64} )' && on_all "m1 m2 m3 w1" 'cat /var/lib/kubelet/config.yaml' && maps; }
maps() { kubectl -n kube-system get configmap kubeadm-config kubelet-config kube-proxy -o json | jq '.items[] | .data, .metadata.annotations["hactl-pending"]'; }
is_as_before() { contents | diff "$W/contents" -; }
none_failed() { gone_since "$1" && [ "${lost%%/*}" = 0 ] && [ "${unwritten%%/*}" = 0 ]; }
probed() { holds "no request through the VIP has failed" none_failed "$1" && cat "$W/said"; }

kubelets_have() {
  local n
  for n in "${@:2}"; do kubectl get --raw "/api/v1/nodes/$n/proxy/configz" | jq -e ".kubeletconfig | $1" || return; done
}
serves_name() {
  local n
  for n in m1 m2 m3; do { op openssl s_client -connect "$(address $n):$1" </dev/null 2>/dev/null || :; } | openssl x509 -noout -text | grep "$2" || return; done
}
kinds_are() { [ "$(hactl diff -o json "${C[@]}" | tee /dev/stderr | jq -c '[.differences[].kind] | unique')" = "$1" ]; }
audited() { kubectl get serviceaccounts && lab ssh "$(holder)" grep -q '\"resource\":\"serviceaccounts\"' /var/log/audit/api.log; }

settings() {
  local since
  api='  - {name: event-ttl, value: 2h}' names=api.example kubelet='maxPods: 77' proxy='iptables: {syncPeriod: 47s}'
  manager='extraArgs: [{name: terminated-pod-gc-threshold, value: "99"}], extraVolumes: [{name: srv, hostPath: /srv, mountPath: /srv}]'
  scheduler='extraEnvs: [{name: GOGC, value: "77"}]'
  etcd='extraArgs: [{name: quota-backend-bytes, value: "3000000000"}], serverCertSANs: [etcd.example]'
  audits serviceaccounts && write_file
  refuses 6 "diff lists ten differences" '^10 differences' "event-ttl" "policy.yaml differs" "certSANs lacks 'api.example'" -- hactl diff "${C[@]}"
  cat "$W/said"
  contents >"$W/contents"
  refuses 6 "a dry run shows them" "maxPods" "syncPeriod" -- reconfigure --dry-run
  holds "and changes nothing" is_as_before
  since=$(now)
  must "apply --reconfigure rolls them out" reconfigure
  cat "$W/said"
  probed "$since"
  holds "the API servers have the option" has_word kube-apiserver cmdline --event-ttl=2h
  holds "and use the new audit policy" audited
  holds "and serve the new name" serves_name 6443 DNS:api.example
  holds "the controller managers have the option" has_word kube-controller cmdline --terminated-pod-gc-threshold=99
  holds "and the volume" on_all "m1 m2 m3" "grep -q ' /srv ' /proc/\$(pgrep -x kube-controller)/mountinfo"
  holds "the schedulers have the variable" has_word kube-scheduler environ GOGC=77
  holds "etcd has the option" has_word etcd cmdline --quota-backend-bytes=3000000000
  holds "and serves the new name" serves_name 2379 DNS:etcd.example
  holds "the kubelets have the setting" kubelets_have '.maxPods == 77' m1 m2 m3 w1
  holds "and so has kube-proxy" on_all "m1 m2 m3 w1" "curl -s 127.0.0.1:10249/configz | grep -qi '\"syncPeriod\":\"47s\"'"
  holds "diff is empty" hactl diff "${C[@]}"
  holds "a second run changes nothing" changes_nothing
}

broken() {
  local good=$api good_manager=$manager good_kubelet=$kubelet good_proxy=$proxy since
  contents >"$W/contents"
  since=$(now)
  api+=$'\n  - {name: authorization-mode, value: "Node,Nonsense"}'
  refuses 7 "an option that breaks the API server is taken back" 'kube-apiserver does not come back: .*Nonsense' "has restored the node" -- reconfigure
  cat "$W/said"
  api=$good manager='extraArgs: [{name: cluster-signing-cert-file, value: /etc/kubernetes/pki/none}]'
  refuses 7 "so is one that only the leading controller manager reads" 'kube-controller-manager .*does not' "the cluster has its earlier settings" -- reconfigure
  cat "$W/said"
  manager=$good_manager kubelet='maxPods: -3'
  refuses 7 "so is a setting that breaks the kubelet" 'kubelet does not come back: .*maxPods' -- reconfigure
  cat "$W/said"
  kubelet='maxPods: 66' proxy='iptables: {masqueradeBit: 99}'
  refuses 7 "and one that breaks kube-proxy, after all nodes have changed" 'kube-proxy does not come back: .*asqueradeBit' \
    "the cluster has its earlier settings" -- reconfigure
  cat "$W/said"
  probed "$since"
  holds "the nodes and the ConfigMaps are as they were" is_as_before
  holds "the cluster is healthy" within 60 hactl status "${C[@]}"
  kubelet='maxPods: -3' proxy=$good_proxy && write_file
  lab replace w2 && sed -i "s/^  - {name: w1, .*/&\n  - {name: w2, address: $(address w2)}/" "$W/hactl.yaml"
  refuses 6 "plain apply joins a worker, and names the option" "w2: joined" "not applied: .*maxPods.*--reconfigure" -- \
    hactl apply --accept-new-host-keys "${C[@]}"
  holds "the worker has not got the setting" kubelets_have '.maxPods > 0' w2
  kubelet=$good_kubelet && write_file
  hactl remove --yes w2 "${C[@]}" >/dev/null 2>&1 && sed -i '/name: w2,/d' "$W/hactl.yaml" && lab kill w2
}

edits() {
  local good=$api
  lab ssh m2 "sed -i 's/^    - --leader-elect=true/&\n    - --v=3/' /etc/kubernetes/manifests/kube-scheduler.yaml"
  holds "diff finds an edit by hand" kinds_are '["drift"]'
  scheduler='extraArgs: [{name: profiling, value: "false"}]'
  refuses 1 "it stands in the way of a change" "m2: was edited by hand: scheduler.extraArgs.v is '3'" --discard-edits "nothing was changed" -- reconfigure
  holds "--discard-edits replaces it" reconfigure --discard-edits
  holds "diff is empty" hactl diff "${C[@]}"
  printf 'kind: EncryptionConfiguration\nresources: [{resources: [secrets], providers: [{aescbc: {keys: [{name: a, secret: %s}]}}, {identity: {}}]}]\n' \
    c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0 >"${POLICY%/*}/keys.yaml"
  api+=$'\n  - {name: encryption-provider-config, value: /etc/kubernetes/audit/keys.yaml}'
  refuses 1 "encryption is not turned on in one step" "first add the new key or provider after the present one" -- reconfigure
  api=$good && rm "${POLICY%/*}/keys.yaml" && write_file
}

killed_at() { write_file && LATER=2 killed_when "grep \"$1\" $W/killed.log" apply --reconfigure --wait "${C[@]}"; }
killed() {
  local since
  since=$(now)
  api='  - {name: event-ttl, value: 3h}' kubelet='maxPods: 88' proxy='iptables: {syncPeriod: 48s}'
  must "a run is killed while the first node changes" killed_at "'node-settings' started"
  must "the next one after the ConfigMaps have changed" killed_at "'settings-store' changed"
  must "the third while kube-proxy restarts" killed_at "'proxy-settings' started"
  must "the same command finishes" reconfigure --wait
  probed "$since"
  holds "the API servers have the option" has_word kube-apiserver cmdline --event-ttl=3h
  holds "the kubelets have the setting" kubelets_have '.maxPods == 88' m1 m2 m3 w1
  holds "and so has kube-proxy" on_all "m1 m2 m3 w1" "curl -s 127.0.0.1:10249/configz | grep -qi '\"syncPeriod\":\"48s\"'"
  holds "diff is empty" hactl diff "${C[@]}"
}

nothing_has() { prints_nothing on_all "m1 m2 m3 w1" "grep -rl -e '$1[:/]' /etc/kubernetes/*.conf /etc/keepalived/keepalived.conf || test -s /etc/kubernetes/kubelet.conf" && lacks "${1//./[.]}" kubectl get configmaps -A -o yaml; }
vip() {
  local old=$VIP new=10.230.255.169 since
  sed -i "s/^endpoint: .*/endpoint: $new:6443\nformerEndpoint: $old:6443/" "$W/hactl.yaml"
  holds "status follows the cluster until it has moved" hactl status "${C[@]}"
  watch_holders && since=$(now)
  must "the cluster gets another VIP" reconfigure
  cat "$W/said"
  probed "$since"
  holds "the earlier one has not moved" test "$(moves_since "$since")" = 0
  holds "the new one answers" answers $new
  holds "diff is empty" hactl diff "${C[@]}"
  watch_end && watch_holders_end && VIP=$new && sed -i "s/$old/$new/" "$W/admin.conf" && watch && since=$(now)
  sed -i '/^formerEndpoint/d' "$W/hactl.yaml"
  must "without formerEndpoint, the earlier one goes" reconfigure
  probed "$since"
  holds "no file and no ConfigMap has it" nothing_has "$old"
  holds "diff is empty" hactl diff "${C[@]}"
}

fresh 3 1
mkdir -p "${POLICY%/*}" && audits secrets && write_file
sed -i "s#^  config: .*#  config: $W/kubeadm.yaml\n  files: $W/files#" "$W/hactl.yaml"
must "apply makes a cluster" hactl apply "${C[@]}"
holds "diff is empty" hactl diff "${C[@]}"
admin >/dev/null && watch
[ $# != 0 ] || set -- settings broken edits killed vip
for stage; do
  case $stage in settings) settings ;; broken) broken ;; edits) edits ;; killed) killed ;; vip) vip ;; *) fail "'$stage' is a stage" ;; esac
done
