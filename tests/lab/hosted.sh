# shellcheck shell=bash disable=SC2034,SC2154
# Hosted clusters on bare hosts; sourced after lib.sh. kubectl talks to the guest that use_guest has named last.

M=(--config "$W/hactl.yaml") A=(--config "$W/a.yaml") B=(--config "$W/b.yaml")
PATIENCE=240

management() { op kubectl --kubeconfig "$W/management.conf" "$@"; }

# describe_management [RELEASE]: of all control-plane hosts; by default with the later release, if there are two.
describe_management() {
  cp "$W/hactl.yaml" "$W/all.yaml"
  sed -i "/^workers:/d; /name: w[0-9]/d; s/^kubernetesVersion:.*/kubernetesVersion: v${1:-${LAB_NEXT:-$K8S}}/" "$W/hactl.yaml"
}
make_management() {
  describe_management "$@"
  hactl apply --install --wait "${M[@]}" && hactl kubeconfig --out "$W/management.conf" "${M[@]}" && tag_etcd
}

# The later kubeadm gives the earlier release another patch release of etcd than the mirror has.
tag_etcd() {
  local n has wanted
  has=$(grep /etcd: "$cache/$K8S/references")
  wanted=$(lab ssh m1 kubeadm config images list --kubernetes-version "v$K8S" | grep /etcd:)
  for n in $(masters); do
    [ "$has" = "$wanted" ] || lab ssh "$n" "ctr -n k8s.io images pull --hosts-dir /etc/containerd/certs.d $has >/dev/null && ctr -n k8s.io images tag $has $wanted" || return
  done
}

# guest_file NAME FIELDS: writes its kubeadm file, with these fields of the ClusterConfiguration.
guest_file() {
  { printf 'apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n%s\n---\n' "$2"; cat "$LAB_RUN/kubeadm.yaml"; } >"$W/$1-kubeadm.yaml"
}

# describe_guest NAME PORT [WORKER]: writes $W/NAME.yaml.
describe_guest() {
  guest_file "$1" ''
  sed 's/"hairpinMode":true/&,"ipMasq":true/' "$TOP/tests/lab/plugin.yaml" >"$W/plugin.yaml"   # the hosts have no route to its pods
  {
    sed -E "/^(controlPlane|workers|vip|schedulable|maintenance):|name: [mw][0-9]/d; s/^name:.*/name: $1/; s/:6443$/:$2/
      s#^podSubnet:.*#podSubnet: 10.245.0.0/16#; s#config: .*/kubeadm.yaml#config: $W/$1-kubeadm.yaml#
      s#$LAB_RUN/plugin.yaml#$W/plugin.yaml#" "$W/all.yaml"
    echo "hostedBy: {config: $W/hactl.yaml, balancerImage: 'images.lab/haproxy:1'}"
    [ $# = 2 ] || echo "workers: [{name: $3, address: $(address "$3")}]"
  } >"$W/$1.yaml"
}

# use_guest NAME: as `admin` does for other clusters.
use_guest() {
  local field
  rm -f "$W/admin.conf"
  hactl kubeconfig --admin --out "$W/admin.conf" --config "$W/$1.yaml" || return
  guest_port=$(sed -n 's/^endpoint:.*://p' "$W/$1.yaml")
  for field in client-certificate client-key; do sed -n "s/^ *$field-data: //p" "$W/admin.conf" | base64 -d; done >"$W/client.pem"
  for field in {0..19}; do printf -- '---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: probe-%d}\n' "$field"; done | kubectl create -f -
}
# Six control planes leave two slow cores no time for 45 connections a second.
export PROBE_EVERY=0.2
watch_guest() { VIP_PORT=$guest_port NODE_PORT=$((guest_port + 1)) watch; }

# status_is NAME EXIT CONDITION: of jq, on the JSON.
status_is() {
  local status=0
  hactl status -o json --config "$W/$1.yaml" >"$W/status.json" || status=$?
  jq -c '{exitStatus, problems, etcd, hosted}' "$W/status.json"
  [ $status = "$2" ] && jq -e "$3" "$W/status.json"
}
healthy() { status_is a 0 '.etcd.voting == 3 and .etcd.survives == 1 and [.nodes[].ready] == [true]'; }
pods() { management "$@" get pods -o json | jq -ec '[.items[] | [.metadata.uid, .status.containerStatuses[]?.containerID]] | sort | select(length > 0)'; }
write() { printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\n' "$1" | kubectl --request-timeout 3s apply -f -; }
none_failed() { gone_since "$1" && [ "${lost%%/*}" = 0 ] && [ "${unwritten%%/*}" = 0 ]; }
# unnoticed SENTENCE CMD...: as must, and no client of the hosted cluster notices.
unnoticed() {
  local since
  watch_guest && since=$(now)
  must "$@"
  show
  holds "    no request has failed, of 5 a second with ${PROBE_LIMIT:-2} s each" none_failed "$since" && show
  watch_end
}

# ends_with_ca NAME: each certificate of its control plane, within an hour.
ends_with_ca() {
  hactl certs check -o json --config "$W/$1.yaml" | jq -e '.nodes[0].certificates | debug | (.[] | select(.name == "ca.crt").expires | fromdate) as $ca |
    length > 12 and all(.expires | fromdate - $ca | fabs < 3600)'
}
# saved_since NAME TIME [FIELD]: prints the newest snapshot that a host has saved after that time.
saved_since() { hactl etcd snapshots -o json --config "$W/$1.yaml" | jq -er "[.snapshots[] | select((.time | fromdate) > $2)][-1].${3:-name}"; }

# killed_in STEP COMMAND...: 5 s after that step has begun.
killed_in() { LATER=5 killed_when "grep \"'$1' started\" $W/killed.log" "${@:2}"; }

# replica_mib HOST NAME: the proportional memory of all the guest's processes there.
replica_mib() {
  management -n "hosted-$2" get pods --field-selector "spec.nodeName=$1" -o json | jq -r '.items[].metadata.uid | ., gsub("-"; "_")' |
    lab ssh "$1" 'grep -lFf - /proc/[0-9]*/cgroup | sed s/cgroup/smaps_rollup/ | xargs cat' | awk '$1 == "Pss:" { kib += $2 } END { if (kib) print int(kib / 1024) }'
}

KEYS=/etc/kubernetes/keys/encryption.yaml
# options [NAME=VALUE...]: writes the guest's kubeadm file, with encryption and these options of the API server.
options() {
  local option list=''
  for option; do list+=", {name: ${option%%=*}, value: '${option#*=}'}"; done
  guest_file a "apiServer:
  extraArgs: [{name: encryption-provider-config, value: $KEYS}$list]
  extraVolumes: [{name: keys, hostPath: ${KEYS%/*}, mountPath: ${KEYS%/*}, readOnly: true}]"
}
# new_key: for encryption, in kubeadm.files.
new_key() {
  mkdir -p "$W/files${KEYS%/*}" && echo 'kubeadm.files needs a file' >"$W/files/etc/kubernetes/notes"
  cat >"$W/files$KEYS" <<K
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources: [{resources: [secrets], providers: [{aescbc: {keys: [{name: a, secret: '$(openssl rand -base64 32)'}]}}, {identity: {}}]}]
K
}
