# Lets containerd pull through the registries' mirrors. It reads these files for each pull.
# In: mirrors (a line "REGISTRY URL CA" for each, with the CA in base64 or empty).
set -e
top=/etc/containerd/certs.d
for f in "$top"/*/hosts.toml; do
	dir=${f%/*}
	! is_ours "$f" || printf '%s\n' "$mirrors" | cut -d ' ' -f 1 | grep -qxF "${dir##*/}" || ! change "remove $f" ||
		rm -f "$f" "$dir/hactl-ca.pem"
done
[ "$mirrors" ] || exit 0
printf '%s\n' "$mirrors" | while read -r name url ca; do
	[ "$name" ] || continue
	[ -z "$ca" ] || updates "$top/$name/hactl-ca.pem" "$(echo "$ca" | base64 -d)" || :
	updates "$top/$name/hosts.toml" "$OURS
server = \"$url\"${ca:+
ca = \"$top/$name/hactl-ca.pem\"}$(case ${url#*//} in */*) printf '\noverride_path = true' ;; esac)" || :
done
[ "$how" = check ] || ! has containerd || containerd config dump 2>/dev/null | grep -Eq "config_path = .$top.\$" ||
	echo "hactl: containerd may ignore the mirrors; set config_path to $top in its registry settings, and restart it"
