#!/bin/bash
# A cluster whose control plane runs as pods of another one, from bare hosts. Name stages to run only those; 'two' and
# 'unasked' have management clusters of their own. 'replace' needs 'upgrade' before it: see tag_etcd.
upgrades=yes
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=hosted.sh
. "$TOP/tests/lab/hosted.sh"
# shellcheck source-path=SCRIPTDIR source=hosted-hosts.sh
. "$TOP/tests/lab/hosted-hosts.sh"

but() { sed "$1" "$W/a.yaml" >"$W/bad.yaml" && hactl apply --install --config "$W/bad.yaml"; }

has_secret() { [ "$(kubectl get secret mine -o 'jsonpath={.data.a}' | base64 -d)" = only-for-a ]; }

# edit_all_fields: as the tenant, in kubeadm-config.
edit_all_fields() {
  local extras='extraArgs: [{name: tenant, value: x}], extraEnvs: [{name: tenant, value: x}]' image='imageRepository: images.lab/tenant'
  local part="$extras, extraVolumes: [{name: tenant, hostPath: /tenant, mountPath: /tenant}]"
  kubectl replace -f - <<C
apiVersion: v1
kind: ConfigMap
metadata: {name: kubeadm-config, namespace: kube-system}
data:
  ClusterConfiguration: |
    apiVersion: kubeadm.k8s.io/v1beta4
    kind: ClusterConfiguration
    apiServer: {$part, certSANs: [tenant.lab]}
    caCertificateValidityPeriod: 2h
    certificateValidityPeriod: 1h
    certificatesDir: /tenant
    clusterName: tenant
    controlPlaneEndpoint: $VIP:7999
    controllerManager: {$part}
    dns: {$image, imageTag: tenant, disabled: true}
    encryptionAlgorithm: ECDSA-P256
    etcd: {local: {$image, imageTag: tenant, dataDir: /tenant, $extras, serverCertSANs: [tenant.lab], peerCertSANs: [tenant.lab]}}
    featureGates: {RootlessControlPlane: true}
    $image
    kubernetesVersion: v1.99.0
    networking: {dnsDomain: tenant, podSubnet: 10.77.0.0/16, serviceSubnet: 10.78.0.0/16}
    proxy: {disabled: true}
    scheduler: {$part}
C
}
# shape: what runs on the hosts, without the one option that the operator changes.
shape() {
  management -n hosted-a get pods -l app!=balancer -o json |
    jq -eS '[.items[].spec | {containers, volumes} | .containers[].command |= map(select(startswith("--event-ttl=") | not))] | unique | select(length == 2)'
}
lacks_edits() { management -n hosted-a get pods,configmaps -o yaml >"$W/all" && ! grep -E 'tenant|10\.7[78]\.0' "$W/all"; }
same_shape() { shape | diff "$W/shape" -; }

changes_nothing() {
  { fingerprint; pods -n hosted-a; } >"$W/before"
  hactl apply "$@" "${A[@]}" 2>&1 | tee /dev/stderr | grep 'nothing to change' && { fingerprint; pods -n hosted-a; } | diff "$W/before" -
}
create() {
  fresh --bare 3 1
  must "the management cluster is made" make_management
  guest
}
guest() {
  describe_guest a 7443 w1
  sed -i "s#^  config: .*#&\n  files: $W/files#" "$W/a.yaml"
  new_key && options event-ttl=1h
  refuses 1 "a port in use is refused" 'ports 2379 to 2386 are in use' -- but s/:7443/:2379/
  refuses 1 "    also by preflight" 'problem: the ports 2379 to 2386 are in use' -- hactl preflight --config "$W/bad.yaml"
  refuses 3 "and a release that the hosts cannot make" 'cannot make a control plane of v1.30' -- but 's/^kubernetesVersion:.*/kubernetesVersion: v1.30.1/'
  refuses 1 "and an image that they cannot get" 'cannot get the image images.lab/none' -- but 's#images.lab/haproxy#images.lab/none#'
  refuses 3 "and a node of both clusters" 'is also the node m2' -- but "s/$(address w1)/$(address m2)/"
  holds "    none of them has left a namespace" lacks '/hosted-a$' management get namespaces -o name
  must "apply makes a hosted cluster with encryption" hactl apply --install --wait "${A[@]}"
  must "kubeconfig gives access" use_guest a
  must "it is healthy" within $PATIENCE healthy
  must "it takes a Secret" kubectl create secret generic mine --from-literal a=only-for-a
  holds "diff is empty" hactl diff "${A[@]}"
  holds "apply --reconfigure changes nothing" changes_nothing --reconfigure
}

look() {
  refuses 0 "status names the replicas" m1 m2 m3 w1 -- hactl status "${A[@]}"
  show
  refuses 0 "the management cluster lists its guest" "a .*$VIP:7443" -- hactl status "${M[@]}"
  show
  refuses 0 "etcd status lists the members" m1 m2 m3 leader -- hactl etcd status "${A[@]}"
  holds "a user gets a kubeconfig" hactl kubeconfig --user ann --group readers --out "$W/ann.conf" "${A[@]}"
  holds "the worker has no key of the control plane" finds_nothing lab ssh w1 'grep -rl "PRIVATE KEY" /etc/kubernetes'
  holds "no host has one outside of its pods and snapshots" lab ssh m1 'test -d /var/lib/hactl/hosted && ! flock /run/hactl-maintenance.lock grep -D skip -rqE "^-----BEGIN .*PRIVATE KEY" /var/lib/hactl/hosted /run/hactl*'
  refuses 0 "config init picks the next port" "endpoint: $VIP:7453" -- hactl config init --hosted-by "$W/hactl.yaml" --name b
  refuses 3 "a name in use is refused" "name 'a' is in use" -- but s/:7443/:7453/
  refuses 1 "and the port of another guest" 'in use by the hosted cluster a' -- but 's/^name: a/name: b/; /^workers:/d'
  refuses 3 "and a hosted cluster as a host" 'is a hosted cluster' -- but "s#$W/hactl.yaml#$W/a.yaml#"
  refuses 2 "drill says that it is for the hosts" hosted -- hactl drill --yes "${A[@]}"
  refuses 2 "reset of the management cluster names its guest" 'hosted cluster a;.*--with-hosted' -- hactl reset --yes-destroy lab "${M[@]}"
  hosts_keep_vip
  hosts_show_guest
}

has_option() { local n; for n in $(masters); do lab ssh "$n" pgrep -f "'[k]ube-apiserver .*$1'" || return; done; }
settings() {
  shape >"$W/shape"
  must "a tenant edits every field of kubeadm-config" edit_all_fields
  refuses 6 "diff names that" "in kubeadm-config, imageRepository is 'images.lab/tenant'" -- hactl diff "${A[@]}"
  options event-ttl=2h
  refuses 6 "and the operator's new option" "event-ttl is '1h', not '2h'" -- hactl diff "${A[@]}"
  unnoticed "apply --reconfigure" hactl apply --reconfigure "${A[@]}"
  holds "all API servers have it" has_option --event-ttl=2h
  options event-ttl=2h no-such-option=x
  refuses 7 "an option that breaks one is taken back" 'unknown flag' -- hactl apply --reconfigure "${A[@]}"
  show
  options event-ttl=2h authorization-mode=RBAC
  refuses 7 "and so is one that locks out the kubelets" "proof 'kubelet-login' fails" 'has its earlier settings' -- hactl apply --reconfigure "${A[@]}"
  show
  options event-ttl=2h
  holds "the pods have no other change" same_shape
  holds "diff is empty" hactl diff "${A[@]}"
  must "the cluster is healthy" within $PATIENCE healthy
}

serial() { { op openssl s_client -connect "$(address "$1"):7444" </dev/null || :; } 2>/dev/null | openssl x509 -noout -serial; }
runs() { kubectl version -o json | jq -e ".serverVersion.gitVersion | startswith(\"v$1\")" && kubectl get node w1 | grep "v$1"; }
upgrade() {
  local before
  before=$(serial m2)
  must "a tenant edits every field of kubeadm-config" edit_all_fields
  unnoticed "upgrade goes to $LAB_NEXT" hactl upgrade "v$LAB_NEXT" --install "${A[@]}"
  sed -i '/^kubernetesVersion:/d' "$W/a.yaml"
  holds "the API server and the worker run it" runs "$LAB_NEXT"
  holds "an API server shows a new certificate" lacks "$before" serial m2
  holds "all end with the CA" ends_with_ca a
  holds "the hosts have nothing of the tenant" lacks_edits
  holds "diff is empty" hactl diff "${A[@]}"
}

renew() {
  local before
  before=$(serial m2) && shape >"$W/shape"
  must "a tenant edits every field of kubeadm-config" edit_all_fields
  unnoticed "certs renew --all" hactl certs renew --all "${A[@]}"
  holds "an API server shows a new certificate" lacks "$before" serial m2
  refuses 0 "certs check lists it" apiserver.crt -- hactl certs check "${A[@]}"
  holds "the pods have no other change" same_shape
}

# crash NAME: no API server of that guest starts any more.
crash() {
  management -n "hosted-$1" patch daemonset control-plane --type json -p '[{"op": "add", "path": "/spec/template/spec/containers/0/command/-", "value": "--bad"},
    {"op": "replace", "path": "/spec/template/metadata/labels/hactl~1revision", "value": "bad"}]' && management -n "hosted-$1" delete pods -l app=control-plane
}
hosts_are_untouched() { holds "the management cluster has the same pods and containers" same_as "$W/pods" pods -n kube-system; }
repair() {
  must "no API server starts" crash a
  [ ! -e "$W/pods" ] || hosts_are_untouched
  hosts_not_held_up
  pods -n kube-system >"$W/pods"
  new_key && options event-ttl=3h
  refuses 1 "a repair with another key is refused" 'cannot change encryption-provider-config' -- hactl apply --reconfigure "${A[@]}"
  rm -r "$W/files${KEYS%/*}"
  must "a checkout without the key repairs them" hactl apply --reconfigure "${A[@]}"
  show
  holds "the Secret can be read" has_secret
}

restore() {
  shape >"$W/shape"
  must "an object is written" write early
  must "a tenant edits every field of kubeadm-config" edit_all_fields
  must "etcd snapshot" hactl etcd snapshot "$W/a.db" "${A[@]}"
  must "another object is written" write late
  repair
  hactl etcd snapshot "$W/hosts.db" "${M[@]}" >/dev/null 2>&1
  refuses 5 "the management cluster's snapshot is refused" "is of the management cluster" -- hactl etcd restore --yes-destroy a "$W/hosts.db" "${A[@]}"
  must "etcd restore" hactl etcd restore --yes-destroy a "$W/a.db" "${A[@]}"
  show
  must "the cluster is healthy" within $PATIENCE healthy
  holds "it has only the first object" eval 'kubectl get configmap early && lacks "/late$" kubectl get configmaps -o name'
  holds "the pods have no other change" same_shape
  options event-ttl=2h
  refuses 6 "diff knows the option that is newer than the snapshot" "event-ttl is '3h', not '2h'" -- hactl diff "${A[@]}"
  options event-ttl=3h
  holds "and is empty with it" hactl diff "${A[@]}"
}

alone() {
  pods -n kube-system >"$W/pods"
  upgrade
  renew
  restore
  hosts_are_untouched
}

# The laboratory's kubelets need their settings.
unpack_keys() {
  rm -r "$W/files" && mkdir "$W/files" && tar -xf "$W/last.db.pki.tar" -C "$W/files" --exclude kubeadm.yaml --exclude SHA256SUMS &&
    { tar -xOf "$W/last.db.pki.tar" kubeadm.yaml && echo --- && cat "$LAB_RUN/kubeadm.yaml"; } >"$W/a-kubeadm.yaml"
}
again() {
  shape >"$W/shape"
  must "etcd snapshot" hactl etcd snapshot "$W/last.db" "${A[@]}"
  holds "it has the Secret only encrypted" test "$(grep -c only-for-a "$W/last.db")" = 0
  must "the cluster is reset" hactl reset --yes-destroy a "${A[@]}"
  must "the .pki.tar replaces the operator's files" unpack_keys
  must "apply is killed while the pods start" killed_in hosted-create apply --install "${A[@]}"
  must "the same command makes the cluster" hactl apply --install --wait "${A[@]}"
  show
  must "etcd restore" hactl etcd restore --yes-destroy a "$W/last.db" "${A[@]}"
  must "it is healthy" within $PATIENCE healthy
  holds "the earlier kubeconfig reads the Secret" has_secret
  holds "the new pods are the same as those that a tenant has tried to change" same_shape
  holds "verify passes" within $PATIENCE hactl verify "${A[@]}"
  holds "another apply changes nothing" changes_nothing --install
}

own_etcd() { local n; for n in $(masters | tail -n 2); do lab ssh "$n" pkill "-$1" -f "'[e]tcd .*:2379'"; done; }
quorum() {
  local since
  watch_guest && since=$(now)
  must "two members of the management cluster's etcd hang" own_etcd STOP
  sleep 50
  holds "its API does not serve" eval '! management --request-timeout 5s get namespace default'
  sleep 3
  holds "no request to the hosted API has failed" none_failed "$since" && show
  own_etcd CONT
  must "the management cluster comes back" within $PATIENCE status_is hactl 0 .healthy
  gone_since "$since"
  holds "also then, the hosted API was not gone for more than 5 s" no_more "$gone" 5000
  watch_end
}

restart() {
  lab ssh m3 pkill -STOP -f "'[e]tcd .*:7445'"
  refuses 9 "a host is not restarted while the hosted etcd needs it" 'hosted cluster a needs m1' -- hactl restart m1 --dry-run "${M[@]}"
  lab ssh m3 pkill -CONT -f "'[e]tcd .*:7445'"
  must "that member is back" within $PATIENCE healthy
  unnoticed "restart of another host" hactl restart "$(another "$(holder)")" "${M[@]}"
}

replace() {
  local dead since
  dead=$(holder)
  watch_guest && since=$(now)
  lab kill "$dead"
  holds "$dead holds the VIP and loses power; the hosted cluster takes a write" within 30 write after-cut
  holds "and so does the management cluster" within 30 management label --overwrite namespace default after=cut
  gone_since "$since"
  holds "the hosted API was gone for at most 10 s" no_more "$gone" 10000
  watch_end
  holds "its status ends with 7" status_is a 7 '.etcd.survives == 0'
  lab replace m4
  sed -i "s/^  - {name: m3, .*/&\n  - {name: m4, address: $(address m4)}/" "$W/hactl.yaml"
  must "m4 replaces it" hactl replace --install --dead "$dead" m4 --yes --accept-new-host-keys "${M[@]}"
  show
  sed -i "/name: $dead,/d" "$W/hactl.yaml"
  must "the hosted etcd has three members" within $PATIENCE healthy
  refuses 0 "one is on m4" m4 -- hactl etcd status "${A[@]}"
  holds "verify passes" within $PATIENCE hactl verify "${A[@]}"
}

shrink() {
  local leaving
  leaving=$(holder) && leaving=$(masters | grep -vx "$leaving" | tail -n 1)
  unnoticed "$leaving is removed" hactl remove --yes "$leaving" "${M[@]}"
  sed -i "/name: $leaving,/d" "$W/hactl.yaml"
  holds "the hosted etcd has two members" status_is a 0 '.etcd.voting == 2'
}

has_nothing() { lacks "^hosted-$1_|:744[3-9] " lab ssh m1 "test ! -e /var/lib/hactl/hosted/$1 && ls /var/log/pods && ss -Hltn" &&
  lacks "/hosted-$1\$" management get namespaces -o name && lacks "hosted.hactl/$1" management get nodes --show-labels; }
secure_b() {
  must "b takes a Secret" kubectl create secret generic mine --from-literal a=only-for-a
  sed -i '/^security:/s/false/true/g' "$W/b.yaml"
  must "it gets signed kubelets and encryption" hactl apply --reconfigure --allow-outage "${B[@]}"
  show
  sed -n 's/^ *certificate-authority-data: //p' "$W/admin.conf" | base64 -d >"$W/ca.crt"
  holds "    its CA verifies the kubelet" op curl -sS --cacert "$W/ca.crt" "https://$(address w2):10250/healthz"
  refuses 0 "    a snapshot has the keys" "b.db.pki.tar: the cluster's keys" -- hactl etcd snapshot "$W/b.db" "${B[@]}"
  holds "    and has the Secret only encrypted" test "$(grep -c only-for-a "$W/b.db")" = 0
}
two() {
  fresh --bare 1 2
  must "a management cluster of one node is made" make_management
  describe_guest a 7443 w1
  describe_guest b 7453 w2
  echo 'security: {signKubeletCertificates: false, encryptSecrets: false}' >>"$W/b.yaml"
  must "a is made" hactl apply --install --wait "${A[@]}"
  must "and b, with the same subnets" hactl apply --install --wait "${B[@]}"
  must "kubeconfig gives access to a" use_guest a
  refuses 1 "that is no key to b" 'logged in|credentials|Unauthorized' -- kubectl --server "https://$VIP:7453" --insecure-skip-tls-verify get nodes
  must "and to b" use_guest b
  sed "s/$(address w1)/$(address w2)/" "$W/a.yaml" >"$W/bad.yaml"
  refuses 3 "reset spares the worker of another cluster" "is in another cluster" -- hactl reset --yes-destroy a --config "$W/bad.yaml"
  pods -n hosted-b >"$W/pods"
  unnoticed "a is reset" hactl reset --yes-destroy a "${A[@]}"
  holds "the host has nothing of it" has_nothing a
  holds "b has the same pods and containers" same_as "$W/pods" pods -n hosted-b
  holds "and passes verify" hactl verify "${B[@]}"
  guest_without_addons
  secure_b
  crash b
  holds "its only API server does not start; apply --reconfigure repairs it" hactl apply --reconfigure --allow-outage "${B[@]}"
  holds "    with its Secret" has_secret
  holds "its worker is removed" hactl remove --yes w2 "${B[@]}"
  holds "and joins again" hactl join --install "${B[@]}"
  holds "reset --with-hosted deletes the management cluster" hactl reset --yes-destroy lab --with-hosted "${M[@]}"
  holds "and b's data" lab ssh m1 test ! -e /var/lib/hactl/hosted
}

# same_keys FILE: a host's .pki.tar has what 'etcd snapshot' saves.
same_keys() {
  hactl etcd snapshot "$W/b.db" "${B[@]}" && lab ssh m1 cat "$1.pki.tar" >"$W/last.db.pki.tar" &&
    diff <(tar -xOf "$W/b.db.pki.tar" SHA256SUMS | sort) <(tar -xOf "$W/last.db.pki.tar" SHA256SUMS | sort)
}
api_of_b() { lab ssh m1 "ss -Hltnp 'sport = :7454' | grep -o 'pid=[0-9]*'"; }
# The script counts the internal certificate as due, and looks only at b.
renew_loopback_of_b() {
  lab ssh m1 "sed -E 's/\b60 \* DAY/9999 * DAY/; s/days=60/days=9999/; s/^\trenew_own\$//; s#\"/\*/etcd/member#\"/b/etcd/member#' /etc/hactl/maintenance >/root/due && bash /root/due now"
}
unasked() {
  local name since pid
  must "an earlier release is built" build_last
  fresh --bare 1 1
  echo "maintenance: {renewCertificates: true, snapshots: {every: 1m, keep: 9, copyCommand: 'cp \"\$1\" \"\$2\" /root'}}" >>"$W/hactl.yaml"
  must "a management cluster of one node is made" make_management
  describe_guest a 7443
  sed -i '/^networkPlugin:/d' "$W/a.yaml"
  sed /^maintenance:/d "$W/hactl.yaml" >"$W/old-hosts.yaml" && sed "s#$W/hactl.yaml#$W/old-hosts.yaml#" "$W/a.yaml" >"$W/old.yaml"
  must "that release makes a" last_release apply --wait --config "$W/old.yaml"
  refuses 0 "status names its certificates of a year" "run 'hactl certs renew' once" -- hactl status "${A[@]}"
  holds "the host saves a snapshot of it" within $PATIENCE saved_since a 0
  refuses 0 "the hosts' apply completes its record" "prepared the hosted clusters' snapshots" -- hactl apply --wait "${M[@]}"
  must "certs renew" hactl certs renew --wait "${A[@]}"
  holds "its certificates end with its CA" ends_with_ca a
  refuses 0 "its reset names the snapshots" 'm1 has .* snapshot.*the reset deletes them' -- hactl reset --wait --yes-destroy a "${A[@]}"
  holds "    and they are gone" lab ssh m1 'test ! -e /var/lib/hactl/snapshots/hosted/a && ! ls /var/lib/hactl/maintenance/*.a.*'

  describe_guest b 7453 w1
  echo 'security: {signKubeletCertificates: true, encryptSecrets: true}' >>"$W/b.yaml"
  must "b is made" hactl apply --install --wait "${B[@]}"
  holds "its certificates end with its CA" ends_with_ca b
  holds "verify passes" hactl verify "${B[@]}"
  lab ssh w1 iptables -I INPUT -p tcp --dport 10250 -j REJECT
  refuses 7 "    but not if the host cannot reach the kubelet" 'the API server on the host m1 cannot read logs on w1' -- hactl verify "${B[@]}"
  lab ssh w1 iptables -D INPUT -p tcp --dport 10250 -j REJECT
  holds "    and so does its kubelet's" lab ssh w1 openssl x509 -noout -checkend $((3600 * 86400)) -in /var/lib/kubelet/pki/kubelet.crt
  must "it takes a Secret" eval 'use_guest b && kubectl create secret generic mine --from-literal a=only-for-a'
  refuses 1 "the kubeconfig of --admin lasts only a year" 'will expire' -- openssl x509 -noout -checkend $((366 * 86400)) -in "$W/client.pem"
  since=$(date +%s)
  must "the host saves a snapshot by itself" within $PATIENCE saved_since b "$since"
  name=$(saved_since b "$since")
  holds "    with the keys that etcd snapshot saves" same_keys "$(saved_since b "$since" file)"
  holds "    and copies it" within 30 lab ssh m1 "ls /root/lab-hosted-b-m1-${name#*:}*.db.pki.tar"
  holds "etcd verify takes $name" with_etcd hactl etcd verify "$name" "${B[@]}"
  must "the Secret is deleted" kubectl delete secret mine
  must "etcd restore takes $name" hactl etcd restore --wait --yes-destroy b "$name" "${B[@]}"
  holds "the Secret is back" has_secret
  pid=$(api_of_b)
  refuses 0 "the host restarts the API server for its internal certificate" 'did: restarted the API server of b' -- renew_loopback_of_b
  holds "    another one serves" lacks "$pid" api_of_b
  holds "status has the snapshot, and no risk about it" within $PATIENCE status_is b 0 '.lastSnapshot and all(.findings[].code; test("certificate|hosted-(maint|snap)") | not)'

  must "the management cluster loses b" management delete namespace hosted-b
  refuses 0 "its reset keeps the snapshots" 'they stay for a restore' -- hactl reset --wait --yes-destroy b "${B[@]}"
  mkdir -p "$W/files" && tar -xf "$W/last.db.pki.tar" -C "$W/files" --exclude kubeadm.yaml --exclude SHA256SUMS
  sed -i "s#^  config: .*#&\n  files: $W/files#" "$W/b.yaml"
  must "the host's .pki.tar makes it again" hactl apply --install --wait "${B[@]}"
  must "etcd restore takes $name" hactl etcd restore --wait --yes-destroy b "$name" "${B[@]}"
  holds "the earlier kubeconfig reads the Secret" has_secret
  holds "the certificates end with the earlier CA" ends_with_ca b
}

[ $# != 0 ] || set -- look settings alone again quorum restart replace move shrink two unasked
[[ $1 = @(two|unasked) ]] || create
for stage; do
  case $stage in
    look) look ;; settings) settings ;; alone) alone ;; quorum) quorum ;; restart) restart ;; replace) replace ;;
    upgrade) upgrade ;; renew) renew ;; restore) restore ;; again) again ;; shrink) shrink ;; two) two ;;
    unasked) unasked ;; repair) repair ;; move) hosts_move ;;
    *) fail "'$stage' is a stage of this scenario" ;;
  esac
done
