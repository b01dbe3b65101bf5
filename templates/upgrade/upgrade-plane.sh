# shellcheck shell=sh disable=SC2154
# Gives a control plane another release in one stop. Comes after lib/swap.sh and lib/etcd-release.sh.
# In: how, version, other_etcds (the other members' images), puller (images-pull.sh) and socket. how is one of:
#   plane: all four pods, by $new/kubeadm.yaml. With is_first, kubeadm first tries its upgrade, with ignored and patches.
#   etcd: its image gets tag.
#   resume: awaits or restores what a power cut has left.
#   undo: the last one.
# The mark stays until kubeadm has finished the upgrade; that of etcd, until it works.
# shellcheck disable=SC2317,SC2329 # called by name
mark=/var/lib/hactl/upgrading stage=$new/stage

# ---- before the stop

# kubeadm upgrade renews a component's certificates only if it restarts it.
renew_copies() {
	mkdir -p "$stage/etc/kubernetes" "$stage$pki/etcd" &&
		cp -L /etc/kubernetes/*.conf "$stage/etc/kubernetes" && cp -L "$pki"/*.crt "$pki"/*.key "$stage$pki" || return
	[ ! -f "$etcd_pki/server.crt" ] || cp -L "$etcd_pki"/*.crt "$etcd_pki"/*.key "$stage$pki/etcd" || return
	alpha=$(kubeadm certs --help >/dev/null 2>&1 || echo alpha) # until Kubernetes 1.19
	# shellcheck disable=SC2016,SC2086
	quietly unshare -m sh -c 'mount --bind "$1/etc/kubernetes" /etc/kubernetes && mount --bind "$1$2" "$2" && shift 2 && exec kubeadm "$@"' \
		sh "$stage" "$pki" $alpha certs renew all --config "$new/kubeadm.yaml"
}
# Its own checks would come after the stop.
try_kubeadm() {
	set -- kubeadm upgrade apply "$version" --dry-run --yes --etcd-upgrade=false --ignore-preflight-errors="$ignored"
	[ ! -d "$patches" ] || set -- "$@" --patches="$patches"
	mkdir -p "$new/tried" && quietly env KUBEADM_UPGRADE_DRYRUN_DIR="$new/tried" timeout 120 "$@"
}
# The upgrade of kubeadm fails without one of these.
demanded_images() {
	printf ',%s,' "$ignored" | grep -qiE ',(all|ImagePull),' || kubeadm config images list --config "$new/kubeadm.yaml" 2>/dev/null
}
# kubeadm also has the logins that ctr lacks.
pull_images() {
	images=$(for file in "$new"/manifests/*.yaml; do image_of "$file"; done; [ "$how" = etcd ] || demanded_images)
	left=$(how=pull images=$images socket=$socket sh -c "$puller") || return
	[ -z "$left" ] || [ "$how" = etcd ] || quietly kubeadm config images pull --config "$new/kubeadm.yaml"
}
# These two repeat what only kubeadm's upgrade does.
leave_old_registry() {
	case $version in v1.2[2-5].*) ;; *) return 0 ;; esac
	! kubeadm config images list --kubernetes-version "$version" 2>/dev/null | grep -q ^registry.k8s.io/ ||
		sed -i 's/^imageRepository: k8s.gcr.io$/imageRepository: registry.k8s.io/' "$new/kubeadm.yaml"
}
keep_newer_etcd() {
	[ ! -f "$manifests/etcd.yaml" ] || ! runs_newer_etcd || cp -p "$manifests/etcd.yaml" "$new/manifests"
}
prepare_plane() {
	leave_old_registry && mkdir -p "${patches:-$new}" || return
	renew_copies &
	renewing=$!
	{ [ -z "$is_first" ] || try_kubeadm; } &
	write_manifests "$new/kubeadm.yaml" "$new/manifests" && keep_newer_etcd && pull_images
	status=$?
	wait $! || status=1
	wait $renewing && [ $status = 0 ]
}
prepare_etcd() {
	mkdir -p "$new/manifests" && cp -p "$manifests/etcd.yaml" "$new/manifests" || return
	image=$(image_of "$manifests/etcd.yaml" | sed 's/@.*//; s/:[^:/]*$//')
	set_etcd_image "$image:$tag" && pull_images
}

# ---- during it

# place_copy COPY FILE: without the CA's key, kubeadm has left the copy as it was.
place_copy() { cmp -s "$stage$1" "$2" || place "stage$1" 0777 "$2"; }
subject() { openssl x509 -noout -subject -in "$1" 2>/dev/null; }
# place_pair COPY FILE, without suffixes. A new kubeadm may move a certificate to a group that only its upgrade binds.
place_pair() {
	[ -f "$2.crt" ] && ! cmp -s "$stage$1.crt" "$2.crt" || return 0
	if [ "$(subject "$2.crt")" = "$(subject "$stage$1.crt" || [ "$1" != "$pki/apiserver-kubelet-client" ] || echo unknown)" ]; then
		place_copy "$1.key" "$2.key" && place_copy "$1.crt" "$2.crt"
	else
		mkdir -p "$state/later${2%/*}" || return
		for part in key crt; do cp -p "$2.$part" "$state/later$2.$part" && cat "$stage$1.$part" >"$state/later$2.$part" || return; done
	fi
}
place_plane() {
	cmp -s "$stage$pki/apiserver.crt" "$pki/apiserver.crt" || add_bridge "$stage$pki/apiserver.crt" || return
	for pair in apiserver apiserver-kubelet-client apiserver-etcd-client front-proxy-client; do place_pair "$pki/$pair" "$pki/$pair" || return; done
	for pair in server peer healthcheck-client; do place_pair "$pki/etcd/$pair" "$etcd_pki/$pair" || return; done
	for file in /etc/kubernetes/controller-manager.conf /etc/kubernetes/scheduler.conf; do place_copy $file $file || return; done
	# shellcheck disable=SC2046 # a list
	place_manifests $(among etcd kube-apiserver kube-controller-manager kube-scheduler)
}
place_etcd() { place_manifests etcd; }

# Users may have installed the next kubelet already. It must not start before all API servers have its release.
hold_kubelet() {
	installed=$(readlink -f "$(command -v kubelet)")
	# shellcheck disable=SC3013 # dash and BusyBox have it
	find_kubelet && ! [ "/proc/$own_pid/exe" -ef "$installed" ] && is_program "$installed" || return 0
	rm -f "$state/kubelet" && cp -p "/proc/$own_pid/exe" "$state/kubelet" && mount --bind "$state/kubelet" "$installed" && held=$installed
}
is_program() { [ "$(head -c 4 "$1" | tail -c 3)" = ELF ]; }

# ---- all of it

begin() {
	[ -z "$(files_foreign)" ] || files_forget
	rm -f "$state"/answered.*
	for name in $restarts; do [ ! -f "$manifests/$name.yaml" ] || echo "$name"; done >"$state/restarts" &&
		: >"$state/trying" && sync -d "$state/restarts" "$state/trying"
}
# kubeadm's mark stays in any case.
end() {
	[ -z "$held" ] || umount -l "$held"
	rm -rf "$new" "$state/kubelet"
	[ ! -e "$state/trying" ] || return
	case $(cat "$mark" 2>/dev/null) in
	etcd\ *) rm "$mark" ;;
	plane\ *) [ "$(files_kept | while IFS= read -r file; do file_is_earlier "$file" || echo "$file"; done)" ] || rm -rf "$state" "$mark" ;;
	esac
}
held=
trap end EXIT
case $how in
resume)
	[ -e "$state/trying" ] || exit 0
	hold_kubelet
	[ ! -s "$state/trying" ] || go_back
	await_restarts && rm "$state/trying" && exit 0
	give_up
	;;
undo)
	[ "$(files_kept)" ] || { echo "the node has no copies of its earlier files" && exit 2; }
	hold_kubelet
	go_back
	;;
plane) restarts='etcd kube-apiserver kube-controller-manager kube-scheduler' ;;
etcd) restarts='etcd kube-apiserver' ;;
*) echo "unknown word '$how'" && exit 2 ;;
esac
mkdir -p "$new" || exit 2
if [ ! -s "$mark" ]; then
	files_forget && rm -rf "$state/later" && echo "$how $version" >"$mark" && sync -d "$mark" || exit 2
fi
{ "prepare_$how" && hold_kubelet && begin; } 2>"$state/errors" || { tail -n 1 "$state/errors"; exit 2; }
swap "place_$how"
