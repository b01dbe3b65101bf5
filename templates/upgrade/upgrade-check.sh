# Looks for what an upgrade would remove, not start with, or not have room for. Changes nothing.
# Runs after lib/processes.sh and lib/pods.sh.
# In: version (of the control plane; empty: do not look for edits), patches (kubeadm's directory, which may be missing),
# pki and etcd (directories; no etcd if kubeadm has finished here), extra (MB that hactl will copy),
# hurry (yes: ask neither the API server nor kubeadm).
# Prints 'flag NAME VALUE' for each option of the kubelet, 'kubelet LINE' and 'etcd LINE' for their files, 'patch NAME' and
# 'patched LINE' for the patches, 'newer' if only a newer kubeadm can compare the manifests, 'unknown' if none can, 'room NEEDED
# LEFT DIRECTORY' in MB, 'api RELEASE HOURS NAME' for each API that clients have used within HOURS and that RELEASE removes,
# 'watched' instead of 'api' if those may all be Kubernetes' own controllers,
# 'uncounted' if it cannot ask for those, 'moved DIRECTORY' if etcd's data is not there, and 'diff LINE' for kubeadm's diff of the whole manifests.

# kubeadm writes two options itself, and the upgrade removes them from kubeadm-flags.env, but not from other files.
written='--pod-infra-container-image=|--container-runtime='
{
	find_kubelet && own_arguments | grep -vE -e "$written"
	grep -hv '^ *[#;]' /etc/default/kubelet /etc/sysconfig/kubelet /etc/kubernetes/kubelet.env /etc/systemd/system/kubelet.service.d/*.conf | grep -oE -e "($written)[^ \"']*"
} 2>/dev/null | sed -n 's/^--\([a-z0-9-]*\)=\{0,1\}/flag \1 /p'

# show LABEL [FILE...]
show() { label=$1 && shift && awk -v label="$label" '{ print label " " $0 }' "$@" 2>/dev/null; }
show kubelet /var/lib/kubelet/config.yaml
[ -z "$patches" ] || for file in "$patches"/*; do
	[ ! -f "$file" ] || { echo "patch ${file##*/}" && show patched "$file"; }
done

[ -f /etc/kubernetes/manifests/etcd.yaml ] || etcd=
[ ! -s /var/lib/hactl/upgrade/imported ] || extra=0 # copied by an earlier run
room() { echo "room ${extra:-0} $(df -kP "$1" | awk 'END { print int($4 / 1024) }') $1"; }
[ "$(stat -c %d /etc/kubernetes)" = "$(stat -c %d /var/lib)" ] || { room /var/lib && extra=0; }
room /etc/kubernetes

# Guides to a restore by hand let the manifest point at another directory.
[ -z "$etcd" ] || grep -qs hostPath "$patches"/etcd* ||
	sed "s/ #.*//; s/[\"']//g; s/^[- ]*//; s/:  */: /; s/ *\$//" /etc/kubernetes/manifests/etcd.yaml | grep -qxF -e "path: ${etcd%/}" -e "path: ${etcd%/}/" || echo "moved $etcd"

[ -z "${hurry:-}" ] || exit 0

# The API server counts them since its start.
hours=$(pod_pids kube-apiserver | xargs -r ps -o etimes= -p | awk '{ seconds = $1 } END { print int(seconds / 3600) + 1 }')
option() { sed -n "s/^ *- --$1=//p" /etc/kubernetes/manifests/kube-apiserver.yaml 2>/dev/null; }
address=$(option advertise-address)
case $address in *:*) address="[$address]" ;; esac
# Prints the administrator's certificate or key. Newer releases of kubeadm give no other one the right to read metrics.
admin() (
	cd /etc/kubernetes || exit
	field() { sed -n "s/^ *client-$1: *//p" admin.conf | tr -d "\"'" | head -n 1; }
	field "$1-data" | base64 -d | grep . || cat "$(field "$1")"
) 2>/dev/null
# Pipes keep the key out of arguments and off the disk.
get() {
	admin certificate | {
		admin key | curl -q -sf --noproxy '*' --max-time 10 --cacert "$pki/ca.crt" --cert /dev/fd/3 --key /dev/stdin \
			"https://$address:$(option secure-port)/$1"
	} 3<&0
}
# The garbage collector, the quotas and the namespace controller list and watch all resources, and the last one deletes
# collections. Prints 'RELEASE RESOURCE VERSION KIND GROUP', where KIND is 'watched' if there were only such requests.
list_deprecated() {
	awk 'function label(name) { return match($0, "[{,]" name "=\"[^\"]*") ? substr($0, RSTART + length(name) + 3, RLENGTH - length(name) - 3) : "" }
	function api() { return label("resource") " " label("version") SUBSEP label("group") }
	/^uncounted$/
	/^apiserver_requested_deprecated_apis[{]/ && label("removed_release") != "" { removed[api()] = label("removed_release") }
	/^apiserver_request_total[{]/ {
		if (label("verb") ~ /^(LIST|WATCH)$/ || label("verb") ~ /^DELETE/ && label("scope") == "namespace") watched[api()]
		else used[api()]
	}
	END { for (a in removed) { split(a, part, SUBSEP); print removed[a], part[1], (a in watched) && !(a in used) ? "watched" : "api", part[2] } }' | sort
}
# is_preferred RESOURCE VERSION GROUP: these controllers take the first version of the group that has the resource.
is_preferred() {
	for served in $(get "apis/$3" | grep -o '"version": *"[^"]*"' | cut -d '"' -f 4); do
		[ "$served" != "$2" ] || return 0
		! get "apis/$3/$served" | grep -q "\"name\": *\"$1\"" || break
	done
	return 1
}
[ -z "$address" ] || { get metrics || printf '\nuncounted\n'; } | list_deprecated | while read -r release resource api_version kind group; do
	[ "$release" != uncounted ] || { echo uncounted && continue; }
	[ "$kind" = api ] || is_preferred "$resource" "$api_version" "$group" || kind=api
	echo "$kind $release $hours $resource.$api_version.$group"
done

[ -n "$version" ] || exit 0

# kubeadm compares the other manifests with what it would write for this version today, without patches. A newer one
# also shows what changes between the releases, apart from options.
compare() { $1 upgrade diff "${version%% *}" --context-lines 9999 2>/dev/null; } # an interrupted upgrade leaves two versions
for kubeadm in kubeadm kubeadm.old newer; do
	case $($kubeadm version -o short 2>/dev/null) in "${version%.*}".*) diff=$(compare $kubeadm) && break ;; esac
done
[ $kubeadm != newer ] || { echo newer && diff=$(compare kubeadm) || echo unknown; }
show etcd /etc/kubernetes/manifests/etcd.yaml
printf '%s\n' "$diff" | show diff
