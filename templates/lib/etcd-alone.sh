# shellcheck shell=sh disable=SC2154
# A kubelet asks the API before it starts a static pod. Without a quorum, API servers hang, and it waits minutes for them. It
# does not wait for an address that refuses connections. Comes after pods.sh.

# Reads the Node as its kubelet does, which needs a quorum.
api_serves_kubelet() {
	set -- "$(sed -n 's/^ *server: *//p' /etc/kubernetes/kubelet.conf)" "${kubelet_pki:-/var/lib/kubelet/pki}/kubelet-client-current.pem"
	curl -q -gsfk --noproxy '*' --max-time 1.5 -o /dev/null --cert "$2" --key "$2" "$1/api/v1/nodes/$node" 2>/dev/null
}

# restart_kubelet_with KUBECONFIG: only for this one start, so that a power cut leaves nothing behind.
restart_kubelet_with() (
	unit=/run/systemd/system/kubelet.service.d/zz-hactl.conf
	usual=$(systemctl show -p ExecStart --value kubelet | sed -n 's/.* argv\[\]=\(.*\) ; ignore_errors=.*/\1/p')
	umask 022
	[ "$usual" ] && mkdir -p "${unit%/*}" || exit
	trap 'rm -f "$unit"; systemctl daemon-reload' EXIT
	printf '[Service]\nExecStart=\nExecStart=%s --kubeconfig=%s\n' "$usual" "$1" >"$unit" && systemctl daemon-reload && restart_kubelet
)

# await_pod NAME TRIES FILE: until it runs, or has run since FILE was written.
await_pod() {
	[ -f "/etc/kubernetes/manifests/$1.yaml" ] || return 0
	for _ in $(seq "$2"); do
		[ -z "$(pod_pids "$1")$(find /var/log/containers -name "$1-*_kube-system_$1-*" -newer "$3" 2>/dev/null)" ] || return 0
		systemctl -q is-active kubelet || return
		sleep 0.5
	done
	return 1
}

# If the node's etcd is down and the API does not work without it, lets the kubelet start its static pods without an API, and
# then restarts it as usual. Otherwise, it does nothing and fails.
start_etcd_alone() (
	set +e
	[ -f /etc/kubernetes/kubelet.conf ] || exit # the kubelet of an etcd machine has no API
	[ -f /etc/kubernetes/manifests/etcd.yaml ] && [ -z "$(pod_pids etcd)" ] && ! api_serves_kubelet && [ -z "$(pod_pids etcd)" ] || exit
	conf=/run/hactl-kubelet.conf
	umask 077
	sed 's#^\( *server: \).*#\1https://127.0.0.1:1#' /etc/kubernetes/kubelet.conf >"$conf" || exit
	# in case this script is killed
	systemd-run -q --collect --unit hactl-kubelet --on-active 2m sh -c \
		"rm -f $conf /run/systemd/system/kubelet.service.d/zz-hactl.conf; systemctl daemon-reload; systemctl try-restart kubelet" 2>/dev/null
	if restart_kubelet_with "$conf" && await_pod etcd 80 "$conf"; then
		for name in kube-apiserver kube-controller-manager kube-scheduler; do await_pod $name 10 "$conf" || break; done
	fi
	trap 'rm -f "$conf"; systemctl stop hactl-kubelet.timer 2>/dev/null' EXIT
	restart_kubelet
)
