# The lock of a node: others are told who has it; a session of the same run takes the place of one that was lost.
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

sed "s#/run/hactl#$work/hactl#g" "$templates/run/lock.sh" >lock
hactl_nonce=n0
export hactl_nonce
no_limits

# hold WHO OUT: takes the lock, or is told that it is busy; its stdin stays open like that of a lost session.
mkfifo silence
hold() {
  rm -f "$2"
  PATH=$work/bin:$PATH who=$1 sh lock <silence >"$2" 7>&- &
  await "the answer to $1" test -s "$2"
}
exec 7<>silence

hold 'op on pc (process 7): hactl join' first
first=$!
[ "$(tail -n 1 first)" = 'n0 held' ] || die "the first: $(cat first)"

FLOCK_WAIT=0 hold 'other on pc (process 8): hactl join' other
wait $!
grep -qx 'n0 busy' other || die "another is not told: $(cat other)"
[ "$(sed -n '/busy/{n;p;}' other)" = 'op on pc (process 7): hactl join' ] || die "who has it: $(cat other)"
kill -0 $first || die "somebody else's lock was ended"

hold 'op on pc (process 7): hactl join' again
again=$!
[ "$(tail -n 1 again)" = 'n0 held' ] || die "the same run: $(cat again)"
await "the end of the lost session's script" is_gone $first

FLOCK_WAIT=0 hold 'other on pc (process 8): hactl join' other
wait $!
grep -qx 'n0 busy' other || die "it is held no more: $(cat other)"
kill $again
wait $again 2>/dev/null || :

# As a look at the lock does, or the end of a run, this holds it only until the script waits.
(flock 9 && : >held && await 'the script' test -e waits) 9>>hactl.lock 7>&- &
await 'the lock' test -e held
sed -i 's/flock -w 1 9/{ : >waits; &; }/' lock
hold 'third on pc (process 9): hactl join' third
: >waits
[ "$(tail -n 1 third)" = 'n0 held' ] || die "the lock was taken for a moment only: $(cat third)"
kill $!
exec 7>&-

# ---- a command that is to run under the lock does not run without it
cat >hactl.yaml <<END
apiVersion: hactl/v1
kind: Cluster
endpoint: 192.0.2.9:6443
ssh: {config: none, port: 1, knownHostsFile: known}
controlPlane:
  - {name: m1, address: 127.0.0.1}
END
status=0
hactl lock -- touch ran 2>errors || status=$?
[ "$status" = 4 ] && [ ! -e ran ] || die "no node can be reached: $status $(ls ran) $(cat errors)"
grep -q 'touch was not run' errors || die "no node can be reached: $(cat errors)"
