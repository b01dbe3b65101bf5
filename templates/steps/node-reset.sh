# Functions that run before and after kubeadm resets a node that leaves its cluster.
# In: keep (yes: the cluster still exists, so keep what a restore or a repair has moved aside), keepalived_conf
# (hactl's file), etcd_dir.
# Runs after lib/state.sh, and the functions remove_first and remove_last from the table of units. node-copies.sh moves such copies to another node.
dir=/var/lib/hactl

stop() {
	systemctl -q is-enabled "$1" 2>/dev/null || systemctl -q is-active "$1" || return 0
	systemctl -q disable --now "$1"
}

# remove_ours FILE...: keeps files that hactl did not write.
remove_ours() {
	for f; do
		if head -n 3 "$f" 2>/dev/null | grep -q 'by hactl'; then rm -f "$f"; fi
		case $f in /etc/systemd/system/*.d/*) rmdir "${f%/*}" 2>/dev/null || : ;; esac
	done
}

remove_haproxy() {
	if head -n 3 "$1" 2>/dev/null | grep -q 'by hactl'; then stop haproxy; fi
	remove_ours "$1"
}

# Without an API server, the node must not take the VIP. Other VRRP instances of the user's own keepalived.conf stay.
leave_vip() {
	systemctl stop hactl-keepalived.timer hactl-maintenance-vip.timer 2>/dev/null || : # they would start keepalived again
	case $keepalived_conf in
	'' | /etc/keepalived/keepalived.conf) stop keepalived ;;
	*)
		remove_ours "$keepalived_conf" /etc/systemd/system/hactl-vip.service
		systemctl stop hactl-vip 2>/dev/null || :
		! systemctl -q is-enabled keepalived 2>/dev/null || systemctl reload-or-restart keepalived
		;;
	esac
}

# remove_proxy CONFIGURATION UNIT: and its address. The configuration goes last, because it shows that the node has a proxy.
remove_proxy() {
	[ -e "$1" ] || return 0
	[ ! -e "$2" ] || systemctl -q disable --now hactl-proxy || return
	ip address flush dev lo to "$(sed -n 's/^\tbind \[*\([^]]*\)]*:[0-9]*$/\1/p' "$1")" || :
	rm -f "$2" /run/hactl-haproxy-local.sock && systemctl daemon-reload && rm "$1"
}

before() {
	umask 077
	mkdir -p "$dir" || return
	[ ! -e /etc/haproxy/hactl-etcd.conf ] || rm -rf "$dir"/pki-before/etcd "$dir"/pki-before/apiserver-etcd-client.* # from the etcd machines
	remove_first || return
	leave_vip
	systemctl -q disable kubelet || : # if it started again, it would register the node
	[ "$keep" != yes ] || rm -rf "$dir/pki-before" "$dir/conf-before" # the CA of a cluster that still exists
	[ -e "$dir/pki-before/ca.crt" ] || rm -f "$dir"/pki-before/hactl-*.yaml* # not the user's
	[ ! -s "$dir/resetting" ] || return 0
	[ -f /etc/kubernetes/manifests/etcd.yaml ] && data=$etcd_dir || data=
	[ -z "$data" ] || keep_earlier_member "$data" "$dir/etcd-$(date -u +%Y%m%dT%H%M%SZ)" || return
	echo "${data:--}" >"$dir/resetting" && sync -d "$dir/resetting"
}

# Each name that a release of hactl has used in $dir.
delete_state() {
	delete_snapshots "$dir/snapshots" || return
	for guest in "$dir"/hosted/*; do [ ! -d "$guest/etcd" ] && [ ! -d "$guest/root" ] || delete_guest "$guest" || return; done
	for job in "$dir"/*.job; do delete_own "${job%job}log" "$job" || return; done
	for name in begun cni-before cni-files conf-before ended etcd-move.d export hosted images installing kubeadm.log kubeadm-init.yaml \
		kubeadm-join.yaml kubeadm-reset.log kubelet-server lock maintenance member packages pki-before preparing resetting restore run \
		runtime runtime.tmp runtime-replaced settings shutdown started untested upgrade upgrading; do
		delete_own "$dir/$name" || return
	done
	delete_own "$dir"/.hactl.* "$dir"/maintenance/*.result "$dir"/removed/.new "$dir"/removed/*.tar.gz.*.part || return
	[ "$keep" = yes ] || delete_own "$dir"/etcd-[0-9]*T*Z "$dir"/repaired/[0-9]*T*Z "$dir/repaired" \
		"$dir"/removed/*-[0-9]*T*Z-*.tar.gz* "$dir/removed" || return
	rmdir "$dir/removed" "$dir/repaired" "$dir" 2>/dev/null || :
}

after() {
	while read -r f; do rm -f "$f"; done 2>/dev/null <"$dir/cni-files" || : # from kubeadm-clean.sh
	remove_last || return
	rmdir /etc/hactl 2>/dev/null
	systemctl daemon-reload
	echo 'the node has left its cluster' | timeout 3 systemd-cat -t hactl-left 2>/dev/null || : # for history.sh
	rm -rf /run/hactl-jobs /run/hactl-watches
	rm -rf /etc/kubernetes/tmp/kubeadm-* # an upgrade leaves a copy of etcd's data there
	delete_state
}
