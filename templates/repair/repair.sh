# shellcheck shell=sh disable=SC2154
# The cures that work on one node. Each can be repeated.
# In: how (a function below), with (its arguments, one on each line), text (a file for it), and those of node_script().
set -eu
umask 077
stamp=$(date -u +%Y%m%dT%H%M%SZ)
aside=/var/lib/hactl/repaired/$stamp manifests=/etc/kubernetes/manifests flags=/var/lib/kubelet/kubeadm-flags.env
fail() { echo "$*" >&2 && exit 1; }

# keep FILE...: before a change.
keep() { for f; do [ ! -f "$f" ] || [ -e "$aside$f" ] || { mkdir -p "$aside${f%/*}" && cp -p "$f" "$aside$f" && sync -d "$aside$f"; }; done; }
discard() { keep "$@" && rm -f "$@"; }
# edit FILE EXPRESSION
edit() { keep "$1" && sed -E "$2" "$1" | file_stage "$1" && file_commit "$1"; }
write() { keep "$1" && mkdir -p "${1%/*}" && printf %s "$text" | file_stage "$1" && file_commit "$1"; }
kubeadm_init() { printf %s "$text" | kubeadm init phase "$@" --config /dev/stdin; }

# ---- services

allow() {
  systemctl -q unmask "$1"
  systemctl -q unmask --runtime "$1"
  systemctl reset-failed "$1" 2>/dev/null || :
}
start() { for unit; do allow "$unit" && systemctl -q enable --now "$unit" 9>&- || exit; done; }
restart_keepalived() { systemctl restart keepalived 9>&-; }

# wake [POD...]: ends these, and lets the kubelet start all static pods at once.
wake() {
  for name; do pod_end KILL "$name" || :; done
  allow kubelet
  start_etcd_alone || restart_kubelet
}

# Their containers keep running, unlike Docker's.
restart_node() {
  for unit in containerd crio; do
    if ! systemctl -q is-active $unit || systemctl -q is-active docker; then continue; fi
    if [ $unit = containerd ]; then containerd config dump; else crio config; fi >/dev/null
    systemctl restart $unit 9>&-
  done
  wake
}

free_addresses() { leaked_leases | while read -r lease; do rm -f "$lease"; done; }

# ---- the kubelet

drop_flag() {
  ends="\\\\\"'[:space:]"
  word="[^$ends]+" quoted="\\\\?[\"'][^$ends]+\\\\?[\"']"
  for f in $flags /etc/default/kubelet /etc/sysconfig/kubelet /etc/systemd/system/kubelet.service.d/*.conf; do
    ! grep -Eqs -e "--$1([=$ends]|\$)" "$f" || edit "$f" "s/--$1(=($word|$quoted)?|[[:blank:]]+[^-\$$ends]($word)?)?([$ends]|\$)/\\4/g"
  done
  systemctl daemon-reload
}
remove_flag() { drop_flag "$1" && wake; }
set_flag() {
  drop_flag "$1"
  grep -qs '^KUBELET_KUBEADM_ARGS=' $flags || printf '\nKUBELET_KUBEADM_ARGS=""\n' >>$flags
	edit $flags "s#^KUBELET_KUBEADM_ARGS=[\"']?#&--$1=$2 #"
  wake
}
drop_checkpoint() { discard "$kubelet_root/$1" && wake; }

write_unit() {
  text="# Written by hactl.
[Service]
Environment=\"KUBELET_CONFIG_ARGS=--config=$kubelet_file\"
EnvironmentFile=-$flags
EnvironmentFile=-/etc/default/kubelet
EnvironmentFile=-/etc/sysconfig/kubelet
ExecStart=
ExecStart=$(command -v kubelet) --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf \
\$KUBELET_CONFIG_ARGS \$KUBELET_KUBEADM_ARGS \$KUBELET_EXTRA_ARGS
"
  write /etc/systemd/system/kubelet.service.d/10-kubeadm.conf
  systemctl daemon-reload
  wake
}

# write_login SERVER: without a certificate that fits, the next step issues one.
write_login() {
  current=$kubelet_pki/kubelet-client-current.pem
  text="apiVersion: v1
kind: Config
clusters:
- cluster:
    certificate-authority-data: $(base64 -w 0 "$pki/ca.crt")
    server: https://$1
  name: default-cluster
contexts:
- context:
    cluster: default-cluster
    user: default-auth
  name: default-context
current-context: default-context
users:
- name: default-auth
  user:
    client-certificate: $current
    client-key: $current
"
  openssl verify -partial_chain -CAfile "$pki/ca.crt" "$current" >/dev/null 2>&1 || discard "$current"
  write /etc/kubernetes/kubelet.conf
}

# fetch_settings [PATCHES]: kubeadm needs a file to back up.
fetch_settings() {
  keep "$kubelet_file"
  touch "$kubelet_file"
  if [ -d "${1:-}" ]; then set -- --patches "$1"; else set --; fi
  timeout 100 kubeadm upgrade node phase kubelet-config "$@"
}
make_settings() { keep "$kubelet_file" $flags && kubeadm_init kubelet-start; }

# ---- the control plane

# sign KIND NAME: a phase of kubeadm, which creates only what is missing.
sign() {
  case $1-$2 in
    kubeconfig-*) files=/etc/kubernetes/$2.conf ;;
    certs-etcd-*) files="$etcd_pki/${2#etcd-}.crt $etcd_pki/${2#etcd-}.key" ;;
    *) files="$pki/$2.crt $pki/$2.key" ;;
  esac
  # shellcheck disable=SC2086 # a list
  discard $files
  if ! kubeadm_init "$1" "$2" || [ ! -s "${files% *}" ]; then
    for f in $files; do [ ! -e "$aside$f" ] || file_replace "$aside$f" "$f"; done
    fail "kubeadm cannot create ${files% *}"
  fi
  add_bridge "$pki/apiserver.crt"
}

make_manifest() {
  keep "$manifests/$1.yaml"
  if [ "$1" = etcd ]; then kubeadm_init etcd local; else kubeadm_init control-plane "${1#kube-}"; fi
}
make_addon() { kubeadm_init addon "$1"; }

# The manifest comes first: with the earlier one, an etcd without data might start a new cluster.
start_member() {
  old=/var/lib/hactl/etcd-$stamp
  trap 'systemctl start kubelet 9>&-' EXIT
  systemctl stop kubelet
  pod_end KILL kube-apiserver
  pod_end KILL etcd
  write $manifests/etcd.yaml
  if [ -d "$etcd_dir/member" ]; then
    mkdir "$old"
    cp -al "$etcd_dir/member" "$old" 2>/dev/null || { rm -rf "$old/member" && cp -a "$etcd_dir/member" "$old"; }
    sync -f "$old"
    rm -rf "$etcd_dir/member"
  fi
  wake
}

set -f
IFS='
'
# shellcheck disable=SC2086 # one on each line
set -- $with
set +f
unset IFS
"$how" "$@"
