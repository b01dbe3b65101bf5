#!/bin/bash
# Machines as people have them: hardened, slow, behind a proxy, with an external CA, without an image, dual-stack.
#   scenario-field.sh [hardened|external_ca|dual_stack|crash|unfit...]     only these parts
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

has_said() { grep -E -- "$1" "$W/applied"; }
sshd_option() { lab ssh "$1" "echo '$2' >>/etc/ssh/sshd_config.d/lab.conf && systemctl reload ssh" && within 5 lab ssh "$1" true; }
proxy=http://127.0.0.1:9   # nothing listens there

# Preflight's tunnel leads from m1 to its own sshd, and nothing else connects there from m1.
count_tunnels() { lab ssh m1 iptables -I INPUT -i lo -p tcp --syn --dport 22; }
tried_tunnel() {
  lab ssh m1 iptables -nvxL INPUT | awk '{ print } /dpt:22 / && $1 > 0 { tried = 1 } END { exit !tried }' &&
    ! has_said 'tunnel does not work'
}

prepare_hardened() {
  # SSH is the operator's only way to m1, and it forwards nothing.
  sshd_option m1 'AllowTcpForwarding no'
  lab ssh m1 iptables -I INPUT -s 10.230.255.1 -p tcp -m multiport --dports 6443,2379 -j REJECT --reject-with tcp-reset
  count_tunnels
  lab ssh m1 "echo https_proxy=$proxy >>/etc/environment"
  lab ssh w1 "systemctl set-environment HTTPS_PROXY=$proxy && systemctl restart containerd && systemctl unset-environment HTTPS_PROXY"
  lab ssh w1 'mkdir -p /opt/bin && mv /usr/bin/kubeadm /opt/bin/'
  image=$(lab ssh m1 ctr -n k8s.io images ls -q | grep "kube-apiserver:v$K8S")
  lab ssh m1 "ctr -n k8s.io images tag $image lab.invalid/kept:1 && ctr -n k8s.io images rm $image && echo 127.0.0.1 ${image%%/*} >>/etc/hosts"
  cat >>"$LAB_RUN/kubeadm.yaml" <<K
---
apiVersion: kubeadm.k8s.io/v1beta2
kind: InitConfiguration
nodeRegistration:
  criSocket: unix:///var/run/containerd/containerd.sock
  kubeletExtraArgs: {max-pods: "77"}
  ignorePreflightErrors: [ImagePull]
K
}
get() { lab ssh m1 "https_proxy= kubectl --kubeconfig /etc/kubernetes/admin.conf get $1 -o jsonpath='$2'" | tee /dev/stderr | grep -Eq -- "$3"; }
slow_login() {
  local pam=$LAB_RUN/nodes/w1/root/etc/pam.d/sshd begun=$SECONDS
  sed -i /pam_exec/d "$pam" && echo "$1 optional pam_exec.so type=$2 /bin/sleep 20" >>"$pam" &&
    hactl exec "${C[@]}" -- true && [ $((SECONDS - begun)) -ge 20 ]
}

hardened() {
  local run
  fresh 1 1
  prepare_hardened >/dev/null
  https_proxy=$proxy hactl apply "${C[@]}" >"$W/applied" 2>&1 &
  run=$!
  holds "an image that the kubelet cannot pull is named within 60 s" within 60 has_said "m1: .*cannot pull image $image"
  lab ssh m1 "ctr -n k8s.io images tag lab.invalid/kept:1 $image" >/dev/null
  wait $run
  must "a cluster without TCP forwarding, with proxies, and with kubeadm in /opt/bin" has_said 'Cluster lab is ready'
  holds "the runtime's proxy is named" has_said "w1: .*add 10.96.0.0/12 to its NO_PROXY"
  holds "the control plane does not use the proxy for the cluster" lab ssh m1 \
    "grep '$VIP,10.230.255.11,10.230.255.51,10.96.0.0/12,.svc,.cluster.local' /etc/kubernetes/manifests/kube-apiserver.yaml"
  holds "a worker has the kubelet's options of the InitConfiguration" get 'node w1' '{.status.capacity.pods}' '^77$'
  holds "and its socket" lab ssh w1 'grep -r /var/run/containerd/containerd.sock /var/lib/kubelet/kubeadm-flags.env /var/lib/kubelet/*.yaml'
  holds "preflight has tried the way through sshd" tried_tunnel
  holds "status reaches the API and etcd" hactl status "${C[@]}"
  sed 's/^ssh: {/&transport: openssh, /' "$W/hactl.yaml" >"$W/openssh.yaml"
  holds "also over OpenSSH" hactl status --config "$W/openssh.yaml"

  lab ssh w1 'echo KUBELET_EXTRA_ARGS=--odd >/etc/default/kubelet; systemctl restart kubelet; sleep 1'
  crashes() { refuses 7 "$1" '^w1 .* crashes ' 'w1: the kubelet crashes again and again: .*flag:? --odd' -- hactl status "${C[@]}"; }
  crashes "status has the last words of a kubelet that crashes"
  lab ssh w1 'cd /etc/systemd/system/kubelet.service.d && printf "[Service]\nRestartSec=0\nExecStart=\nExecStart=/bin/sh -c \"sleep 0.8; exec kubelet --odd\"\n" >z.conf
    systemctl daemon-reload; systemctl restart kubelet; sleep 2'
  crashes "also if it runs whenever hactl looks"
  lab ssh w1 'rm /etc/systemd/system/kubelet.service.d/z.conf; systemctl daemon-reload'
  lab ssh w1 'rm /etc/default/kubelet; systemctl restart kubelet'
  lab ssh m1 cat /etc/machine-id | lab ssh w1 'cat >/run/clone && mount --bind /run/clone /etc/machine-id'
  refuses 7 "status names a clone" 'w1: has the same machine ID as m1' -- hactl status "${C[@]}"
  lab ssh w1 umount /etc/machine-id
  moved

  holds "a login whose account check takes 20 s" slow_login account account
  holds "a login whose session begins after 20 s" slow_login session open_session
  refuses 7 "status names the field that lets it wait" 'w1: .*ssh.connectTimeout' -- hactl status "${C[@]}"
  sed -i 's/^ssh: {/&connectTimeout: 30s, /' "$W/hactl.yaml"
  holds "and then waits" hactl status "${C[@]}"
}

readdress() { ip -n "hl${LAB_ID:-}-w1" -batch - <<<"addr del 10.230.255.$1/24 dev eth0"$'\n'"addr add 10.230.255.$2/24 dev eth0"; }
moved() {
  sed -i 's/^w1,/&10.230.255.61,/' "$LAB_RUN/known_hosts"
  sed 's/255\.51/255.61/' "$W/hactl.yaml" >"$W/moved.yaml"
  ip -n "hl${LAB_ID:-}-w1" -4 route save proto boot >"$W/routes"   # they go with the address
  readdress 51 61
  refuses 7 "status names a node whose address has changed" 'w1: no longer has its address' -- hactl status --config "$W/moved.yaml"
  refuses 1 "and so does apply" 'w1: no longer has its address' -- hactl apply --config "$W/moved.yaml"
  readdress 61 51
  ip -n "hl${LAB_ID:-}-w1" route restore <"$W/routes"
}

# Each node gets its certificates and kubeconfigs, but not the key that has signed them.
provide() {
  local n options="--control-plane-endpoint $VIP:6443 --kubernetes-version v$K8S"
  for n in m1 m2 w1; do
    [ $n = m1 ] || lab ssh m1 'cd / && tar c etc/kubernetes/pki/{ca,sa,front-proxy-ca,etcd/ca}.*' | lab ssh $n tar xC / || return
    lab ssh $n "kubeadm init phase certs all $options && kubeadm init phase kubeconfig all $options" || return
  done
  for n in m1 m2; do lab ssh $n rm /etc/kubernetes/pki/ca.key; done
  lab ssh w1 "sed -i 's#server: .*#server: https://$VIP:6443#' /etc/kubernetes/kubelet.conf"
  lab ssh w1 'find /etc/kubernetes -type f ! -name kubelet.conf ! -path "*/pki/ca.crt" -delete'
}
external_ca() {
  fresh 2 1
  must "nodes have certificates of an external CA" provide
  lab ssh m2 'echo KUBELET_EXTRA_ARGS=--odd >/etc/default/kubelet'
  refuses 5 "a join ends if its kubelet crashes" 'm2: .*option --odd.*does not keep running' -- hactl apply "${C[@]}"
  lab ssh m2 rm /etc/default/kubelet
  holds "after that join has failed, apply completes the cluster" hactl apply "${C[@]}"
  holds "which is healthy" hactl status "${C[@]}"
  holds "without the CA's key" lab ssh m2 test ! -e /etc/kubernetes/pki/ca.key
}

without_tunnel() {
  sshd_option m1 'AllowTcpForwarding no'
  lab ssh m1 'chsh -s /bin/sh && mv /usr/bin/bash /root/'
  hactl preflight "${C[@]}" 2>&1 | grep 'm1: an SSH tunnel does not work' && lab ssh m1 mv /root/bash /usr/bin/
}
runtime_env() { lab ssh "$1" 'tr "\0" "\n" </proc/$(pgrep -ox containerd)/environ'; }
bypasses_proxy() { runtime_env w1 | grep "^NO_PROXY=example.com,$VIP,.*,10.96.0.0/12,fd00:10:96::/112,10.244.0.0/16,fd00:10:244::/56,.*.svc,.cluster.local$"; }
dual_stack() {
  local n gates=''
  fresh 1 1
  [[ $K8S != 1.20.* ]] || gates='featureGates: {IPv6DualStack: true}'
  cat >>"$LAB_RUN/kubeadm.yaml" <<K
---
apiVersion: kubeadm.k8s.io/v1beta2
kind: ClusterConfiguration
networking: {podSubnet: "10.244.0.0/16,fd00:10:244::/56", serviceSubnet: "10.96.0.0/12,fd00:10:96::/112"}
$gates
K
  for n in m1 w1; do lab ssh $n sysctl -qw net.ipv6.conf.all.forwarding=1; done
  lab ssh w1 "mkdir /etc/systemd/system/containerd.service.d && cd /etc/systemd/system/containerd.service.d &&
    printf '[Service]\nEnvironment=HTTPS_PROXY=$proxy NO_PROXY=example.com\n' >proxy.conf && systemctl daemon-reload && systemctl restart containerd"
  holds "preflight names an sshd through which nothing can be reached" without_tunnel
  must "apply --install makes a dual-stack cluster" hactl apply --install "${C[@]}"
  holds "the runtime's NO_PROXY has its own entries and the cluster's" bypasses_proxy
  for n in m1:11 w1:51; do
    holds "${n%:*} has an address of each family" get "node ${n%:*}" '{.status.addresses[*].address}' "^10.230.255.${n#*:} fd00:10:230:255::${n#*:} "
  done
}

# kubeadm has its usual 4 minutes here.
crash() {
  fresh 1
  lab ssh m1 systemd-run -q socat TCP-LISTEN:2379,fork,reuseaddr /dev/null
  sed -i 's/^kubeadm:/&\n  ignorePreflightErrors: [Port-2379]/' "$W/hactl.yaml"
  exec_op "$HACTL" apply "${C[@]}" </dev/null >"$W/applied" 2>&1 &
  holds "an etcd that crashes is named within 60 s" within 60 has_said 'm1: etcd ends again and again.*address already in use'
  { kill -KILL $!; wait $!; } 2>/dev/null || true
}

# All nodes have this machine's clock, so m2's `date` only pretends. They do have cgroup v1.
unfit() {
  fresh 3
  fingerprint >"$W/before"
  lab ssh m2 'install /dev/stdin /usr/local/bin/date' <<<$'#!/bin/sh\nexec /bin/date -d "3 hours" "$@"'
  refuses 1 "apply names a clock that is hours ahead" 'm2: the clock is 10(79|80)[0-9.]* s ahead' -- hactl apply "${C[@]}"
  lab ssh m2 rm /usr/local/bin/date
  for n in m1 m2 m3; do lab ssh $n "sed -i 's/v${K8S%.*}\./v1.35./g' /usr/bin/kube{adm,let}"; done
  sed -i '/failCgroupV1/d' "$LAB_RUN/kubeadm.yaml"
  refuses 1 "and cgroup v1, if the programs have the label 1.35" 'uses cgroup v1, and Kubernetes v1.35' -- hactl apply "${C[@]}"
  holds "before it writes to /etc/kubernetes or /etc/keepalived" diff "$W/before" <(fingerprint)
}

[ $# != 0 ] || set -- hardened external_ca dual_stack crash unfit
for part; do "$part"; done
