# shellcheck shell=bash
# An etcd that kubeadm does not manage: the service external-etcd, with its data in /var/lib/etcd. Sourced after lib.sh.

external_etcd_sign() {   # external_etcd_sign NAME [ADDRESS]
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 -subj "/CN=$1" \
    -CA "$W/etcd/ca.crt" -CAkey "$W/etcd/ca.key" -keyout "$W/etcd/$1.key" -out "$W/etcd/$1.crt" \
    -addext basicConstraints=CA:false -addext extendedKeyUsage=serverAuth,clientAuth ${2:+-addext "subjectAltName=IP:$2,IP:127.0.0.1"}
}

external_etcd_unit() {   # external_etcd_unit NODE ADDRESS CLUSTER
  cat <<C
[Service]
ExecStart=/usr/bin/etcd --name etcd-$1 --data-dir /var/lib/etcd --initial-cluster $3 \\
  --listen-client-urls https://$2:2379,https://127.0.0.1:2379 --advertise-client-urls https://$2:2379 \\
  --listen-peer-urls https://$2:2380 --initial-advertise-peer-urls https://$2:2380 \\
  --client-cert-auth --trusted-ca-file /etc/etcd/ca.crt --cert-file /etc/etcd/$1.crt --key-file /etc/etcd/$1.key \\
  --peer-client-cert-auth --peer-trusted-ca-file /etc/etcd/ca.crt --peer-cert-file /etc/etcd/$1.crt --peer-key-file /etc/etcd/$1.key
Restart=always
RestartSec=1
[Install]
WantedBy=multi-user.target
C
}

external_etcd_member() {   # external_etcd_member NODE CLUSTER
  local program
  for program in etcd etcdctl; do
    lab ssh "$1" test -x /usr/bin/$program || lab ssh "$1" install /dev/stdin /usr/bin/$program <"$(lab image)/usr/bin/$program" || return
  done
  external_etcd_sign "$1" "$(address "$1")" &&
    tar -cC "$W/etcd" ca.crt "$1.crt" "$1.key" | lab ssh "$1" 'mkdir -p /etc/etcd && tar -xC /etc/etcd' &&
    external_etcd_unit "$1" "$(address "$1")" "$2" |
    lab ssh "$1" 'cat >/etc/systemd/system/external-etcd.service && systemctl -q enable --now external-etcd'
}

# external_etcdctl NODE ARGUMENT...: asks the member on that node.
external_etcdctl() {
  lab ssh "$1" "ETCDCTL_API=3 etcdctl --endpoints=https://127.0.0.1:2379 --cacert=/etc/etcd/ca.crt --cert=/etc/etcd/$1.crt --key=/etc/etcd/$1.key ${*:2}"
}

# external_etcd NODE...: starts a member on each, and puts the API server's files on m1, where kubeadm's guide has them.
external_etcd() {
  local n cluster='' pki=/etc/kubernetes/pki
  mkdir -p "$W/etcd"
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj /CN=external-etcd-ca \
    -addext basicConstraints=critical,CA:true -keyout "$W/etcd/ca.key" -out "$W/etcd/ca.crt" || return
  external_etcd_sign apiserver-etcd-client || return
  for n; do cluster+=${cluster:+,}etcd-$n=https://$(address "$n"):2380; done
  for n; do external_etcd_member "$n" "$cluster" || return; done
  for n; do echo "https://$(address "$n"):2379"; done >"$W/etcd/endpoints"
  tar -cC "$W/etcd" ca.crt apiserver-etcd-client.{crt,key} | lab ssh m1 "mkdir -p $pki/etcd && tar -xC $pki && mv $pki/ca.crt $pki/etcd/" &&
    within 60 external_etcdctl "$1" endpoint health --cluster
}

# external_etcd_config: prints the field etcd of a ClusterConfiguration, after external_etcd.
external_etcd_config() {
  cat <<C
etcd:
  external:
    endpoints:
$(sed 's/^/      - /' "$W/etcd/endpoints")
    caFile: /etc/kubernetes/pki/etcd/ca.crt
    certFile: /etc/kubernetes/pki/apiserver-etcd-client.crt
    keyFile: /etc/kubernetes/pki/apiserver-etcd-client.key
C
}
