# shellcheck shell=bash disable=SC2154
# Hosted clusters on bare hosts; sourced after lib.sh. kubectl talks to the guest that use_guest has named last.

management() { op kubectl --kubeconfig "$W/management.conf" "$@"; }

# make_management: of all control-plane hosts, with the later release if there are two.
make_management() {
  cp "$W/hactl.yaml" "$W/all.yaml"
  sed -i "/^workers:/d; /name: w[0-9]/d; s/^kubernetesVersion:.*/kubernetesVersion: v${LAB_NEXT:-$K8S}/" "$W/hactl.yaml"
  hactl apply --install --wait --config "$W/hactl.yaml" && hactl kubeconfig --out "$W/management.conf" --config "$W/hactl.yaml" && tag_etcd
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
  {
    sed -E "/^(controlPlane|workers|vip|schedulable):|name: [mw][0-9]/d; s/^name:.*/name: $1/; s/:6443$/:$2/
      s#^podSubnet:.*#podSubnet: 10.245.0.0/16#; s#config: .*/kubeadm.yaml#config: $W/$1-kubeadm.yaml#" "$W/all.yaml"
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
watch_guest() { VIP_PORT=$guest_port NODE_PORT=$((guest_port + 1)) watch; }

# replica_mib HOST NAME: the proportional memory of all the guest's processes there.
replica_mib() {
  management -n "hosted-$2" get pods --field-selector "spec.nodeName=$1" -o json | jq -r '.items[].metadata.uid | ., gsub("-"; "_")' |
    lab ssh "$1" 'grep -lFf - /proc/[0-9]*/cgroup | sed s/cgroup/smaps_rollup/ | xargs cat' | awk '$1 == "Pss:" { kib += $2 } END { if (kib) print int(kib / 1024) }'
}
