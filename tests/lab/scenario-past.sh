#!/bin/bash
# A cluster with a past: made by an earlier hactl, edited by hand, and with workloads of its own.
#   scenario-past.sh [CASE...]   only these of the functions at the end
upgrades=yes
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=whole.sh
. "$TOP/tests/lab/whole.sh"
# shellcheck source-path=SCRIPTDIR source=past-pods.sh
. "$TOP/tests/lab/past-pods.sh"
# shellcheck source-path=SCRIPTDIR source=past-etcd.sh
. "$TOP/tests/lab/past-etcd.sh"

MANIFESTS=/etc/kubernetes/manifests PKI=/etc/kubernetes/pki

with_file() { sed "s#^  config: .*#  config: $1#" "$W/hactl.yaml" >"$W/other.yaml" && hactl "${@:2}" --config "$W/other.yaml"; }   # with_file KUBEADM_FILE COMMAND...
settled() { must "the cluster is healthy" within 180 hactl status "${C[@]}"; }
# sign SUBJECT DAYS: prints a new key and its certificate from the cluster's CA.
sign() {
  lab ssh m1 "cd $PKI && openssl req -new -newkey rsa:2048 -nodes -keyout /run/key -subj $1 | openssl x509 -req -CA ca.crt -CAkey ca.key -days $2 && cat /run/key" 2>/dev/null
}

earlier_cluster() {
  holds "status finds the cluster of $EARLIER healthy" hactl status "${C[@]}"
  holds "apply brings its files up to date" hactl apply "${C[@]}"
  refuses 0 "and then has nothing to change" "nothing to change" -- hactl apply "${C[@]}"
}

without_file() {
  refuses 0 "status needs no kubeadm file" "gone.yaml" -- with_file "$W/gone.yaml" status
  holds "nor does etcd snapshot" with_file "$W/gone.yaml" etcd snapshot "$W/without.db"
  holds "nor certs renew" with_file "$W/gone.yaml" certs renew --all m2
  refuses 6 "nor upgrade" -- with_file "$W/gone.yaml" upgrade "v$LAB_NEXT" --binaries "$cache/$LAB_NEXT/bin" --dry-run
  refuses 3 "apply does" "gone.yaml" -- with_file "$W/gone.yaml" apply
}

pid_of() { lab ssh m2 "pgrep -f -- '[-]-name=$1( |\$)'"; }
other_etcd() {
  local ours shop
  kubectl apply -f - >/dev/null <<K
apiVersion: v1
kind: Pod
metadata: {name: etcd}
spec:
  nodeName: m2
  hostNetwork: true
  containers:
  - name: etcd
    image: $(lab ssh m2 "sed -n 's/^ *image: //p' $MANIFESTS/etcd.yaml")
    command: [etcd, --name=shop, --data-dir=/var/lib/etcd, "--listen-client-urls=http://127.0.0.1:3379",
      "--advertise-client-urls=http://127.0.0.1:3379", "--listen-peer-urls=http://127.0.0.1:3380"]
K
  must "an application runs an etcd on m2, on the host's network" within 120 pid_of shop
  ours=$(pid_of m2) shop=$(pid_of shop)
  holds "restart m2" with_file "$W/gone.yaml" restart m2
  holds "the cluster's etcd is another process" lacks "^${ours:-.*}\$" pid_of m2
  holds "the application's is the same" test "$(pid_of shop)" = "$shop"
  kubectl delete pod etcd --now >/dev/null
}

embed() {   # embed DAYS: w1's kubelet.conf contains its certificate
  sign /O=system:nodes/CN=system:node:w1 "$1" >"$W/pair"
  lab ssh w1 "sed -i -E 's#client-certificate(-data)?: .*#client-certificate-data: $(openssl x509 <"$W/pair" | base64 -w 0)#
    s#client-key(-data)?: .*#client-key-data: $(openssl pkey <"$W/pair" | base64 -w 0)#' /etc/kubernetes/kubelet.conf"
}
serves_valid() { op openssl s_client -connect "$(address w1):10250" </dev/null 2>/dev/null | openssl x509 -noout -checkend 86400; }
kubelet_certificates() {
  embed 5
  refuses 7 "certs check finds a certificate within kubelet.conf" "w1 +kubelet.conf .* [45] days" -- hactl certs check w1 "${C[@]}"
  embed -1
  refuses 1 "when it has expired, restart refuses" "w1: the kubelet's certificate has expired" -- hactl restart w1 "${C[@]}"
  lab ssh w1 'cd /var/lib/kubelet/pki && openssl req -x509 -key kubelet.key -subj /CN=w1-ca@1 -days 1 -out kubelet.crt && systemctl restart kubelet'
  refuses 7 "status names it" "w1: expired certificates: kubelet.conf" -- hactl status "${C[@]}"
  refuses 7 "certs check also lists the one that the kubelet serves" "w1 +kubelet.crt .*does not check it" -- hactl certs check w1 "${C[@]}"
  holds "certs renew succeeds" hactl certs renew "${C[@]}"
  holds "kubelet.conf names the file that the kubelet renews" lab ssh w1 'grep -c kubelet-client-current.pem /etc/kubernetes/kubelet.conf | grep -x 2'
  holds "the kubelet serves a new certificate" within 60 serves_valid
  settled
}

ending_ca() {
  lab ssh m1 "cd $PKI && cp front-proxy-ca.crt /root && openssl x509 -in /root/front-proxy-ca.crt -signkey front-proxy-ca.key -days 20 -out front-proxy-ca.crt" 2>/dev/null
  refuses 7 "certs renew fails while a CA is due" "m1: the CA front-proxy-ca.crt expires" -- hactl certs renew "${C[@]}"
  lab ssh m1 "cp /root/front-proxy-ca.crt $PKI"
}

copies_and_names() {
  local old
  old=$(lab ssh m2 "pgrep -x kube-scheduler && cp $MANIFESTS/kube-scheduler.yaml{,.bak}")
  within 15 lab ssh m2 "pgrep -x kube-scheduler | grep -vx $old"   # the kubelet may replace the pod with the copy's
  lab ssh w1 hostname w1.example.com
  refuses 0 "status names a copied manifest and a new host name" "m2: .*kube-scheduler.yaml.bak" "w1: the host name is 'w1.example.com'" -- hactl status "${C[@]}"
  refuses 1 "both stop an upgrade" "m2: .*kube-scheduler.yaml.bak" "w1: the host name" -- plan_upgrade
  refuses 1 "the name stops a restart" "w1: the host name" -- hactl restart w1 "${C[@]}"
  refuses 1 "the copy stops a restore" "m2: .*kube-scheduler.yaml.bak" -- restore "$W/earlier.db"
  lab ssh w1 hostname w1
  lab ssh m2 "rm $MANIFESTS/kube-scheduler.yaml.bak; systemctl restart kubelet"
}

waiting_request() {
  lab ssh w1 "echo 'serverTLSBootstrap: true' >>/var/lib/kubelet/config.yaml; systemctl restart kubelet"
  refuses 0 "apply names a request for a serving certificate" "w1: kubectl logs and exec fail until .*kubectl certificate approve" -- hactl apply "${C[@]}"
  lab ssh w1 "sed -i /serverTLSBootstrap/d /var/lib/kubelet/config.yaml; systemctl restart kubelet"
}

logs_through_m3() { kubectl --server "https://$(address m3):6443" -n kube-system logs --tail 1 etcd-m1; }
is_forbidden() { ! logs_through_m3 >"$W/logs" 2>&1 && grep "Forbidden.*kube-apiserver-kubelet-client" "$W/logs"; }
client_without_group() {
  kubectl delete clusterrolebinding kubeadm:apiserver-kubelet-client --ignore-not-found >/dev/null
  sign /CN=kube-apiserver-kubelet-client 365 | lab ssh m3 "cd $PKI && cat >/run/pair && openssl pkey </run/pair >apiserver-kubelet-client.key && openssl x509 </run/pair >apiserver-kubelet-client.crt; pkill -x kube-apiserver"
  must "m3 has the certificate of a newer kubeadm, and logs are forbidden through it" within 180 is_forbidden
  refuses 7 "status names that" "m3: kubectl logs and exec fail" -- hactl status "${C[@]}"
  holds "apply succeeds" hactl apply "${C[@]}"
  holds "logs work" within 60 logs_through_m3
}

wrong_file() {
  printf '%s\n' 'apiVersion: kubeadm.k8s.io/v1beta3' 'kind: ClusterConfiguration' "etcd: {external: {endpoints: ['https://$(address m1):2379']}}" >"$W/external.yaml"
  lab ssh w1 "sed -i 's#server: .*#server: https://$(address m3):6443#' /etc/kubernetes/kubelet.conf; systemctl restart kubelet"
  refuses 0 "the file says that etcd is external; remove m3 says that it is not" "etcd.external is set, but" "m3: removed its etcd member" -- \
    with_file "$W/external.yaml" remove m3 --yes
  holds "etcd has 2 members" test "$(members m1 | wc -l)" = 2
  holds "the kubelet that used m3 uses the endpoint" lab ssh w1 "grep 'server: https://$VIP:6443' /etc/kubernetes/kubelet.conf"
  sed '/name: m3,/d' "$W/other.yaml" >"$W/two.yaml"
  refuses 9 "the quorum is guarded, also in a dry run" "would lose its quorum" -- hactl restart m2 --dry-run --config "$W/two.yaml"
}

must "the program of $EARLIER is built" build_earlier
fresh 3 1
must "it makes a cluster" earlier apply "${C[@]}"
hactl kubeconfig --out "$W/admin.conf" "${C[@]}"
kubectl create configmap in-the-first-snapshot >/dev/null
must "and a snapshot" earlier etcd snapshot --with-pki "$W/earlier.db" "${C[@]}"
# Each case of the last line needs the one before it.
[ $# != 0 ] || set -- earlier_cluster without_file other_etcd kubelet_certificates ending_ca copies_and_names waiting_request \
  client_without_group tolerant_pod opening_budget local_volume edited_addons replace_moved \
  wrong_file join_after_edits restore_after_rotation restore_after_restore
for case; do "$case"; done
