#!/bin/bash
# apply does not say that all is well when it is not: parts that broke without its doing, settings that a living
# cluster does not take over, a second machine that answers for the virtual IP, a second etcd.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

fresh 3 1
for n in m1 m2 m3; do lab ssh "$n" mkdir -p /var/lib/etcd/lost+found; done   # as on a disk of its own
must "apply makes a cluster, and it is healthy" hactl apply --config "$W/hactl.yaml"
hactl kubeconfig --out "$W/admin.conf" --config "$W/hactl.yaml" >/dev/null 2>&1
has_nothing_to_say() {
  hactl apply --config "$W/hactl.yaml" >"$W/again" 2>&1
  cat "$W/again"
  grep -q "nothing to change" "$W/again" && ! grep -q "not applied\|cannot compare" "$W/again"
}
holds "apply again changes nothing, and has nothing to say" has_nothing_to_say

# ---- settings
{
  cat "$LAB_RUN/kubeadm.yaml"
  printf -- '---\napiVersion: kubeadm.k8s.io/v1beta2\nkind: ClusterConfiguration\nnetworking: {podSubnet: 10.99.0.0/16}\n'
} >"$W/kubeadm.yaml"
sed "s#$LAB_RUN/kubeadm.yaml#$W/kubeadm.yaml#" "$W/hactl.yaml" >"$W/subnet.yaml"
refuses 6 "another podSubnet is not applied, and apply says so" "not applied: the cluster's networking.podSubnet is .*10.99.0.0/16" \
  "some settings in hactl.yaml were not applied" -- hactl apply --config "$W/subnet.yaml"
{ cat "$W/hactl.yaml"; echo "kubernetesVersion: v${K8S%.*}.1"; } >"$W/version.yaml"
refuses 6 "another version of Kubernetes neither" "not applied: the cluster's kubernetesVersion is 'v$K8S', not 'v${K8S%.*}.1'; " -- \
  hactl apply --config "$W/version.yaml"

# ---- a program that follows the virtual IP
sed 's#^vip: {#vip: {notify: /usr/local/sbin/follow, #' "$W/hactl.yaml" >"$W/notify.yaml"
refuses 5 "a vip.notify that no node has is named" "/usr/local/sbin/follow" -- hactl apply --config "$W/notify.yaml"
# shellcheck disable=SC2016 # the node's shell expands it
for n in m1 m2 m3; do
  printf '#!/bin/sh\necho "$3" >/run/follow\n' | lab ssh "$n" 'cat >/usr/local/sbin/follow; chmod 755 /usr/local/sbin/follow'
done
holds "with the program on them it is taken" hactl apply --config "$W/notify.yaml"
lab ssh "$(holder)" systemctl restart keepalived
follows() { lab ssh "$(holder)" cat /run/follow | grep -x MASTER; }
holds "and follows the address" within 20 follows
holds "without it all is as before" hactl apply --config "$W/hactl.yaml"

# ---- what only needs starting or writing
says() { hactl status --config "$1" >"$W/status" 2>&1; cat "$W/status"; grep -q "$2" "$W/status"; }
drop_in=/etc/systemd/system/keepalived.service.d/hactl.conf
lab ssh m2 "rm $drop_in; systemctl daemon-reload"
holds "status sees that keepalived's drop-in is gone" says "$W/hactl.yaml" "m2: keepalived is not configured as in hactl.yaml"
holds "apply writes it again" hactl apply --config "$W/hactl.yaml"
holds "and systemd has read it" lab ssh m2 'systemctl show -p ExecStop keepalived | grep check_apiserver'
lab ssh w1 systemctl stop kubelet
holds "apply starts the kubelet of w1" hactl apply --config "$W/hactl.yaml"
holds "it runs" lab ssh w1 systemctl -q is-active kubelet
stays_ready() {
  local i
  for i in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15; do
    kubectl get node w1 --no-headers | grep -w Ready || return 1
    sleep 1
  done
}
holds "and the node is Ready, as exit status 0 promises, and not only by what the API knew before" stays_ready

# ---- a certificate
lab ssh m3 'cd /etc/kubernetes/pki && cp -p apiserver.crt /root/ && mkdir /root/ca && : >/root/ca/index && echo 02 >/root/ca/serial
  printf "[ca]\ndefault_ca=d\n[d]\nnew_certs_dir=/root/ca\ndatabase=/root/ca/index\nserial=/root/ca/serial\ndefault_md=sha256\npolicy=p\n[p]\ncommonName=supplied\n" >/root/ca/cnf
  openssl req -new -key apiserver.key -subj /CN=kube-apiserver -out /root/ca/csr
  openssl ca -batch -notext -config /root/ca/cnf -cert ca.crt -keyfile ca.key -in /root/ca/csr -out apiserver.crt -startdate 200101000000Z -enddate 210101000000Z 2>/dev/null'
refuses 7 "an expired certificate of m3 is named" "m3: expired certificates: apiserver.crt" "the cluster is not healthy" -- hactl apply --config "$W/hactl.yaml"
lab ssh m3 mv /root/apiserver.crt /etc/kubernetes/pki/
holds "with the valid one all is well" within 120 hactl status --config "$W/hactl.yaml"

# ---- machines that have the virtual IP by mistake
# shellcheck disable=SC2016 # the node's shell expands it
other_instance_fails() {
  lab ssh "$(holder)" 'printf "MESSAGE=(web) Entering FAULT STATE\nOBJECT_PID=%s\n" "$(pgrep -o keepalived)" | logger --journald
    journalctl --sync && journalctl -u keepalived | grep -F "(web)"' && hactl status --config "$W/hactl.yaml"
}
holds "the fault of another VRRP instance is not held against the holder" other_instance_fails
backup=m2
[ "$(holder)" != m2 ] || backup=m3
lab ssh $backup "ip addr add $VIP/24 dev eth0"
holds "a backup that has the virtual IP by hand is named" says "$W/hactl.yaml" "$backup: has the VIP $VIP, but not from keepalived"
lab ssh $backup "ip addr del $VIP/24 dev eth0; systemctl start hactl-vip"
for n in m1 m2 m3; do lab ssh "$n" rm -f /run/hactl-vip.rival; done
must "without it one node holds the virtual IP" within 10 one_holder
lab ssh w1 "ip addr add $VIP/24 dev eth0"
holds "a worker with the virtual IP is named as one of two holders" says "$W/hactl.yaml" "is on 2 nodes at once: $(holder), w1"
grep -v 'name: w1,' "$W/hactl.yaml" | sed 's/^workers:.*/workers: []/' >"$W/fewer.yaml"
for n in m1 m2 m3; do lab ssh "$n" systemctl stop keepalived; done
holds "a machine that hactl.yaml does not have, and that answers for the address, too" says "$W/fewer.yaml" "a machine that is not in"
for n in m1 m2 m3; do lab ssh "$n" systemctl start keepalived; done
lab ssh w1 "ip addr del $VIP/24 dev eth0"
holds "the cluster is healthy again" within 60 hactl status --config "$W/hactl.yaml"

# ---- etcd
# What an upgrade does to the first node's: from then on it needs its data.
lab ssh m1 'kubectl --kubeconfig /etc/kubernetes/admin.conf -n kube-system get configmap kubeadm-config -o jsonpath="{.data.ClusterConfiguration}" >/root/cluster.yaml
  cp /etc/kubernetes/manifests/etcd.yaml /root/etcd.yaml; kubeadm init phase etcd local --config /root/cluster.yaml'
rewritten() { lab ssh m1 "pgrep -f '^etcd .*--initial-cluster-state=existing'" && hactl status --config "$W/hactl.yaml"; }
holds "a manifest that kubeadm writes anew has etcd keep to its data" within 180 rewritten
lab ssh m1 'mv /var/lib/etcd/member /var/lib/etcd/away; pkill -x etcd'
holds "so that without them it does not start" within 60 says "$W/hactl.yaml" "m1: etcd: "
founds_nothing() {
  sleep 20
  says "$W/hactl.yaml" "2 of 3 voting members answer" && ! grep "are in different etcd clusters" "$W/status"
}
holds "nor after a while" founds_nothing
lab ssh m1 'rm -rf /var/lib/etcd/member; mv /var/lib/etcd/away /var/lib/etcd/member; systemctl restart kubelet'
holds "with them it does" within 300 hactl status --config "$W/hactl.yaml"
lab ssh m2 mv /etc/kubernetes/manifests/etcd.yaml /root/
refuses 7 "without the etcd of m2 apply ends with 7" "m2: etcd is not running" "the cluster is not healthy" -- hactl apply --config "$W/hactl.yaml"
waits_without_advice() { grep "^checking.*m2: API server" "$W/said" && ! grep "^checking.*run .hactl" "$W/said"; }
holds "    and gives no advice while it still waits" waits_without_advice
# shellcheck disable=SC2016 # the node's shell expands it
lab ssh m2 'rm -rf /var/lib/etcd/member
  sed "/--initial-cluster-state/d; s#--initial-cluster=.*#--initial-cluster=m2=https://$(hostname -I | cut -d" " -f1):2380#" /root/etcd.yaml >/etc/kubernetes/manifests/etcd.yaml'
holds "an emptied etcd that is a cluster of its own is named" within 180 says "$W/hactl.yaml" "m1 and m2 are in different etcd clusters"
