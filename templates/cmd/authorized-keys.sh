# Adds a public key to the current user's authorized_keys. Prints "changed" if it was missing.
# In: key (a line of authorized_keys), home (directory; empty: the user's own).
umask 077
[ -n "$home" ] || home=$(getent passwd "$(id -u)" | cut -d: -f6)
[ -d "$home" ] || { echo "the home directory '$home' does not exist" >&2; exit 1; }
dir=$home/.ssh
file=$dir/authorized_keys
rest=${key#* }
blob=${rest%% *}

[ -d "$dir" ] || mkdir "$dir" || exit 1
if [ -f "$file" ] && grep -v '^[[:space:]]*#' "$file" | grep -qF -- "$blob"; then
	exit 0
fi
# For a symbolic link, replace its target.
if [ -L "$file" ]; then
	file=$(readlink -f "$file") || exit 1
fi
tmp=$(mktemp "$file.XXXXXX") || exit 1
trap 'rm -f "$tmp"' EXIT
{
	# sed adds a line end to the last line if it has none.
	[ ! -f "$file" ] || sed -e '$a\' "$file"
	printf '%s\n' "$key"
} >"$tmp" || exit 1
sync -d "$tmp" 2>/dev/null
mv -f "$tmp" "$file" || exit 1
# sshd (StrictModes) rejects files that other users can write to.
chmod 700 "$dir" && chmod 600 "$file" || exit 1
chmod go-w "$home" 2>/dev/null
if command -v restorecon >/dev/null; then
	restorecon -R "$dir"
fi
echo changed
