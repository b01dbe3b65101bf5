# A command that runs under the lock ends with hactl: after a signal, after its time, and if hactl is killed.
. "$(dirname "$0")/lib.sh"

cluster_of_one
# ends STATUS MESSAGE COMMAND...
ends() {
	want=$1 message=$2 status=0
	shift 2
	hactl lock "$@" 2>errors || status=$?
	[ "$status" = "$want" ] && grep -qFx "$message" errors || die "$*: exit $status: $(cat errors)"
}
ends 5 "hactl: sh: exit status 5" -- sh -c 'exit 5'
ends 1 "hactl: /nonexistent: No such file or directory" -- /nonexistent
ends 143 "hactl: sleep: killed by signal 15" --timeout 5 -- sleep 33
for signal in TERM KILL; do
	"$HACTL" lock -- sh -c 'echo $$ >pid; exec sleep 33' 2>errors &
	hactl=$!
	until [ -s pid ]; do sleep 0.05; done
	kill -$signal $hactl
	wait $hactl || :
	for i in $(seq 50); do
		kill -0 "$(cat pid)" 2>/dev/null || break
		sleep 0.1
	done
	! kill -0 "$(cat pid)" 2>/dev/null || die "after SIG$signal the command goes on: $(cat errors)"
	rm pid
done
