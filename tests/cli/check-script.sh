#!/bin/sh
# The VIP's check as a program: with curl and servers, but with stand-ins for the system. vip-decide.sh has its decisions.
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
for n in 11 12 13; do certify cert.$n 127.0.0.$n 1 && echo serves >does.$n; done

# ---- stand-ins. The script finds nothing but them and harmless tools: it stops and restarts services.
stand_in() { printf '#!/bin/sh\n%s\n' "$2" >"bin/$1" && chmod +x "bin/$1"; }
stand_in ip 'case $* in
*monitor*) exec tail -f addresses ;;
neigh*) echo "$4 dev eth0 lladdr 02:00:00:00:00:0$(printf %x "${4##*.}") REACHABLE" ;;
route*) echo "$2" >>routed ;;
*) [ ! -e holds ] || echo "2: eth0 inet 127.0.0.9/24" ;;
esac'
stand_in nft 'case $* in *"ip daddr 127.0.0.9 "*"fwd ip to 127.0.0.9 device \"eth0\""*) echo forward >>routed ;; esac'
stand_in arping '[ "$1" = -D ] || exit
until [ -s taken ]; do sleep 0.1; done
echo "Unicast reply from 127.0.0.9 [$(cat taken)]  0.7ms"'
stand_in systemctl 'case $1 in
is-system-running) cat system ;;
show) cat restarts ;;
*) echo "$*" >>services ;;
esac'
stand_in systemd-notify 'echo "$*" >>notified'
stand_in ss 'case $* in
-K*) echo "reset $*" >>routed ;;
*"established dst 127.0.0.9:"*) cat clients 2>/dev/null ;;
*"connected src vip:1 dst "*) grep -Fx "$7" accepted ;;
*established*) cat connections 2>/dev/null ;;
*) [ ! -e listens ] || echo LISTEN ;;
esac'
stand_in chcon :
for tool in cat cp curl cut find flock grep head mkdir mkfifo mv rm sed seq sleep stdbuf tail timeout touch; do
	ln -s "$(command -v $tool)" bin
done
touch addresses listens restarts
bash=$(command -v bash)
prepare() {
	sed "/^PATH=/d; s|/proc/\[|$work/proc/[|; s|/var/log/pods|$work/logs|; s|/etc/kubernetes|$work/etc|g; s|/var/lib/hactl|$work/var|g
		s|/run/hactl-vip|$work/vip|g; s|/run/vrrp.pid|$work/vrrp.pid|; s|/var/lib/kubelet/pki/.*|$work/kubelet.pem|
		s|10\.0\.0\.|127.0.0.|g; s|6443|$port|g; s|timeout 0.5 nft|timeout 30 nft|" "${1:-rendered}/m2/check_apiserver.sh"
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
}
python3 "$tests/vip/server.py" "$port" 11 12 13 &
servers=$!
trap 'stop_watcher; kill $servers; rm -rf "$work"' EXIT
trap 'exit 143' TERM INT

# soon WORDS COMMAND...
soon() {
	words=$1
	shift
	for _ in $(seq 600); do
		! "$@" 2>/dev/null || return 0
		sleep 0.05
	done
	die "$words: $(cat vip.state vip.claim journal routed)"
}
claims() { [ "$(cat vip.claim)" = "$1" ]; }
is_logged() { [ "$(grep -c "$2" "log.$1")" -ge "${3:-1}" ]; }
holds() { if [ "$1" = yes ]; then touch holds; else rm holds; fi && echo event >>addresses; }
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
stop_watcher
prepare | sed 's/now - blind_at < 8000/1/' >script # so that time does not end it
! prepare | cmp -s - script || die "write_state has changed"
is_blind "the kubelet has no certificate" certificate
certify kubelet.pem 127.0.0.1 1
soon "it uses a new certificate at once" is_logged 12 'object 200'
soon "it is no longer blind once it has logged in, as after every join" grep -q ' ready - - ' vip.state
stop_watcher
prepare >script
mv bin/curl .
is_blind "without curl" no-curl
stand_in curl "echo \"curl: (37) Couldn't open file\"; echo '000 0.000100 0'"
is_blind "curl may not open its FIFO" curl-denied
mv curl bin

# ---- keepalived hangs
cp "$(command -v sleep)" keepalived
./keepalived 600 &
servers="$servers $!"
echo $! >vrrp.pid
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

# ---- etcd was gone for so long that API servers have ended: the kubelet must start them at once
rm bin/curl listens
stand_in curl 'case $* in
*/health) cat health ;;
*:2379/v3/cluster/member/list) echo "{\"header\":{\"member_id\":\"7\"},\"members\":[{\"ID\":\"7\"},{\"ID\":\"18446744073709551615\"}]}" ;;
*:2379/v3/*) echo "$*" | grep -o "{.*" >>transferred ;;
esac'
prepare | sed 's/^watch) watch/watch) grade=refuses; start_api/' >script
restarts_kubelet() { : >services && run watch && grep -q 'try-restart kubelet' services; }
echo false >health
! restarts_kubelet || die "the kubelet is restarted without etcd"
echo true >health
! restarts_kubelet || die "the kubelet is restarted after a short outage"
touch -d '-2 minutes' vip.no-etcd
touch listens
! restarts_kubelet || die "the kubelet is restarted although an API server runs"
rm listens
restarts_kubelet || die "the kubelet does not start the API server"
! restarts_kubelet || die "the kubelet is restarted again"

# ---- when keepalived stops, the node answers open requests for a moment
rm holds
: >routed
run stopping
routed '' || die "keepalived stops on a node without the VIP: $(cat routed)"
touch holds
run stopping
routed 'forward add' || die "keepalived stops on the holder: $(cat routed)"
rm bin/sleep && stand_in sleep "[ \$1 = 0.1 ] || echo wait >>routed; exec $(command -v sleep) \$1" && : >routed # 0.1 is arping's
run stopping
routed 'forward wait add' || die "a slow rule shortens the time for open connections: $(cat routed)"
ln -sf "$(command -v sleep)" bin && printf 'forward\nadd\n' >routed
echo running >system
# This shell would leave it a zombie while it waits for the script.
{ sleep 60 & echo $! >api && wait; } 2>/dev/null &
until [ -s api ]; do sleep 0.05; done
api=$(cat api)
in_pod $api kube-apiserver kube-system_kube-apiserver-m2
run stopped
routed 'forward add del' || die "keepalived has stopped: $(cat routed)"
[ ! -e transferred ] || die "etcd changes its leader although only keepalived stops"
kill -0 $api || die "the API server ends although only keepalived stops"
echo '0 0 127.0.0.9:6443 127.0.0.51:40000' >connections
: >routed
run stopped
routed del || die "a node that has the VIP resets its connections: $(cat routed)"
rm holds
run stopped
reset='reset -Ktn state connected src 127.0.0.9'
routed "del add $reset del $reset del" || die "a former holder keeps its connections: $(cat routed)"
printf '0 9 a:%s b:6443 timer:(%s)\n' 1 on,1.6sec,3 2 on,3.2sec,4 3 persist,9sec,7 4 keepalive,1sec,0 5 on,1min,10 >connections
prepare | sed 's/^watch) watch/watch) end_unanswered/' >script
: >routed
run watch
routed 'reset -Ktn src a:2 dst b:6443 reset -Ktn src a:5 dst b:6443' || die "HAProxy's unanswered connections: $(cat routed)"
rm connections
touch holds
echo stopping >system
run stopped
! kill -0 $api 2>/dev/null || die "at a shutdown, the API server does not end before etcd"
grep -qxF '{"targetID":"18446744073709551615"} https://127.0.0.12:2379/v3/maintenance/transfer-leadership' transferred ||
	die "etcd's leader does not hand over at a shutdown"
echo 02:00:00:00:00:0E >taken
for _ in $(seq 50); do # on a busy machine, the router misses its 50 ms
	: >routed
	run stopping
	! routed add || break
done
routed add || die "keepalived stops where a router answers for every address: $(cat routed)"

# ---- vip.notify: one call at a time, and none for a state that has passed
cat >follow <<'END'
#!/bin/sh
echo "begins: $*" >>followed
until [ -e release ]; do /bin/sleep 0.05; done
echo ends >>followed
END
chmod +x follow
sed "s|^vip: {|&notify: $work/follow, |" hactl.yaml >notify.yaml
hactl config render check m2 --config notify.yaml --out again >list 2>&1 || die "$(cat list)"
prepare again >script
touch holds
(
	run INSTANCE control_plane MASTER 102 &
	until [ -s followed ]; do /bin/sleep 0.05; done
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
