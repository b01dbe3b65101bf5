# shellcheck shell=sh disable=SC2154
# Gives files the modes and the owner of the CIS profile. Packages and kubeadm undo that when they replace a file.
# In: how (look: only prints a line for each; change), kubelet_file, etcd_dir.
set -eu

restrict() {
	mode=$(stat -Lc %a "$1")
	[ $((0$mode & 0777 & ~0$2)) != 0 ] || return 0
	echo "$1 has mode $mode, not $2"
	[ "$how" = look ] || chmod "$2" "$1"
}

{ systemctl show -p FragmentPath -p DropInPaths --value kubelet | tr ' ' '\n'; printf '%s\n' "$kubelet_file"; } | while IFS= read -r file; do
	# Other units share service.d, and some systems have a read-only /usr.
	case $file in */service.d/*) continue ;; esac
	[ ! -w "$file" ] || restrict "$file" 600
done

if [ ! -f /etc/kubernetes/manifests/etcd.yaml ] || [ ! -d "$etcd_dir" ]; then exit 0; fi
restrict "$etcd_dir" 700
# With another owner, etcd may run as that user.
if [ "$(stat -Lc %u "$etcd_dir")" = 0 ]; then
	# Without its usual capabilities, root could no longer enter the directory.
	! grep -q '^ *capabilities:' /etc/kubernetes/manifests/etcd.yaml || exit 0
	echo "$etcd_dir belongs to root, not to etcd"
	[ "$how" = change ] || exit 0
	getent group etcd >/dev/null || groupadd --system etcd
	getent passwd etcd >/dev/null || useradd --system --gid etcd --no-create-home --home-dir / --shell /bin/false etcd
	chown etcd:etcd "$etcd_dir/."
fi
