# Saves an image as an OCI archive, on the operator's machine. Both tools check each part against its digest.
# In: source (where it is), name (what the archive calls it), arch, file, and for a mirror: ca (a file) or plain (yes: HTTP),
# and login (USER:PASSWORD).
set -e
# skopeo keeps the layers that an interrupted run has left in $file.d.
rm -f "$file"
[ ! "$(find "$file.d" -type l 2>/dev/null)" ] || rm -rf "$file.d"
mkdir -p "$file.d"
[ -z "$ca" ] || cp "$ca" "$file.d/ca.crt"
if [ "$login" ]; then
	DOCKER_CONFIG=$(mktemp -d)
	trap 'rm -rf "$DOCKER_CONFIG"' EXIT
	trap 'rm -rf "$DOCKER_CONFIG"; exit 1' HUP INT TERM PIPE
	export DOCKER_CONFIG REGISTRY_AUTH_FILE="$DOCKER_CONFIG/config.json"
	printf '{"auths": {"%s": {"auth": "%s"}}}\n' "${source%%/*}" "$(printf %s "$login" | base64 -w 0)" >"$REGISTRY_AUTH_FILE"
fi
cd "$file.d" # skopeo takes a colon in a path for the beginning of the name
if command -v skopeo >/dev/null; then
	set -- --retry-times 3 ${plain:+--src-tls-verify=false}
	[ -z "$ca" ] || set -- "$@" --src-cert-dir "$PWD"
	skopeo --tmpdir "$PWD" --override-os linux --override-arch "$arch" copy -q "$@" "docker://$source" "oci:image:$name"
elif command -v crane >/dev/null; then
	[ -z "$ca" ] || export SSL_CERT_FILE="$PWD/ca.crt"
	rm -rf image
	crane pull --format=oci --annotate-ref --platform "linux/$arch" ${plain:+--insecure} "$source" image
	sed -i "s#\(ref\.name\": *\"\)[^\"]*#\1$name#" image/index.json
else
	echo "needs skopeo or crane on this machine; install one of them" >&2
	exit 1
fi
# Both take an image of another architecture if the name has only that one.
find image/blobs -type f -size -1000k -exec cat {} + | grep -aq "\"architecture\": *\"$arch\"" ||
	{ rm -rf "$file.d" && echo "it is not for $arch" >&2 && exit 1; }
tar -cf "$file" -C image oci-layout index.json blobs
rm -rf "$file.d"
sync -d "$file"
