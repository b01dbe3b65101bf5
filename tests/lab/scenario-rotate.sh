#!/bin/bash
# A cluster gets new keys under its clients, and lives on. Name stages to run only those. 'three' makes the cluster for the
# stages up to 'restore', and 'one' for those up to 'expired'.
upgrades=yes
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

YES=(--yes-destroy lab)
PKI=/etc/kubernetes/pki
export KUBECONFIG=$W/admin.conf   # the operator's own, which hactl renews

rotate() { hactl keys rotate "$@" "${YES[@]}" "${C[@]}"; }
keys_are() { hactl keys status -o json "${C[@]}" | jq -ec "del(.keys), ($1)"; }
with() { op kubectl --kubeconfig "$W/$1" "${@:2}"; }
status_of() { op curl -s -m 20 -o /dev/null -w '%{http_code}' --cacert "$W/old-ca.crt" "$@"; }

# A pod on w1 that keeps its first CA, and reads its token every 30 s. It borrows the node's programs.
start_reader() {
  local image dir mounts='' volumes=''
  image=$(kubectl -n kube-system get deployment coredns -o 'jsonpath={.spec.template.spec.containers[0].image}')
  for dir in usr lib lib64 mnt; do mounts+="{name: $dir, mountPath: /$dir}," volumes+="{name: $dir, hostPath: {path: /$dir}},"; done
  kubectl apply -f - <<K && within 120 lab ssh w1 grep -q 200 /mnt/answers
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: reader}
spec:
  selector: {matchLabels: {app: reader}}
  template:
    metadata: {labels: {app: reader}}
    spec:
      nodeSelector: {kubernetes.io/hostname: w1}
      volumes: [$volumes]
      containers:
        - name: reader
          image: $image
          workingDir: /var/run/secrets/kubernetes.io/serviceaccount
          volumeMounts: [$mounts]
          command:
            - /usr/bin/bash
            - -c
            - |
              PATH=/usr/bin
              cp -n ca.crt /mnt
              while :; do
                ((SECONDS < next)) || { read -r token <token; next=\$((SECONDS + 30)); }
                curl -s -m 3 -o /dev/null -w '%{exitcode} %{http_code}\n' --cacert /mnt/ca.crt -H "Authorization: Bearer \$token" \\
                  "https://\$KUBERNETES_SERVICE_HOST/api" >>/mnt/answers
                sleep 1
              done
K
}
# The Service also leads to API servers that restart, so only a refused certificate or token counts.
# shellcheck disable=SC2016 # on the node
reader_works() {
  lab ssh w1 'sort /mnt/answers | uniq -c; ! grep -qE "^60 | 401" /mnt/answers; was=$?; : >/mnt/answers; exit $was' &&
    within 150 lab ssh w1 grep -q 200 /mnt/answers
}
containers() { kubectl get pods -A -l 'tier!=control-plane' -o json | jq -e '[.items[].status.containerStatuses[]?.containerID] | sort | select(length > 0)'; }

# All that an intruder takes or makes.
steal() {
  lab ssh m1 cat /etc/kubernetes/admin.conf >"$W/old.conf" && lab ssh m1 cat $PKI/ca.crt >"$W/old-ca.crt" &&
    sed -n 's/^ *client-.*-data: //p' "$W/old.conf" | while read -r line; do base64 -d <<<"$line"; done >"$W/old.pem" &&
    kubectl create token default --duration 10h | sed 's/^/Authorization: Bearer /' >"$W/old-token" &&
    lab ssh m1 kubeadm token create --ttl 0 >/dev/null && kubectl apply -f - <<K &&
{"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/service-account-token",
 "metadata": {"name": "robot", "annotations": {"kubernetes.io/service-account.name": "default"}}}
K
    kubectl create secret generic ci --from-file config="$W/old.conf" --dry-run=client -o yaml | kubectl apply --server-side -f -
}
# old_logins_get STATUS: from each API server, for a client with only the old CA.
old_logins_get() {
  local n url
  for n in $(masters); do
    url=https://$(address "$n"):6443/api
    echo "$n: $(status_of --cert "$W/old.pem" "$url") $(status_of -H "@$W/old-token" "$url")" | tee /dev/stderr | grep -q ": $1 $1" || return
  done
}
stored_token_works() {
  kubectl get secret robot -o 'jsonpath={.data.token}' | base64 -d | sed 's/^/Authorization: Bearer /' >"$W/token" &&
    [ "$(status_of -H "@$W/token" "https://$VIP:6443/api")" = 200 ]
}
has_no_old_ca() { kubectl get configmaps -A -o json >"$W/maps" && ! grep -cF "$(tail -n 3 "$W/old-ca.crt" | head -n 1)" "$W/maps"; }
all_is_dead() {
  holds "    the old admin.conf and an old token get 401" old_logins_get 401
  holds "    also from a kubelet" test "$(status_of --cert "$W/old.pem" "https://$(address w1):10250/healthz")" = 401
  holds "    no ConfigMap has the old CA" within 60 has_no_old_ca
  holds "    no bootstrap token is left" prints_nothing lab ssh m1 kubeadm token list --kubeconfig /etc/kubernetes/admin.conf
  holds "    the token in a Secret is new" within 60 stored_token_works
}
all_works() {
  holds "    the pod with the first CA was never refused" reader_works && show
  holds "    verify passes" within 120 hactl verify "${C[@]}"
  holds "    status is healthy" within 60 hactl status "${C[@]}"
  holds "    diff is empty" hactl diff "${C[@]}"
}

start_client() {
  exec_op python3 "$TOP/tests/lab/kubeconfig-client.py" "$KUBECONFIG" >"$W/probes-client" 2>&1 &
  prober=$!
}
had_no_error() { watch_end; grep -c '^ok' "$W/probes-client" && ! grep -v '^ok' "$W/probes-client"; }

create() {   # create SECURITY MASTERS
  fresh "$2" 1
  echo "security: {$1}" >>"$W/hactl.yaml"
  must "a cluster is made" hactl apply "${C[@]}"
  must "clients use it" admin
  must "a pod reads its CA once" start_reader
}

# ---- three control-plane nodes

timed() {
  local begun restart since
  start_client
  watch_holders && begun=$SECONDS
  must "restart --all" hactl restart --all "${C[@]}"
  restart=$((SECONDS - begun))
  since=$(now) begun=$SECONDS
  must "keys rotate ca" rotate ca
  show
  echo "      timed: $((SECONDS - begun)) s, against $restart s"
  holds "    the VIP has moved only when hactl handed it over" test "$(moves_since "$since")" = $((2 * $(grep -c 'handed over the VIP' "$W/said")))
  watch_holders_end
  holds "    no request has failed" had_no_error && show
  all_works
}

# killed_in STAGE SECONDS: so long after its first node.
killed_in() { LATER=$2 killed_when "sed -n '/^stage .$1/,\$p' $W/killed | grep 'changed the keys'" keys rotate all --wait "${YES[@]}" "${C[@]}"; }
leak() {
  local stage watch
  must "admin.conf leaks" steal
  holds "    it works, and so does a token" old_logins_get 200
  containers >"$W/containers"
  start_client
  for stage in trust:20 sign:1 drop:10; do
    must "keys rotate all is killed in the stage ${stage%:*}" killed_in "${stage%:*}" "${stage#*:}"
    holds "    keys status has that stage" keys_are ".rotation.stage == \"${stage%:*}\""
  done
  exec_op curl -sN --cacert "$W/old-ca.crt" --cert "$W/old.pem" "https://$VIP:6443/api/v1/namespaces?watch=1" >"$W/watch" &
  watch=$!
  holds "    the intruder opens a watch" within 20 grep -q ADDED "$W/watch"
  refuses 1 "    it is too late for --undo" 'begun to drop' -- rotate all --undo --wait
  must "the same command finishes it" rotate all --wait
  show
  holds "    it names a copy of the old CA" grep 'Secret default/ci has a copy' "$W/said"
  holds "    no request has failed" had_no_error && show
  holds "    the watch has ended" test ! -e /proc/$watch
  holds "    no pod has restarted" same_as "$W/containers" containers
  holds "    keys status has a new key for Secrets, and the pod" keys_are \
    '.rotation == null and .oldTokens == [] and any(.podsWithOldCA[]; test("reader")) and any(.keys[]; .state == "retired")'
  hactl keys status "${C[@]}"
  holds "    no log has a key" eval "! grep -rlE --include '*.log' 'PRIVATE KEY-|UFJJVkFURSBLRVk|BSSVZBVEUgS0VZ' $W/home $W/killed.log"
  all_is_dead
  all_works
  holds "    verify --security passes" hactl verify --security "${C[@]}"
}

restore() {
  local saved
  saved=$(saved_before rotation "${C[@]}")
  must "the cluster is upgraded" hactl upgrade "v$LAB_NEXT" --binaries "$cache/$LAB_NEXT/bin" "${C[@]}"
  must "the snapshot from before the rotation is restored" hactl etcd restore --yes-destroy lab "$saved" "${C[@]}"
  show
  must "the other nodes join again" hactl apply "${C[@]}"
  all_is_dead
}

# ---- one control-plane node

shared() { lab ssh m1 "cd $PKI && sha256sum *ca.* sa.* etcd/ca.* ../manifests/*" && lab ssh w1 "ls -A $PKI && cat $PKI/ca.crt"; }
refuse() {
  fingerprint >"$W/before"
  refuses 2 "a rotation needs consent" yes-destroy -- hactl keys rotate all "${C[@]}"
  refuses 9 "and --allow-outage" allow-outage -- hactl keys rotate all --yes-destroy lab "${C[@]}"
  sed '/^workers:/d; /name: w1/d' "$W/hactl.yaml" >"$W/less.yaml"
  refuses 3 "and each node in hactl.yaml" 'w1 is not in' -- hactl keys rotate all "${YES[@]}" --config "$W/less.yaml"
  lab ssh w1 systemctl stop ssh \; systemd-run -q --on-active=10 --timer-property=AccuracySec=1 systemctl start ssh
  refuses 4 "and up" w1 -- rotate all --timeout 8
  within 60 lab ssh w1 true
  refuses 6 "a dry run shows the stages and the copies" 'would change ca.crt' "then stage 'drop'" default/ci -- rotate all --dry-run && show
  holds "none of these has changed a node" diff "$W/before" <(fingerprint)
}

undo() {
  local stage command
  shared >"$W/shared"
  for stage in trust sign; do
    must "a rotation pauses after the stage $stage" rotate all --pause-after $stage
    show
    refuses 0 "    status has the stage" "stage '$stage'" -- hactl status "${C[@]}"
    for command in 'certs renew --all' "upgrade v$LAB_NEXT" 'apply --reconfigure' 'keys rotate ca --dry-run'; do
      # shellcheck disable=SC2086 # words
      refuses 1 "    $command refuses" "finish it with 'hactl keys rotate all'" -- hactl $command "${C[@]}"
    done
    holds "    diff is empty" hactl diff "${C[@]}"
    holds "    a user gets a kubeconfig" hactl kubeconfig --out "$W/$stage.conf" "${C[@]}"
    holds "    it works" with $stage.conf get nodes
    must "--undo" rotate all --undo
    show
    holds "    the nodes have their earlier keys and manifests" same_as "$W/shared" shared
    holds "    the old logins work" old_logins_get 200
  done
  refuses 1 "    the kubeconfig of the rotation does not" 'logged in|credentials' -- with sign.conf get nodes
  all_works
}

tokens() {
  lab ssh w1 'cat >/etc/cni/net.d/plugin-kubeconfig' <"$W/old-token"
  refuses 7 "a network plugin with an old token holds up the rotation" 'plugin-kubeconfig on w1' -- rotate all
  holds "    keys status lists it, and the token in a Secret" keys_are '.rotation.stage == "sign" and
    (.oldTokens | length == 2 and (first | test("plugin-kubeconfig on w1")) and last == "the Secret default/robot")'
  must "--now finishes it" rotate all --now
  show
  all_is_dead
  lab ssh w1 'sleep 15; : >/mnt/answers'
}

ca_has() { lab ssh w1 "openssl x509 -in $PKI/ca.crt -noout $1"; }
ca_is_extended() { lacks "$1" ca_has -enddate && [ -n "$2" ] && [ "$(ca_has -pubkey)" = "$2" ]; }
extend() {
  local end key
  end=$(ca_has -enddate) key=$(ca_has -pubkey) && cp "$KUBECONFIG" "$W/earlier.conf"
  must "certs renew --all --ca" hactl certs renew --all --ca --allow-outage "${C[@]}"
  show
  holds "    the CA ends later, and has the same key" ca_is_extended "$end" "$key"
  holds "    an earlier kubeconfig works" with earlier.conf get nodes
  all_works
}

expired() {
  local n
  # shellcheck disable=SC2016 # on the node
  lab ssh m1 "cd $PKI"' && for ca in ca etcd/ca; do openssl x509 -in $ca.crt -signkey $ca.key -days 0 -out new && mv new $ca.crt; done
    sed -i "s/\(authority-data: \).*/\1$(base64 -w 0 ca.crt)/" ../*.conf'
  for n in m1 w1; do lab kill $n && lab boot $n; done
  must "the CAs have expired; certs renew --ca brings the cluster back" hactl certs renew --ca "${C[@]}"
  show
  holds "    verify passes" within 180 hactl verify "${C[@]}"
  holds "    no certificate is due" hactl certs check "${C[@]}"
}

# ---- a management cluster

guest() {
  # shellcheck source=/dev/null
  . "$TOP/tests/lab/hosted.sh"
  YES=(--yes-destroy lab)
  fresh --bare 3
  must "a management cluster is made" make_management
  describe_guest a 7443 && sed -Ei '/^(kubernetesVersion|networkPlugin):/d' "$W/a.yaml"
  must "it hosts a cluster" hactl apply --config "$W/a.yaml"
  must "clients use that" use_guest a
  pods -n hosted-a >"$W/pods"
  start_client
  KUBECONFIG=$W/management.conf must "the hosts get new keys" rotate all
  show
  holds "    no request to the hosted cluster has failed" had_no_error && show
  holds "    it has the same pods" same_as "$W/pods" pods -n hosted-a
  holds "    and no difference" hactl diff --config "$W/a.yaml"
}

[ $# != 0 ] || set -- three timed leak restore one refuse undo tokens extend expired guest
for stage; do
  case $stage in
    three) create 'profile: cis-1.12' 3 ;; timed) timed ;; leak) leak ;; restore) restore ;;
    one) create 'signKubeletCertificates: true' 1 && must "admin.conf leaks" steal && YES+=(--allow-outage) ;;
    refuse) refuse ;; undo) undo ;; tokens) tokens ;; extend) extend ;; expired) expired ;; guest) guest ;;
    *) fail "'$stage' is a stage of this scenario" ;;
  esac
done
