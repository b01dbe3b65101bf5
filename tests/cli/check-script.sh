#!/bin/sh
# The VIP's check as a program: with curl and servers, but with stand-ins for the system and the clock.
# vip-decide.sh has its decisions, and vip-guards.sh each of its functions.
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
hactl config render check m2 --out rendered >list 2>&1
mkdir bin etc etc/pki
touch etc/kubelet.conf routed services

# ---- certificates
certify() { # certify FILE ADDRESS DAYS [CA]
	openssl req -new -key key -subj /CN=x -addext "subjectAltName=IP:$2" |
		"$tests/cli/x509-days" "$3" -CA "${4:-ca}.crt" -CAkey key -copy_extensions copy 2>/dev/null | cat - key >new && mv new "$1"
}
openssl ecparam -genkey -name prime256v1 -noout -out key
for ca in ca other; do openssl req -x509 -key key -subj /CN=$ca -out $ca.crt; done
cp ca.crt etc/pki
certify kubelet.pem 127.0.0.1 1
for n in 9 11 12 13; do certify cert.$n 127.0.0.$n 1 && echo serves >does.$n; done
echo hangs >does.9

# ---- stand-ins. The script finds nothing but them and harmless tools: it stops and restarts services.
virtual_time
stand_in ip 'case $* in
*monitor*) exec cat <>addresses ;;
neigh*) echo "$4 dev eth0 lladdr 02:00:00:00:00:0$(printf %x "${4##*.}") REACHABLE" ;;
route*) echo "$2" >>routed ;;
*) [ ! -e holds ] || echo "2: eth0 inet 127.0.0.9/24" ;;
esac'
stand_in nft 'case $* in *"ip daddr 127.0.0.9 "*"fwd ip to 127.0.0.9 device \"eth0\""*) echo forward >>routed ;; esac'
stand_in arping '[ "$1" = -D ] && [ -e taken ] || exit
echo "Unicast reply from 127.0.0.9 [$(cat taken)]  0.7ms"'
stand_in systemctl 'case $1 in
show) cat restarts ;;
*) echo "$*" >>services ;;
esac'
stand_in systemd-notify 'echo "$*" >>notified'
stand_in ss 'case $* in
-K*) echo "reset $*" >>routed ;;
*"established dst 127.0.0.9:"*) cat clients 2>/dev/null ;;
*"connected src vip:1 dst "*) grep -Fx "$7" accepted ;;
-Hltn*) echo LISTEN ;;
esac'
stand_in chcon :
for tool in cat curl find grep mkdir mkfifo rm stdbuf; do
	ln -s "$(command -v $tool)" bin
done
touch restarts
mkfifo addresses go paused
bash=$(command -v bash)
prepare() {
	sed "/^PATH=/d; s|/proc/\[|$work/proc/[|; s|/var/log/pods|$work/logs|; s|/etc/kubernetes|$work/etc|g; s|/var/lib/hactl|$work/var|g
		s|/run/hactl-vip|$work/vip|g; s|/run/vrrp.pid|$work/vrrp.pid|; s|/var/lib/kubelet/pki/.*|$work/kubelet.pem|
		s|10\.0\.0\.|127.0.0.|g; s|6443|$port|g; s|^watch) |&. '$tests/vip/lockstep.sh'; |" "${1:-rendered}/m2/check_apiserver.sh"
}
prepare >script
# shellcheck disable=SC2034 # waits for what the script leaves in the background
run() { output=$(PATH=$work/bin && exec "$bash" script "$@" 3>&1); }

watcher=''
stop_watcher() {
	[ -n "$watcher" ] || return 0
	while pkill -KILL -r D,R,S,T -s "$watcher"; do :; done # they may have forked meanwhile
	wait "$watcher" 2>/dev/null || :
	watcher=''
}
start_watcher() {
	stop_watcher
	rm -f vip.state vip.served log.*
	setsid env PATH="$work/bin" "$bash" script watch >journal 2>&1 &
	watcher=$!
	meet ': <paused'
}
meet() { timeout "$PATIENCE" sh -c "$1" || die "the watcher hangs or has ended: $(cat journal)"; }
python3 "$tests/vip/server.py" "$port" 9 11 12 13 &
servers=$!
trap 'stop_watcher; kill $servers; rm -rf "$work"' EXIT
trap 'exit 143' TERM INT

await "the servers" test -e listening

# soon WORDS COMMAND...: it succeeds within 6 s of the watcher's time.
soon() {
	words=$1
	shift
	for _ in 1 2 3 4 5 6 7 8 9 10 11 12; do
		meet ': >go; : <paused'
		! "$@" 2>/dev/null || return 0
	done
	die "$words: $(cat vip.state vip.claim journal routed)"
}
claims() { [ "$(cat vip.claim)" = "$1" ]; }
is_logged() { [ "$(grep -c "$2" "log.$1")" -ge "${3:-1}" ]; }
holds() { if [ "$1" = yes ]; then touch holds; else rm holds; fi && touch moved && meet 'echo event >addresses'; }
routed() { [ "$(xargs <routed)" = "$1" ]; }

# ---- the claim is added to the priority 225
touch vip.run
start_watcher
soon "a healthy node has its own priority" claims 0
soon "'hactl status' is told that the node serves" test -s vip.served
[ ! -e vip.run ] || die "the check of an earlier hactl would restart keepalived"
holds yes
soon "a holder has the highest priority" claims 29
echo 0 >vip.claim
soon "it restores a claim that keepalived has overwritten" claims 29
soon "it asks with the kubelet's certificate" is_logged 12 'object 200' 6
[ "$(grep -c connection log.12)" -le 3 ] || die "a connection for each question: $(cat log.12)"
soon "systemd does not take it for one that hangs" grep -qx WATCHDOG=1 notified
echo hangs >does.12
soon "a holder that hangs has the priority 2" claims -223
grep -q "^giving way: 127.0.0.1[13]:$port serves" journal || die "the journal does not say why: $(cat journal)"
soon "'hactl status' is told that no node takes the VIP" grep -q ' worse unwanted ' vip.state
! run || die "a vrrp_script does not learn that another node is better"
holds no
soon "without the VIP, it has the priority 1" claims -224
echo serves >does.12
soon "it recovers" claims 0
touch -c -d '-3 seconds' vip.lingers
soon "a holder that hangs forwards nothing, and cleans up a few seconds after the move" routed del
: >routed

printf '0 0 a:%s vip:1\n' 1 2 3 >clients
echo a:2 >accepted
holds yes
soon "it holds the VIP again" claims 29
soon "it resets its own connections to the former holder, and no others" routed 'reset -Ktn src a:1 dst vip:1 reset -Ktn src a:3 dst vip:1'
: >routed
start_watcher
soon "so does a watcher that starts on the holder" routed 'reset -Ktn src a:1 dst vip:1 reset -Ktn src a:3 dst vip:1'
soon "and that one has heard its server" test -s vip.served
rm clients && : >routed
echo unready >does.12
soon "a holder that shuts down hands its connections over" routed 'forward add del'
soon "and gives way" claims -223
echo serves >does.12
soon "it recovers" claims 29

# ---- a second holder
: >log.12
soon "it has been the only holder for a while" is_logged 12 object 9
echo 02:00:00:00:00:0D >taken
soon "the earlier holder leaves VRRP" test -e vip.rival
rm taken
soon "it returns when the VIP does not answer" test ! -e vip.rival
grep -q "127.0.0.13:$port has it, too" journal || die "the journal does not say why: $(cat journal)"

# ---- the server's certificate
certify cert.12 127.0.0.12 -1
start_watcher
soon "an expired certificate" claims -223
certify cert.12 127.0.0.99 1 other
start_watcher
soon "another name and CA do not count" test -s vip.served

# ---- a check that is blind says so, and moves nothing
is_blind() {
	start_watcher
	soon "$1" grep -q " ready - $2 " vip.state
	grep -q "cannot see all: $2" journal && claims 29 || die "$1: $(cat journal vip.claim)"
}
echo damaged >kubelet.pem
is_blind "curl cannot read the kubelet's certificate" certificate
rm kubelet.pem
is_blind "the kubelet has no certificate" certificate
certify kubelet.pem 127.0.0.1 1
soon "it uses a new certificate at once" is_logged 12 'object 200'
soon "it is no longer blind once it has logged in, as after every join" grep -q ' ready - - ' vip.state

# ---- keepalived hangs
cp "$(command -v sleep)" keepalived
./keepalived 9000 &
servers="$servers $!"
echo $! >vrrp.pid
await "keepalived's start" grep -q '(keepalived) S' "/proc/$!/stat"
echo 1 >restarts
: >services
start_watcher
soon "a keepalived that hangs is restarted" grep -qx -- '--no-block restart keepalived' services
[ -s vip.restarted ] || die "'hactl status' is not told that systemd has restarted the check"
rm vrrp.pid

# ---- a node that was reset has no keepalived any more
soon "a member is marked" test -e var/member
touch var/resetting
rm etc/kubelet.conf
rm vip.state
soon "the next look" test -s vip.state
! grep -q disable services || die "keepalived stops while hactl resets the node to join it again"
rm var/resetting
soon "keepalived stops" grep -qx -- '--no-block disable --now keepalived' services
stop_watcher

# ---- vip.notify: one call at a time, and none for a state that has passed
stand_in follow 'echo "begins: $*" >>followed' 'await "the release" test -e release' 'echo ends >>followed'
sed "s|^vip: {|&notify: $work/bin/follow, |" hactl.yaml >notify.yaml
hactl config render check m2 --config notify.yaml --out again >list 2>&1 || die "$(cat list)"
prepare again >script
touch holds
(
	run INSTANCE control_plane MASTER 102 &
	await "the first call" test -s followed
	run INSTANCE control_plane BACKUP 102 &
	run INSTANCE control_plane FAULT 102 &
	run INSTANCE control_plane MASTER 102 &
	touch release
	wait
)
[ "$(cat followed)" = "begins: INSTANCE control_plane MASTER 102
ends
begins: INSTANCE control_plane MASTER 102
ends" ] || die "calls: $(cat followed)"
rm holds followed
run INSTANCE control_plane MASTER 102
[ ! -e followed ] || die "the node has lost the VIP, and is called its holder"
run INSTANCE control_plane BACKUP 102
grep -q BACKUP followed || die "vip.notify is not told that the node has lost the VIP"
