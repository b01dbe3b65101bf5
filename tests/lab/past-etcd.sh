# shellcheck shell=bash disable=SC2016,SC2154 # a node expands it; lib.sh and the scenario set W, C and MANIFESTS
# Cases of scenario-past.sh: encryption at rest, and restores. They begin with m1, m2 and w1 in the cluster.

KEYS=/etc/kubernetes/enc/keys.yaml

restore() { hactl etcd restore --yes-destroy lab "${C[@]}" "$@"; }
is_ready() { op curl -skf -m 2 "https://$(address "$1"):6443/readyz"; }
revision() { kubectl get --raw /api/v1/namespaces/default/configmaps | jq -r .metadata.resourceVersion; }

keys() {   # keys NODE SECRET: of the only key, which always has the same name
  lab ssh "$1" "mkdir -p ${KEYS%/*} && cat >$KEYS" <<Y
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers: [{aescbc: {keys: [{name: key1, secret: $(printf %32s "$2" | base64)}]}}, {identity: {}}]
Y
}
encrypts() { lab ssh "$1" 'pgrep -af "^kube-apiserver .*encryption-provider-config"' && is_ready "$1"; }
encrypt() {   # encrypt NODE: by hand, as Kubernetes' documentation has it
  keys "$1" first
  lab ssh "$1" "cd $MANIFESTS && sed -e 's#^    - kube-apiserver\$#&\\n    - --encryption-provider-config=/keys/keys.yaml#' \
    -e 's#^    volumeMounts:#&\\n    - {name: keys, mountPath: /keys}#' -e 's#^  volumes:#&\\n  - {name: keys, hostPath: {path: ${KEYS%/*}}}#' \
    kube-apiserver.yaml >../new && mv ../new kube-apiserver.yaml"
}
edit_configuration() {   # edit_configuration SED_SCRIPT: of kubeadm's ConfigMap
  kubectl -n kube-system get configmap kubeadm-config -o 'jsonpath={.data.ClusterConfiguration}' | sed "$1" >"$W/ClusterConfiguration" &&
    kubectl -n kube-system create configmap kubeadm-config --from-file "$W/ClusterConfiguration" --dry-run=client -o yaml | kubectl replace -f -
}

configure_encryption() {   # and an earlier release, as after a restore
  edit_configuration "s/^kubernetesVersion: .*/kubernetesVersion: v${K8S%.*}.0/
    /^apiServer:/,/^[a-z]/s#^  extraArgs:#  extraVolumes: [{name: keys, hostPath: ${KEYS%/*}, mountPath: /keys}]\\n&\\n  - {name: encryption-provider-config, value: /keys/keys.yaml}#"
}

join_after_edits() {
  local n
  for n in m1 m2; do encrypt $n; done
  for n in m1 m2; do must "$n encrypts Secrets" within 180 encrypts $n; done
  must "a Secret is written" within 60 kubectl create secret generic payroll --from-literal a=b
  refuses 1 "apply names the option that m3 would lack" "m3: the API server on m1 was edited.*--encryption-provider-config" -- hactl apply "${C[@]}"
  must "the ConfigMap gets it, and an earlier release, as after a restore" configure_encryption
  refuses 1 "apply names the file that m3 lacks" "m3: .*${KEYS%/*}" -- hactl apply "${C[@]}"
  keys m3 first
  refuses 6 "with it, m3 joins; apply names what the kubeadm file lacks" "m3: joined" "not applied: .*encryption-provider-config" -- hactl apply "${C[@]}"
  holds "at the release that runs" lab ssh m3 "grep 'image: .*:v$K8S' $MANIFESTS/kube-apiserver.yaml"
  holds "and reads the Secret" kubectl --server "https://$(address m3):6443" get secret payroll
}

restore_after_rotation() {
  must "a snapshot has the Secret" hactl etcd snapshot "$W/secret.db" "${C[@]}"
  holds "its tar has the keys, from their volume" tar -tf "$W/secret.db.pki.tar" "${KEYS#/}"
  keys m1 second
  refuses 1 "with another key of the same name, a restore is refused" "encrypted with the key 'key1' .*secret.db.pki.tar" -- restore "$W/secret.db"
  keys m1 first
  holds "and has stopped nothing" members_started 3
}

# As the usual guides do it. etcd also gets a port of its own for JSON.
move_data() {   # move_data NODE
  lab ssh "$1" "systemctl stop kubelet; pkill -9 -x 'etcd|kube-apiserver'; sleep 1; cp -aT /var/lib/etcd /var/lib/etcd-restored &&
    sed -i -e 's#path: /var/lib/etcd\$#&-restored#' -e 's#^    - etcd\$#&\\n    - --listen-client-http-urls=https://127.0.0.1:2382#' $MANIFESTS/etcd.yaml
    systemctl start kubelet" && within 180 is_ready "$1"
}
restore_after_restore() {
  local before
  must "m1's etcd has its data in another directory" move_data m1
  must "so has m2's" move_data m2
  settled
  kubectl create configmap later >/dev/null
  must "a snapshot is restored" restore "$W/secret.db"
  holds "a later object is gone" lacks '/later$' kubectl get configmaps -o name
  holds "the Secret can be read" kubectl get secret payroll
  holds "another snapshot can be saved" hactl etcd snapshot "$W/moved.db" "${C[@]}"
  kubectl create configmap later >/dev/null
  before=$(revision)
  must "the same snapshot is restored again" restore "$W/secret.db"
  holds "the revision has risen" test "$(revision)" -gt "$before"
  holds "the later object is gone again" lacks '/later$' kubectl get configmaps -o name

  lab ssh m2 'cat "$(ls -t /var/lib/hactl/etcd-*/member/snap/db | head -n 1)"' >"$W/copy.db"
  refuses 1 "a copy of a database is named as one" "copy of member/snap/db.*--skip-hash-check" -- restore "$W/copy.db"
  must "and restored with that option" restore --skip-hash-check "$W/copy.db"
  holds "it has the object that was written last" kubectl get configmap later

  before=$(revision)
  must "the snapshot of $EARLIER is restored" restore "$W/earlier.db"
  holds "it has its object" kubectl get configmap in-the-first-snapshot
  holds "at a higher revision" test "$(revision)" -gt "$before"
  refuses 1 "its ConfigMap is older than the encryption, so apply refuses" "--encryption-provider-config" -- hactl apply "${C[@]}"
  must "the ConfigMap is edited again" configure_encryption
  refuses 6 "apply joins the other nodes" "m2: joined" "m3: joined" -- hactl apply "${C[@]}"
}

# From a cluster of three.
replace_moved() {
  must "m2's etcd has its data in another directory" move_data m2
  settled
  lab replace m4
  sed -i "s/^  - {name: m3, .*/&\n  - {name: m4, address: $(address m4)}/" "$W/hactl.yaml"
  refuses 6 "replace has a dry run" "m4: would join" "m2: would reset" -- hactl replace m2 m4 --dry-run --accept-new-host-keys "${C[@]}"
  must "m4 replaces m2" hactl replace m2 m4 --yes "${C[@]}"
  holds "etcd has 3 members" test "$(members m1 | wc -l)" = 3
  holds "m1 has its older data" lab ssh m1 'cat /var/lib/hactl/removed/m2-* | tar -tzi | grep earlier-member'
  must "m4 leaves, and m2 joins again" hactl replace m4 m2 --yes "${C[@]}"
  sed -i '/name: m4,/d' "$W/hactl.yaml"
  lab kill m4
}
