# Saves an image as an OCI archive, on the operator's machine. Both tools check each part against its digest.
# In: source (where it is), name (what the archive calls it), arch, file, and for a mirror: ca (a file) or plain (yes: HTTP).
set -e
rm -rf "$file" "$file.d"
mkdir "$file.d"
trap 'rm -rf "$file.d"' EXIT
if command -v skopeo >/dev/null; then
	set -- --retry-times 3 ${plain:+--src-tls-verify=false}
	[ -z "$ca" ] || { cp "$ca" "$file.d/ca.crt" && set -- "$@" --src-cert-dir "$file.d"; }
	cd "$file.d" # skopeo takes a colon in a path for the beginning of the name
	skopeo --tmpdir "$PWD" --override-os linux --override-arch "$arch" copy -q "$@" "docker://$source" "oci:image:$name"
elif command -v crane >/dev/null; then
	[ -z "$ca" ] || export SSL_CERT_FILE="$ca"
	cd "$file.d"
	crane pull --format=oci --annotate-ref --platform "linux/$arch" ${plain:+--insecure} "$source" image
	sed -i "s#\(ref\.name\": *\"\)[^\"]*#\1$name#" image/index.json
else
	echo "needs skopeo or crane on this machine; install one of them" >&2
	exit 1
fi
# Both take an image of another architecture if the name has only that one.
other=$(find image/blobs -type f -size -200k -exec grep -aho '"architecture": *"[a-z0-9]*"' {} + | grep -v "\"$arch\"" | head -n 1)
[ -z "$other" ] || { echo "it is not for $arch, but has $other" >&2; exit 1; }
tar -cf "$file" -C image oci-layout index.json blobs
sync "$file"
