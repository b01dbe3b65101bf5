# shellcheck shell=sh
# Deletes hactl's files in /var/lib/hactl. The user may have mounts, links and files there, too.

# delete_tree PATH...: like rm -rf, but a mount point stays with all that is on it.
delete_tree() (
	for path; do
		if [ -L "$path" ] || [ ! -d "$path" ]; then
			rm -f "$path" || exit
		elif ! mountpoint -q "$path"; then
			find "$path" -mindepth 1 -maxdepth 1 ! -type d -exec rm -f {} + || exit
			for below in "$path"/* "$path"/.[!.]* "$path"/..?*; do
				[ ! -d "$below" ] || delete_tree "$below" || exit
			done
			rmdir "$path" 2>/dev/null || :
		fi
	done
)

# delete_own PATH...: also keeps a PATH that is a link, because hactl makes none.
delete_own() {
	for own; do
		[ -L "$own" ] || [ ! -e "$own" ] || delete_tree "$own" || return
	done
}

# delete_guest DIR: the data of a hosted cluster, also if DIR or its etcd has a file system of its own.
delete_guest() { delete_own "$1/etcd/member" "$1/etcd" "$1"/etcd-[0-9]*T*Z "$1/restore" "$1/root" "$1"; }

# is_stored PATH: a snapshot from before risky work. Under another name, it is the user's.
is_stored() {
	case ${1##*/} in
	*[!0-9T]*Z-*) return 1 ;;
	*Z-upgrade | *Z-repair | *Z-rotation) [ -d "$1" ] && [ ! -L "$1" ] ;;
	*) return 1 ;;
	esac
}

# delete_snapshots DIR: also those of hosted clusters below it.
delete_snapshots() {
	for guests in "$1"/hosted/*; do [ -L "$guests" ] || [ ! -d "$guests" ] || (delete_snapshots "$guests") || return; done
	mountpoint -q "$1/hosted" || rmdir "$1/hosted" 2>/dev/null || :
	for stored in "$1"/[0-9]*T*Z-*; do ! is_stored "$stored" || delete_own "$stored" || return; done
	delete_own "$1"/[0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9] "$1/new" "$1/old" "$1/arriving" || return
	mountpoint -q "$1" || rmdir "$1" 2>/dev/null || :
}
