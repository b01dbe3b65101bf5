# shellcheck shell=bash disable=SC2154,SC2015
# ---- etcd. It has its calls as JSON, too, where all numbers are texts, and keys are in base64.

etcd_request() { request -f --cacert "$etcd_pki/ca.crt" --cert "$etcd_pki/healthcheck-client.crt" --key "$etcd_pki/healthcheck-client.key" "$@"; }
# call PATH BODY [OPTION...]: of the node's own member.
call() { etcd_request "https://$gateway/v3/$1" -d "$2" "${@:3}"; }
number() { [[ $2 =~ \"$1\":\ ?\"([0-9]+)\" ]] && echo "${BASH_REMATCH[1]}"; }

# ask_member ADDRESS: sets reply, id, leader, size, used and revision. Fails if the member does not answer, or has no leader.
ask_member() {
	local field
	reply=$(etcd_request "https://$1/v3/maintenance/status" -d '{}') || return
	for field in id=member_id leader=leader size=dbSize used=dbSizeInUse revision=revision; do
		[[ $reply =~ \"${field#*=}\":\ ?\"([0-9]+)\" ]] && printf -v "${field%=*}" %s "${BASH_REMATCH[1]}" || return
	done
}
ask_own() { ask_member "$gateway" || fail "etcd's member does not answer, or has no leader"; }
# Sets peers to the addresses of the other members, and rank to the number of those with a lower ID.
list_peers() {
	local list member url
	list=$(call cluster/member/list '{}') || fail "etcd does not list its members" || return
	peers=() rank=0
	while read -r member; do
		[[ $member =~ \"clientURLs\":\ ?\[\"https://([^\"]*):[0-9]+ ]] && url=${BASH_REMATCH[1]} || url=unstarted.invalid
		member=$(number ID "$member") && [[ $member != "$id" ]] || continue
		peers+=("$url:${gateway##*:}")
		! is_lower "$member" "$id" || ((++rank))
	done <<<"${list//\{/$'\n'}"
}
is_lower() { ((${#1} < ${#2})) || [[ ${#1} = "${#2}" && $1 < $2 ]]; } # IDs have 64 bits without a sign

# claim KEY SECONDS: succeeds for only one node in that time, and sets lease. The key's value is the leader.
claim() {
	local key
	key=$(printf /hactl/%s "$1" | base64) && lease=$(number ID "$(call lease/grant "{\"TTL\":$2}")") || return
	[[ $(call kv/txn "{\"compare\":[{\"key\":\"$key\",\"target\":\"VERSION\",\"version\":0}],
		\"success\":[{\"requestPut\":{\"key\":\"$key\",\"value\":\"$(base64 <<<"$leader")\",\"lease\":\"$lease\"}}]}") = *'"succeeded":'*true* ]] || { release && false; }
}
release() { call lease/revoke "{\"ID\":\"$lease\"}" >/dev/null; }
lead() { call maintenance/transfer-leadership "{\"targetID\":\"$1\"}" >/dev/null || fail "cannot hand over etcd's leadership"; }

# has_room DIRECTORY BYTES PERCENT: so much of its file system stays unused.
has_room() { local all free block; read -r all free block < <(stat -fc '%b %a %S' "$1") && (((free * block - $2) * 100 >= all * block * $3)); }

# If this script is killed, a timer starts keepalived again.
yield_vip() {
	[[ $vip && $(ip -o addr show to "$vip") ]] || return 0
	systemd-run -q --collect --unit hactl-maintenance-vip --on-active 10m systemctl start keepalived && systemctl stop keepalived
	await 10 request -kfo /dev/null "https://$entry/readyz" || fail "no other node has taken the VIP"
}
claim_vip() { ! systemctl -q is-active hactl-maintenance-vip.timer || { systemctl start keepalived && systemctl stop hactl-maintenance-vip.timer; }; }

can_copy() { has_room "$etcd_dir" "$used" 1 || fail "$etcd_dir has no room for a defragmented copy; free some space"; }
defragment() {
	can_copy || return
	call maintenance/defragment '{}' --max-time 300 >/dev/null || fail "cannot defragment etcd's member; check its log" || return
	did "defragmented etcd's member"
}
# The member does not answer meanwhile, so all others must. Prints the ID of one, but not of a leader that has left a slow disk.
find_successor() (
	slow=$(call kv/range "{\"key\":\"$(printf /hactl/leadership | base64)\"}") best=''
	for peer in "${peers[@]}"; do
		ask_member "$peer" && [[ $reply != *isLearner* ]] || exit
		[[ $best && $slow != *"\"$(base64 <<<"$best")\""* ]] || best=$id
	done
	echo "$best"
)
peer_serves() { local peer; for peer in "${peers[@]}"; do ! request -kfo /dev/null "https://${peer%:*}:${api##*:}/readyz" || return 0; done; false; }
tidy() {
	local successor
	((size - used >= size * 45 / 100 && size - used >= (quota < 400 << 20 ? quota / 4 : 100 << 20))) || return 0
	! is_paused tidy || { error=$(<"$run/tidy.error") && return; }
	list_peers && ((${#peers[@]} >= 2)) && find_successor >/dev/null && peer_serves && can_copy && may "defragment etcd's member" && claim turn 600 || return 0
	successor=$(find_successor) && ask_own && { [[ $leader != "$id" ]] || lead "$successor"; } && yield_vip && defragment
	claim_vip
	[[ ! $error ]] || { echo "$error" >"$run/tidy.error" && pause tidy 3600; } # each try moves the VIP
	await 10 release
}

# A full etcd grants no lease, so the members go in the order of their IDs.
is_swollen() { ((size - used > size / 10 || (size > quota * 9 / 10 && used <= quota * 9 / 10))); }
follows_peer() (
	own=$id
	for peer in "${peers[@]}"; do ! { ask_member "$peer" && is_lower "$id" "$own" && is_swollen; } || exit 0; done
	exit 1
)
all_have_room() (
	for peer in "$gateway" "${peers[@]}"; do ! ask_member "$peer" || ((size <= quota * 9 / 10)) || exit; done
)
make_room() {
	local member name
	list_peers && may "compact and defragment the full etcd, and clear its alarm" || return
	call kv/compaction "{\"revision\":\"$revision\",\"physical\":true}" --max-time 120 >/dev/null # fails if a peer has done it
	await 3 eval 'ask_own && is_swollen'
	[[ ! $error ]] || return
	if is_swollen && { [[ $mode = now ]] || ! follows_peer; }; then defragment && ask_own || return; fi
	((used <= quota * 9 / 10)) || fail "etcd is full of live data; delete objects, or raise its quota-backend-bytes" || return
	all_have_room || { [[ $mode = now ]] || fail "etcd is full, and waits until its other members are defragmented"; return 1; }
	for member in $(call maintenance/alarm '{"action":"GET"}' | tr '{' '\n' | grep NOSPACE | grep -oE '[0-9]+'); do
		call maintenance/alarm "{\"action\":\"DEACTIVATE\",\"memberID\":\"$member\",\"alarm\":\"NOSPACE\"}" >/dev/null ||
			fail "cannot clear etcd's alarm" || return
	done
	did "cleared etcd's alarm NOSPACE"
	for name in kube-controller-manager kube-scheduler; do # they have lost their leases again and again
		[[ ! -e /etc/kubernetes/manifests/$name.yaml || $(pod_pids $name) ]] || { restart_kubelet; return; }
	done
}

# sync_time ADDRESS: sets ms to the mean time of the member's syncs since the last call. Fails if that is unknown.
sync_time() {
	local file=$run/sync.$1 sum count before=0 counted=0
	read -r sum count < <(etcd_request "https://$1/metrics" |
		awk '/^etcd_disk_wal_fsync_duration_seconds_sum/ { sum = $2 } /^etcd_disk_wal_fsync_duration_seconds_count/ { printf "%.0f %.0f\n", sum * 1000, $2 }')
	read -r before counted 2>/dev/null <"$file"
	[[ $count ]] && { [[ $mode = dry ]] || echo "$sum $count" >"$file"; } && ((counted && count > counted + 4)) && ms=$(((sum - before) / (count - counted)))
}
# Peers are measured only while this member is slow, so it takes two slow intervals in a row.
leave_slow_disk() {
	local ms own peer best='' least
	[[ $leader = "$id" ]] || { [[ ! -e $run/sync.$gateway ]] || rm -f "$run"/sync.*; return 0; }
	{ sync_time "$gateway" && ((ms >= 50)); } || { [[ ! -e $run/sync.slow ]] || rm -f "$run"/sync.*; return 0; }
	own=$ms least=$((ms / 4)) && : >"$run/sync.slow" && list_peers || return
	for peer in "${peers[@]}"; do ! { sync_time "$peer" && ((ms <= least)); } || best=$peer least=$ms; done
	[[ $best ]] && ask_member "$best" && may "hand over etcd's leadership, because the disk is slow" && claim leadership 3600 || return 0
	lead "$id" || { release; return 1; }
	did "handed over etcd's leadership: a sync takes $own ms here, and $least ms on ${best%:*}"
}

task_etcd() {
	local reply id leader size used revision peers rank lease
	ask_own || return
	case $reply in
	*CORRUPT*) fail "etcd has the alarm CORRUPT; run 'hactl repair'" ;;
	*NOSPACE*) make_room || return ;;
	*) tidy && leave_slow_disk ;;
	esac
	[[ $error ]] || record etcd
}
