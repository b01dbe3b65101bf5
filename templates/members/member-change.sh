# shellcheck shell=sh disable=SC2154
# Gives the member on an etcd machine other settings or another release. Comes after lib/swap.sh, and has its exit statuses.
# In: $new/kubeadm.yaml, config and written (see member.sh), upgrades, certs (kubeadm's names of those to sign again), puller
# (images-pull.sh) and socket.
# shellcheck disable=SC2317,SC2329 # called by name

sign() {
	mkdir -p "$new/pki/etcd" && cp "$etcd_pki/ca.crt" "$etcd_pki/ca.key" "$new/pki/etcd" || return
	for name in $certs; do kubeadm_into "$new/pki" "$pki" certs "$name" --config "$new/kubeadm.yaml" || return; done
}
prepare() {
	mkdir -p "$new/manifests" && kubeadm_into "$new/manifests" "$manifests" etcd local --config "$new/kubeadm.yaml" && sign || return
	if [ -z "$upgrades" ] || runs_newer_etcd; then set_etcd_image "$(image_of "$manifests/etcd.yaml")" || return; fi
	how=pull images=$(image_of "$new/manifests/etcd.yaml") socket=$socket sh -c "$puller" >/dev/null
}
# After a power cut, the way back still leads to the files from before the first attempt.
begin() {
	[ -e "$state/trying" ] || files_forget
	rm -f "$state"/answered.* && printf 'kubelet\netcd\n' >"$state/restarts" && : >"$state/trying" && sync -d "$state/trying"
}
place_member() {
	for name in $certs; do
		for part in key crt; do place "pki/etcd/${name#etcd-}.$part" 0777 "$etcd_pki/${name#etcd-}.$part" || return; done
	done
	file_swap "$new/manifests/etcd.yaml" "$written" && place_manifests etcd
}
# The stored settings change last, so that the next run repeats what was cut short.
end() {
	[ $? != 0 ] || { file_replace "$new/kubeadm.yaml" "$config" && rm -rf "$state"; }
	rm -rf "$new"
}

trap end EXIT
{ prepare && begin; } 2>"$state/errors" || { tail -n 1 "$state/errors"; exit 2; }
swap place_member
