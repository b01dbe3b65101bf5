# Appends stdin to a file that arrives, and gives it its name once it has the right checksum.
# In: hactl_path, hactl_sum, hactl_size, hactl_from (how much of it is there). Exit status 3: the checksum differs.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
LC_ALL=C
export PATH LC_ALL
umask 077
# On a small or busy machine, the cluster goes first.
renice -n 10 $$ >/dev/null 2>&1
part=$hactl_path.$hactl_sum.part

# sha256sum is several times slower where it does not use the processor's instructions.
sum() { if command -v openssl >/dev/null; then openssl dgst -sha256 -r; else sha256sum; fi; }
receive() {
	mkdir -p "${part%/*}" || return
	[ "$hactl_from" != 0 ] || rm -f "$hactl_path" "$hactl_path".*.part
	cat >>"$part" || return
	[ "$(wc -c <"$part")" -ge "$hactl_size" ] || { echo "only a part of it was written" >&2 && return 1; }
	[ "$(sum <"$part" | cut -c -64)" = "$hactl_sum" ] || { rm -f "$part"; return 3; }
	mv -f "$part" "$hactl_path"
}
printf '\n%s\n' "$hactl_nonce"
printf '\n%s\n' "$hactl_nonce" >&2
receive
status=$?
printf '\n%s %d\n' "$hactl_nonce" $status >&2
printf '\n%s %d\n' "$hactl_nonce" $status
