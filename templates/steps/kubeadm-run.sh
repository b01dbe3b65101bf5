# Runs kubeadm with a configuration file, or upgrades the node. This is a job: its output goes to $log.
# In: verb (init, join, upgrade), part (of an init: files; of a join: prepare, etcd; of an upgrade: apply, node; else
# all), config (path), limit (seconds), version and ignored
# (checks, separated by commas) and patches (a directory, used if it exists) for an upgrade,
# external_ca (the user has provided certificates and kubeconfigs),
# endpoint (its host).
case $verb-$part in
init-all | init-files | join-all | join-prepare | join-etcd | upgrade-apply | upgrade-node) ;;
*) echo "unknown verb and part '$verb $part'" >&2; exit 2 ;;
esac
umask 077
dir=/var/lib/hactl begun=/etc/kubernetes/pki/.hactl-begun plane=/var/lib/hactl/upgrade/plane
(umask 022 && mkdir -p /etc/kubernetes/pki) || exit 1

# Keep old PKI files, to restore them when the node is reset: kubeadm deletes them, and a CA may be the only copy.
# Those of a restore are from the snapshot.
had=
[ "$verb" != init ] || [ ! -d "$etcd_dir/member" ] || had=' etcd-data'
if [ "$verb" = init ] || [ "$external_ca" ]; then
	rm -rf "$dir/pki-before" "$dir/conf-before"
	[ ! "$external_ca" ] || { mkdir "$dir/conf-before" && cp -a /etc/kubernetes/*.conf "$dir/conf-before"; } || exit 1
	[ "$part$external_ca" = files ] || [ -z "$(find "$pki" -type f 2>/dev/null | head -n 1)" ] || cp -a "$pki" "$dir/pki-before" || exit 1
fi
# The mark is in the PKI directory, so that every 'kubeadm reset' deletes it, too.
if [ "$verb" = upgrade ]; then
	had=$(cat "$dir/upgrading" 2>/dev/null)
	echo "$part $version" >"$dir/upgrading" || exit 1
	sync -d "$dir/upgrading" 2>/dev/null
elif [ "$part" != etcd ]; then
	echo "$verb$had" >"$begun" || exit 1
	echo join >"$dir/untested" || exit 1
	sync -d "$begun" "$dir/untested" 2>/dev/null # on disk before anything that kubeadm writes
	rm -f "$dir/resetting"
fi
systemctl -q enable --no-reload kubelet # kubeadm reloads systemd
date +%s >"$dir/started"

# Limits the time, because the next run waits for this one. kubeadm 1.20 has waited 8 minutes when
# the machine of another etcd member failed during a join.
in_time() { timeout -k 10 "$limit" "$@"; }

# kubeadm init keeps a certificate that it finds. It checks its names, but not its addresses, and then waits for minutes.
has_wrong_certificate() {
	case $endpoint in *:*) ;; '' | *[!0-9.]*) return 1 ;; esac
	openssl x509 -in "$pki/apiserver.crt" -noout -checkip "$endpoint" 2>/dev/null | grep -q 'does NOT' &&
		echo "error: $pki/apiserver.crt is not valid for $endpoint"
}

# A kubelet 1.20 that has just started may not know its disk yet. It then rejects etcd's pod ("no
# set of running pods found to reclaim resources: ephemeral-storage") and does not retry: etcd stays
# down, and with two members there is no quorum. The Node object shows when the kubelet knows its
# disk.
kubelet_knows_its_disk() {
	cert=${kubelet_pki:-/var/lib/kubelet/pki}/kubelet-client-current.pem
	server=$(sed -n 's/^ *server: *//p' /etc/kubernetes/kubelet.conf)
	name=$(openssl x509 -noout -subject -nameopt multiline -in "$cert" | sed -n 's/.*system:node://p')
	curl -q -s --noproxy '*' --max-time 3 --cacert "$pki/ca.crt" --cert "$cert" --key "$cert" "$server/api/v1/nodes/$name" |
		tr -d ' \n' | grep -q '"allocatable":{[^}]*"ephemeral-storage":"[1-9]'
}
wait_for_its_disk() {
	command -v curl && command -v openssl || return 0
	for try in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30; do
		! kubelet_knows_its_disk || return 0
		sleep 1
	done
} >/dev/null 2>&1

# From 1.33 on, a kubelet joins through its own API server, and waits up to 16 s between its attempts. A restart skips that.
own_server_serves() {
	server=$(sed -n 's/^ *server: *//p' /etc/kubernetes/bootstrap-kubelet.conf)
	case $(curl -q -gsk --noproxy '*' --max-time 5 -o /dev/null -w '%{http_code}' "$server/readyz") in 200 | 401) ;; *) false ;; esac
}
has_logged_in() { [ -e "${kubelet_pki:-/var/lib/kubelet/pki}/kubelet-client-current.pem" ]; }
hurry_login() {
	until grep -q 'Starting the kubelet' "$log"; do sleep 1; done
	add_bridge "$pki/apiserver.crt" # before the API server starts
	[ -e /etc/kubernetes/manifests/kube-apiserver.yaml ] && ! own_server_serves || return
	until has_logged_in || own_server_serves; do sleep 0.5; done
	has_logged_in || restart_kubelet
} 2>/dev/null
join() {
	(hurry_login; while sleep 5; do :; done) &
	in_time kubeadm join --config "$config"
	rc=$?
	kill $!
	return $rc
}

# For a restore on a new machine. No API server may start without the data, or kubelets that have survived would end their
# pods. So the node is left as after the part stop of etcd-restore.sh.
init_files() {
	for phase in preflight 'certs all' 'kubeconfig all' 'etcd local' 'control-plane all'; do
		# shellcheck disable=SC2086 # a phase and its part are two words
		in_time kubeadm init phase $phase --config "$config" || return
	done
	stopped=$dir/restore/stopped
	rm -rf "$stopped" && mkdir -p "$stopped" || return
	for pod in etcd kube-apiserver kube-controller-manager kube-scheduler; do
		[ ! -e "/etc/kubernetes/manifests/$pod.yaml" ] || mv "/etc/kubernetes/manifests/$pod.yaml" "$stopped" || return
	done
	in_time kubeadm init phase kubelet-start --config "$config" || return
	for _ in $(seq 300); do has_logged_in || sleep 0.1; done
	in_time kubeadm init phase kubelet-finalize all --config "$config" || return
	sync -f /etc/kubernetes "$stopped" && mv -T "$stopped" "$dir/restore/manifests"
}

# ---- An upgrade. upgrade-plane.sh has given a control plane its manifests, so kubeadm restarts nothing.

in_system() { kubectl --kubeconfig /etc/kubernetes/admin.conf --cache-dir /run/hactl-kubectl -n kube-system "$@" 2>/dev/null; }
images_of() { in_system get --request-timeout 10s "$1" -o 'jsonpath={..image}'; }

# kubeadm upgrades the addons once all API servers have the same image. It reads that from their mirror pods, which lag.
await_mirror() {
	tag=$(sed -n '/^ *image:/{s/@.*//; s/["'\'' ]//g; s/.*:/:/p; q}' /etc/kubernetes/manifests/kube-apiserver.yaml)
	for _ in $(seq 200); do
		! images_of "pod/kube-apiserver-$node" | grep -qF "$tag" || return 0
		sleep 0.5
	done
	echo "error: the API does not list the node's new API server; check 'journalctl -u kubelet'"
	return 1
}
run_upgrade() { with_bridge timeout -k 10 "$limit" kubeadm upgrade "$@" --etcd-upgrade=false; }
# kubeadm's test pod has 15 s to start. After a restart of the only API server, the controllers first wait as long for
# their lease, and kubelets up to a minute before they watch again.
upgrade() {
	[ ! -f /etc/kubernetes/manifests/kube-apiserver.yaml ] || ! command -v kubectl >/dev/null || await_mirror || return
	for try in 1 2 3 4 5 6; do
		run_upgrade "$@" && return
		rc=$?
		[ "$(grep -c 'ERROR CreateJob' "$log")" -ge $try ] || break
	done
	return $rc
}
# The key goes first, as in settings-change.sh.
place_later_certificates() {
	[ ! -d "$plane/later" ] || find "$plane/later" -type f -printf '/%P\n' | sort -r | while IFS= read -r file; do
		file_replace "$plane/later$file" "$file" || exit
	done
}

# On the last control-plane node, kubeadm replaces CoreDNS and kube-proxy at once. A kube-proxy that restarts then misses that
# the pods of CoreDNS end. From 1.32 on, each has a phase. hactl's last checks judge a rollout that takes long.
await_rollout() { [ "$(images_of "$1")" != "$2" ] && in_system rollout status --timeout 90s "$1"; }
upgrade_node() {
	if [ ! -f /etc/kubernetes/manifests/kube-apiserver.yaml ] || ! proxy_image=$(images_of daemonset/kube-proxy) ||
		! kubeadm upgrade node --help | grep -q ' /kube-proxy '; then
		upgrade node "$@"
		return
	fi
	dns_image=$(images_of deployment/coredns)
	upgrade node --skip-phases addon/kube-proxy "$@" || return
	! await_rollout deployment/coredns "$dns_image" || sleep 2 # for kube-proxy to see the last change
	set --
	[ ! -d "$patches" ] || ! kubeadm upgrade node phase addon kube-proxy --help | grep -qe --patches || set -- --patches="$patches"
	in_time kubeadm upgrade node phase addon kube-proxy "$@" || return
	await_rollout daemonset/kube-proxy "$proxy_image" || :
}

# kubeadm waits for minutes if a pod crashes or the kubelet cannot start. It does not print why.
# Each start of a container has a log. Logs outlive a reset, but a kubelet keeps only the last ones.
# On a node that joins, the API server ends until etcd runs.
name_crash() {
	for pod in etcd kube-apiserver; do
		for f in $(find /var/log/pods/kube-system_$pod-*/$pod -name '*.log' -newer "$dir/started" | sort -V); do
			crash=$(sed -n 's/^[^ ]* std[a-z]* F //; /^Error: \| C | \|"level":"fatal"\|"command failed"/p' "$f" | tail -n 1 | cut -c 1-250)
			[ "$crash" ] || continue
			case $first_crashes in
			*"$f"*) crash= ;;
			*"${f%/*}"*) echo "hactl: $pod ends again and again, and kubeadm waits for it: $crash" && return ;;
			*) first_crashes="$first_crashes $f" crash= ;;
			esac
		done
		[ "$verb" = init ] || return
	done
}
# Its package restarts it after 10 s. Until kubeadm has configured it, that is normal.
has_crashed() {
	before=$restarts
	grep -q 'Starting the kubelet' "$log" && restarts=$(systemctl show -p NRestarts --value kubelet) && [ "$before" ] || return
	[ "$restarts" -gt "$before" ] || ! systemctl -q is-active kubelet
}
watch_kubelet() {
	crash='' first_crashes='' restarts='' crashes=0
	while [ $crashes -lt 2 ]; do
		sleep 12 || return
		[ "$crash" ] || [ "$verb" = upgrade ] || name_crash
		if [ "$verb" != upgrade ] && has_crashed; then crashes=$((crashes + 1)); else crashes=0; fi
	done 2>/dev/null
	echo "error: the kubelet does not keep running"
	pkill -f "^kubeadm $verb .*$config"
}

set -- --ignore-preflight-errors="$ignored"
[ ! -d "$patches" ] || set -- "$@" --patches="$patches"
watch_kubelet &
watcher=$!
case $verb-$part in
init-all) ! has_wrong_certificate && in_time kubeadm init --config "$config" --skip-token-print ;;
init-files) init_files ;;
join-all) join ;;
join-prepare) in_time kubeadm join --config "$config" --skip-phases control-plane-join ;;
join-etcd) wait_for_its_disk; in_time kubeadm join phase control-plane-join all --config "$config" ;;
upgrade-apply) upgrade apply "$version" --yes "$@" ;;
upgrade-node) upgrade_node "$@" ;;
esac
rc=$?
kill $watcher 2>/dev/null
add_bridge "$pki/apiserver.crt"
# a join's configuration contains a token
[ "$verb" = init ] || rm -f "$config"
# If kubeadm failed in its own checks, it left nothing, so clean up here, too.
if [ "$verb" = upgrade ]; then
	if [ $rc = 0 ]; then
		place_later_certificates && rm -rf "$plane" "$dir/upgrading" || rc=1
	elif ! grep -qE '^\[(upgrade/staticpods|kubelet-start)\]' "$log"; then
		if [ "$had" ]; then echo "$had" >"$dir/upgrading"; else rm -f "$dir/upgrading"; fi
	fi
elif [ $rc = 0 ]; then
	[ "$part" = prepare ] || rm -rf "$begun" "$dir/conf-before"
elif [ ! -f /etc/kubernetes/kubelet.conf ] && [ -z "$(ls -A -I .kubelet-keep /etc/kubernetes/manifests 2>/dev/null)" ]; then
	rm -rf "$begun" "$dir/pki-before" "$dir/untested"
	rmdir /etc/kubernetes/pki /etc/kubernetes 2>/dev/null
fi
exit $rc
