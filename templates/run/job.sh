# Starts the function 'job' so that it outlives the connection, or finds it again. Prints its output until it ends, and
# exits with its status. Only one job runs on a node at a time.
# In: job_files (path of its log and its state, without a suffix), job_id (of this execution), job_appends (to its
# log), and heard (bytes of its output that were received; empty when it starts).
# 74: it never started. 75: an earlier job is running. 76: it ended without a status.
# 77: it is still running, and has printed nothing for 15 s.
dir=/var/lib/hactl
# The state has the ID and where the output begins, and later the status. That needs no new block of a full disk.
log=$job_files.log state=$job_files.job

start_job() {
	flock -w 1 9 || exit 75 # not longer: it would also start if hactl had given up meanwhile
	[ "$job_appends" ] || rm -f "$log"
	(umask 077 && : >>"$log" && echo "$job_id $(($(wc -c <"$log") + 1))" >"$state") || exit 1
	(
		(job)
		status=$?
		case $status in 7[4-7]) status=1 ;; esac
		echo $status >>"$state"
		flock -u 9 # also for processes that the job has left behind
	) </dev/null >>"$log" 2>&1 &
	exec 9>"$dir/lock"
}
is_ours() { read -r who begin 2>/dev/null <"$state" && [ "$who" = "$job_id" ]; }
await() {
	lines='' still=0
	while :; do
		before=$lines lines=$(grep -avc '^hactl: ' "$log")
		if [ "$lines" = "$before" ]; then still=$((still + 1)); else still=0; fi
		[ $still -lt 3 ] || return
		! flock -w 5 9 || return 0
	done
}

(umask 077 && mkdir -p "$dir" "${log%/*}" && : >>"$dir/lock") || exit 1
exec 9>"$dir/lock"
[ "${heard:-}" ] || start_job
for _ in 1 2 3 4 5; do # the script of a lost connection may be about to start it
	! is_ours || break
	sleep 1
done
is_ours || exit 74
await &
waiter=$! from=$((begin + ${heard:-0})) followed=yes
tail -c "+$from" -f -s 0.1 --pid=$waiter "$log" 2>/dev/null || followed=no
wait $waiter
running=$?
[ $followed = yes ] || tail -c "+$from" "$log" # this tail has no --pid
[ $running = 0 ] || exit 77
{ read -r who begin && read -r status; } 2>/dev/null <"$state" && [ "$who" = "$job_id" ] || exit 76
exit "$status"
