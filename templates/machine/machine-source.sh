# Asks a source of packages, and changes nothing. Comes after pm.sh.
# In: name, url and key as in pm.sh, cas (certificates to trust; empty for the node's own), and how:
#   key:    prints the source's key in base64
#   offers: prints its packages
#   own:    the same for a source that the user has added, without a check of its signature
if [ "${cas:-}" ]; then
	printf '%s' "$cas" >"$tmp/cas"
	apt_option Acquire::https::CaInfo "$tmp/cas"
fi
case $how in
key)
	from=$(pm key_url "$name" "$url")
	said=$(pm fetch "$tmp/key" "$from" 2>&1) || fail "$from: $said"
	head -c 100000 "$tmp/key" | base64
	;;
offers) pm offers "$name" "$url" "$key" ;;
own) pm list_own "$url" ;;
*) echo "unknown word '$how'" >&2 && exit 2 ;;
esac
