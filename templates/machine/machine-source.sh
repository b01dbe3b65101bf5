# Asks a source of packages, and changes nothing. Comes after pm.sh.
# In: name, url and key as in pm.sh, cas (certificates to trust; empty for the node's own), and how:
#   key:    prints the source's key in base64
#   offers: prints its packages
#   own:    the same for a source that the user has added, without a check of its signature
#   gone:   prints what to do if the node's own sources lack the package $name, which has modules of its kernel
# Exits with 41, 43 or 44 after HTTP's 401, 403 or 404. Kubernetes' own server answers with 403 if it lacks the source.
refuse() { # refuse PREFIX: with the tool's message in $tmp/why
	printf '%s%s\n' "$1" "$(cat "$tmp/why")" >&2
	case $(http_status <"$tmp/why") in 401) exit 41 ;; 403) exit 43 ;; 404 | 410) exit 44 ;; *) exit 1 ;; esac
}
# Of apt, curl or dnf.
http_status() { sed -nE 's/^(curl: \(22\) .* error: |Status code: )?([0-9]{3})( .*)?$/\2/p' | head -n 1; }

if [ "${cas:-}" ]; then
	printf '%s' "$cas" >"$tmp/cas"
	apt_option Acquire::https::CaInfo "$tmp/cas"
fi
case $how in
key)
	from=$(pm key_url "$name" "$url")
	pm fetch "$tmp/key" "$from" >"$tmp/why" 2>&1 || refuse "$from: "
	head -c 100000 "$tmp/key" | base64
	;;
offers) (pm offers "$name" "$url" "$key") 2>"$tmp/why" || refuse '' ;;
gone) ! pm is_gone "$name" || pm kernel_advice "$name" ;;
own) pm list_own "$url" ;;
*) echo "unknown word '$how'" >&2 && exit 2 ;;
esac
