# Writes the rest of stdin to a file, unless that exists. The file appears when it is complete.
# In: hactl_nonce, path, size (bytes).
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
umask 077
printf '\n%s\n' "$hactl_nonce"
printf '\n%s\n' "$hactl_nonce" >&2
new=${path%/*}/.$hactl_nonce
[ -f "$path" ] ||
	{ mkdir -p "${path%/*}" && cat >"$new" && [ "$(wc -c <"$new")" = "$size" ] && sync "$new" && mv "$new" "$path"; }
status=$?
[ $status = 0 ] || rm -f "$new"
printf '\n%s %d\n' "$hactl_nonce" $status >&2
printf '\n%s %d\n' "$hactl_nonce" $status
