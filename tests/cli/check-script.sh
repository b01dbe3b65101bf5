#!/bin/sh
# The script that keepalived runs: which node may hold the virtual IP, and when it stays where it is.
. "${0%/*}/lib.sh"

cat >hactl.yaml <<'END'
apiVersion: hactl/v1
kind: Cluster
name: t
endpoint: 10.0.0.9:6443
controlPlane:
  - {name: m1, address: 10.0.0.11}
  - {name: m2, address: 10.0.0.12}
  - {name: m3, address: 10.0.0.13}
vip: {interface: eth0}
END
hactl config render check m1 --out rendered >list 2>&1
mkdir bin answers etc etc/pki
echo '* Connected to a host' >connected
touch etc/kubelet.conf etc/pki/ca.crt
# A host answers what its file has: the status of /readyz and of an object from etcd. Without a file, it is
# cut off. Time is not waited for, but the next run may begin meanwhile.
# One that has "slow" as its first word answers only within 2.5 seconds. One with "cert=N" has this error of OpenSSL.
cat >bin/curl <<'END'
#!/bin/sh
case " $* " in
*" --max-time "[35]" "* | *" --max-time 3.0 "*) patient=yes ;;
*" --max-time 2.5 https://10.0.0.12:"*) patient=yes; [ ! -d elected ] || cp elected/* answers ;;
esac
case $* in
*" --max-time 2.5 "*) [ ! -s vip.healthy-holder ] || touch impatient ;;
*" --max-time 5 "*) [ ! -d meanwhile ] || trap 'cp meanwhile/* answers' EXIT ;;
*:2381/health*) [ ! -d returned ] || cp returned/* answers ;;
esac
case $* in
*:2379/v3/cluster/member/list) echo '{"header":{"member_id":"7"},"members":[{"ID":"7"},{"ID":"18446744073709551615"}]}' && exit ;;
*:2379/v3/*) echo "$*" | grep -o '{.*' >>transferred && exit ;;
esac
case " $* " in *" --cacert "*) verifies=yes ;; esac
[ ! -e crawls ] || echo '1001.20 900.09' >uptime
while [ $# -gt 1 ]; do shift; done
host=${1#https://}
echo "${host%%:*}" >>asked
[ -e "answers/${host%%:*}" ] || exit 28
read -r first rest <"answers/${host%%:*}"
case $1 in *readyz*) ;; *) cat connected >&2 ;; esac
[ "$first" != slow ] || [ "${patient:-}" ] || exit 28
case $first in
slow) ;;
cert=*) [ ! "${verifies:-}" ] || { echo " 000/${first#*=}"; exit 60; } ;;
*) rest="$first $rest" ;;
esac
case $1 in */*) echo " $rest" ;; esac
END
cat >bin/ip <<'END'
#!/bin/sh
case $1 in neigh) echo "$4 dev eth0 lladdr 02:00:00:00:00:0$(printf %x "${4##*.}") REACHABLE" && exit ;; esac
case $1 in route) echo "$2" >>routed && exit ;; esac
[ -e holds ] && echo "2: eth0 inet 10.0.0.9/24"
END
cat >bin/nft <<'END'
#!/bin/sh
case $* in *'ip daddr 10.0.0.9 '*'fwd ip to 10.0.0.9 device "eth0"'*) echo forward >>routed ;; esac
case $* in *'egress device "eth0"'*'arp saddr ip 10.0.0.9 '*) touch muted ;; delete*mute) [ ! -e muted ] || mv muted unmuted ;; esac
END
cat >bin/sleep <<'END'
#!/bin/sh
[ -e hangs ] || echo next >vip.run
END
cat >bin/systemd-run <<'END'
#!/bin/sh
echo "$*" >>restarted
END
cat >bin/systemctl <<'END'
#!/bin/sh
if [ "$1" = is-system-running ]; then cat system; else echo "$*" >>stopped; fi
END
cat >bin/timeout <<'END'
#!/bin/sh
shift
exec "$@"
END
cat >bin/logger <<'END'
#!/bin/sh
echo "$*" >>logged
END
chmod +x bin/*
# The script finds nothing but the stand-ins and these: it stops and restarts services.
for tool in cat cp cut find grep head mkdir mv rm sed seq tail touch; do ln -s "$(command -v $tool)" bin; done
# run [ARGUMENT]: also waits for what the script leaves in the background.
# shellcheck disable=SC2034 # the output is empty
run() { output=$(PATH=$work/bin && exec /bin/sh script "$@" 3>&1); }
prepare() {
	sed "/PATH=/d; s|/proc/\[|$work/proc/[|; s|/var/log/pods|$work/logs|; s|/etc/kubernetes|$work/etc|g; s|/var/lib/hactl|$work/var|g; s|/run/hactl-vip|$work/vip|g
		s|/proc/\$\$/stat|$work/stat|; s|/proc/uptime|$work/uptime|
		s|^listens() .*|listens() { [ ! -e refuses ]; }|; s|^runs() .*|runs() { [ -e runs ]; }|" "${1:-rendered}/m1/check_apiserver.sh"
}
prepare >script
echo '1 (sh) S 0 0 0 0 0 0 0 0 0 0 0 0 0 0 1 -19 1 0 100000 0' >stat # it began after 1000 s
starves() { echo '1000.30 900.09' >uptime; }
recovers() { echo '1000.01 900.09' >uptime; }
recovers

# answer M1 M2 M3: "-" if nothing comes back
answer() {
	rm -f answers/*
	for n in 11 12 13; do
		[ "$1" = - ] || echo " $1" >answers/10.0.0.$n
		shift
	done
}
keeps() { rm -f vip.compared && run || die "$1"; }
gives_up() { rm -f vip.compared && ! run || die "$1"; }
good='200 200' slow='slow 200 200' no_etcd='200 500' hangs='200 000' leaves='500 200' dead='000' expired='cert=10 200 200'

answer "$dead" "$dead" "$dead"
keeps "a node whose check reaches no API server"
[ ! -e vip.served ] || die "'hactl status' is told that the check succeeds"
answer "cert=20 $good" "$good" "$good"
keeps "a server whose certificate is from another CA"
[ -s vip.served ] || die "'hactl status' is not told that the check succeeds"
answer "$good" "$good" "$good"
keeps "a healthy node"
answer "401 401" "$good" "$good"
keeps "a server that refuses the request, but runs"
answer "$good" - -
keeps "a node with a quorum that reaches no other API server"
for own in "$no_etcd" "$hangs" "$leaves" "$expired" "$dead" -; do
	answer "$own" "$dead" "$good"
	gives_up "another node is better than '$own'"
	answer "$own" "$own" "$own"
	[ "$own" = - ] || keeps "all nodes are alike: '$own'"
done
answer "$no_etcd" 200 "$no_etcd"
keeps "the time ran out before another node was asked for an object"
answer "$slow" "$good" "$good"
keeps "the quorum is back, and this API server needs a little longer than the others"
keeps "the quorum has just come back, and this API server is slow again"
echo 99000 >vip.none-served
keeps "the quorum came back 10 s ago"
gives_up "a slow node"
answer "$dead" "$no_etcd" "$dead"
gives_up "a node that answers is better than one that does not"
echo false >answers/http
keeps "its API server has ended because there is no etcd, as the others will"
rm answers/http
mkdir etc/manifests && touch etc/manifests/etcd.yaml
keeps "its etcd does not answer either: without a quorum, the kubelet restarts it"
echo true >answers/http
mkdir returned
echo " $slow" >returned/10.0.0.11
keeps "the quorum returns just after its API server was too busy to answer"
clogged() { answer "$dead" "$no_etcd" "$dead" && echo true >answers/http; }
echo " slow $no_etcd" >returned/10.0.0.11
clogged
keeps "the quorum returns, and its API server answers again, but does not read yet"
rm vip.none-served
clogged
gives_up "its API server is slow, although the quorum was not lost"
rm -r returned
touch vip.none-served
clogged
gives_up "its etcd has a leader again, and only another API server answers"
rm answers/http
keeps "its API server and its etcd are silent as the quorum goes, and another node only answers"
rm vip.none-served
mkdir elected
echo " $good" >elected/10.0.0.12
gives_up "its API server and its etcd are silent, and the others elect a leader"
rm -r elected
touch vip.none-served
answer "$dead" "$slow" "$no_etcd"
gives_up "its API server and its etcd are silent, and the quorum is back on a slow node"
echo '* ALPN: curl offers h2,http/1.1' >connected
answer "$dead" "$dead" "$dead"
keeps "all API servers hang in the TLS handshake, and curl is recent"
touch holds
answer "$no_etcd" - -
gives_up "a holder that was cut off"
grep -q "reaches no other" logged || die "the journal does not say why"
rm -r etc/manifests holds
touch vip.none-served
answer "$dead" "$no_etcd" "$dead"
gives_up "etcd runs elsewhere, and only another API server answers"
mkdir elected
echo " $good" >elected/10.0.0.12
answer "$hangs" "$hangs" "$hangs"
gives_up "the others elect a leader during the run, without this node"
echo " $good" >elected/10.0.0.11
answer "$hangs" "$hangs" "$hangs"
keeps "an election during the run"
rm -r elected
answer "$no_etcd" "$dead" "$dead"
keeps "this node is the best of them"
answer "$no_etcd" - -
gives_up "a node without etcd that was cut off"
rm -r etc/kubelet.conf var
keeps "a node before there is a cluster"

# ---- the others serve, but slowly
touch etc/kubelet.conf holds
rm -f vip.none-served vip.moves
answer "$slow" "$slow" "$slow"
keeps "all nodes are slow"
answer "$no_etcd" "$slow" "$no_etcd"
gives_up "a holder without etcd, beside a slow node"
touch vip.none-served
gives_up "a holder without etcd, beside a slow node, after an outage"
mkdir meanwhile
echo " $no_etcd" >meanwhile/10.0.0.12
keeps "the quorum goes while the holder waits for its own answer"
answer "$no_etcd" "$slow" "$no_etcd"
rm meanwhile/*
echo " $good" >meanwhile/10.0.0.11
keeps "the holder recovers, but the request that it waits for fails"
rm -r meanwhile etc/kubelet.conf holds var vip.moves

# ---- nodes that wait for their API servers leave the processors to the others
asked() { [ "$(grep -c "^$1$" asked)" = "$2" ] || die "$3 asks $1: $(xargs <asked)"; }
touch vip.none-served
answer "$dead" "$dead" "$dead"
: >asked
keeps "a node before there is an API server"
asked 10.0.0.12 2 "a node before there is an API server"
touch etc/kubelet.conf
run || die "a node among its like, a second later"
asked 10.0.0.12 2 "a node that has just compared"
answer "$dead" "$good" "$good"
echo 99600 >vip.compared
! run || die "a node that compared 4 s ago does not notice a better one"
! run || die "a node that has failed, a second later"
asked 10.0.0.12 3 "a node that has just failed"
answer "$good" "$good" "$good"
run || die "a node that serves again must wait"
touch holds
answer "$dead" "$good" "$good"
! run || die "a holder repeats its last verdict"
rm holds
answer "$good" "$good" "$good"
: >asked
keeps "a healthy node"
asked 10.0.0.11 1 "a healthy node without the VIP"

# ---- after a planned move, the node answers open requests for a moment
routed() { [ "$(xargs <routed)" = "$1" ] || die "$2: the route was changed with '$(xargs <routed)'"; }
: >routed
run stopping
routed '' "keepalived stops on a node without the VIP"
[ ! -e vip.run ] || die "a keepalived that stops is taken for one that hangs"
touch holds
run stopping
routed 'forward add' "keepalived stops on the holder"
rm vip.lingers # a last check has removed it
echo running >system
/bin/sleep 60 &
api=$!
in_pod $api kube-apiserver
run stopped
routed 'forward add del' "keepalived has stopped"
[ ! -e transferred ] || die "etcd changes its leader although only keepalived stops"
kill -0 $api || die "the API server ends although only keepalived stops"
echo stopping >system
run stopped
ended $api || die "at a shutdown, the API server does not end before etcd"
grep -qxF '{"targetID":"18446744073709551615"} https://10.0.0.11:2379/v3/maintenance/transfer-leadership' transferred ||
	die "etcd's leader does not hand over at a shutdown"
: >routed
answer "$no_etcd" "$good" "$good"
gives_up "a holder without etcd"
routed '' "a holder without etcd"
answer "$leaves" "$good" "$good"
gives_up "a holder whose API server shuts down"
routed 'forward add del' "a holder whose API server shuts down"
run stopping
answer "$good" "$good" "$good"
keeps "a healthy node"
routed 'forward add del forward add del' "a route that was left"
rm vip.moves

# ---- no more than three moves in ten minutes
touch holds
answer "$no_etcd" "$good" "$good"
run took-vip
gives_up "the second move"
grep -q "another node's API server reads from etcd, and this node's [di]" logged || die "the journal does not say why"
gives_up "the third move"
gives_up "a holder without etcd, even after three moves"
answer "$slow" "$good" "$good"
keeps "a holder that is only slow after three moves"
[ -e vip.stays ] || die "'hactl status' is not told"
answer "$good" "$good" "$good"
keeps "a slow holder in a good moment"
[ -e vip.stays ] || die "'hactl status' is told only in bad moments"
answer "$slow" "$good" "$good"
touch refuses
gives_up "a holder whose API server has stopped"
rm refuses holds
gives_up "a node that does not hold the VIP"
answer "$good" "$good" "$good"
keeps "a healthy holder"
[ ! -e vip.stays ] || die "the VIP stays although its node is healthy"
echo 1 >vip.moves
echo 1 >>vip.moves
echo "-600" >>vip.moves
touch holds
answer "$slow" "$good" "$good"
gives_up "a slow holder whose moves are long ago"

# ---- a holder with so little CPU time that it cannot ask anybody
answer "$good" "$good" "$good"
held() { # for 10 s
	keeps "a healthy holder"
	[ -s vip.healthy-holder ] || die "a healthy holder is not noted"
	echo 99000 >vip.healthy-holder
}
rm -f vip.moves vip.healthy-holder
keeps "a new holder"
starves
keeps "a starved node that has only just become a healthy holder"
recovers
held
starves
gives_up "a holder that gets no CPU time"
keeps "a node that takes the VIP while it is starved: all nodes are"
keeps "a node that has been starved since it took the VIP"
recovers
held
touch crawls
answer "$hangs" "$hangs" "$hangs"
gives_up "a holder that starves while it asks"
rm crawls vip.moves
recovers
answer "$good" "$good" "$good"
held
rm holds
keeps "a node that has lost the VIP"
starves
keeps "a starved node that does not hold the VIP"
recovers
touch holds
held
for _ in 1 2 3; do run took-vip; done
starves
keeps "a starved holder after three moves"
recovers
rm -f vip.moves
held
answer "$no_etcd" "$no_etcd" "$no_etcd"
rm -f vip.none-served impatient
keeps "a holder without a quorum"
[ ! -e impatient ] || die "while a holder waits for an election, a late run would give the VIP up"
starves
keeps "a starved holder without a quorum"
recovers
answer "$good" "$good" "$good"
held
prepare | sed "s/ others='.*'/ others=''/" >script
starves
keeps "the only control-plane node"
recovers
prepare >script

# ---- VRRP packets are lost, and another node has taken the VIP
cat >bin/arping <<'END'
#!/bin/sh
[ "$*" != "-U -c 1 -I eth0 10.0.0.9" ] || [ -e muted ] || touch announced
[ "$*" = "-D -c 1 -w 1 -I eth0 10.0.0.9" ] || exit 2
[ ! -e misses ] || exec rm misses
[ ! -e taken ] || echo "Unicast reply from 10.0.0.9 [$(cat taken)]  0.7ms"
[ ! -e leaves ] || rm -f taken
END
chmod +x bin/arping
answer "$good" "$good" "$good"
echo ' 200 200' >answers/10.0.0.9
rm -f vip.moves
echo 02:00:00:00:00:0E >taken
: >routed
run stopping
routed add "keepalived stops where a router answers for every address"
keeps "a holder where a stranger has its address"
keeps "a holder where a stranger still has its address"
echo 02:00:00:00:00:0D >taken
answer "$good" "$good" "$hangs"
keeps "a holder beside one that hangs"
keeps "a holder beside one that still hangs"
[ ! -e muted ] && [ -e announced ] || die "clients are left with a node that hangs"
rm unmuted announced
answer "$good" "$good" "$good"
echo ' 200 200' >answers/10.0.0.9
rm taken
keeps "a holder"
echo 02:00:00:00:00:0D >taken
run took-vip
keeps "a holder that has just taken the VIP"
keeps "a new holder, beside another one"
printf '%s\n' 970 980 990 >vip.moves
keeps "a holder beside another one"
keeps "a holder after three moves"
[ ! -e muted ] && [ ! -e unmuted ] || die "a holder that stays does not announce the VIP"
rm -f vip.moves announced
touch leaves
keeps "a holder beside one that gives way by itself"
[ -e unmuted ] && [ -e announced ] || die "clients are left with a node that has given way"
rm leaves unmuted announced
echo 02:00:00:00:00:0D >taken
run || : # it may notice the other one only in the next run
gives_up "a holder beside another one"
[ -e unmuted ] && [ ! -e announced ] || die "a holder that gives way takes the clients back first"
rm holds taken
gives_up "the earlier holder, while the VIP answers"
rm answers/10.0.0.9
touch muted
keeps "the earlier holder after the new one has failed"
[ ! -e muted ] || die "it cannot announce the VIP"
touch muted
run stopped
[ ! -e muted ] || die "keepalived stops, and leaves a rule behind"
[ ! -e vip.rival ] || die "'hactl status' is told of a node that is gone"

# ---- a firewall rejects this node's packets, so the others seem to have no API server
echo '* Connection refused' >connected
answer "$no_etcd" "$dead" "$dead"
echo 02:00:00:00:00:0D >taken
keeps "a node without the VIP that is better than the holder"
touch holds
gives_up "a holder that does not serve, beside another one"
rm holds
gives_up "the earlier holder, while the other one has the VIP"
touch misses
gives_up "the earlier holder, after a lost ARP reply"
rm taken
keeps "the earlier holder after the other one has gone"
[ ! -e vip.shut-out ] || die "it stays out of service when another node takes the VIP"
touch holds
echo 02:00:00:00:00:0C >taken
answer "$slow" "$slow" "$slow"
rm -f vip.none-served # with it, this node would wait for its own answer
keeps "one of two holders that are both slow"
answer "$no_etcd" "$dead" "$dead"
prepare | sed "s/ others='.*'/ others='10.0.0.12:6443'/" >script
keeps "one of two nodes, where a router may answer for the other one and the VIP"
prepare >script
rm holds taken

# ---- a new holder announces the VIP once more when the earlier one has gone
announces() { rm -f announced && run took-vip && [ -e announced ]; }
touch holds
! announces || die "a new holder that was always alone announces the VIP"
echo 02:00:00:00:00:0D >taken
! announces || die "two holders compete for the clients"
touch leaves
announces || die "clients are left with the earlier holder"
echo 02:00:00:00:00:0D >taken
rm holds
! announces || die "a node announces a VIP that it has lost"
rm leaves vip.moves

# ---- a keepalived that hangs starts no next run
[ ! -e restarted ] || die "keepalived is restarted without a reason"
touch hangs
answer "$good" "$good" "$good"
keeps "a healthy node"
[ -e restarted ] || die "a keepalived that hangs is not restarted"
touch vip.rival
echo ' 200 200' >answers/10.0.0.9
run || :
[ ! -e vip.rival ] || die "another node has taken the VIP because keepalived hung, and this one stays out of service"
rm hangs

# ---- etcd was gone for so long that API servers have ended: the kubelet must start them at once
rm -f vip.no-etcd
answer "$dead" "$dead" "$dead"
keeps "no node has etcd"
echo true >answers/http
keeps "the API server starts again"
[ ! -e stopped ] || die "the kubelet is restarted after a short outage"
touch -d '-2 minutes' vip.no-etcd
touch runs
keeps "an API server that waited for etcd"
[ ! -e stopped ] || die "the kubelet is restarted although an API server runs"
touch -d '-2 minutes' vip.no-etcd
rm runs
keeps "the API server has ended"
[ "$(cat stopped)" = "--no-block try-restart kubelet" ] || die "the kubelet does not start the API server"
rm stopped
keeps "the API server fails for another reason"
[ ! -e stopped ] || die "the kubelet is restarted again"

# ---- a node that was reset has no keepalived any more
mkdir etc/manifests
rm -r etc/kubelet.conf var
prepare | sed 's/^command -v curl .*/exit 7/' >script
goes_on() { status=0; run || status=$?; [ $status = 7 ] && [ ! -e stopped ] || die "$1: $status $(cat stopped)"; }
goes_on "before there is a cluster"
touch etc/kubelet.conf etc/manifests/kube-apiserver.yaml
goes_on "a member"
rm etc/manifests/kube-apiserver.yaml
goes_on "a member whose API server was put aside"
rm etc/kubelet.conf
touch var/resetting
goes_on "hactl resets it and joins it again"
rm var/resetting
! run || die "a node that was reset is healthy"
[ "$(cat stopped)" = "--no-block disable --now keepalived" ] || die "its keepalived goes on: $(cat stopped)"
rm stopped
goes_on "keepalived was started again, for another cluster"

# ---- vip.notify: one call at a time, and none for a state that has passed
cat >follow <<'END'
#!/bin/sh
echo "begins: $*" >>followed
until [ -e release ]; do /bin/sleep 0.05; done
echo ends >>followed
END
chmod +x follow
sed "s|^vip: {|&notify: $work/follow, |" hactl.yaml >notify.yaml
hactl config render check m1 --config notify.yaml --out again >list 2>&1 || die "$(cat list)"
for tool in flock timeout; do ln -sf "$(command -v $tool)" bin; done
prepare again >script
touch holds
run INSTANCE control_plane MASTER 102 &
until [ -s followed ]; do /bin/sleep 0.05; done
run INSTANCE control_plane BACKUP 102 &
run INSTANCE control_plane FAULT 102 &
run INSTANCE control_plane MASTER 102 &
touch release
wait
[ "$(cat followed)" = "begins: INSTANCE control_plane MASTER 102
ends
begins: INSTANCE control_plane MASTER 102
ends" ] || die "calls: $(cat followed)"
rm holds followed
run INSTANCE control_plane MASTER 102
[ ! -e followed ] || die "the node has lost the VIP, and is called its holder"
run INSTANCE control_plane BACKUP 102
grep -q BACKUP followed || die "vip.notify is not told that the node has lost the VIP"
