# shellcheck shell=sh disable=SC2154
# What a node that leaves may have the only copy of. Runs after lib/state.sh.
# In: how, node, snapshots (yes: the timer's count, too), file and size (of an archive).
#   check   prints "copy PATH" for each directory, and "archive SIZE NAME" for each archive that is still here
#   pack    turns the directories into one more archive, and prints the archives
#   delete  deletes the archive $file
# On the node that takes an archive:
#   room    fails unless as much space stays unused as the archive needs
#   sync    writes it to the disk
umask 077
dir=/var/lib/hactl
fail() { echo "$*" >&2 && exit 1; }

# Prints their paths below $dir, which have no spaces.
copies() (
	cd $dir 2>/dev/null || exit 0
	serial='[0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9]'
	for copy in etcd-[0-9]*T*Z repaired/[0-9]*T*Z hosted/*/etcd-[0-9]*T*Z snapshots/[0-9]*T*Z-* snapshots/hosted/*/[0-9]*T*Z-* \
		${snapshots:+snapshots/$serial snapshots/hosted/*/$serial}; do
		case $copy in *[!A-Za-z0-9./-]*) continue ;; snapshots/*Z-*) is_stored "$copy" || continue ;; esac
		[ -L "$copy" ] || [ ! -d "$copy" ] || mountpoint -q "$copy" || [ -z "$(find "$copy" -xdev ! -type d | head -n 1)" ] || echo "$copy"
	done
)

archives() {
	for archive in "$dir"/removed/*-[0-9]*T*Z-*.tar.gz; do
		[ -L "$archive" ] || [ ! -f "$archive" ] || echo "archive $(wc -c <"$archive") ${archive##*/}"
	done
}

# The name ends with a part of the checksum, so no archive can replace another one.
# shellcheck disable=SC2086 # a list
pack() {
	list=$(copies) part=$dir/removed/.new
	[ "$list" ] || return 0
	{ mkdir -p $dir/removed && nice tar -C $dir --one-file-system -czf $part $list && sync -d $part; } ||
		{ rm -f $part; fail "cannot pack them; free some space in $dir, or delete those that you do not need"; }
	mv $part "$dir/removed/$node-$(date -u +%Y%m%dT%H%M%SZ)-$(sha256sum <$part | cut -c -16).tar.gz" && sync -f $dir/removed || exit
	for copy in $list; do delete_own "$dir/$copy" || exit; done
}

case $how in
check) copies | sed "s#^#copy $dir/#" && archives ;;
pack) pack && archives ;;
delete) rm -f "$dir/removed/$file" && { rmdir $dir/removed $dir/repaired $dir 2>/dev/null || :; } ;;
room)
	mkdir -p $dir/removed && left=$(df -kP $dir/removed | awk 'END { print $4 }') || exit
	[ "$left" -ge $((size / 512)) ] || fail "it has $((left / 1024)) MB left in $dir, and needs $((size / 524288 + 1)) MB; free some space"
	;;
flush) sync -f "$dir/removed/$file" ;;
*) echo "unknown word '$how'" >&2 && exit 2 ;;
esac
