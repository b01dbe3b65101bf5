# shellcheck shell=sh disable=SC2154
# Runs phases of kubeadm for a hosted cluster. Only they see its files as /etc/kubernetes, and nothing stays on the host.
# In: config, files (lines 'BASE64 PATH'), how (keys, pods, fill or user), server (for the controller manager and the
# scheduler), dns and proxy (empty to skip that addon), and for a user: user, groups and period.
# Prints files in the same form.
set -eu
umask 077
work=$(mktemp -d /run/hactl-hosted.XXXXXX)
trap 'rm -rf "$work"' EXIT
trap exit HUP INT TERM
printf %s "$config" >"$work/.config"
printf '%s\n' "$files" | while read -r data path; do
	case $path in /etc/kubernetes/*) path=$work/${path#/etc/kubernetes/} ;; *) continue ;; esac
	mkdir -p "${path%/*}" && printf %s "${data#-}" | base64 -d >"$path"
done
# shellcheck disable=SC2046 # a list
unset $(env | sed -n 's/^\([A-Za-z_]*_[Pp][Rr][Oo][Xx][Yy]\)=.*/\1/p') none

inside() {
	# shellcheck disable=SC2016
	unshare -m sh -c 'mount --bind "$0" /etc/kubernetes && exec kubeadm "$@" --config /etc/kubernetes/.config' "$work" "$@" 2>"$work/.errors" ||
		{ grep -v '^To see the stack trace' "$work/.errors" | tail -n 1 >&2 && exit 1; }
}
phase() { inside init phase "$@" >/dev/null; }
show() { for path; do printf -- '-%s /etc/kubernetes/%s\n' "$(base64 -w 0 "$work/$path")" "$path"; done; }

case $how in
keys)
	phase certs all
	for name in admin super-admin controller-manager scheduler; do [ -e "$work/$name.conf" ] || phase kubeconfig $name; done
	sed -i "s#^\( *server: \).*#\1$server#" "$work/controller-manager.conf" "$work/scheduler.conf"
	cd "$work" && show ./*.conf pki/*.* pki/etcd/*.* | sed 's#/\./#/#'
	;;
pods)
	phase control-plane all
	phase etcd local
	cd "$work" && show manifests/*.yaml
	;;
fill)
	phase upload-config all
	phase bootstrap-token
	[ -z "$dns" ] || phase addon coredns
	[ -z "$proxy" ] || phase addon kube-proxy
	;;
user)
	inside kubeconfig user ${groups:+--org "$groups"} --client-name "$user" ${period:+--validity-period "$period"} >"$work/said"
	sed '/^\[/d' "$work/said" >"$work/user.conf" # warnings
	show user.conf
	;;
esac
