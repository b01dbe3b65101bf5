# shellcheck shell=bash disable=SC2154
# ---- etcd. It has its calls as JSON, too, where all numbers are texts, and keys are in base64.

# Without a member of its own, the node reaches the etcd machines as its API server does.
etcd_request() {
	local client=$etcd_pki/healthcheck-client
	[[ $etcd ]] || client=$pki/apiserver-etcd-client
	request -f --cacert "$etcd_pki/ca.crt" --cert "$client.crt" --key "$client.key" "$@"
}
# call PATH BODY [OPTION...]: of the node's own member.
call() { etcd_request "https://$gateway/v3/$1" -d "$2" "${@:3}"; }
encode() { printf %s "$1" | base64 -w 0; }
# take VARIABLE FIELD JSON: fails if that number is missing.
take() {
	[[ $3 =~ \"$2\":\ ?\"([0-9]+)\" ]] || return
	printf -v "$1" %s "${BASH_REMATCH[1]}"
}

# ask_member ADDRESS: sets reply, id, leader, size, used and revision. Fails if the member does not
# answer, or has no leader.
ask_member() {
	local field
	reply=$(etcd_request "https://$1/v3/maintenance/status" -d '{}')
	for field in id=member_id leader=leader size=dbSize used=dbSizeInUse revision=revision; do
		take "${field%=*}" "${field#*=}" "$reply" || return
	done
}
ask_own() { ask_member "$gateway" || fail "etcd's member does not answer, or has no leader"; }

is_lower() { ((${#1} < ${#2})) || [[ ${#1} = "${#2}" && $1 < $2 ]]; } # IDs have 64 bits, no sign
# Sets peers to the addresses of the other members, and rank to the number of those with a lower ID.
list_peers() {
	local list member other url='"clientURLs": ?\["https://([^"]*):[0-9]+'
	list=$(call cluster/member/list '{}') || fail "etcd does not list its members" || return
	peers=() rank=0
	while read -r member; do
		take other ID "$member" || continue
		[[ $other != "$id" ]] || continue
		[[ $member =~ $url ]]
		peers+=("${BASH_REMATCH[1]:-unstarted.invalid}:${gateway##*:}")
		! is_lower "$other" "$id" || ((++rank))
	done <<<"${list//\{/$'\n'}"
}

# claim KEY SECONDS: succeeds for only one node in that time, and sets lease. The key's value is the
# leader.
claim() {
	local key is_new put
	take lease ID "$(call lease/grant "{\"TTL\":$2}")" || return
	key=$(encode "/hactl/$1")
	is_new="{\"key\":\"$key\",\"target\":\"VERSION\",\"version\":0}"
	put="{\"key\":\"$key\",\"value\":\"$(base64 <<<"$leader")\",\"lease\":\"$lease\"}"
	case $(call kv/txn "{\"compare\":[$is_new],\"success\":[{\"requestPut\":$put}]}") in
	*'"succeeded":'*true*) return 0 ;;
	esac
	release
	return 1
}
release() { call lease/revoke "{\"ID\":\"$lease\"}" >/dev/null; }
lead() {
	call maintenance/transfer-leadership "{\"targetID\":\"$1\"}" >/dev/null ||
		fail "cannot hand over etcd's leadership"
}

# has_room DIRECTORY BYTES PERCENT: so much of its file system stays unused.
has_room() {
	local all free block
	read -r all free block < <(stat -fc '%b %a %S' "$1")
	(((free * block - $2) * 100 >= all * block * $3))
}

# If this script is killed, a timer starts keepalived again.
yield_vip() {
	[[ $vip ]] || return 0
	[[ $(ip -o addr show to "$vip") ]] || return 0
	systemd-run -q --collect --unit hactl-maintenance-vip --on-active 10m \
		systemctl start keepalived && systemctl stop keepalived
	await 10 is_ready "$entry" || fail "no other node has taken the VIP"
}
claim_vip() {
	systemctl -q is-active hactl-maintenance-vip.timer || return 0
	systemctl start keepalived || return
	systemctl stop hactl-maintenance-vip.timer
}

can_copy() {
	has_room "$etcd_dir" "$used" 1 ||
		fail "$etcd_dir has no room for a defragmented copy; free some space"
}
defragment() {
	can_copy || return
	call maintenance/defragment '{}' --max-time 300 >/dev/null ||
		fail "cannot defragment etcd's member; check its log" || return
	did "defragmented etcd's member"
}

# ---- A fragmented member. It does not answer while it is defragmented, so all others must.

# Prints the ID of a peer, but not of a leader that has left a slow disk.
find_successor() (
	slow=$(call kv/range "{\"key\":\"$(encode /hactl/leadership)\"}") best=''
	for peer in "${peers[@]}"; do
		ask_member "$peer" || exit
		[[ $reply != *isLearner* ]] || exit
		[[ $best && $slow != *"\"$(base64 <<<"$best")\""* ]] || best=$id
	done
	echo "$best"
)
peer_serves() {
	local peer
	[[ $api ]] || return 0
	for peer in "${peers[@]}"; do
		! is_ready "${peer%:*}:${api##*:}" || return 0
	done
	return 1
}
step_aside() {
	local successor
	successor=$(find_successor) || return # a peer may have failed since
	ask_own || return
	[[ $leader != "$id" ]] || lead "$successor" || return
	yield_vip
}
tidy() {
	((size - used >= size * 45 / 100)) || return 0
	((size - used >= (quota < 400 << 20 ? quota / 4 : 100 << 20))) || return 0
	! is_paused tidy || fail "$(<"$run/tidy.error")" || return
	list_peers
	((${#peers[@]} >= 2)) || return 0 # etcd would stop meanwhile
	find_successor >/dev/null || return 0
	peer_serves || return 0
	can_copy || return
	may "defragment etcd's member" || return 0
	claim turn 600 || return 0
	step_aside && defragment
	claim_vip
	await 10 release
	[[ $error ]] || return 0
	echo "$error" >"$run/tidy.error"
	pause tidy 3600 # each try moves the VIP
}

# ---- A full etcd. It grants no lease, so the members go in the order of their IDs.

fits() { (($1 <= quota * 9 / 10)); }
is_swollen() { ((size - used > size / 10)) || { ! fits "$size" && fits "$used"; }; }
# is_busy ADDRESS: a member that defragments is silent. That can last for 10 minutes.
is_busy() {
	local file=$run/silent.$1 since=0 asked=0
	! ask_member "$1" || { rm -f "$file"; return 1; }
	read -r since asked 2>/dev/null <"$file"
	((now - asked <= 600)) || since=$now # it may have answered meanwhile
	((now >= asked)) || since=$now       # the clock was set back
	echo "$since $now" >"$file"
	((now - since < 600))
}
check_peers() {
	local peer busy='' reply id leader size used revision
	read_clock
	for peer in "${peers[@]}"; do
		! is_busy "$peer" || busy=${peer%:*}
	done
	[[ ! $busy ]] || fail "etcd is full, and waits for its member on $busy, which may be" \
		"defragmenting; check that node, or wait 10 minutes"
}
has_turn() (
	own=$id
	[[ $mode != now ]] || exit 0 # hactl takes one node at a time
	for peer in "${peers[@]}"; do
		ask_member "$peer" || continue
		is_lower "$id" "$own" || continue
		! is_swollen || exit
	done
	exit 0
)
all_have_room() (
	for peer in "$gateway" "${peers[@]}"; do
		ask_member "$peer" || continue
		fits "$size" || exit
	done
	exit 0
)
clear_alarm() {
	local member alarms off='"action":"DEACTIVATE","alarm":"NOSPACE"'
	alarms=$(call maintenance/alarm '{"action":"GET"}')
	for member in $(tr '{' '\n' <<<"$alarms" | grep NOSPACE | grep -oE '[0-9]+'); do
		call maintenance/alarm "{$off,\"memberID\":\"$member\"}" >/dev/null ||
			fail "cannot clear etcd's alarm" || return
	done
	did "cleared etcd's alarm NOSPACE"
}
# They have lost their leases again and again.
start_controllers() {
	local name
	for name in kube-controller-manager kube-scheduler; do
		[[ -e /etc/kubernetes/manifests/$name.yaml ]] || continue
		[[ ! $(pod_pids $name) ]] || continue
		restart_kubelet
		return
	done
}
make_room() {
	local is_full=''
	list_peers || return
	may "compact and defragment the full etcd, and clear its alarm" || return
	call kv/compaction "{\"revision\":\"$revision\",\"physical\":true}" --max-time 120 \
		>/dev/null # fails if a peer has done it
	await 3 eval 'ask_own && is_swollen'
	[[ ! $error ]] || return
	if is_swollen && has_turn; then
		check_peers || return
		defragment || return
		ask_own || return
	fi
	fits "$used" || fail "etcd is full of live data;" \
		"delete objects, or raise its quota-backend-bytes" || return
	all_have_room || is_full=yes
	check_peers || return
	[[ ! $is_full || $mode != now ]] || return # the last node clears the alarm
	[[ ! $is_full ]] || fail "etcd is full, and waits until its other members are" \
		"defragmented; check their maintenance with 'hactl status'" || return
	clear_alarm || return
	start_controllers
}

# ---- A leader with a slow disk

# sync_time ADDRESS: sets ms to the mean time of the member's syncs since the last call. Fails if
# that is unknown.
sync_time() {
	local file=$run/sync.$1 sum count before=0 counted=0
	read -r sum count < <(etcd_request "https://$1/metrics" | awk '
		/^etcd_disk_wal_fsync_duration_seconds_sum/ { sum = $2 }
		/^etcd_disk_wal_fsync_duration_seconds_count/ { count = $2 }
		END { printf "%.0f %.0f\n", sum * 1000, count }')
	read -r before counted 2>/dev/null <"$file"
	[[ $mode = dry ]] || echo "$sum $count" >"$file"
	((counted)) || return
	((count > counted + 4)) || return
	ms=$(((sum - before) / (count - counted)))
}
# forget_syncs NAME: of all members, if that file exists.
forget_syncs() { [[ ! -e $run/sync.$1 ]] || rm -f "$run"/sync.*; }
# Peers are measured only while this member is slow, so it takes two slow intervals in a row.
leave_slow_disk() {
	local ms=0 own peer best='' least
	[[ $leader = "$id" ]] || { forget_syncs "$gateway"; return; }
	sync_time "$gateway"
	((ms >= 50)) || { forget_syncs slow; return; }
	own=$ms least=$((ms / 4))
	: >"$run/sync.slow"
	list_peers
	for peer in "${peers[@]}"; do
		sync_time "$peer" || continue
		((ms <= least)) || continue
		best=$peer least=$ms
	done
	[[ $best ]] || return 0
	ask_member "$best" || return 0
	may "hand over etcd's leadership, because the disk is slow" || return 0
	claim leadership 3600 || return 0
	lead "$id" || { release; return 1; }
	did "handed over etcd's leadership: a sync takes $own ms here, and $least ms on ${best%:*}"
}

is_intact() { [[ $reply != *CORRUPT* ]] || fail "etcd has the alarm CORRUPT; run 'hactl repair'"; }
task_etcd() {
	local reply id leader size used revision peers rank lease
	ask_own || return
	is_intact || return
	if [[ $reply = *NOSPACE* ]]; then
		make_room || return
	else
		tidy || return
		leave_slow_disk
	fi
	[[ $error ]] || record etcd
}
