# Restarts the containers of the control plane. The kubelet starts them again at once. Needs no crictl, which newer
# packages of kubeadm no longer install.
# In: names (of the pods, in their order), kubelet (yes: restart it, too. One of another minor release would end these
# containers anyway, some time later).
set -eu

[ -z "${kubelet:-}" ] || systemctl stop kubelet
for name in $names; do pod_end TERM "$name" || :; done
[ -z "${kubelet:-}" ] || start_etcd_alone || restart_kubelet
for name in $names; do
	[ -f "/etc/kubernetes/manifests/$name.yaml" ] || continue
	for try in $(seq 500); do # hactl does not wait longer
		[ -z "$(pod_pids "$name")" ] || continue 2
		[ "$try" != 10 ] || start_etcd_alone || restart_kubelet
		[ "$try" != 29 ] || systemctl -q is-active kubelet || restart_kubelet # it can panic by chance
		[ "$try" -lt 30 ] || systemctl -q is-active kubelet || { echo "the kubelet does not run" >&2; exit 1; }
		sleep 0.5
	done
	echo "the kubelet did not start $name again" >&2
	exit 1
done
