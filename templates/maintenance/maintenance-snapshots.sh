# shellcheck shell=bash disable=SC2154,SC2034
# ---- Snapshots. Each has a directory with a serial number, so that a wrong clock cannot make a new
# one the oldest.

# Sets saved to these directories, the oldest first.
list_saved() {
	saved=("$snapshots"/[0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9])
	[[ -d ${saved[0]} ]] || saved=()
}

# Prints the largest share of its disk at which the kubelet evicts pods, in percent. A threshold may
# be a size, too.
eviction_percent() {
	local all block limit threshold='(node|image)fs.available"?: *"?[0-9.]+(%|[kKMGT]i?)?'
	read -r all _ block < <(stat -fc '%b %a %S' "$snapshots")
	{ grep -hsoE "$threshold" "$kubelet_file" /etc/hactl/kubelet.d/*.conf || echo 15%; } |
		sed 's/.*[:" ]//; y/k/K/' | while read -r limit; do
		case $limit in
		*%) echo "${limit%%[.%]*}" ;;
		*) echo $(($(numfmt --from=auto "$limit") * 100 / (all * block))) ;;
		esac
	done | sort -n | tail -n 1
}
check_room() {
	local margin=$(($(eviction_percent) + 5))
	has_room "$snapshots" $((size + size / 10)) $margin ||
		fail "a snapshot would leave less than $margin % of $snapshots unused;" \
			"free some space, or delete the oldest ones there and lower" \
			"maintenance.snapshots.keep"
}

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
save_data() {
	local etcdctl said
	etcdctl=$(find_etcdctl) ||
		fail "etcd's image has no etcdctl; install one on the node" || return
	said=$(ETCDCTL_API=3 timeout 900 "$etcdctl" --endpoints "https://$etcd" \
		--cacert "$etcd_pki/ca.crt" --cert "$etcd_pki/healthcheck-client.crt" \
		--key "$etcd_pki/healthcheck-client.key" snapshot save "$1" 2>&1 9>&-) ||
		fail "etcdctl fails: ${said##*$'\n'}" || return
	is_whole "$1" || fail "the new snapshot is damaged; check the node's disk"
}
# As 'hactl etcd snapshot --with-pki' does. A new cluster could not finish a rotation, so it gets
# only the keys that sign.
save_keys() (
	trap 'rm -rf "$run/keys"' EXIT
	mkdir -p "$run/keys"
	packed=()
	for file in "${keys[@]}"; do
		[[ -e $file ]] || continue
		part='/^-----END/q'
		[[ -e $pki/hactl-rotation && $file = @(*ca.crt|*/sa.pub) ]] || part=''
		mkdir -p "$run/keys${file%/*}"
		sed "$part" "$file" >"$run/keys$file" || exit
		packed+=("${file#/}")
	done
	cd "$run/keys" || exit
	sha256sum "${packed[@]}" >SHA256SUMS || exit
	tar --format=ustar -cf "$1" "${packed[@]}" SHA256SUMS
)

# A member that has lost its data, or its peers, must not push good snapshots out.
check_member() {
	local key
	ask_own || return
	is_intact || return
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
	sync "$new"/* "$new" || return
	mv -T "$new" "$2" || return
	sync "$snapshots"
}
# save NEWEST
save() {
	local serial=${1##*/} name
	mkdir -p "$snapshots"
	rm -rf "$snapshots"/{new,old}
	check_room || return
	name=$cluster-$node-$(date -ud "@$now" +%Y%m%dT%H%M%SZ).db
	if ! write_snapshot "$name" "$snapshots/$(printf %08d $((10#0$serial + 1)))"; then
		rm -rf "$snapshots/new"
		fail "${error:-cannot write to $snapshots}"
		return
	fi
	did "saved the snapshot $name"
}
prune() {
	list_saved
	while ((${#saved[@]} > keep)); do
		mv -T "${saved[0]}" "$snapshots/old" || return
		rm -rf "$snapshots/old"
		list_saved
	done
}

# is_snapshot_due NEWEST: each node has its own moment in the interval, by its member's rank.
is_snapshot_due() {
	local taken rank members=0 offset failure=''
	read -r _ _ failure 2>/dev/null <"$state/snapshots.result"
	[[ ! $failure ]] || return 0 # only a new snapshot ends an error
	read -r taken _ rank members 2>/dev/null <"$1/about"
	((members)) || return 0
	offset=$((every * rank / members))
	(((now - offset) / every != (taken - offset) / every))
}
save_if_due() {
	is_snapshot_due "${saved[*]: -1}" || return
	! is_paused snapshots || return
	check_member || return
	may "save a snapshot" || return
	save "${saved[*]: -1}" || { pause snapshots 300; return; }
	record snapshots
	prune
}

# In a unit of its own, without the lock. The output may have secrets, so only root reads it.
copy_snapshot() {
	local data=("$1"/*.db) status=0 log=$state/copy.log
	timeout -k 10 "$copy_timeout" sh /etc/hactl/maintenance.copy "${data[0]}"{,.pki.tar} \
		</dev/null >"$log" 2>&1 || status=$?
	read_clock
	case $status in
	0) : >"$1/copied" && record copy ;;
	124 | 137) record copy "copyCommand has not ended within $copy_timeout s; check $log" ;;
	*) record copy "copyCommand has ended with status $status; check $log" ;;
	esac
	((!status)) || pause copy 600
}
start_copy() {
	[[ -e /etc/hactl/maintenance.copy ]] || return 0
	((${#saved[@]})) || return 0
	[[ ! -e ${saved[-1]}/copied ]] || return 0
	! is_paused copy || return 0
	! systemctl -q is-active hactl-copy || return 0
	may "copy the newest snapshot" || return 0
	systemd-run -q --collect --unit hactl-copy -p User=root \
		/bin/bash /etc/hactl/maintenance copy "${saved[-1]}" ||
		{ record copy "cannot start copyCommand"; return; }
	did "started to copy the newest snapshot"
}

task_snapshots() {
	local saved reply id leader size used revision peers rank
	list_saved
	save_if_due
	start_copy
}
