# Prints the output of the kubeadm that kubeadm-run.sh has started until it ends, and exits with its status.
# In: id (of that run), heard (bytes of its output that were received).
# 74: the run never started. 75: another kubeadm is running. 76: the run ended without a status.
# 77: it is still running, and has printed nothing for 15 s.
dir=/var/lib/hactl log=/var/lib/hactl/kubeadm.log
exec 9>"$dir/lock"
is_ours() { read -r who begin 2>/dev/null <"$dir/run" && [ "$who" = "$id" ]; }
# The run may be about to start. If the lock is held under another id, do not follow it.
for try in 1 2 3 4 5; do
	! is_ours || break
	sleep 1
done
if ! is_ours; then
	flock -n 9 || exit 75
	exit 74
fi
await() {
	lines='' still=0
	while :; do
		before=$lines lines=$(grep -vc '^hactl: ' "$log")
		if [ "$lines" = "$before" ]; then still=$((still + 1)); else still=0; fi
		[ $still -lt 3 ] || return
		! flock -w 5 9 || return 0
	done
}
await &
waiter=$! from=$((begin + ${heard:-0})) followed=yes
tail -c "+$from" -f -s 0.1 --pid=$waiter "$log" 2>/dev/null || followed=no
wait $waiter
running=$?
[ $followed = yes ] || tail -c "+$from" "$log" # this tail has no --pid
[ $running = 0 ] || exit 77
read -r who rc 2>/dev/null <"$dir/ended" && [ "$who" = "$id" ] || exit 76
exit "$rc"
