# shellcheck shell=sh disable=SC2154
# Runs kubeadm's etcd pod under a kubelet that has not joined the cluster. This is a job, and can be repeated.
# In: how, config (kubeadm's file), written (for a copy of kubeadm's manifest), health (a URL), and those of node_script().
#   certificates  writes those that are missing, and etcd's CA if there is none
#   found         starts the first member
#   join          starts a member that etcd expects, without any earlier data. On a control-plane node, it undoes a move of
#                 etcd, with peers and the manifest in left.
umask 077
manifest=/etc/kubernetes/manifests/etcd.yaml
phase() { quietly kubeadm init phase "$@" --config "$config"; }

certificates() {
	for name in etcd-ca etcd-server etcd-peer etcd-healthcheck-client apiserver-etcd-client; do phase certs $name || exit; done
	sync -f "$pki"
}

start() {
	systemctl -q enable kubelet && phase kubelet-start && phase etcd local && cp $manifest "$written" && sync -f "$manifest" || exit
}

come_back() {
	peers=$peers awk '/^ *- --initial-cluster-state=/ { next }
		sub(/--initial-cluster=.*/, "--initial-cluster") { print $0 "-state=existing"; $0 = $0 "=" ENVIRON["peers"] } 1' "$left" |
		file_stage $manifest && file_commit $manifest && restart_kubelet
}

# With the state 'new', a member whose disk was emptied would start a second cluster.
found() {
	start
	for _ in $(seq 600); do
		! curl -q -fs --noproxy '*' --max-time 2 -o /dev/null "$health" || {
			sed 's/--initial-cluster-state=new/--initial-cluster-state=existing/' $manifest >/etc/kubernetes/.hactl-etcd &&
				sync -d /etc/kubernetes/.hactl-etcd && systemctl stop kubelet && pod_end TERM etcd &&
				mv /etc/kubernetes/.hactl-etcd $manifest && restart_kubelet
			exit
		}
		sleep 0.5
	done
	echo "etcd does not start; check 'journalctl -u kubelet' on the machine"
	exit 1
}

join() {
	if [ -e /etc/kubernetes/kubelet.conf ]; then begin=come_back && trap 'systemctl start kubelet 9>&-' EXIT; else begin=start; fi
	[ $begin = start ] || [ ! -f $manifest ] || { mkdir -p "${left%/*}" && cp $manifest "$left" && sync -d "$left"; } || exit
	[ $begin = start ] || [ -s "$left" ] || { echo "$left is missing, so etcd has no manifest here; replace the node" && exit 1; }
	systemctl stop kubelet && rm -f $manifest && pod_end TERM etcd || exit
	kept=/var/lib/hactl/etcd-$(date -u +%Y%m%dT%H%M%SZ)
	for old in "$etcd_dir/member" /var/lib/hactl/restore; do
		[ ! -d "$old" ] || { mkdir -p "$kept" && mv "$old" "$kept"; } || exit
	done
	rm -f /etc/kubernetes/pki/.hactl-begun # a restore has left it
	$begin
}

case $how in certificates | found | join) "$how" ;; *) echo "unknown word '$how'" >&2 && exit 2 ;; esac
