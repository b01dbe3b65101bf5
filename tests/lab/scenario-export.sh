#!/bin/bash
# hactl etcd export, on one node: a deleted namespace comes back; retired keys; bad input; kills; a hosted cluster; a large etcd;
# a node without ctr, an API or etcd.
#   scenario-export.sh [STAGE...]
ALL='accident keys bad killed hosted large lacking'
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=service.sh
. "$TOP/tests/lab/service.sh"

exports() { hactl etcd export "$@" "${C[@]}"; }
newest() { hactl etcd snapshots -o json "${C[@]}" | jq -er '.snapshots[-1].name'; }
node_saves() {
  lab ssh m1 'flock /run/hactl-maintenance.lock rm -rf /var/lib/hactl/snapshots /var/lib/hactl/maintenance' && hactl maintenance "${C[@]}" && saved=$(newest)
}
is_clean() {
  lab ssh m1 '! pgrep -au 65521 && ! systemctl is-active hactl-export && test ! -e /var/lib/hactl/export &&
    ! { ctr -n k8s.io snapshots ls; ctr -n k8s.io leases ls; cat /proc/mounts; } | grep hactl/export'
}

create_shop() {
  create_service && kubectl create namespace shop || return
  kubectl get deployment/hello service/hello configmap/hello -o json |
    jq '.items[] |= (.metadata = {name: "hello", namespace: "shop"} | del(.status, .spec.clusterIP, .spec.clusterIPs))' | kubectl create -f - &&
    kubectl apply -f - <<'K' && kubectl wait --for condition=established crd/tills.example.com || return
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: tills.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Till, plural: tills}
  versions:
    - {name: v1alpha1, served: true, storage: true, schema: &any {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
    - {name: v1, served: true, storage: false, schema: *any}
K
  local policy
  for policy in Retain Delete; do
    kubectl -n shop apply -f - <<K || return
{apiVersion: v1, kind: PersistentVolume, metadata: {name: ${policy,}},
 spec: {capacity: {storage: 1Mi}, accessModes: [ReadWriteOnce], storageClassName: ${policy,}, persistentVolumeReclaimPolicy: $policy, hostPath: {path: /tmp/${policy,}}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: ${policy,}},
 spec: {resources: {requests: {storage: 1Mi}}, accessModes: [ReadWriteOnce], storageClassName: ${policy,}}}
K
  done
  jq -n '{apiVersion: "example.com/v1alpha1", kind: "Till", metadata: {name: "one"}, spec: {price: 0.1, "<<": {}, on: [[], null,
    "on", "y", "~", "", "1e3", "0x1f", "0o17", "1_000", "1_0.5", "010", ".inf", "0b1", "2027-01-01", "1:30", "a\u0000b\u0000", "\u0080\u0085\u007f\uffff😀", " a\n"]}}' |
    kubectl -n shop create -f - && kubectl -n shop create secret generic till --from-literal pin=in-plain-words &&
    kubectl -n shop create job later --image none --dry-run=client -o json | jq '.spec.suspend = true' | kubectl -n shop create -f - &&
    kubectl -n shop wait --for 'jsonpath={.status.phase}=Bound' pvc --all --timeout 120s && kubectl -n shop rollout status deployment hello --timeout 120s
}
contents() { kubectl -n shop get tills.v1alpha1.example.com/one secret/till configmap/hello -o json | jq -S '.items[] | .spec, .data'; }
shop_answers() { ask_service m1 "http://$(kubectl -n shop get service hello -o 'jsonpath={.spec.clusterIP}')/health"; }
others() { kubectl -n default get configmap/since deployment/hello service/hello -o 'jsonpath={.items[*].metadata.resourceVersion}'; }
delete_shop() { kubectl delete namespace shop && kubectl delete pv delete --ignore-not-found && kubectl create configmap since; }
has_kinds() { [ "$(sed -n 's/^kind: //p' "$1" | sort | xargs | tee /dev/stderr)" = "${*:2}" ]; }
bind_again() { eval "$(sed -n 's/.*run: //p' "$W/told")" && kubectl -n shop wait --for 'jsonpath={.status.phase}=Bound' pvc/retain --timeout 120s; }

stage_accident() {
  local client
  contents >"$W/contents"
  must "the namespace is deleted, and another object is made" delete_shop
  others >"$W/others"
  ip netns exec "hl${LAB_ID:-}-m1" setpriv --pdeathsig TERM "$TOP/tests/lab/inside.py" 10.96.0.10 10.96.0.1 "$(service_address hello)" >"$W/inside" 3>&- &
  client=$!
  holds "it is exported from the node's snapshot" exports "$saved" --namespace shop --out "$W/shop.yaml"
  show && cp "$W/said" "$W/told"
  holds "the file has all that nothing makes again" has_kinds "$W/shop.yaml" \
    ConfigMap Deployment Job Namespace PersistentVolumeClaim PersistentVolumeClaim Secret Service Till
  holds "only its owner can read it" test "$(stat -c %a "$W/shop.yaml")" = 600
  holds "one volume is gone, and one must be bound again" test "$(grep -c 'shop/delete: .* is gone\|shop/retain: .* bind it again' "$W/told")" = 2
  holds "kubectl applies it" kubectl apply -f "$W/shop.yaml"
  holds "the Service answers" shop_answers
  holds "the Secret, the ConfigMap and the custom resource are as before" same_as "$W/contents" contents
  holds "the printed command binds the volume" bind_again
  kill $client && wait $client
  holds "a client inside has lost no request" awk '{ print } /: 0 of / { n++ } END { exit n != 3 }' "$W/inside"
  holds "the other objects are untouched" same_as "$W/others" others
  holds "nothing is left on the node" is_clean
  refuses 0 "standard output names the Secret" 'Secret shop/till: not printed' '^kind: Deployment' -- exports "$saved" --namespace shop
  holds "and does not have it" lacks "^kind: Secret|$(printf in-plain-words | base64)" cat "$W/said"
  holds "nor does a log" finds_nothing grep -rF "$(printf in-plain-words | base64)" "$W/home"
  must "the custom resource gets a webhook for its versions" kubectl patch crd tills.example.com --type merge -p \
    '{"spec": {"conversion": {"strategy": "Webhook", "webhook": {"conversionReviewVersions": ["v1"], "clientConfig": {"service": {"namespace": "shop", "name": "hello"}}}}}}'
  must "a snapshot is saved here" hactl etcd snapshot "$W/webhook.db" "${C[@]}"
  kubectl patch crd tills.example.com --type merge -p '{"spec": {"conversion": {"strategy": "None", "webhook": null}}}' >/dev/null
  refuses 0 "it is exported in the stored version, as JSON" '"apiVersion":"example.com/v1alpha1"' '"exitStatus":0' -- exports "$W/webhook.db" --kind till -o json
}

has_pin() { rm -f "$W/pin.yaml" && exports "$1" --namespace shop --kind secret --name till --out "$W/pin.yaml" && grep "$(printf in-plain-words | base64)" "$W/pin.yaml"; }
stage_keys() {
  holds "the snapshot has the Secret only encrypted" finds_nothing grep -c in-plain-words "$W/shop.db"
  must "its key retires" hactl keys rotate secrets --allow-outage "${C[@]}"
  cp "$W/shop.db" "$W/alone.db"
  holds "the Secret is exported from a file without keys" has_pin "$W/alone.db"
  lab ssh m1 "sed -i '/^# retired/d' /etc/kubernetes/pki/hactl-secrets.yaml"
  refuses 1 "once the cluster lacks the key, the export is incomplete" 'cannot read secrets' 'pki.tar' '^kind: Deployment' -- exports "$W/alone.db" --namespace shop
  holds "the key in the .pki.tar is enough" has_pin "$W/shop.db"
}

make_foreign() {
  python3 - "$W/shop.db" "$W/foreign.db" "$(kubectl get namespace kube-system -o 'jsonpath={.metadata.uid}')" <<'P'
import hashlib, sys

data = open(sys.argv[1], "rb").read()[:-32].replace(sys.argv[3].encode(), b"12345678" + sys.argv[3][8:].encode())
open(sys.argv[2], "wb").write(data + hashlib.sha256(data).digest())
P
}
in_directory() { (cd "$W" && hactl "$@"); }
stage_bad() {
  head -c 4096 /dev/urandom >"$W/noise" && { cat "$W/noise" && openssl dgst -sha256 -binary "$W/noise"; } >"$W/noise.db"
  refuses 1 "a file that is no database" 'cannot restore the snapshot' -- exports "$W/noise.db" --namespace shop
  refuses 1 "an unknown snapshot" 'not among its snapshots' -- exports m1:20200101T000000Z --namespace shop
  refuses 1 "an unknown kind" "no kind 'nothing'" -- exports "$saved" --kind nothing
  refuses 1 "an unknown name" 'no such objects' -- exports "$saved" --kind cm --name "a' \$(b) &c" --out "$W/none.yaml"
  holds "it leaves no file" test ! -e "$W/none.yaml"
  refuses 0 "etcd verify uses the node" ' 1  example.com/tills' 'can be restored' -- hactl etcd verify "$W/shop.db" "${C[@]}"
  with_etcd hactl etcd verify "$saved" "${C[@]}" >"$W/counts" 2>/dev/null
  holds "and counts as this machine does" same_as "$W/counts" hactl etcd verify "$saved" "${C[@]}"
  refuses 0 "also that of the directory's hactl.yaml" 'can be restored' -- in_directory etcd verify shop.db
  holds "a snapshot gets another cluster's ID" make_foreign
  refuses 1 "that node does not get it" 'of another cluster; .* add -c hactl.yaml' -- in_directory etcd verify foreign.db
  refuses 0 "unless it is named" 'can be restored' -- in_directory etcd verify foreign.db -c hactl.yaml
  refuses 1 "a node finds what cannot be restored" '"reason":"restore-failed"' -- hactl etcd verify "$W/noise.db" -o json "${C[@]}"
  holds "nothing is left on the node" is_clean
}

# Succeeds once the temporary API server runs.
inspect() {
  # shellcheck disable=SC2016 # the node expands it
  lab ssh m1 'pid=$(pgrep -u 65521 -x kube-apiserver) || exit
    echo "links: $(nsenter -n -t $pid ip -br link show up | cut -d " " -f 1 | xargs)"; echo "root: $(ls /proc/$pid/root | xargs)"
    systemctl show -p MemoryMax,CPUQuotaPerSecUSec hactl-export; grep -E "Max (file|data) size" /proc/$pid/limits; echo "nice: $(ps -o ni= $pid)"' >"$W/inspected"
}
stage_killed() {
  holds "hactl is killed while the servers run" killed_when inspect etcd export "$saved" --namespace shop --out "$W/killed.yaml" "${C[@]}"
  refuses 0 "they had no network, and limits" '^links: lo$' '^MemoryMax=[0-9]' '^CPUQuota.*=[0-9]' '^nice: +10$' \
    '^Max file size +[0-9]' '^Max data size +[0-9]' -- cat "$W/inspected"
  holds "they are gone, with their files" within 30 is_clean
  holds "and there is no output" test ! -e "$W/killed.yaml"
  holds "hactl is killed while it sends a file" killed_when "grep 'send /run/hactl-export/db' $W/killed.log" etcd export "$W/shop.db" --namespace shop "${C[@]}"
  holds "nothing is left of that" within 30 is_clean
}

stage_hosted() {
  # shellcheck source-path=SCRIPTDIR source=hosted.sh
  . "$TOP/tests/lab/hosted.sh"
  sed -E '/^(kubernetesVersion|networkPlugin):/d' "$W/hactl.yaml" >"$W/all.yaml" && describe_guest a 7443
  holds "a hosted cluster is made" hactl apply "${A[@]}" || return
  hactl kubeconfig --out "$W/a.conf" "${A[@]}" >/dev/null 2>&1
  holds "it gets a Secret" op kubectl --kubeconfig "$W/a.conf" create secret generic guest --from-literal a=of-the-guest
  holds "and a snapshot" hactl etcd snapshot "$W/a.db" "${A[@]}"
  holds "its host exports the Secret" hactl etcd export "$W/a.db" --kind secret --name guest --out "$W/guest.yaml" "${A[@]}"
  holds "in plain words" grep "$(printf of-the-guest | base64)" "$W/guest.yaml"
  holds "the hosted cluster is reset" hactl reset --yes-destroy a "${A[@]}"
}

# fill NAMESPACE COUNT: ConfigMaps of 500 kB, for at most two minutes.
fill() {
  local until=$((SECONDS + 120)) left=$2
  kubectl create namespace "$1" || return
  head -c 375000 /dev/urandom | base64 -w 0 | jq -Rc '{metadata: {generateName: "bulk-"}, data: {a: .}}' >"$W/bulk.json"
  sed -n 's/^ *client-[a-z]*-data: //p' "$W/admin.conf" | while read -r part; do base64 -d <<<"$part"; done >"$W/client.pem"
  while [ "$left" -gt 0 ] && [ $SECONDS -lt $until ]; do
    op curl -fsSk --cert "$W/client.pem" -H 'Content-Type: application/json' -d "@$W/bulk.json" \
      "https://$VIP:6443/api/v1/namespaces/$1/configmaps?n=[1-50]" >/dev/null || return
    left=$((left - 50))
  done
}
# measured NAME ARGUMENT...: prints the time and hactl's own peak of memory.
measured() {
  local begun runner peak=0 now
  begun=$(date +%s%3N)
  exec_op "$HACTL" "${@:2}" "${C[@]}" </dev/null >"$W/measured" &
  runner=$!
  while now=$(awk '$1 == "VmHWM:" { print $2 }' "/proc/$runner/status" 2>/dev/null) && [ "$now" ]; do peak=$now && sleep 0.2; done
  wait $runner || return
  { figure "$1" $(($(date +%s%3N) - begun)); echo "      $((peak / 1024)) MB of memory, $(($(wc -c <"$W/measured") / 1000000)) MB of output"; } >&3
}
stage_large() {
  holds "the small snapshot is exported" measured export-small etcd export "$W/shop.db" --namespace shop
  must "etcd is filled" eval 'fill some 100 && fill bulk 900'
  must "the node saves a snapshot" node_saves
  must "and so does this machine" hactl etcd snapshot "$W/large.db" "${C[@]}"
  show
  holds "etcd verify takes the file" with_etcd measured verify-file etcd verify "$W/large.db"
  holds "a namespace is exported from it" measured export-file etcd export "$W/large.db" --namespace shop
  holds "etcd verify takes the node's" with_etcd measured verify-stored etcd verify "$saved"
  holds "a namespace is exported from that" measured export-stored etcd export "$saved" --namespace shop
  holds "and one with 50 MB" measured export-50-mb etcd export "$saved" --namespace some
  holds "it has each object once" test "$(grep '^  name: bulk-' "$W/measured" | sort | uniq -u | wc -l)" = 100
}

stage_lacking() {
  lab ssh m1 'ln -s /bin/false /usr/local/sbin/ctr'
  holds "without ctr, the node copies the files of its pods" has_pin "$W/shop.db"
  lab ssh m1 'rm /usr/local/sbin/ctr; mv /etc/kubernetes/manifests/etcd.yaml /root; pkill -KILL -x etcd'
  refuses 1 "without a pod of etcd, the error names what is missing" 'neither an image of etcd nor the programs' -- exports "$W/shop.db" --namespace shop
  for program in etcd etcdctl etcdutl; do lab ssh m1 install /dev/stdin /usr/local/bin/$program <"$(lab image)/usr/bin/$program"; done
  refuses 0 "these programs are enough, and no API is needed" 'shop/retain: .* may be gone' -- exports "$W/shop.db" --kind pvc
  holds "nothing is left on the node" is_clean
}

choose_stages "$ALL" "$@"
fresh --bare 1 0
must "a cluster is made" hactl apply --install "${C[@]}"
must "and a kubeconfig" hactl kubeconfig --out "$W/admin.conf" "${C[@]}"
must "a namespace has a Deployment, a Service, a Secret, claims and a custom resource" create_shop
must "the node saves a snapshot" node_saves
must "and so does this machine" hactl etcd snapshot "$W/shop.db" "${C[@]}"
run_stages
