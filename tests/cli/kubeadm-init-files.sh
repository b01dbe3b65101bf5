# shellcheck shell=sh
# For a restore on a new machine, kubeadm writes the control plane's files, and the kubelet finds no pod to start.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

install -D /dev/stdin bin/kubeadm <<'END'
#!/bin/sh
[ "$1 $2" = 'init phase' ] || exit 9
echo "$3" >>phases
mkdir -p kubernetes/manifests kubelet
case $3 in
"$breaks") exit 3 ;;
kubeconfig) touch kubernetes/kubelet.conf ;;
etcd) touch kubernetes/manifests/etcd.yaml ;;
control-plane) for pod in apiserver controller-manager scheduler; do touch kubernetes/manifests/kube-$pod.yaml; done ;;
kubelet-start) ls kubernetes/manifests >>started ;;
kubelet-finalize) test -e kubelet/kubelet-client-current.pem ;;
esac
END
stand_in systemctl
stand_in sync
kubeadm_time 'touch kubelet/kubelet-client-current.pem' # the kubelet logs in while the script waits
kubeadm_script >kubeadm-run
init_files() {
	rm -rf phases kubelet
	PATH=$work/bin:$PATH pki=$work/kubernetes/pki etcd_dir=$work/etcd kubelet_pki=$work/kubelet verb=init part=files config=$work/init.yaml \
		limit=30 breaks=$1 sh kubeadm-run >told 2>&1
}

mkdir -p kubernetes/pki && touch kubernetes/pki/ca.key # from the snapshot's keys
for phase in control-plane kubelet-finalize; do
	! init_files $phase || die "succeeds without $phase"
	prints $phase tail -n 1 phases
	prints init cat kubernetes/pki/.hactl-begun
	[ ! -e state/restore/manifests ] || die "without $phase, the node seems ready for the data"
done
init_files '' || die "$(cat told)"
prints 'preflight certs kubeconfig etcd control-plane kubelet-start kubelet-finalize' paste -sd ' ' phases
prints '' cat started
prints '' ls kubernetes/manifests
prints 'etcd.yaml, kube-apiserver.yaml, kube-controller-manager.yaml, kube-scheduler.yaml' ls -mw 0 state/restore/manifests
[ ! -e state/pki-before ] || die "a reset would put the cluster's keys back"
[ ! -e kubernetes/pki/.hactl-begun ] || die "the mark of an interrupted init is left"
