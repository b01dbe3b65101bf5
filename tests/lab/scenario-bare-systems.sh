#!/bin/bash
# Bare hosts of other kinds join one cluster: m1 has firewalld, w1 has ufw, and w2
# has dnf and calls itself RHEL 9. No neighbor reaches their pods, and they leave without their logins.
# With VM=1, w3 is a QEMU guest with swap, which then reboots.
# shellcheck source-path=SCRIPTDIR source=lib.sh
# shellcheck disable=SC2016 # another shell or awk expands it
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# ---- the mirror's packages again, for dnf

to_rpm() {   # to_rpm DEB: into the current directory
  local tree=$W/tree version
  rm -rf "$tree" && dpkg-deb -x "$1" "$tree" && version=$(dpkg-deb -f "$1" Version) || return
  {
    printf '%s\n' "Name: $(dpkg-deb -f "$1" Package)" "Version: ${version%-*}" 'Release: 150500.1.1' 'License: lab' 'Summary: lab' 'AutoReqProv: no'
    [[ $1 != */kubelet_* ]] || echo 'Requires: kubernetes-cni'
    printf '%s\n' %description lab %install "cp -a $tree/. %{buildroot}" %files
    find "$tree" -type f -printf '/%P\n' | sed 's#^/etc/#%config(noreplace) &#'
  } >"$W/spec"
  HOME=$W rpmbuild -bb --quiet -D "_rpmdir $PWD" -D '_binary_payload w0.ufdio' -D '__os_install_post %nil' -D '_build_id_links none' "$W/spec"
}
publish() (   # publish DIR DEB...
  local file
  mkdir -p "$W/rpms/$1" && cd "$W/rpms/$1" || exit
  for file in "${@:2}"; do to_rpm "$file" || exit; done
  HOME=$W rpmsign -D '_gpg_name the laboratory' -D "__gpg $(command -v gpg)" --addsign ./*/*.rpm && createrepo_c .
)
repositories() {
  local release=$LAB_RUN/www/core:/stable:/v${K8S%.*} mirror
  mirror=$(realpath "$LAB_RUN/www/linux")
  local -x GNUPGHOME=${mirror%/www/*}/gnupg
  publish kubernetes "$release"/deb/*.deb && publish containerd "$mirror"/debian/pool/*.deb &&
    gpg --batch --armor --detach-sign "$W/rpms/kubernetes/repodata/repomd.xml" || return
  gpgconf --kill gpg-agent
  rm "$LAB_RUN/www/linux" && mkdir -p "$LAB_RUN/www/linux/rhel/9/x86_64" && ln -s "$mirror/debian" "$LAB_RUN/www/linux/" &&
    ln -s "$W/rpms/containerd" "$LAB_RUN/www/linux/rhel/9/x86_64/stable" && ln -s "$W/rpms/kubernetes" "$release/rpm"
}
with_dnf() {
  install_on "$1" dnf rpm curl ca-certificates iproute2 iputils-ping iptables conntrack procps kmod &&
    lab ssh "$1" "set -e; rm /usr/bin/apt-*; mkdir -p /etc/{rpm,dnf/vars}; echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros
      echo 9 >/etc/dnf/vars/releasever; printf '%s\n' ID=rocky 'ID_LIKE=\"rhel fedora\"' VERSION_ID=9.5 PRETTY_NAME=Rocky >/etc/os-release"
}

# closed NODE: its firewall runs, and keeps the operator from the kubelet.
closed() { lab ssh "$1" "$2" && ! op timeout 2 bash -c ": </dev/tcp/$(address "$1")/10250"; }

# serve NODE: a pod, and a NodePort that keeps the client's address, so that kube-proxy does not accept its packets by itself.
serve() {
  kubectl apply -f - <<Y && kubectl wait --for condition=Ready --timeout 90s "pod/$1"
apiVersion: v1
kind: Pod
metadata: {name: $1, labels: {app: $1}}
spec:
  nodeName: $1
  terminationGracePeriodSeconds: 0
  containers: [{name: c, image: 'images.lab/plugin:1', command: [bash, -c, 'while :; do sleep 60; done']}]
---
apiVersion: v1
kind: Service
metadata: {name: $1}
spec: {type: NodePort, externalTrafficPolicy: Local, selector: {app: $1}, ports: [{port: 80}]}
Y
}
# arrives RUN... ADDRESS PORT: the pod has no server, so it refuses. A firewall drops the packet, or finds no route.
arrives() { grep 'Connection refused' <<<"$("${@:1:$#-2}" timeout 3 bash -s <<<": </dev/tcp/${*: -2:1}/${*: -1}" 2>&1)"; }
is_barred() { ! arrives "$@"; }
guards_pods() {
  local pod port
  must "$1 has a pod" serve "$1"
  pod=$(kubectl get pod "$1" -o 'jsonpath={.status.podIP}') port=$(kubectl get service "$1" -o 'jsonpath={.spec.ports[0].nodePort}')
  must "    and Flannel's rule" lab ssh "$1" iptables -A FORWARD -d "$pod" -j ACCEPT
  must "    and a neighbor has a route to it" op ip route add "$pod" via "$(address "$1")"
  holds "    the neighbor cannot connect" is_barred op "$pod" 80
  holds "    another node can" within 20 arrives lab ssh w2 "$pod" 80
  lab ssh "$1" iptables -D FORWARD -d "$pod" -j ACCEPT
  holds "    the neighbor reaches its NodePort" within 20 reaches_pod "$1" "$pod" "$port"
  kubectl delete service "$1" >/dev/null
}
# kube-proxy also refuses, as long as a Service has no endpoint.
reaches_pod() { lab ssh "$1" iptables-save -t nat | grep -e "--to-destination $2:80" && arrives op "$(address "$1")" "$3"; }
keeps_open() {
  lab ssh "$1" "ufw route allow to 10.244.0.0/16 comment hactl && sed -i '/^# BEGIN hactl/,\$d' /etc/ufw/after.rules && ufw reload" &&
    hactl apply --install --no-verify "${C[@]}" && arrives op "$(kubectl get pod "$1" -o 'jsonpath={.status.podIP}')" 80
}

has_login() { lab ssh "$1" "grep -rlsF -D skip -e '%41@:;=' -e $(tr -d '\n' <"$W/registry" | base64 -w 0) /etc /var/lib/hactl /run/hactl*" | grep .; }
lacks_login() { ! has_login "$1"; }
leaves_nothing() {
  local copy=etcd-20270101T000000Z
  must "$1 has logins" has_login "$1"
  lab ssh "$1" "mkdir -p /var/lib/hactl/$copy && head -c 9000000 /dev/urandom >/var/lib/hactl/$copy/db && sha256sum </var/lib/hactl/$copy/db" >"$W/sum"
  must "    it is removed" hactl remove "$1" --yes --allow-pod-loss "${C[@]}"
  sed 's/^/      | /' "$W/said"
  holds "    and has none" lacks_login "$1"
  holds "    nor any state" lab ssh "$1" '! ls -R /var/lib/hactl'
  holds "    m1 has its copy" same_as "$W/sum" lab ssh m1 "tar -xzOf /var/lib/hactl/removed/$1-*.tar.gz $copy/db | sha256sum"
}
resets_all() {
  local key
  key=$(lab ssh m1 sed -n 2p /etc/kubernetes/pki/ca.key)
  must "the cluster is reset" hactl reset --yes-destroy "$(sed -n 's/^name: //p' "$W/hactl.yaml")" "${C[@]}"
  holds "    and m1 has no logins" lacks_login m1
  holds "    nor the CA's key, or an archive" lab ssh m1 "! grep -rlsF -D skip -e '$key' /etc /var/lib/{hactl,kubelet,etcd} /run /tmp /root | grep . && ! ls /var/lib/hactl"
}

must "tools for RPMs are installed" "$TOP/.ci/deps" rpm createrepo-c
export LAB_LOGINS=$W
printf '%s\n' 'robot$a:"b\#%41@:;=/ü"' | tee "$W/packages" >"$W/registry"
fresh --bare 1 2
must "the mirror has RPMs" repositories
must "m1 has firewalld" with_firewalld m1
must "w1 has ufw" with_ufw w1
must "w2 has dnf" with_dnf w2
must "one command makes a cluster that works" hactl apply --install "${C[@]}"
holds "    and it has added rules to both firewalls" eval '[ "$(grep -o "[mw]1[,:].*added rules" "$W/said" | grep -o "[mw]1" | sort | xargs)" = "m1 w1" ]'
holds "firewalld still runs" closed m1 'firewall-cmd --state'
holds "and lets clients reach the API" answers $VIP
holds "ufw still runs" closed w1 'ufw status | grep -x "Status: active"'
holds "w2 has the packages" lab ssh w2 "rpm -V kubeadm-$K8S kubelet-$K8S kubectl-$K8S cri-tools kubernetes-cni && rpm -q containerd.io"
holds "    which an update of its system leaves out" lab ssh w2 '[ -z "$(dnf -q repoquery --available)" ]'
holds "only root can read its login" lab ssh w2 '[ "$(stat -c %a /etc/yum.repos.d/hactl-* | sort -u)" = 600 ]'
holds "a second apply would change nothing" hactl apply --install --dry-run "${C[@]}"

hactl kubeconfig --out "$W/admin.conf" "${C[@]}" 2>/dev/null
guards_pods m1
guards_pods w1
holds "a node with an earlier release's rules keeps them" keeps_open w1
leaves_nothing w2
leaves_nothing w1
must "w1 joins again, with --install" hactl apply --install w1 "${C[@]}"

[ -n "${VM:-}" ] || { resets_all; exit 0; }
is_ready() { lab ssh w3 'uptime -s' && [ "$(kubectl get node w3 -o 'jsonpath={.status.nodeInfo.bootID}')" != "$1" ] && nodes_ready 4; }
must "w3 is a bare guest" lab vm w3
must "with swap" lab ssh w3 'fallocate -l 64M /swap && chmod 600 /swap && mkswap /swap && echo "/swap none swap sw 0 0" >>/etc/fstab && swapon -a'
{ lab config && echo 'timeouts: {ready: 10m}'; } >"$W/hactl.yaml"
must "it joins" hactl apply --install "${C[@]}"
sed 's/^/      | /' "$W/said"
boot=$(lab ssh w3 cat /proc/sys/kernel/random/boot_id)
lab ssh w3 systemctl reboot
must "it reboots, and is Ready again" within 400 is_ready "$boot"
holds "without swap, and with its modules, forwarding and a time service" lab ssh w3 \
  '[ "$(wc -l </proc/swaps)" = 1 ] && grep -x 1 /proc/sys/net/bridge/bridge-nf-call-iptables /proc/sys/net/ipv4/ip_forward && systemctl is-active chrony'
holds "verify passes" within 200 hactl verify "${C[@]}"
