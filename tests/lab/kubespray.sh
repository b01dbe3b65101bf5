# shellcheck shell=bash
# Makes a cluster of m1 and w1 with the traits of one from Kubespray. Sourced after external-etcd.sh.

kubespray_config() {
  external_etcd_config | sed 's#/etc/kubernetes/pki#/etc/ssl/etcd/ssl#'
  cat <<C
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v$K8S
clusterName: cluster.local
controlPlaneEndpoint: $(address m1):6443
certificatesDir: /etc/kubernetes/ssl
dns: {disabled: true}
networking: {podSubnet: 172.20.0.0/16, serviceSubnet: 172.21.0.0/20}
apiServer:
  certSANs: [kubernetes, 172.21.0.1, localhost, 127.0.0.1, "::1", m1, lb-apiserver.kubernetes.local, $(address m1)]
  extraArgs:
    - {name: anonymous-auth, value: "True"}
    - {name: authorization-mode, value: "Node,RBAC"}
    - {name: bind-address, value: "::"}
    - {name: profiling, value: "False"}
    - {name: service-cluster-ip-range, value: 172.21.0.0/20}
  extraVolumes: [{name: usr-share-ca-certificates, hostPath: /usr/share/ca-certificates, mountPath: /usr/share/ca-certificates, readOnly: true}]
controllerManager:
  extraArgs: [{name: bind-address, value: "::"}, {name: cluster-cidr, value: 172.20.0.0/16}]
scheduler:
  extraArgs: [{name: bind-address, value: "::"}, {name: config, value: /etc/kubernetes/scheduling.yaml}]
  extraVolumes: [{name: scheduling, hostPath: /etc/kubernetes/scheduling.yaml, mountPath: /etc/kubernetes/scheduling.yaml, readOnly: true}]
---
C
  sed 's/^kind: KubeProxyConfiguration/&\nhostnameOverride: m1/' "$LAB_RUN/kubeadm.yaml"
}

kubespray_directories() {
  lab ssh "$1" 'sh -e' <<'S'
mkdir -p /etc/kubernetes/ssl /etc/ssl/etcd
cd /etc/kubernetes
[ ! -d pki ] || mv pki /etc/ssl/etcd/ssl
ln -s /etc/kubernetes/ssl pki
printf '%s\n' 'apiVersion: kubescheduler.config.k8s.io/v1' 'kind: KubeSchedulerConfiguration' \
  'clientConnection: {kubeconfig: /etc/kubernetes/scheduler.conf}' >scheduling.yaml
S
}

kubespray_kubelet() {
  lab ssh "$1" "address=$(address "$1") sh -e" <<'S'
cd /etc/kubernetes
sed -i 's#server: .*#server: https://127.0.0.1:6443#' ./*.conf
{ sed '/: 0s$/d; s/: true$/: True/' /var/lib/kubelet/config.yaml; printf 'address: %s\nmaxPods: 90\nkubeReserved: {cpu: 10m, pid: "10"}\n' "$address"; } >kubelet-config.yaml
echo "OWN=\"$(tr '\0' '\n' <"/proc/$(pgrep -ox kubelet)/cmdline" | sed '1d; /^--config=/d' | xargs) --config=$PWD/kubelet-config.yaml --event-burst=77\"" >kubelet.env
mkdir -p /etc/systemd/system/kubelet.service.d
printf '[Service]\nEnvironmentFile=%s\nExecStart=\nExecStart=%s $OWN\n' "$PWD/kubelet.env" "$(command -v kubelet)" >/etc/systemd/system/kubelet.service.d/zz-own.conf
systemctl daemon-reload
systemctl restart kubelet
S
}

kubespray_cluster() {
  kubespray_directories m1 && kubespray_directories w1 &&
    kubespray_config | lab ssh m1 'cat >/root/kubeadm.yaml && kubeadm init --config /root/kubeadm.yaml' &&
    lab ssh m1 'sed -i /^dns:/d /root/kubeadm.yaml && kubeadm init phase addon coredns --config /root/kubeadm.yaml' &&
    lab ssh w1 "$(lab ssh m1 kubeadm token create --print-join-command)"
}

# Points all clients on the nodes at localhost. The worker's proxy knows only m1.
kubespray_clients() {
  lab ssh w1 systemd-run --socket-property=ListenStream=127.0.0.1:6443 /lib/systemd/systemd-socket-proxyd "$(address m1):6443" &&
    kubectl -n kube-system get configmap kube-proxy -o yaml | sed 's#server: https://[0-9.]*#server: https://127.0.0.1#' | kubectl replace -f - &&
    kubespray_kubelet m1 && kubespray_kubelet w1 && within 60 takes_pods 90 m1 w1
}
takes_pods() { local n; for n in "${@:2}"; do [ "$(kubectl get node "$n" -o 'jsonpath={.status.capacity.pods}')" = "$1" ] || return; done; }
