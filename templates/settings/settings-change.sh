# shellcheck shell=sh disable=SC2154
# Changes a node's settings, restarts what uses them, and waits until that works. Otherwise, it restores the node.
# In: how (change; undo: the last one), written (pods whose manifests change), certs (kubeadm's names), kubeconfigs and
# server (their new URL), restarts (pods and 'kubelet'), limit (seconds for each), place_files (a function), keeps (yes:
# a lasting copy of the manifests), and in $state/new: kubeadm.yaml, and the files of that function.
# Comes after lib/swap.sh, and has its exit statuses.
# shellcheck disable=SC2086,SC2317,SC2329 # lists and plain words; called by name

# ---- files

# The key goes first: as long as the certificate is the earlier one, the next run signs again.
sign() {
	case $1 in etcd-*) from=$etcd_pki to=$new/pki/etcd name=${1#etcd-} ;; *) from=$pki to=$new/pki name=$1 ;; esac
	mkdir -p "$to" && cp "$from/ca.crt" "$from/ca.key" "$to" && kubeadm_into "$new/pki" "$pki" certs "$1" --config "$new/kubeadm.yaml" &&
		{ [ "$1" != apiserver ] || add_bridge "$to/$name.crt"; } && file_swap "$to/$name.key" "$from/$name.key" && file_swap "$to/$name.crt" "$from/$name.crt"
}

change_files() {
	place_files || return
	for name in $certs; do sign "$name" || return; done
	for name in $kubeconfigs; do
		sed "s#^\( *server: \).*#\1$server#" "/etc/kubernetes/$name" >"$new/$name" && file_swap "$new/$name" "/etc/kubernetes/$name" || return
	done
	[ -z "$written" ] || render "$new/kubeadm.yaml" "$new/manifests" || return
	place_manifests $written
}

# ---- copies from an earlier run

# witnesses COMMAND...: calls it with files that an upgrade, a renewal or a rotation replaces, but no change of settings.
witnesses() { "$@" "$pki/ca.crt" "$pki/sa.pub" "$pki/apiserver-kubelet-client.crt" "$pki/front-proxy-client.crt" 2>/dev/null; }
image() { grep -hsom 1 'image: [^ ]*' "$@"; }
era() {
	witnesses sha256sum
	stat -Lc %s:%Y "$(command -v kubelet)" 2>/dev/null
	for pod in etcd kube-apiserver kube-controller-manager kube-scheduler; do image "$manifests/$pod.yaml" || :; done
}
note_era() { era | file_stage "$kept/era" && file_commit "$kept/era"; }

# Earlier releases of hactl recorded neither the era nor what they placed. Prints the signs of later work.
later_work() {
	begun=$(find "$kept/before" "$kept/absent" -type f -printf '%C@\n' | sort -n | head -n 1)
	{ witnesses stat -Lc %.9Y; stat -Lc %.9Z "$(command -v kubelet)"; } | awk -v begun="$begun" '$1 > begun'
	placed=$(find "$state/started" -newer "$state/trying" -printf %T@ | grep .) || placed=$(($(stat -c %Y "$state/trying") + 300))
	files_kept | while IFS= read -r file; do
		if grep -q '^ *client-certificate' "$kept/before$file"; then
			[ "$(grep -v '^ *server: ' "$file")" = "$(grep -v '^ *server: ' "$kept/before$file")" ] || echo "$file"
		else
			[ ! -e "$kept/before$file" ] || [ "$(image "$file")" = "$(image "$kept/before$file")" ] || echo "$file"
			find "$file" -newermt "@$placed"
		fi
	done
} 2>/dev/null
# A certificate does not show whether that change has signed it, so the present ones stay.
adopt_copies() {
	[ -e "$state/trying" ] && [ -z "$(later_work)" ] || return
	for pair in "$pki/apiserver" "$etcd_pki/server" "$etcd_pki/peer"; do
		rm -f "$kept/before$(readlink -m "$pair.crt")" "$kept/before$(readlink -m "$pair.key")"
	done
	files_claim && note_era
}
is_same_era() { if [ -e "$kept/era" ]; then [ "$(era)" = "$(cat "$kept/era")" ]; else adopt_copies; fi; }

# An interrupted change keeps all its copies or none, because the files depend on each other. Its restarts are still due.
begin() {
	[ -e "$state/trying" ] || rm -f "$state/restarts"
	if [ ! -e "$state/trying" ] || ! is_same_era || [ "$(files_foreign)" ]; then
		echo none >"$kept/era" && files_forget && note_era || return
	fi
	for name in $restarts; do echo "$name"; done >>"$state/restarts" && : >"$state/trying" && sync -d "$state/restarts" "$state/trying"
}

# ---- all of it

trap 'rm -rf "$new"' EXIT
if [ "$how" = undo ]; then
	is_same_era || { echo "the node has got another release or other certificates since the change" && exit 2; }
	go_back
fi
if [ "$kubeconfigs" ] && command -v curl >/dev/null && [ "$(ask "$server/healthz")" = 000 ]; then
	echo "the node does not reach $server" && exit 2
fi
[ -z "${keeps:-}" ] || cp -a $manifests "$state/replaced-$(date -u +%Y%m%dT%H%M%SZ)" || exit 2
begin || exit 2
swap eval 'change_files && note_era'
