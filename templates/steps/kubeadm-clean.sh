# Finishes or resets what an interrupted run left on the node.
# In: how (wait, reset, finish-init, finished), wait (seconds, for a kubeadm that is still running),
# config (of init), pki and etcd_dir (directories), cri_socket (may be empty), member (gone: etcd does not list
# this node; otherwise kubeadm removes its member), has_plugin (yes: the node joins again, and a DaemonSet will write its
# CNI configuration), leaves (yes: it does not join again). Runs after lib/network-clean.sh.
case $how in wait | reset | finish-init | finished) ;; *) echo "unknown word '$how'" >&2; exit 2 ;; esac
umask 077
dir=/var/lib/hactl begun=/etc/kubernetes/pki/.hactl-begun resetting=/var/lib/hactl/resetting
mkdir -p "$dir" || exit 1
exec 9>"$dir/lock"
flock -w "$wait" 9 || exit 75
[ "$how" != wait ] || exit 0
[ -f "$begun" ] || [ -f "$resetting" ] || exit 0

if [ "$how" = finish-init ]; then
	# The phases that follow once the API answers. Each can be repeated.
	for phase in 'upload-config all' mark-control-plane bootstrap-token 'kubelet-finalize all' 'addon all'; do
		# shellcheck disable=SC2086 # a phase and its part are two words
		kubeadm init phase $phase --config "$config" >/dev/null || exit
	done
elif [ "$how" = reset ]; then
	# CNI files that appeared after the join are the plugin's, also if the node joins again before it leaves.
	# kubelet.conf is rewritten for a new CA or endpoint. The CPU manager's state usually has the time of the first start.
	[ ! -f /etc/kubernetes/kubelet.conf ] || for joined in /etc/kubernetes/kubelet.conf /var/lib/kubelet/cpu_manager_state; do
		find /etc/cni/net.d -type f -newer "$joined" 2>/dev/null
	done >>"$dir/cni-files"
	# If kubeadm failed in its own checks, there is nothing to reset.
	if [ -f /etc/kubernetes/kubelet.conf ] || [ -f /etc/kubernetes/bootstrap-kubelet.conf ] ||
	   [ -n "$(ls -A -I .kubelet-keep /etc/kubernetes/manifests 2>/dev/null)" ] || [ -f "$resetting" ]; then
		etcd=/etc/kubernetes/manifests/etcd.yaml
		if [ -f "$etcd" ] && grep -qs etcd-data "$begun"; then
			echo "etcd's directory had data before kubeadm init, and a reset would delete it; back it up, then run 'kubeadm reset' on the node" >&2
			exit 1
		fi
		# Without a local etcd, or if etcd does not list this node, kubeadm would search for
		# its member for minutes (seen with 1.20). That phase would also delete etcd's data,
		# so delete it here.
		skip='' data=''
		if [ ! -f "$etcd" ] || [ "$member" = gone ]; then skip=remove-etcd-member; fi
		if [ "$member" = gone ] || grep -qs '^init' "$begun"; then
			[ ! -f "$etcd" ] || data=$etcd_dir
		fi
		# kubeadm reset deletes the mark with the PKI, long before it ends.
		if [ ! -s "$resetting" ] || [ -n "$data" ]; then
			echo "${data:--}" >"$resetting" || exit 1
			sync -d "$resetting" 2>/dev/null
		fi
		kubeadm reset --force ${skip:+--skip-phases "$skip"} ${cri_socket:+--cri-socket "$cri_socket"} </dev/null >"$dir/kubeadm-reset.log" 2>&1 || {
			tail -n 5 "$dir/kubeadm-reset.log" >&2
			exit 1
		}
		# shellcheck disable=SC2046 # paths without spaces
		clean_network $([ -z "${has_plugin:-}" ] || cat "$dir/cni-files" 2>/dev/null)
		# kubeadm leaves a worker's CA in another certificatesDir, and then refuses the next join.
		[ "$(ls -A "$pki" 2>/dev/null)" != ca.crt ] || rm "$pki/ca.crt"
		data=$(head -n 1 "$resetting")
		case $data in /?*) rm -rf "$data/member" || exit 1 ;; esac
		# kubeadm empties only the default certificatesDir. Another one can have the user's files, too.
		if [ "${leaves:-}" ] && [ -d "$pki" ]; then
			names='ca sa front-proxy-ca front-proxy-client apiserver apiserver-kubelet-client'
			case $data in /?*) names="$names apiserver-etcd-client etcd/ca etcd/server etcd/peer etcd/healthcheck-client" ;; esac
			for name in $names; do rm -f "$pki/$name.crt" "$pki/$name.key" "$pki/$name.pub" || exit 1; done
			for name in secrets audit choices protect; do rm -f "$pki/hactl-$name.yaml" "$pki"/hactl-*.pem || exit 1; done
		fi
	fi
	# Work on the earlier node cannot be finished on the new one.
	rm -rf "$dir/upgrading" "$dir/settings/trying" "$pki/hactl-rotation" "$pki/hactl-restart"
	if [ -d "$dir/conf-before" ]; then
		cp -a "$dir"/conf-before/* /etc/kubernetes/ && sync -f /etc/kubernetes || exit 1
	fi
	if [ -d "$dir/pki-before" ]; then
		mkdir -p "$pki" && cp -a "$dir/pki-before/." "$pki/" && sync -f "$pki" && rm -rf "$dir/pki-before" || exit 1
	fi
fi
rm -rf "$begun" "$dir/conf-before"
rm -f "$dir/kubelet-server" "$dir/member" # for keepalived's check script: the node was in the cluster
rm -f "$resetting"
