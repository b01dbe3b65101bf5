#!/bin/bash
# A QEMU guest with Debian's kernel is a worker of the cluster. Another one is an ordinary machine, with cgroup v2,
# AppArmor, modules and swap: the laboratory starts a node in it, whose kubelet runs a pod. Without KVM, an API server is
# too slow in a guest.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=service.sh
. "$TOP/tests/lab/service.sh"

# ---- a guest as a worker

is_ordinary() {
  lab ssh w1 "[ \"\$(cat /proc/sys/kernel/random/boot_id)\" != $(cat /proc/sys/kernel/random/boot_id) ] && grep -w memory /sys/fs/cgroup/cgroup.controllers &&
    grep -x Y /sys/module/apparmor/parameters/enabled && lsmod | grep ^overlay"
}
pods_on_w1() { kubectl get pods -l app=hello --field-selector spec.nodeName=w1,status.phase=Running -o name | wc -l | grep -x 2; }

fresh 1
must "a guest boots" lab vm w1
holds "it has another kernel, with cgroup v2, AppArmor and modules" is_ordinary
lab config | sed '/^schedulable:/d' >"$W/hactl.yaml"
must "it gets swap" lab ssh w1 'fallocate -l 64M /swap && chmod 600 /swap && mkswap /swap && swapon /swap'
refuses 1 "preflight finds that" "w1: swap is on" -- hactl preflight "${C[@]}"
lab ssh w1 swapoff -a
must "without swap, apply makes it a worker" hactl apply "${C[@]}"
hactl kubeconfig --out "$W/admin.conf" "${C[@]}"
must "a Service is created" create_service
holds "the guest runs its pods" within 600 pods_on_w1
holds "it answers on the other node" ask_service m1 "http://$(service_address hello)/health"
holds "the guest reaches the API through the Service kubernetes" ask_service w1 "https://$(service_address kubernetes)/livez"

# ---- the laboratory in a guest

inner() { lab ssh w1 LAB_CACHE=/mnt/cache "LAB_SUITE=${LAB_SUITE:-} LAB_PARTS=${LAB_PARTS:-} LAB_K8S=$K8S" LAB_BUILT=1 /mnt/tests/lab/lab "${*@Q}"; }

# What the laboratory has built, as hard links.
share() {
  local to=$1/cache${LAB_SUITE:+/$LAB_SUITE}
  mkdir -p "$to/$K8S" "$1/tests" && cp -a "$TOP/tests/"{lab,debian.sh} "$1/tests" &&
    cp -al "$(lab image)" "$to" && cp -al "$cache/$K8S/"{containerd,references} "$to/$K8S" &&
    mkdir "$to/$K8S/bin" && ln "$cache/$K8S/bin/"kube{adm,let,ctl} "$to/$K8S/bin"
}

# A kubelet without an API server, and a pod from a file.
start_kubelet() {
  local driver=systemd options=''
  [[ $K8S != 1.20.* ]] || driver=cgroupfs options='--container-runtime=remote --container-runtime-endpoint=unix:///run/containerd/containerd.sock'
  inner ssh m1 'mkdir -p /var/lib/kubelet /etc/kubernetes/manifests && cat >/etc/kubernetes/manifests/hello.yaml' <<K || return
apiVersion: v1
kind: Pod
metadata: {name: hello}
spec:
  containers:
  - {name: hello, image: "$(grep /coredns: "$cache/$K8S/references")", resources: {limits: {memory: 64Mi}}}
K
  inner ssh m1 "cat >/var/lib/kubelet/config.yaml && printf '%s\n' KUBELET_KUBECONFIG_ARGS= 'KUBELET_EXTRA_ARGS=$options' >/etc/default/kubelet" <<K
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
staticPodPath: /etc/kubernetes/manifests
cgroupDriver: $driver
authentication: {webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
K
}
# shellcheck disable=SC2016 # for the shell of the node
pod_answers() { inner ssh m1 'cd /var/lib/cni/networks/lab && for pod in 172.*; do curl -sf -m 3 "$pod:8080" && exit; done; exit 1'; }
pod_is_limited() { lab ssh w1 'grep -rlx --include=memory.max 67108864 /sys/fs/cgroup/hactl-lab-m1 | grep kubepods'; }
boot_time() { inner ssh m1 'cut -d " " -f 22 /proc/1/stat'; }
reboots() {
  local before
  before=$(boot_time) || return
  inner ssh m1 systemctl reboot
  within 600 has_booted_since "$before"
}
has_booted_since() { local now; now=$(boot_time) && [ "$now" != "$1" ]; }

fresh 0
shared=$cache/disks${LAB_ID:-}/shared
rm -rf "$shared"
must "the laboratory is copied" share "$shared"
must "a guest boots with it" lab vm w1 "$shared"
rm -rf "$shared"
lab ssh w1 'systemctl -q disable --now kubelet containerd; modprobe -r br_netfilter
  fallocate -l 64M /swap && chmod 600 /swap && mkswap -q /swap && swapon /swap'
must "the laboratory starts a node there" inner up 1
holds "the node has cgroup v2 and its controllers" inner ssh m1 'grep "cpuset cpu io memory.* pids" /sys/fs/cgroup/cgroup.controllers'
holds "kubeadm accepts it" inner ssh m1 "kubeadm init phase preflight --ignore-preflight-errors=ImagePull --config /dev/stdin" <<K
$("$cache/$K8S/bin/kubeadm" config print init-defaults | grep -m 1 ^apiVersion:)
kind: ClusterConfiguration
kubernetesVersion: v$K8S
K
must "its kubelet is configured" start_kubelet
must "it runs a pod, which answers" within 600 pod_answers
holds "the pod's memory is limited, in the node's cgroup" pod_is_limited
holds "the kubelet has not set the machine's kernel to reboot after a panic" lab ssh w1 'grep -x 0 /proc/sys/kernel/panic'
holds "the node reboots" reboots
holds "and its pod answers again" within 600 pod_answers
inner slow m1 50
holds "slow limits its CPU" lab ssh w1 'grep -x "50000 100000" /sys/fs/cgroup/hactl-lab-m1/cpu.max'
holds "the limit is lifted" inner slow m1 0
holds "the laboratory is taken down" inner down
holds "and leaves no cgroup" lab ssh w1 '! ls -d /sys/fs/cgroup/hactl-lab*'
