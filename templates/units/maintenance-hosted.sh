# shellcheck shell=bash disable=SC2154,SC2034
# ---- Hosted clusters. The functions above work on one of them while their variables are its own.

# ask_hosts API KIND NAME: sets reply to a list, which is empty if that object does not exist.
ask_hosts() {
	local path="$1/namespaces/hosted-$guest/$2?fieldSelector=metadata.name%3D$3&pretty=false"
	reply=$(as_admin "https://$own_api/$path") ||
		fail "the node's API server does not answer, and has the hosted cluster's keys"
}
await_work() {
	waits "$job" "unfinished work; run 'hactl status' with the hosted cluster's hactl.yaml"
	return 1
}
# Sets recorded, and port to the first one of the hosted cluster.
read_record() {
	local endpoint='"endpoint":"[^"]*:([0-9]+)"'
	ask_hosts api/v1 configmaps cluster || return
	recorded=$reply
	[[ $recorded =~ $endpoint ]] ||
		fail "the management cluster has no record of it;" \
			"if it is gone for good, delete $hosted/$guest and $snapshots" || return
	port=${BASH_REMATCH[1]}
	[[ $recorded = *'"complete":"yes"'* ]] || await_work || return
	[[ $recorded != *'"restoring":"yes"'* ]] || await_work
}

# unpack PATH BASE64 PATTERN: it goes with the snapshot if its path matches.
# shellcheck disable=SC2053 # a pattern
unpack() {
	[[ $1 != */../* ]] || return 0
	mkdir -p "$root${1%/*}" && base64 -d <<<"$2" >"$root$1" ||
		fail "cannot write to $run" || return
	[[ $1 != $3 ]] || wanted[$1]=yes
}
# unpack_secret NAME PATTERN: in a key, '_' and two hex digits stand for a byte of the path.
unpack_secret() {
	local key data path
	ask_hosts api/v1 secrets "$1" || return
	while IFS='"' read -r _ key _ data _; do
		printf -v path %b "${key//_/\\x}"
		unpack "$path" "$data" "$2" || return
	done < <(grep -oE '"_2f[[:alnum:]._-]*":"[^"]*"' <<<"$reply")
}
# Sets keys to what 'hactl etcd snapshot' saves, and the variables that lead to its member.
open_guest() {
	local -A wanted
	local file='"kubeadmFile":"([^"]*)"' prefix='"--etcd-prefix=([^"]*)"'
	local signers='*/@(?(front-proxy-)ca.@(crt|key)|sa.@(key|pub))'
	etcd=127.0.0.1:$((port + 2)) gateway=$etcd etcd_pki=$root/etc/kubernetes/pki/etcd
	unpack_secret files '*' || return
	unpack_secret keys "$signers" || return
	[[ -s $etcd_pki/healthcheck-client.key ]] ||
		fail "the Secret hosted-$guest/keys lacks the hosted cluster's keys" || return
	[[ ! $recorded =~ $file ]] || unpack /kubeadm.yaml "${BASH_REMATCH[1]}" '*' || return
	keys=("${!wanted[@]}")
	ask_hosts apis/apps/v1 daemonsets control-plane || return
	[[ $reply =~ $prefix ]]
	etcd_prefix=${BASH_REMATCH[1]:-/registry}
}

save_guest() {
	local cluster=$cluster-hosted-$guest
	is_due || return
	read_record || return
	open_guest || return
	save_member
}

# ---- Its other certificates last as long as its CA, so an API server may run for years.

has_ended() { ! kill -0 "$1" 2>/dev/null; }
stop_guest_api() {
	local listener='"kube-apiserver",pid=([0-9]+)'
	[[ $(ss -Hltnp "sport = :${api##*:}") =~ $listener ]] || return
	kill "${BASH_REMATCH[1]}"
	await 90 has_ended "${BASH_REMATCH[1]}"
}
renew_guest_loopback() {
	local peer servers=() begins left public vip='' stop_api=stop_guest_api
	local api=${api%:*}:$((port + 1))
	inspect_loopback || return 0
	((left < 60 * DAY)) || return 0
	open_guest || return
	ask_own || return
	list_peers || return
	for peer in "${peers[@]}"; do servers+=("${peer%:*}:${api##*:}"); done
	renew_loopback
	[[ ! $error ]]
}
renew_guest() {
	! is_paused "$job" || return
	read_record || return
	renew_guest_loopback || { pause "$job" 300; return; }
	record "$job"
	pause "$job" 3600
}

# ---- All that have a member on this node

# visit TASK FUNCTION: each has its own result, so a failure stops no other. Its keys are only in
# memory.
visit() {
	local job=$1.$guest error='' snapshots=$snapshots/hosted/$guest root=$run/guest
	local own_api=$api recorded port etcd gateway etcd_pki etcd_prefix keys
	local saved reply id leader size used revision peers rank
	ends_wait "$job"
	"$2"
	[[ ! $error ]] || record "$job" "$error"
}
each_guest() {
	local member guest
	for member in "$hosted"/*/etcd/member ''; do
		[[ ! -e $run/guest ]] || rm -rf "$run/guest"
		[[ -d $member ]] || continue
		guest=${member#"$hosted"/} guest=${guest%%/*}
		[[ $guest != *[^a-z0-9-]* ]] || continue # a user's copy
		[[ $mode != timer ]] || ((SECONDS < 600)) || continue # systemd would end this run
		visit "$@"
	done
}
