# shellcheck shell=bash disable=SC2154,SC2034
# ---- Snapshots. Each has a directory with a serial number, so that a wrong clock cannot make a new
# one the oldest.

# Sets saved to these directories, the oldest first.
list_saved() {
	saved=("$snapshots"/[0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9])
	[[ -d ${saved[0]} ]] || saved=()
}

# ---- Pruning

# is_apart TIME TIME SECONDS: in either direction, because the clock may have been set back.
is_apart() {
	local distance=$((${1:-0} - ${2:-0}))
	((${distance#-} >= $3))
}
# is_held DIRECTORY: a restore may have been the wrong choice. The file has the times of the first
# and the last one since this snapshot.
is_held() {
	local first last span=$((keep * every > DAY ? keep * every : DAY))
	read -r first last 2>/dev/null <"$1/restored"
	! is_apart "$first" "$last" $((7 * DAY)) || return # daily restores would fill the disk
	! is_apart "$now" "$last" $span
}
# Sets spare to the snapshots that can go, the oldest first. A burst counts as one snapshot.
list_spare() {
	local i taken counted=0 last=0 slack=$((every / 10))
	list_saved
	spare=()
	for ((i = ${#saved[@]} - 1; i >= 0; i--)); do
		taken=0
		read -r taken _ 2>/dev/null <"${saved[i]}/about"
		if ((counted < keep)) && is_apart "$last" "$taken" $((every - slack)); then
			last=$taken counted=$((counted + 1))
			continue
		fi
		((${#saved[@]} - i > keep)) || continue
		is_apart "$now" "$taken" $((keep * every - slack)) || continue
		! is_held "${saved[i]}" || continue
		spare=("${saved[i]}" "${spare[@]}")
	done
}
awaits_copy() { [[ -e /etc/hactl/maintenance.copy && ! -e $1/copied ]]; }
delete() { mv -T "$1" "$snapshots/old" && rm -rf "$snapshots/old"; }
prune() {
	local dir spare
	list_spare
	for dir in "${spare[@]}"; do
		! awaits_copy "$dir" || continue
		delete "$dir"
	done
}

# was_restored NEWEST: a restore gives each member another ID, or an earlier revision.
was_restored() {
	local before=0 member=''
	read -r _ before _ <"$1/about"
	read -r member <"$1/member"
	[[ $member != "$id" ]] || ((revision < before))
} 2>/dev/null
hold_all() {
	local dir first
	for dir in "${saved[@]}"; do
		read -r first _ 2>/dev/null <"$dir/restored" || first=$now
		store "$dir/restored" <<<"$first $now" || return
	done
}

# ---- Room

# A copyCommand that fails for weeks must not end the node's own snapshots. A hosted cluster leaves
# room for those of its hosts, and of the smaller ones.
free_room() {
	local dir spare bytes gain=0 needed=$((size + size / 10))
	local margin=$(($(eviction_percent) + 5))
	[[ ! $guest ]] || ((needed *= 2))
	[[ ! $guest ]] || ((needed += 2 * 10#0$(stat -c %s "$etcd_dir/member/snap/db" 2>/dev/null)))
	list_spare
	for dir in "${spare[@]}"; do
		read -r bytes _ < <(du -sb "$dir")
		gain=$((gain + bytes))
	done
	has_room "$snapshots" $((needed - gain)) $margin ||
		fail "a snapshot would leave less than $margin % of $snapshots unused;" \
			"free some space, or delete the oldest ones there and lower" \
			"maintenance.snapshots.keep" || return
	for dir in "${spare[@]}"; do
		! has_room "$snapshots" $needed $margin || break
		delete "$dir" || fail "cannot delete $dir" || return
		did "deleted the old snapshot $dir to make room for a new one"
	done
	list_saved
}

# ---- Saving

# The etcdctl of the member's own image fits its release.
find_etcdctl() {
	local pid
	for pid in $(pod_pids etcd); do
		command -v "/proc/$pid/root"/usr{/local,}/bin/etcdctl
	done | grep -m 1 . || command -v etcdctl
}
# A snapshot ends with the SHA-256 of all bytes before.
is_whole() {
	(($(stat -c %s "$1") % 512 == 32)) || return
	[[ $(head -c -32 "$1" | sha256sum) = "$(tail -c 32 "$1" | od -An -vtx1 | tr -d ' \n')  -" ]]
}
# A node without etcd's image has no etcdctl.
stream_data() {
	call maintenance/snapshot '{}' --max-time 900 | grep -o '"blob":"[^"]*' | cut -c 9- |
		base64 -d >"$1"
	is_whole "$1" || fail "the etcd machines send no whole snapshot; check 'hactl status'"
}
save_data() {
	local etcdctl said
	[[ $etcd ]] || { stream_data "$1"; return; }
	etcdctl=$(find_etcdctl) ||
		fail "etcd's image has no etcdctl; install one on the node" || return
	said=$(ETCDCTL_API=3 timeout 900 "$etcdctl" --endpoints "https://$etcd" \
		--cacert "$etcd_pki/ca.crt" --cert "$etcd_pki/healthcheck-client.crt" \
		--key "$etcd_pki/healthcheck-client.key" snapshot save "$1" 2>&1 9>&-) ||
		fail "etcdctl fails: ${said##*$'\n'}" || return
	is_whole "$1" || fail "the new snapshot is damaged; check the node's disk"
}
# As 'hactl etcd snapshot' does. A new cluster could not finish a rotation, so it gets
# only the keys that sign.
save_keys() (
	trap 'rm -rf "$run/keys"' EXIT
	mkdir -p "$run/keys"
	packed=()
	for file in "${keys[@]}"; do
		[[ -e $root$file ]] || continue
		part='/^-----END/q'
		[[ -e $root$pki/hactl-rotation && $file = @(*ca.crt|*/sa.pub) ]] || part=''
		mkdir -p "$run/keys${file%/*}"
		sed "$part" "$root$file" >"$run/keys$file" || exit
		packed+=("${file#/}")
	done
	(cd "$run/keys" && sha256sum -- "${packed[@]}" >SHA256SUMS) || exit
	tar -C "$run/keys" --format=ustar -cf "$1" -- "${packed[@]}" SHA256SUMS
)

# A member that has lost its data, or its peers, must not push good snapshots out.
check_member() {
	local key
	ask_own || return
	is_intact || return
	[[ $etcd ]] || take id cluster_id "$reply" # the proxy leads to any member
	list_peers || return
	key=$(encode "$etcd_prefix/namespaces/kube-system")
	[[ $(call kv/range "{\"key\":\"$key\",\"count_only\":true}") = *'"count"'* ]] ||
		fail "etcd's member has no quorum, or no data of Kubernetes"
}

# write_snapshot NAME DIRECTORY: it appears only once it is whole, and on the disk.
write_snapshot() {
	local new=$snapshots/new
	mkdir "$new" || return
	save_data "$new/$1" || return
	save_keys "$new/$1.pki.tar" || return
	echo "$now $revision $rank $((${#peers[@]} + 1))" >"$new/about" || return
	echo "$id" >"$new/member" || return
	sync -d "$new"/* "$new" || return
	mv -T "$new" "$2" || return
	sync -d "$snapshots"
}
# Prints '-' and the start of the UID of kube-system, unless that is encrypted.
cluster_id() {
	call kv/range "{\"key\":\"$(encode "$etcd_prefix/namespaces/kube-system")\"}" |
		sed -n 's/.*"value":"\([^"]*\)".*/\1/p' | base64 -d |
		grep -aoE '[0-9a-f]{8}(-[0-9a-f]{4}){4}' | sed 's/-.*//; s/^/-/; q'
}
# save NEWEST
save() {
	local serial=${1##*/} name
	mkdir -p "$snapshots"
	rm -rf "$snapshots"/{new,old}
	! was_restored "$1" || hold_all || fail "cannot write to $snapshots" || return
	free_room || return
	name=$cluster-$node-$(date -ud "@$now" +%Y%m%dT%H%M%SZ)$(cluster_id).db
	if ! write_snapshot "$name" "$snapshots/$(printf %08d $((10#0$serial + 1)))"; then
		rm -rf "$snapshots/new"
		fail "${error:-cannot write to $snapshots}"
		return
	fi
	did "saved the snapshot $name"
}

# is_snapshot_due NEWEST: each node has its own moment in the interval, by its member's rank.
is_snapshot_due() {
	local taken rank members=0 offset failure=''
	read -r _ _ failure 2>/dev/null <"$state/$job.result"
	[[ ! $failure ]] || return 0 # only a new snapshot ends an error
	read -r taken _ rank members 2>/dev/null <"$1/about"
	((members)) || return 0
	offset=$((every * rank / members))
	(((now - offset) / every != (taken - offset) / every))
}
is_due() {
	list_saved
	is_snapshot_due "${saved[*]: -1}" || return
	! is_paused "$job"
}
# One that hangs must leave most of the time to the others.
save_member() {
	local begun=$SECONDS
	check_member || return
	may "save a snapshot${guest:+ of the hosted cluster $guest}" || return
	save "${saved[*]: -1}" || { pause "$job" $((300 + 10 * (SECONDS - begun))); return; }
	record "$job"
	prune
}

# ---- Copies. They run in a unit of their own, without the lock.

# The output may have secrets, so only root reads it.
copy_snapshot() {
	local data=("$1"/*.db)
	echo "copying ${data[0]}" >>"$state/copy.log"
	timeout -k 10 "$copy_timeout" sh /etc/hactl/maintenance.copy "${data[0]}"{,.pki.tar} \
		</dev/null &>>"$state/copy.log"
	case $? in
	0) : >"$1/copied" ;;
	124 | 137) fail "copyCommand has not ended within $copy_timeout s" ;;
	*) fail "copyCommand has ended with status $?" ;;
	esac
}
# copy_snapshots DIRECTORY...: one that fails does not stop the others.
copy_snapshots() {
	local dir error=''
	: >"$state/copy.log"
	for dir; do
		copy_snapshot "$dir" || record copy "$error; check $state/copy.log"
	done
	read_clock
	[[ $error ]] || { record copy; return; }
	pause copy 600
}
start_copy() {
	local dir missing=()
	ends_wait copy
	for dir in "$snapshots"{,/hosted/*}/[0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9]; do
		[[ -d $dir ]] || continue
		! awaits_copy "$dir" || missing+=("$dir")
	done
	((${#missing[@]})) || return 0
	! is_paused copy || return 0
	if systemctl -q is-active hactl-copy; then
		[[ $mode = timer ]] || return 0
		waits copy "an earlier copy; check 'systemctl status hactl-copy' on the node"
		return
	fi
	may "copy the new snapshots" || return 0
	systemd-run -q --collect --unit hactl-copy -p User=root \
		/bin/bash /etc/hactl/maintenance copy "${missing[@]}" ||
		{ record copy "cannot start copyCommand"; return; }
	did "started to copy the new snapshots"
}

task_snapshots() {
	local saved reply id leader size used revision peers rank
	! is_due || save_member
	each_guest snapshots save_guest
	start_copy
}
