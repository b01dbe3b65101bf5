# A setting in an option of the kubeadm file counts like its field. Nodes without kubeadm get files, too.
# shellcheck disable=SC2015 # die follows any failure
. "$(dirname "$0")/lib.sh"

options() {
	printf 'apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n' >kubeadm.yaml
	printf '%s: {extraArgs: [{name: %s, value: %s}]}\n' "$@" >>kubeadm.yaml
}
init() { hactl config init --kubeadm-config kubeadm.yaml --vip 10.0.0.9 10.0.0.11-13 >hactl.yaml 2>said; }

options controllerManager cluster-cidr 10.0.0.0/24
! init && grep -q 'kubeadm.yaml:3:.* is in this cluster-cidr' said || die "$(cat said)"
options controllerManager cluster-cidr 10.50.0.0/16 apiServer service-cluster-ip-range 10.60.0.0/16
init || die "$(cat said)"
sed -i '/^serviceSubnet:/d' hactl.yaml
hactl config render kubeadm m1 >out 2>said || die "$(cat said)"
grep -q 'podSubnet: .\?10.50.0.0/16' out && grep -q 'serviceSubnet: .\?10.60.0.0/16' out || die "kubeadm's fields lack the options: $(cat out)"

echo 'networking: {podSubnet: 10.244.0.0/16}' >>kubeadm.yaml
hactl config validate --kubeadm none kubeadm.yaml >said 2>&1 || die "kubeadm accepts that file: $(cat said)"
grep -q "'cluster-cidr' is '10.50.0.0/16' here, but networking.podSubnet" said || die "$(cat said)"
printf 'apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nclusterDomain: own.local\n' >kubelet.yaml
hactl config validate --kubeadm none kubelet.yaml >said 2>&1 || :
! grep dnsDomain said || die "that field is in another file"

three_nodes
if ! command -v kubeadm >/dev/null; then
	hactl config render kubeadm --from-nodes >out 2>said || die "$(cat said)"
	grep -q JoinConfiguration out && grep -q 'm1, w1, w2: no kubeadm is installed.*--kubeadm-version' said || die "$(cat said)"
fi
