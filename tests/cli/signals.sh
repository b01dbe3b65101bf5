# Signals, and streams that are closed, with a node that is an sshd of this machine.
. "$(dirname "$0")/lib.sh"

isolate
serve host sshd.log
echo "[127.0.0.1]:$port $(key_of host)" >known

cat >hactl.yaml <<END
apiVersion: hactl/v1
kind: Cluster
name: prod
endpoint: 192.0.2.9:6443
vip: {provider: none}
ssh: {user: '$(id -un)', port: $port, identityFile: id, knownHostsFile: known, connectTimeout: ${PATIENCE}s}
controlPlane:
  - {name: m1, address: 127.0.0.1}
END
x() { hactl exec --no-sudo "$@"; }

# ---- a stream that is closed is nobody's: no file and no connection gets what was meant for it
prints 'm1: out' x --log-file log m1 -- 'echo out; echo bad >&2' 2>&-
! grep -q '^m1: bad' log || die "what goes to standard error is in the log: $(cat log)"
prints 'm1: out' x m1 -- 'echo out; echo bad >&2' <&- 2>&-
status=0
x --log-file log2 m1 -- 'echo out' >&- 2>errors || status=$?
[ "$status" = 1 ] && grep -Eq '^hactl: (standard output: |cannot write all output)' errors || die "a closed stdout: $status $(cat errors)"
! grep -q '^m1: out' log2 || die "what goes to standard output is in the log: $(cat log2)"

# ---- a reader that is gone does not end a run: the command on the node comes to its end
x m1 -- "i=0; while [ \$i -lt 500 ]; do echo line \$i of many; i=\$((i + 1)); done; echo end >$work/came-to-its-end" 2>errors | head -n 1 >out
[ "$(cat out)" = 'm1: line 0 of many' ] || die "head: $(cat out)"
[ -e came-to-its-end ] || die "a closed pipe ended the command: $(cat errors)"

# ---- the first signal ends a run between steps, the second at once; whichever they are
# begin COMMAND...: in the background, and in the step that connects
begin() {
	rm -f errors
	"$@" >out 2>errors &
	pid=$!
	await 'the step that connects' eval 'is_connecting || is_gone "$pid"'
	! is_gone "$pid" || die "it ended by itself: $(cat errors)"
}
is_connecting() {
	grep -qs 'a single control-plane node is not highly available' errors && grep -q " 0100007F:$(printf %04X "$port") 01 " /proc/net/tcp
}
is_stopping() { grep -q '^hactl: finishing the current steps; press Ctrl-C again to stop now$' errors; }
says_stopping() {
	await "the answer to $1" eval 'is_stopping || is_gone "$pid"'
	is_stopping || die "$1: it does not say what it does: $(cat errors)"
	kill -0 "$pid" || die "$1: the first ends it: $(cat errors)"
}
ends_now() {
	status=0
	wait "$pid" || status=$?
	[ "$status" = 130 ] || die "$1: exit $status, $(cat errors)"
	! grep -q 'm1: .*no answer' errors || die "$1: the second waits for the step: $(cat errors)"
}
kill -STOP "${servers##* }" # who connects gets no answer
for signal in TERM HUP; do
	begin "$HACTL" apply
	kill -"$signal" "$pid"
	says_stopping "SIG$signal"
	kill -"$signal" "$pid"
	ends_now "SIG$signal"
done

# ---- on a terminal, the table does not erase what hactl answers to Ctrl-C
shows() { await 'the terminal' grep -qs "$1" screen; }
TERM=xterm "$tests/lab/screen.py" 20 100 screen -- "$HACTL" apply &
pid=$!
shows 'm1  *connecting'
kill -TERM "$pid"
shows '^hactl: finishing the current steps'
shows 'm1  *connecting.* \([2-9]\|[1-9][0-9]\) s'
grep -q '^hactl: finishing the current steps' screen && [ "$(grep -c connecting screen)" = 1 ] || die "$(cat screen)"
kill -TERM "$pid"
wait "$pid" || :

# ---- what was ignored from the start stays so: nohup
begin sh -c 'trap "" HUP; exec "$0" apply' "$HACTL"
kill -HUP "$pid"
kill -TERM "$pid"
says_stopping nohup
kill -TERM "$pid"
ends_now nohup
[ "$(grep -c 'finishing the current steps' errors)" = 1 ] || die "nohup: SIGHUP counts: $(cat errors)"

# ---- a hactl that was stopped for a while takes its own absence for no silence of the node's
kill -CONT "${servers##* }"
mkfifo go
printf 'Host *\n  ServerAliveInterval 1\n  ServerAliveCountMax 3\n' >alive
sed "s|^ssh: {|&config: alive, |" hactl.yaml >alive.yaml
"$HACTL" exec --no-sudo -c alive.yaml m1 -- "cd $work; exec 3<>go; : >started; head -n 1 <&3" >out 2>errors &
pid=$!
await 'the command' test -e started
kill -STOP "$pid"
sleep 4 # at least
kill -CONT "$pid" || die "it ended before: $(cat errors)"
for task in /proc/$pid/task/*; do await 'a turn of each thread' eval 'in_state S ${task##*/} || is_gone ${task##*/}'; done
echo out 1<>go
wait "$pid" || die "it ends with $?: $(cat errors)"
[ "$(cat out)" = 'm1: out' ] || die "stopped and continued: $(cat out)"
