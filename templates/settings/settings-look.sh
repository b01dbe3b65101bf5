# shellcheck shell=sh disable=SC2154
# Prints a node's settings, and the manifests that kubeadm would write. Changes only its cache in /run.
# In: old and new (kubeadm's configurations; empty: no manifests), patches (a directory), paths and needed (the user's
# files, and what the control plane needs, one on each line), waits (yes: for a change that is under way).
# Prints 'LABEL<tab>TEXT', with \001 for the line ends of a file.
cache=/run/hactl-manifests

if [ -e "$state/trying" ]; then
	[ -z "$waits" ] || flock -w 600 /var/lib/hactl/lock true
	[ ! -e "$state/trying" ] || printf 'unfinished\t\n'
fi

# rendered CONFIG: prints a directory with its manifests. kubeadm needs longer than all the rest.
rendered() {
	key=$({
		printf %s "$1" && stat -Lc %s:%i:%Z "$(command -v kubeadm)" && proxies && grep -h ' image: ' "$manifests"/*.yaml
		[ -z "$patches" ] || find "$patches" -type f -print -exec cat {} \;
	} 2>/dev/null | sha256sum)
	dir=$cache/${key%% *}
	if [ ! -d "$dir" ]; then
		mkdir -p $cache && find $cache -mindepth 1 -maxdepth 1 -mmin +1440 -exec rm -rf {} + || return
		work=$(mktemp -d $cache/new.XXXXXX) && printf %s "$1" >"$work/config" || return
		render "$work/config" "$work" || { rm -rf "$work" && return 1; }
		mv -T "$work" "$dir" 2>/dev/null || rm -rf "$work" # another run was faster
	fi
	echo "$dir"
}
old_dir='' new_dir=''
if [ "$old" ]; then
	old_dir=$(rendered "$old") && new_dir=$old_dir || exit
	[ "$new" = "$old" ] || new_dir=$(rendered "$new") || exit
fi
for file in "$patches"/kubeletconfiguration*; do [ ! -f "$file" ] || printf 'patched\t\n'; done

printf '%s\n' "$paths" | while IFS= read -r path; do
	[ ! -f "$path" ] || printf 'file:%s\t%.64s\n' "$path" "$(sha256sum <"$path")"
done
printf '%s\n' "$needed" | while IFS= read -r path; do [ -e "${path:-/}" ] || printf 'missing\t%s\n' "$path"; done
for name in admin super-admin controller-manager scheduler kubelet; do
	[ ! -f /etc/kubernetes/$name.conf ] || while read -r key value; do
		[ "$key" != server: ] || { printf 'server:%s.conf\t%s\n' $name "$value" && break; }
	done </etc/kubernetes/$name.conf
done

set --
for pair in "kubelet=$kubelet_file" "cert:apiserver=$pki/apiserver.crt" "cert:etcd-server=$etcd_pki/server.crt" \
	"cert:etcd-peer=$etcd_pki/peer.crt" "timers=$timers" own=/etc/hactl/kubelet.d/50-hactl.conf; do
	[ ! -s "${pair#*=}" ] || set -- "$@" "label=${pair%%=*}" "${pair#*=}"
done
for name in ${old:+etcd kube-apiserver kube-controller-manager kube-scheduler}; do
	[ ! -s "$manifests/$name.yaml" ] || [ ! -s "$old_dir/$name.yaml" ] || set -- "$@" "label=runs:$name" "$manifests/$name.yaml" \
		"label=old:$name" "$old_dir/$name.yaml" "label=new:$name" "$new_dir/$name.yaml"
done
[ $# = 0 ] || awk 'FNR == 1 { printf "%s%s\t", (NR > 1 ? "\n" : ""), label } { printf "%s\001", $0 } END { print "" }' "$@"
