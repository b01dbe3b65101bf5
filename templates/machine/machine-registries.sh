# Lets containerd pull through the registries' mirrors. It reads these files for each pull.
# In: mirrors (a line "REGISTRY URL CA" for each, with the CA in base64 or empty), logins (for "REGISTRY/").
# shellcheck disable=SC3013 # dash has -nt
set -e
top=/etc/containerd/certs.d config=/etc/containerd/config.toml MARK='# hactl: logins'

auth_of() { login_for "$1/" | base64 -w 0; }
# Before 2.1, containerd does not send the header of hosts.toml to a registry's token service.
needs_tables() { [ "${logins:-}" ] && containerd --version 2>/dev/null | grep -Eq ' v?(1\.[0-9]+|2\.0)\.'; }
tables() {
	plugin=io.containerd.grpc.v1.cri seen=' '
	! grep -q '^ *version *= *3' $config || plugin=io.containerd.cri.v1.images
	printf '\n%s\n' "$MARK"
	printf '%s\n' "$mirrors" | while read -r name url _; do
		auth=$(auth_of "$name") host=${url#*//} && host=${host%%/*}
		case $seen in *" $host "*) continue ;; esac
		[ "$auth" ] || continue
		printf '[plugins."%s".registry.configs."%s".auth]\nauth = "%s"\n' $plugin "$host" "$auth"
		seen="$seen$host "
	done
}
# Containers keep running while containerd restarts.
update_config() {
	text=$(sed "/^$MARK\$/,\$d" $config)
	needs_tables || [ "$text$(tables)" != "$(cat $config)" ] || return 0 # from before an upgrade, and not worth a restart
	text=$text$(! needs_tables || tables)
	[ "$text" != "$(cat $config)" ] || { needs_tables && [ $config -nt /run/containerd/containerd.sock ]; } || return 0
	change "update the logins in $config, and restart containerd" || return 0
	write $config.next "$text" 600
	containerd -c $config.next config dump >/dev/null 2>&1 ||
		{ rm $config.next && fail "containerd refuses the logins; remove the tables registry.configs from $config and containerd.config"; }
	mv $config.next $config
	systemctl restart containerd || fail "containerd does not start; check 'journalctl -u containerd' on the node"
}

if is_ours $config; then
	update_config
elif [ "$how" = apply ] && needs_tables; then
	echo "hactl: containerd before 2.1 cannot use the login at a registry that issues tokens; add it to registry.configs in $config"
fi
for f in "$top"/*/hosts.toml; do
	dir=${f%/*}
	! is_ours "$f" || printf '%s\n' "$mirrors" | cut -d ' ' -f 1 | grep -qxF "${dir##*/}" || ! change "remove $f" ||
		rm -f "$f" "$dir/hactl-ca.pem"
done
[ "$mirrors" ] || exit 0
printf '%s\n' "$mirrors" | while read -r name url ca; do
	[ "$name" ] || continue
	[ -z "$ca" ] || updates "$top/$name/hactl-ca.pem" "$(echo "$ca" | base64 -d)" || :
	auth=$(auth_of "$name")
	# containerd 1.6 ignores a file without the table host.
	updates "$top/$name/hosts.toml" "$OURS
server = \"$url\"${ca:+
ca = \"$top/$name/hactl-ca.pem\"}$(case ${url#*//} in */*) printf '\noverride_path = true' ;; esac)
[host]${auth:+
[header]
Authorization = \"Basic $auth\"}" ${auth:+600} || :
done
[ "$how" = check ] || ! has containerd || containerd config dump 2>/dev/null | grep -Eq "config_path = .$top.\$" ||
	echo "hactl: containerd may ignore the mirrors; set config_path to $top in its registry settings, and restart it"
