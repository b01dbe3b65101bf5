# shellcheck shell=sh
# The client of 'drill --workloads' reports errors and silence as failures, pings on its watch, and ends with all its processes.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

reports() { result=$1; shift; for row; do await "$row" grep -q "^$row $result [0-9]*\$" said; done; }
start() { : >said; PATH=$work/bin:$PATH setsid bash client "$work/pod" 127.0.0.1 127.0.0.1 app "$@" >>said & client=$!; }
has_ended() { ! pgrep -s "$client" -r D,R,S >/dev/null; }

account=pod/var/run/secrets/kubernetes.io/serviceaccount
mkdir -p $account pod/etc
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=api -keyout key -out cert 2>/dev/null
cp cert $account/ca.crt
printf %900s '' | tr ' ' t >$account/token
printf 'search kube-system.svc.our.test svc.our.test our.test\nnameserver 127.0.0.1\n' >pod/etc/resolv.conf
/usr/bin/python3 "$tests/cli/drill-client.py" >mock 2>mock.errors &
servers=$!
await 'the servers' test -s mock
sed "s/^DNS_PORT=.*/$(cat mock)/; s/^IDLE=.*/IDLE=1 PING=1/; s/^WATCHES=.*/WATCHES=1/" "$tests/../templates/drill/drill-client.sh" >client
# A request has all the time that it needs, unless the servers are silent.
# shellcheck disable=SC2016 # the stand-in expands it
stand_in timeout shift '[ ! -e recovered ] || exec "$@"' 'exec 3<&0' '"$@" <&3 &' \
	'await "an answer" eval "is_gone $! || [ -e was-silent ]"' 'kill $!' 'wait $!'

start kept lost
reports ok dns api service watch
grep -qx "pid $client" said || die "no pid: $(cat said)"
await 'a ping' grep -q ping mock
! pgrep -s "$client" -f tttttttt || die "the token is in a command line"

# A watch that a proxy closes counts as dead until the next one works.
: >said && touch closing
await 'the end of the watch' test ! -e closing
has_its_time() { grep '^watch' said | grep -B1 ok | grep -Eq '^watch failed [0-9]{4,}$'; }
await 'a failure that counts from the last answer' has_its_time

: >said && touch was-silent silent
reports failed dns api service watch
: >said && rm silent && touch recovered
reports ok dns api service watch
kill "$client"
await 'its end' has_ended

touch refusing
start
reports failed dns api service
! grep -E '^(dns|api|service) ok' said || die "an error counts as an answer"
mv pod ended
await 'its end' has_ended

rm refusing && mv ended pod
start missing
await 'three attempts' awk '/service failed/ { n++ } END { exit n < 3 }' said
! grep ' ok ' said || die "it measures a Service that lacks a pod"
kill "$client"
await 'its end' has_ended

# Each of four servers behind a round robin gets a watch.
sed -i 's/^WATCHES=.*/WATCHES=8/; s/^IDLE=.*/IDLE=30 PING=15/' client
before=$(wc -l <mock)
covers_all() { [ "$(sed "1,${before}d" mock | grep '^watch on' | sort -u | wc -l)" = 4 ]; }
# Each of the first pauses lasts until its watch has arrived.
stand_in sleep 'echo >>pauses' "arrived() { [ \$(sed 1,${before}d mock | grep -c '^watch on') -ge \$(wc -l <pauses) ]; }" \
	"[ \$(wc -l <pauses) -le 8 ] || { : >watching && exec /bin/sleep \$1; }" "await 'a watch' arrived"
start
await 'all watches' test -e watching
covers_all || die "a server has no watch: $(cat mock)"
kill "$client"
await 'its end' has_ended
