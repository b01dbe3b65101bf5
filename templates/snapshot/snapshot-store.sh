# shellcheck shell=sh disable=SC2154
# Stores the snapshots from before upgrades, repairs and rotations. Each has a directory TIME-WORK beside the timer's, which
# neither counts nor deletes it. Runs after lib/eviction.sh and lib/state.sh.
# In: how (a function below), snapshots, now. For prepare: size. For keep: target (TIME-WORK), name and revision.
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

# The kubelet must not begin to evict pods for it. On a disk that is fuller already, it changes nothing.
prepare() {
	prune && mkdir -p "$arriving" || return
	margin=$(eviction_percent)
	# shellcheck disable=SC2046 # numbers
	set -- $(stat -fc '%b %a %S' "$snapshots")
	unused=$(($2 * $3)) threshold=$(($1 * $3 * margin / 100))
	if [ $unused -ge $threshold ] && [ $((unused - size)) -lt $threshold ]; then
		echo "it would leave less than $margin % of $snapshots unused; free some space" >&2
	elif [ $unused -lt $threshold ] && [ $((2 * size)) -gt $unused ]; then
		echo "it would take more than half of the room in $snapshots; free some space" >&2
	else
		return 0
	fi
	return 1
}

# The directory appears only once it is whole, and on the disk.
keep() {
	cd "$arriving" && mv data "$name" && mv keys "$name.pki.tar" && echo "$now $revision" >about || return
	sync -d ./* . && mv -T "$arriving" "$snapshots/$target" && sync -d "$snapshots"
}

"$how"
