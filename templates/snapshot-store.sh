# shellcheck shell=sh disable=SC2154
# Stores the snapshots from before upgrades, repairs and rotations. Each has a directory TIME-WORK beside the timer's, which
# neither counts nor deletes it. Runs after lib/eviction.sh and lib/state.sh.
# In: how (a function below), snapshots, now. For prepare: size, and reserve (percent of the disk). For keep:
# target (TIME-WORK), name and revision.
umask 077
arriving=$snapshots/arriving
WEEK=604800

# Keeps the newest one, and those of the last week. The clock may have been set back.
prune() {
	rm -rf "$arriving" || return
	set --
	for stored in "$snapshots"/[0-9]*T*Z-*; do ! is_stored "$stored" || set -- "$@" "$stored"; done
	while [ $# -gt 1 ]; do
		taken=$now
		read -r taken _ 2>/dev/null <"$1/about"
		age=$((now - ${taken:-$now}))
		[ "${age#-}" -lt $WEEK ] || { mv -T "$1" "$arriving" && rm -rf "$arriving"; } || return
		shift
	done
}

prepare() {
	prune && mkdir -p "$arriving" || return
	margin=$(($(eviction_percent) + reserve))
	# shellcheck disable=SC2046 # numbers
	set -- $(stat -fc '%b %a %S' "$snapshots")
	[ $((($2 * $3 - size) * 100)) -lt $(($1 * $3 * margin)) ] || return 0
	echo "it would leave less than $margin % of $snapshots unused; free some space" >&2
	return 1
}

# The directory appears only once it is whole, and on the disk.
keep() {
	cd "$arriving" && mv data "$name" && mv keys "$name.pki.tar" && echo "$now $revision" >about || return
	sync -d ./* . && mv -T "$arriving" "$snapshots/$target" && sync -d "$snapshots"
}

"$how"
