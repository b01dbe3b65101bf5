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
times_out() {
	hactl lock --timeout "$1ms" -- sh -c ': >started; exec sleep 1h' 2>errors && status=0 || status=$?
	[ -e started ]
}
long_enough 1000 times_out
[ $status = 143 ] && grep -qFx 'hactl: sh: killed by signal 15' errors || die "after its time: exit $status: $(cat errors)"
for signal in TERM KILL; do
	"$HACTL" lock -- sh -c 'echo $$ >pid; exec sleep 1h' 2>errors &
	hactl=$!
	await 'the command' test -s pid
	kill -$signal $hactl
	wait $hactl || :
	await "the command's end after SIG$signal" is_gone "$(cat pid)"
	rm pid
done
