# Looks for what an upgrade would remove, not start with, or not have room for. Changes nothing.
# In: version (of the control plane; empty: do not look for edits), patches (kubeadm's directory, which may be missing),
# pki and etcd (directories; no etcd if kubeadm has finished here), extra (MB that hactl will copy),
# settings (the KubeletConfiguration that kubeadm writes to each node), hurry (yes: ask neither the API server nor kubeadm).
# Prints 'flag NAME VALUE' for each option of the kubelet, 'edited FILE OPTION' for each option in a manifest
# that kubeadm did not write, 'edited FILE LINE' for the first other line, 'unknown' if it cannot tell, 'room NEEDED
# LEFT DIRECTORY' in MB, 'api RELEASE HOURS NAME' for each API that clients have used within HOURS and that RELEASE removes,
# 'uncounted' if it cannot ask for those, 'moved DIRECTORY' if etcd's data is not there, and 'diff LINE' for kubeadm's diff of the manifests that have no patch.

# kubeadm writes two options itself, and the upgrade removes them from kubeadm-flags.env, but not from other files.
written='--pod-infra-container-image=|--container-runtime='
{
	tr '\0' '\n' </proc/"$(pgrep -ox kubelet)"/cmdline | grep -vE -e "$written"
	grep -hv '^ *[#;]' /etc/default/kubelet /etc/sysconfig/kubelet /etc/kubernetes/kubelet.env /etc/systemd/system/kubelet.service.d/*.conf | grep -oE -e "($written)[^ \"']*"
} 2>/dev/null | sed -n 's/^--\([a-z0-9-]*\)=\{0,1\}/flag \1 /p'

# Both are YAML, but a user may have written one of them: 5m is 5m0s.
plain() { sed "s/ #.*//; s/[\"']//g; s/^[- ]*//; s/:  */: /; s/ *\$//; s/\([hm]\)0s\$/\1/; s/h0m\$/h/"; }
# Prints each line with its parents, as in 'authentication.anonymous.enabled: true'.
with_parents() {
	awk '{ sub(/ *(#.*)?$/, ""); match($0, /^[- ]*/); while (n && depth[n] >= RLENGTH) n--; $0 = parents[n] substr($0, RLENGTH + 1) }
		sub(/:$/, ".") { depth[++n] = RLENGTH; parents[n] = $0; next } NF'
}
[ -z "$settings" ] || ls "$patches"/kubeletconfiguration* >/dev/null 2>&1 || {
	# kubeadm writes a zero for some fields that are not set
	own=$({ echo "$settings" | with_parents && echo @node && with_parents </var/lib/kubelet/config.yaml; } | plain | awk '
		$1 == "@node" { node = 1; next }
		!node { has[$0]; sets[$1]; next }
		$0 in has || /^(resolvConf|containerRuntimeEndpoint):/ || (/: (0s?|\{\}|null)$/ && !($1 in sets)) { next } 1' | paste -sd ' ')
	[ -z "$own" ] || echo "edited kubelet.yaml $own"
}

# kubeadm copies etcd's data before it upgrades etcd.
[ -f /etc/kubernetes/manifests/etcd.yaml ] || etcd=
[ ! -s /var/lib/hactl/upgrade/imported ] || extra=0 # copied by an earlier run
room() { echo "room ${extra:-0} $(df -kP "$1" | awk 'END { print int($4 / 1024) }') $1"; }
[ "$(stat -c %d /etc/kubernetes)" = "$(stat -c %d /var/lib)" ] || { room /var/lib && extra=0; }
[ ! -d "$etcd" ] || extra=$((extra + $(du -smL "$etcd" | cut -f 1)))
room /etc/kubernetes

# Guides to a restore by hand let the manifest point at another directory.
[ -z "$etcd" ] || grep -qs hostPath "$patches"/etcd* ||
	plain </etc/kubernetes/manifests/etcd.yaml | grep -qxF -e "path: ${etcd%/}" -e "path: ${etcd%/}/" || echo "moved $etcd"

[ -z "${hurry:-}" ] || exit 0

# The API server counts them since its start.
hours=$(ps -C kube-apiserver -o etimes= | awk '{ seconds = $1 } END { print int(seconds / 3600) + 1 }')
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
metrics() {
	admin certificate | {
		admin key | curl -q -sf --noproxy '*' --max-time 10 --cacert "$pki/ca.crt" --cert /dev/fd/3 --key /dev/stdin \
			"https://$address:$(option secure-port)/metrics"
	} 3<&0
}
[ -z "$address" ] || { metrics || printf '\nuncounted\n'; } |
	sed -n '/^uncounted$/p; s/^apiserver_requested_deprecated_apis{group="\([^"]*\)",removed_release="\([0-9.]*\)",resource="\([^"]*\)",.*version="\([^"]*\)"} .*/api \2 '"$hours"' \3.\4.\1/p'

[ -n "$version" ] || exit 0

# kubeadm compares the other manifests with what it would write for this version today, without patches. A newer one
# also shows what changes between the releases, apart from options.
compare() { $1 upgrade diff "${version%% *}" 2>/dev/null; } # an interrupted upgrade leaves two versions
only_options=
for kubeadm in kubeadm kubeadm.old newer; do
	case $($kubeadm version -o short 2>/dev/null) in "${version%.*}".*) diff=$(compare $kubeadm) && break ;; esac
done
[ $kubeadm != newer ] || { only_options=yes && diff=$(compare kubeadm) || echo unknown; }
{
	sed -n 's/^ *- --/edited etcd.yaml --/p' /etc/kubernetes/manifests/etcd.yaml 2>/dev/null | grep -vE -e "--data-dir=${etcd:-.*}/?\$" -e '--(name|snapshot-count=10000$|client-cert-auth)' \
		-e '--(peer-)?(trusted-ca|cert|key)-file|--peer-client-cert-auth|--initial-(advertise|cluster)|--(advertise|listen)-(client|peer)-urls=[^,]*(,[^,]*)?$' \
		-e '--listen-metrics-urls=http://(127.0.0.1|\[::1\]):2381$|--(experimental-)?(initial-corrupt-check|watch-progress-notify)|InitialCorruptCheck'
	echo "$diff" | awk -v patches="$(ls "$patches" 2>/dev/null)" -v only_options=$only_options '
		/^--- / { sub(".*/", "", $2); file = $2; next }
		only_options && /--(insecure-)?port=0$/ { next } # kubeadm 1.22 and 1.23 dropped them
		/^- *- --/ { sub(/^- *- /, ""); print "edited " file " " $0; next }
		# kubeadm works these out each time
		/^[- ]*(#|$|env:|value:|failureThreshold:|name: .*_(proxy|PROXY)$)/ { next }
		/^-/ && !only_options && !index(patches, substr(file, 1, index(file, ".") - 1)) && !told[file]++ { sub(/^-[ -]*/, ""); print "edited " file " " $0 }'
} |
	while read -r edited file option; do
		grep -rqsFe "$option" "$patches" </dev/null || echo "$edited $file $option"
	done
echo "$diff" | awk -v patches="$(ls "$patches" 2>/dev/null)" '
	/^--- / { name = $2; gsub(/.*\/|\.yaml$/, "", name); shown = !index(patches, name) }
	shown && NF { print "diff " $0 }'
