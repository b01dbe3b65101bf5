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
guest='' root='' job=snapshots # see visit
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
	sync -d "$1.new" || return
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
#{{eviction}}
#{{hosted}}
#{{pods}}
# ---- What a task waits for. That is no failure; 'hactl status' has the reason once it is overdue.

# waits TASK REASON
waits() {
	[[ $mode = timer ]] || { echo "failed: $1: waits for $2"; return; }
	echo "${2//[^[:print:]]/ }" >"$run/$1.waits"
}
ends_wait() {
	[[ $mode != dry ]] || return 0
	[[ ! -e $run/$1.waits ]] || rm "$run/$1.waits"
}

is_locked() { [[ -e $1 ]] && ! flock -n "$1" true; }
# The processes of a job write to its log. The user's command is one of them, without the lock.
describe_job() {
	local process log pids=()
	for process in /proc/[0-9]*; do
		[[ $process/fd/9 -ef /var/lib/hactl/lock ]] || continue
		[[ -f $process/fd/1 ]] || continue # hactl follows the job
		log=$(readlink "$process/fd/1")
	done
	for process in /proc/[0-9]*; do
		[[ ! $process/fd/1 -ef $log ]] || pids+=("${process##*/}")
	done
	echo "a job of an earlier run, whose log is $log;" \
		"end it with 'kill ${pids[*]:0:30}' on the node"
}
# Prints who has a lock of hactl.
find_lock() {
	[[ $mode = timer ]] || return # hactl itself has them
	if is_locked /run/hactl.lock; then
		echo "a run of hactl ($(head -n 1 /run/hactl.holder)); end that run"
	elif is_locked /var/lib/hactl/lock; then
		describe_job
	fi
}
# find_mark TASKS keys|other FILE...: sets reason if a mark of unfinished work holds this task up.
find_mark() {
	local mark
	[[ $1 = *"$task"* ]] || return
	[[ $work != keys ]] || return
	for mark in "${@:3}"; do
		[[ -e $mark ]] || continue
		reason="unfinished work ($mark); run the command that 'hactl status' names for it"
		work=$2
		return
	done
}
# must_wait TASK: sets reason.
must_wait() {
	local task=$1 work=''
	reason=$lock
	#{{marks}}
	[[ $work != keys ]] || return 0
	[[ $reason ]] || return
	[[ $1 != certificates ]] || ! is_expiring
}

# ---- The tasks

read_clock
[[ ! $api || -s /etc/kubernetes/kubelet.conf ]] || exit 0 # an etcd machine has neither
[[ -d $state && -d $run ]] || mkdir -p "$state" "$run"
case $mode in
copy) copy_snapshots "${@:2}"; exit ;;
remember) [[ ! $api ]] || remember_cluster; exit 0 ;;
esac
# A run of hactl takes its own lock first, and then waits for this one.
exec 9>>"$run.lock"
flock -w 900 9 || exit
lock=$(find_lock)
[[ ! $lock ]] || rm -f "$run/certificates.pause" # the cluster's configuration may change
for task in $tasks; do
	! must_wait "$task" || { waits "$task" "$reason"; continue; }
	ends_wait "$task"
	error=''
	"task_$task"
	[[ ! $error ]] || record "$task" "$error"
done
