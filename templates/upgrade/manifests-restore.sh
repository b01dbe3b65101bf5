# Restores the control plane's manifests that an interrupted 'kubeadm upgrade' has moved to its backup.
set -eu
cd /etc/kubernetes/manifests
for name in etcd kube-apiserver kube-controller-manager kube-scheduler; do
	[ ! -s "$name.yaml" ] || continue
	last=
	for f in ../tmp/kubeadm-backup-manifests-*/"$name.yaml"; do # their names have the date
		[ ! -s "$f" ] || last=$f
	done
	[ -z "$last" ] || { cp -p "$last" ".$name.hactl" && mv ".$name.hactl" "$name.yaml"; }
done
