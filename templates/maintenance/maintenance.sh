#!/bin/bash
# Written by hactl. 'hactl apply' overwrites your changes.
# shellcheck disable=SC2154,SC2034,SC1091 # variables of maintenance.conf
#
# Looks after this control-plane node while hactl does not run. hactl-maintenance.timer starts it
# about once a minute, and 'journalctl -u hactl-maintenance' has what it did. With 'now', hactl runs
# it; with 'dry', it prints what is due. Each guard has a line: CONDITION || return.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export LC_ALL=C
umask 077
. /etc/hactl/maintenance.conf || exit
mode=${1:-timer} state=/var/lib/hactl/maintenance run=/run/hactl-maintenance
snapshots=/var/lib/hactl/snapshots
DAY=86400

read_clock() { printf -v now '%(%s)T' -1; }
fail() {
	error=$*
	return 1
}
# may ACTION: fails in a dry run.
may() {
	[[ $mode = dry ]] || return 0
	echo "due: $*"
	return 1
}
did() { echo "did: $*"; }

# record TASK [ERROR]: its result is the times of its last success and failure, and the error if the
# failure is the later one. The file keeps its size, so a full disk cannot prevent that.
record() {
	local good=0 bad=0 text=${2//[^[:print:]]/ }
	[[ ! $text ]] || echo "failed: $1: $text"
	[[ $mode != dry ]] || return 0
	read -r good bad _ 2>/dev/null <"$state/$1.result"
	if [[ $text ]]; then bad=$now; else good=$now; fi
	printf '%-450s\n' "${good:-0} ${bad:-0} ${text:0:400}" 1<>"$state/$1.result"
}

# pause NAME SECONDS: it ends at a boot, too.
pause() {
	[[ $mode != dry ]] || return 0
	echo "$now $((now + $2))" >"$run/$1.pause"
}
is_paused() {
	local from=0 until=0
	[[ $mode = timer ]] || return
	read -r from until 2>/dev/null <"$run/$1.pause"
	((from <= now)) || return # the clock was set back
	((now < until))
}

# store FILE: standard input replaces it, unless that is empty.
store() {
	cat >"$1.new" || return
	[[ -s $1.new ]] || return
	sync "$1.new" || return
	mv "$1.new" "$1"
}
request() { curl -q -gs --noproxy '*' --max-time 5 "$@"; }
is_ready() { request -kfo /dev/null "https://$1/readyz"; }
# await SECONDS COMMAND...
await() {
	local end=$((SECONDS + $1))
	until "${@:2}"; do
		((SECONDS < end)) || return
		sleep 1
	done
}

#{{certificates}}
#{{etcd}}
#{{snapshots}}
#{{pods}}
# ---- The tasks

# Sets error to the mark of hactl's unfinished work that a task would disturb.
must_wait() {
	local mark marks=(/var/lib/hactl/{restore/manifests,resetting,settings/trying,runtime})
	marks+=(/etc/kubernetes/pki/.hactl-begun /run/hactl-drill/undo)
	[[ $1 = snapshots ]] || marks+=(/var/lib/hactl/{upgrading,installing})
	[[ $1 != certificates ]] || marks+=("$pki/hactl-rotation")
	for mark in "${marks[@]}"; do
		[[ -e $mark ]] || continue
		error="waits for unfinished work ($mark);"
		error+=" 'hactl status' names the command that ends it"
		return 0
	done
	return 1
}
is_locked() { [[ -e $1 ]] && ! flock -n "$1" true; }

read_clock
[[ -s /etc/kubernetes/kubelet.conf ]] || exit 0
[[ -d $state && -d $run ]] || mkdir -p "$state" "$run"
case $mode in
copy) copy_snapshot "$2"; exit ;;
remember) remember_cluster; exit 0 ;;
esac
# A run of hactl takes its own lock first, and then waits for this one.
exec 9>>"$run.lock"
flock -w 900 9 || exit
if [[ $mode = timer ]] && { is_locked /run/hactl.lock || is_locked /var/lib/hactl/lock; }; then
	echo "$now" >"$state/installed.result" # no task is overdue for that
	exec rm -f "$run/certificates.pause"   # the cluster's configuration may change
fi
for task in $tasks; do
	error=''
	must_wait "$task" || "task_$task"
	[[ ! $error ]] || record "$task" "$error"
done
