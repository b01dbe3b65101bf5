# shellcheck shell=sh disable=SC2154
# After a rotation of the CA, pods that started before it need the bridge behind the API server's certificate. kubeadm
# writes that file without it. In: pki.

# add_bridge FILE
add_bridge() {
	[ -s "$pki/hactl-bridge.pem" ] && [ "$(grep -sc 'BEGIN CERTIFICATE' "$1")" = 1 ] || return 0
	cat "$pki/hactl-bridge.pem" >>"$1"
}

# with_bridge PROGRAM...: the API server would load a new certificate at once, so the program sees only a copy.
with_bridge() (
	[ -s "$pki/hactl-bridge.pem" ] || exec "$@"
	copy=$pki/.hactl-apiserver file=$pki/apiserver status=0
	cp -p "$file.key" "$copy.key" && cp -p "$file.crt" "$copy.crt" || exit
	# shellcheck disable=SC2016
	unshare -m sh -c 'mount --bind "$1.key" "$2.key" && mount --bind "$1.crt" "$2.crt" && shift 2 && exec "$@"' sh "$copy" "$file" "$@" || status=$?
	if [ $status = 0 ]; then
		add_bridge "$copy.crt" && sync -d "$copy.key" "$copy.crt" && mv "$copy.key" "$file.key" && mv "$copy.crt" "$file.crt" || status=1
	fi
	rm -f "$copy.key" "$copy.crt"
	exit $status
)
