# shellcheck shell=bash disable=SC2154,SC2015,SC2034
# ---- Snapshots. Each has a directory with a serial number, so that a wrong clock cannot make a new one the oldest.

# Sets saved to these directories, the oldest first.
list_saved() { saved=("$snapshots"/[0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9]); [[ -d ${saved[0]} ]] || saved=(); }

# Prints the largest share of its disk at which the kubelet evicts pods, in percent. A threshold may be a size, too.
eviction_percent() {
	local all block limit
	read -r all _ block < <(stat -fc '%b %a %S' "$snapshots")
	{ grep -hsoE '(node|image)fs.available"?: *"?[0-9.]+(%|[kKMGT]i?)?' "$kubelet_file" /etc/hactl/kubelet.d/*.conf || echo 15%; } | sed 's/.*[:" ]//; y/k/K/' |
		while read -r limit; do
			if [[ $limit = *% ]]; then echo "${limit%%[.%]*}"; else echo $(($(numfmt --from=auto "$limit") * 100 / (all * block))); fi
		done | sort -n | tail -n 1
}

# The etcdctl of the member's own image fits its release.
find_etcdctl() {
	local pid
	for pid in $(pod_pids etcd); do command -v "/proc/$pid/root"/usr{/local,}/bin/etcdctl; done | grep -m 1 . || command -v etcdctl
}
# A snapshot ends with the SHA-256 of all bytes before.
is_whole() { (($(stat -c %s "$1") % 512 == 32)) && [[ $(head -c -32 "$1" | sha256sum) = "$(tail -c 32 "$1" | od -An -vtx1 | tr -d ' \n')  -" ]]; }
save_data() {
	local etcdctl said
	etcdctl=$(find_etcdctl) || fail "etcd's image has no etcdctl; install one on the node" || return
	said=$(ETCDCTL_API=3 timeout 900 "$etcdctl" --endpoints "https://$etcd" --cacert "$etcd_pki/ca.crt" --cert "$etcd_pki/healthcheck-client.crt" \
		--key "$etcd_pki/healthcheck-client.key" snapshot save "$1" 2>&1 9>&-) || fail "etcdctl fails: ${said##*$'\n'}" || return
	is_whole "$1" || fail "the new snapshot is damaged; check the node's disk"
}
# As 'hactl etcd snapshot --with-pki' does. A new cluster could not finish a rotation, so it gets only the keys that sign.
save_keys() (
	trap 'rm -rf "$run/keys"' EXIT
	rm -rf "$run/keys" && mkdir "$run/keys" && cd "$run/keys" || exit
	packed=()
	for file in "${keys[@]}"; do
		[[ -e $file ]] || continue
		[[ -e $pki/hactl-rotation && $file = @(*ca.crt|*/sa.pub) ]] && part='/^-----END/q' || part=''
		mkdir -p ".${file%/*}" && sed "$part" "$file" >".$file" && packed+=("${file#/}") || exit
	done
	sha256sum "${packed[@]}" >SHA256SUMS && tar --format=ustar -cf "$1" "${packed[@]}" SHA256SUMS
)

# A member that has lost its data, or its peers, must not push good snapshots out.
check_member() {
	ask_own && list_peers || return
	[[ $reply != *CORRUPT* ]] || fail "etcd has the alarm CORRUPT; run 'hactl repair'" || return
	[[ $(call kv/range "{\"key\":\"$(printf %s "$etcd_prefix/namespaces/kube-system" | base64 -w 0)\",\"count_only\":true}") = *'"count"'* ]] ||
		fail "etcd's member has no quorum, or no data of Kubernetes"
}

save() {
	local new=$snapshots/new serial=${1##*/} name margin
	mkdir -p "$snapshots" && rm -rf "$new" "$snapshots/old"
	margin=$(($(eviction_percent) + 5))
	has_room "$snapshots" $((size + size / 10)) $margin ||
		fail "a snapshot would leave less than $margin % of $snapshots unused; free some space, or delete the oldest ones there and lower maintenance.snapshots.keep" || return
	name=$cluster-$node-$(date -ud "@$now" +%Y%m%dT%H%M%SZ).db
	mkdir "$new" && save_data "$new/$name" && save_keys "$new/$name.pki.tar" && echo "$now $revision $rank $((${#peers[@]} + 1))" >"$new/about" &&
		sync "$new"/* "$new" && mv -T "$new" "$snapshots/$(printf %08d $((10#0$serial + 1)))" && sync "$snapshots" ||
		{ rm -rf "$new"; fail "${error:-cannot write to $snapshots}"; return; }
	did "saved the snapshot $name"
}
prune() {
	list_saved
	while ((${#saved[@]} > keep)); do mv -T "${saved[0]}" "$snapshots/old" && rm -rf "$snapshots/old" && list_saved || return; done
}

# Each node has its own moment in the interval, by its member's rank. Only a new snapshot ends an error.
is_snapshot_due() {
	local taken members offset failure
	! { read -r _ _ failure 2>/dev/null <"$state/snapshots.result" && [[ $failure ]]; } || return 0
	read -r taken _ rank members 2>/dev/null <"$1/about" && ((members)) || return 0
	offset=$((every * rank / members))
	(((now - offset) / every != (taken - offset) / every))
}

# In a unit of its own, without the lock. The output may have secrets, so only root reads it.
copy_snapshot() {
	local data=("$1"/*.db) status=0
	timeout -k 10 "$copy_timeout" sh /etc/hactl/maintenance.copy "${data[0]}" "${data[0]}.pki.tar" </dev/null >"$state/copy.log" 2>&1 || status=$?
	printf -v now '%(%s)T' -1
	case $status in
	0) : >"$1/copied" && record copy ;;
	124 | 137) record copy "copyCommand has not ended within $copy_timeout s; check $state/copy.log" ;;
	*) record copy "copyCommand has ended with status $status; check $state/copy.log" ;;
	esac
	((!status)) || pause copy 600
}
start_copy() {
	[[ -e /etc/hactl/maintenance.copy && ! -e $1/copied ]] && ! is_paused copy && ! systemctl -q is-active hactl-copy &&
		may "copy the newest snapshot" || return 0
	systemd-run -q --collect --unit hactl-copy -p User=root /bin/bash /etc/hactl/maintenance copy "$1" || { record copy "cannot start copyCommand"; return; }
	did "started to copy the newest snapshot"
}

task_snapshots() {
	local saved reply id leader size used revision peers rank
	list_saved
	if is_snapshot_due "${saved[*]: -1}" && ! is_paused snapshots && check_member && may "save a snapshot"; then
		if save "${saved[*]: -1}"; then record snapshots && prune; else pause snapshots 300; fi
	fi
	((!${#saved[@]})) || start_copy "${saved[-1]}"
}
