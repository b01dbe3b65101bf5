# The nodes' maintenance script on stand-ins for kubeadm, etcd and systemd. With EVERY=1, it is killed before each change of a file.
# shellcheck disable=SC2015,SC2086 # die follows any failure; paths without spaces
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

pki=node/etc/kubernetes/pki saved=node/var/lib/hactl/snapshots results=node/var/lib/hactl/maintenance
mkdir -p bin $pki/etcd node/etc/hactl node/run node/kubelet node/var/lib/hactl
parts=$templates/maintenance/maintenance
sed -e "/^#{{pods}}/{r $templates/lib/pods.sh" -e 'd;}' "$parts.sh" >whole
for part in certificates etcd snapshots; do sed -i -e "/^#{{$part}}/{r $parts-$part.sh" -e 'd;}' whole; done
sed -E "s#([ =(\"])/(etc|var|run)/#\1$work/node/\2/#g; s#run/stage/etc#run/stage$work/node/etc#g; s#stage\"\{/etc#stage\"{$work/node/etc#" whole >script

cp "$tests/cli/x509-days" bin
# sign CA DAYS FILE: a key and its certificate, or a kubeconfig
cat >bin/sign <<'S'
#!/bin/sh
[ "$3" = "${3%.conf}" ] && stem=${3%.crt} || stem=$(mktemp -u -p "$WORK")
openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$stem.key" -subj /CN=x 2>/dev/null |
	x509-days "$2" -CA "$1.crt" -CAkey "$1.key" -set_serial $$ -out "$stem.crt" 2>/dev/null || exit
[ "$3" = "$stem.crt" ] || printf '  client-certificate-data: %s\n  client-key-data: %s\n' "$(base64 -w 0 "$stem.crt")" "$(base64 -w 0 "$stem.key")" >"$3"
S
cat >bin/unshare <<'S'
#!/bin/sh
pki=$5$6 && shift 6
grep -q 'certificateValidityPeriod: 2160h' "${pki%%/stage/*}/stage/kubeadm.yaml" || { echo 'a wrong configuration' >&2; exit 1; }
case $3 in
etcd-*) sign "$pki/etcd/ca" 90 "$pki/etcd/${3#etcd-}.crt" ;;
*.conf) sign "$pki/ca" 90 "$pki/../$3" ;;
--org) case $* in *"--validity-period 7776000s"*) ;; *) exit 1 ;; esac
	sign "$pki/ca" 90 "$pki/user.conf" && cat "$pki/user.conf" ;;
*) sign "$pki/ca" 90 "$pki/$3.crt" ;;
esac
S
cat >bin/etcdctl <<'S'
#!/bin/sh
for file; do :; done
head -c 1024 /dev/urandom >"$WORK/data"
{ cat "$WORK/data" && { [ -e "$WORK/damaged" ] && head -c 32 /dev/zero || openssl sha256 -binary "$WORK/data"; }; } >"$file"
S
chmod +x bin/*
export WORK="$work" PATH="$work/bin:$PATH"

# A member's file has its size, the part in use, and the sum and number of its syncs. Its ID is its host.
cat >node/etc/hactl/maintenance.conf <<'S'
PATH=$WORK/bin:$PATH tasks=$TASKS every=3600 keep=2 copy_timeout=${COPY_TIMEOUT:-60} cluster=prod node=m1 vip=192.0.2.9 entry=vip:1 quota=1000 etcd_prefix=/registry
pki=$WORK/node/etc/kubernetes/pki etcd_pki=$pki/etcd etcd_dir=$WORK kubelet_pki=$WORK/node/kubelet kubelet_file=$WORK/kubelet.yaml
api=a1:1 etcd=2:1 gateway=2:1 api_cert=$pki/apiserver.crt etcd_cert=$etcd_pki/server.crt keys=("$pki"/{ca.crt,ca.key,missing})
note() { echo "$*" >>"$WORK/calls"; }
systemctl() { [[ $2 = is-active ]] && { grep -qs "unit ${3%.timer} --on" "$WORK/calls"; return; }; note "$@"; }
systemd-run() { note "$@"; [[ $* != *hactl-copy* ]] || bash "$WORK/script" "${@: -2}" >/dev/null || :; }
ip() { echo holds; }
sleep() { ((SECONDS += 100)); }
stat() { if [[ $1 = -fc ]]; then echo "100000 ${FREE:-90000} 1"; else command stat "$@"; fi; }
timeout() { if [[ $3 = s_client ]]; then [[ $5 = "$api" && $# = 5 ]] && cat "${SERVED:-$api_cert}"; else command timeout "$@"; fi; }
curl() {
	[[ $* =~ https://([^:]*):1(/[^ ]*) ]] && local host=${BASH_REMATCH[1]} path=${BASH_REMATCH[2]} size used sum count
	[[ ! -e $WORK/down.$host ]] || return 7
	[[ $host != [0-9] ]] || read -r size used sum count <"$WORK/member.$host"
	case $path in
	*kubeadm-config*) printf %s '{"data":{"ClusterConfiguration":"apiVersion: kubeadm.k8s.io/v1beta4\ncertificateValidityPeriod: 2160h0m0s\nx: \"y\"\n"}}' ;;
	*pods*) printf '"advertise-address.endpoint":"%s",' a1:1 a2:1 a3:1 ;;
	*/nodes/m1/proxy/healthz*) [[ $* != *Upgrade* ]] || note dial ;;
	/livez) echo "date: $(date -uRd "${PEERS_TIME:-now}")" ;;
	*/status) echo "{\"header\":{\"member_id\":\"$host\",\"revision\":\"7\"},\"dbSize\":\"$size\",\"leader\":\"${LEADER:-1}\",\"errors\":[\"$(cat "$WORK/alarm")\"],\"dbSizeInUse\":\"$used\"}" ;;
	*/list) printf '{"ID":"%s","clientURLs":["https://%s:2379"]},' 1 1 2 2 3 3 ;;
	*/range) [[ $EMPTY ]] || echo "{\"value\":\"$(base64 <<<"$SLOW")\",\"count\":\"1\"}" ;;
	/readyz) [[ $host != @($UNREADY) ]] ;;
	*/grant) echo '{"ID":"5"}' ;;
	*/txn) [[ $TAKEN ]] || echo '{"succeeded":true}' ;;
	*/defragment) note defragment && echo "$used $used" >"$WORK/member.$host" ;;
	*/alarm) if [[ $* = *GET* ]]; then echo '{"alarms":[{"memberID":"1","alarm":"NOSPACE"}]}'; else note disarm; fi ;;
	*/transfer-leadership) note lead "${*: -1}" ;;
	/metrics) printf 'etcd_disk_wal_fsync_duration_seconds_%s %s\n' sum "$sum" count "$count" ;;
	esac
}
[[ ! $KILL_AT ]] || for program in mv ln rm cp sync mkdir tar unshare; do
	eval "$program() { echo >>\"\$WORK/steps\"; ((\$(wc -l <\"\$WORK/steps\") != KILL_AT)) || kill -KILL 0; command $program \"\$@\"; }"
done
S
for ca in $pki/ca $pki/etcd/ca; do
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout $ca.key -out $ca.crt -subj /CN=$ca -days 3650 2>/dev/null ||
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout $ca.key -out $ca.crt -subj /CN=ca -days 3650 2>/dev/null
done
sign $pki/ca 29 $pki/apiserver.crt
sign $pki/etcd/ca 80 $pki/etcd/server.crt
sign $pki/ca 40 $pki/../scheduler.conf
sign $pki/ca 80 $pki/../admin.conf
sign $pki/ca -1 kubelet.crt
cat kubelet.crt kubelet.key >node/kubelet/kubelet-client-current.pem
echo "client-certificate: $work/node/kubelet/kubelet-client-current.pem" >$pki/../kubelet.conf
mv node first

begin() {
	export TASKS="$1"
	rm -rf node calls down.* damaged && cp -a first node && : >alarm && : >calls
	for member in 1 2 3; do echo 100 90 1 100 >member.$member; done
}
run() { env "$@" bash script "${mode:-timer}" >said 2>&1 || die "exit $?: $(cat said)"; }
# does WHAT [VARIABLE=VALUE...]: WHAT is a pattern for all that it prints, on one line
does() {
	want=$1 && shift && run "$@"
	# shellcheck disable=SC2254
	case $(tr '\n' ';' <said) in $want) ;; *) die "$TASKS $*: printed '$(cat said)', not '$want'" ;; esac
}
lasts() { openssl x509 -noout -checkend $(($2 * 86400)) -in "$1" >/dev/null; }
is_renewed() {
	lasts $pki/apiserver.crt 89 && lasts node/kubelet/kubelet-client-current.pem 89 && grep -q 'restart kubelet' calls &&
		[ "$(openssl pkey -pubout -in $pki/apiserver.key)" = "$(openssl x509 -noout -pubkey -in $pki/apiserver.crt)" ] &&
		sed -n 's/.*certificate-data: //p' $pki/../scheduler.conf | base64 -d | lasts /dev/stdin "$1" && ! ls $results/restart.* 2>/dev/null
}
keeps_files() { diff -r first/etc node/etc || die "$1 has changed files"; }
unpause() { rm -f node/run/*/*.pause; }

# ---- certificates

begin certificates
does "did: renewed apiserver;did: renewed scheduler.conf;did: renewed the kubelet's certificate;"
is_renewed 89 && cmp first/etc/kubernetes/pki/etcd/server.crt $pki/etcd/server.crt || die "the wrong ones were renewed"
grep -qE '^[1-9][0-9]+ 0 +$' $results/certificates.result || die "result: $(cat $results/certificates.result)"
unpause && does ''
unpause && does 'failed: *does not serve*' SERVED="$work/first/etc/kubernetes/pki/apiserver.crt"
grep -q 'does not serve' $results/certificates.result || die "the error is not recorded"

touch down.a1 down.a2 && sign $pki/ca -1 $pki/apiserver.crt && echo bridge >$pki/hactl-bridge.pem
mode=dry does 'due: renew apiserver;'
unpause && does 'did: renewed apiserver;'
[ "$(tail -n 1 $pki/apiserver.crt)" = bridge ] || die "the bridge is lost"

! grep dial calls || die "the API server's connections to kubelets end in vain"
sign $pki/ca 1 $pki/apiserver-kubelet-client.crt && rm down.* && unpause && does 'did: renewed apiserver-kubelet-client;'
grep -q dial calls || die "a user's request would be the first with the new certificate"

begin certificates && does 'failed: *clock differs*' PEERS_TIME='1 year ago' && keeps_files "a wrong clock"
begin certificates && rm $pki/ca.key && does 'failed: *without*ca.key*'
begin certificates && sign $pki/etcd/ca 1 $pki/apiserver.crt && does "did: renewed scheduler.conf;*failed: *not from*"
begin certificates && touch $pki/hactl-rotation && does 'failed: *waits for unfinished work*' && rm $pki/hactl-rotation && keeps_files "a rotation"
begin certificates && flock node/run/hactl.lock bash script >said && [ ! -s said ] || die "it does not step back: $(cat said)"
keeps_files "a run of hactl"

begin certificates && mode=remember does '' && [ -s $results/kubeadm.yaml ] || die "the configuration is not kept"

# A run waits for it.
{ echo 'hactl_nonce=x who=me' && sed "s#/run/#$work/node/run/#g; s/flock -w 3/flock -w 0/" "$templates/lock.sh"; } >lock
[ "$(flock node/run/hactl-maintenance.lock sh lock </dev/null | xargs)" = 'x busy maintenance' ] || die "a run takes the lock meanwhile"

# ---- etcd

begin etcd && does ''
echo 900 100 >member.2
touch down.3 && does '' && rm down.3
does '' TAKEN=yes
does '' UNREADY='1|3'
does 'failed: *no room*' FREE=10 && [ ! -s calls ] || die "it hands over in vain: $(cat calls)"
for _ in 1 2; do does 'failed: *no other node has taken the VIP;' UNREADY=vip; done
[ "$(grep -c 'stop keepalived' calls)" = 1 ] || die "the VIP flaps: $(cat calls)"
unpause && : >calls
mode=dry does "due: defragment etcd's member;"
does "did: defragmented etcd's member;" LEADER=2 SLOW=1
grep -q 'lead.*"3"' calls || die "a slow disk leads again: $(cat calls)"
[ "$(grep -oE '^(lead|stop keepalived|defragment|start keepalived)' calls | xargs)" = 'lead stop keepalived defragment start keepalived' ] || die "$(cat calls)"

begin etcd && echo NOSPACE >alarm
for member in 1 2 3; do echo 1001 100 >member.$member; done
does 'failed: *waits until*'
echo 100 100 >member.1 && does 'did: defragmented*failed: *waits until*'
echo 100 100 >member.3 && does "did: cleared etcd's alarm NOSPACE;"
echo 950 880 >member.2 && does "did: defragmented*cleared*"
echo 1001 990 >member.2 && does 'failed: *full of live data*'
echo NOSPACE CORRUPT >alarm && does 'failed: *CORRUPT*'
[ "$(grep -c disarm calls)" = 2 ] || die "$(cat calls)"

# syncs OWN FIRST THIRD: another 100 have taken so many seconds
syncs() {
	for pair in "2 $1" "1 $2" "3 $3"; do
		read -r _ _ sum count <"member.${pair% *}" && echo "100 90 $((sum + ${pair#* })) $((count + 100))" >"member.${pair% *}"
	done
}
begin etcd && does '' LEADER=2
for _ in 1 2 3; do syncs 30 30 20 && does '' LEADER=2; done
syncs 1 1 1 && does '' LEADER=2
syncs 30 2 1 && does '' LEADER=2
syncs 30 2 1 && does '' LEADER=2 TAKEN=yes
syncs 30 2 1 && does 'did: handed over*300 ms here, and 10 ms on 3;' LEADER=2
grep -q 'lead.*"3"' calls || die "$(cat calls)"

# ---- snapshots

has() { [ "$(cd $saved && echo *)" = "$*" ] || die "snapshots: $(ls $saved), not $*"; }
age() { for about in "$saved"/0*/about; do echo "$1 7 1 3" >"$about"; done; unpause; }
begin snapshots && does 'did: saved the snapshot prod-m1-*Z.db;'
does ''
[ -z "$(find $saved -perm /077)" ] || die "others can read snapshots"
mkdir keys && (cd keys && tar -xf ../$saved/0*/*.pki.tar && sha256sum -c SHA256SUMS | grep -c OK | grep -qx 2) || die "the keys are not whole"
age 1 && does 'did: saved*'
age 9999999999 && does 'did: saved*' && has 00000002 00000003
age 1 && does 'failed: *no data of Kubernetes;' EMPTY=yes
age 1 && does 'failed: *less than 20 %*' FREE=20000
echo 'evictionHard: {nodefs.available: 30%}' >kubelet.yaml
age 1 && does 'failed: *less than 35 %*' FREE=30000
echo '  nodefs.available: "40Ki"' >kubelet.yaml
age 1 && does 'failed: *less than 45 %*' FREE=30000
touch damaged && age 1 && does 'failed: *damaged*' && has 00000002 00000003 && rm damaged
age "$(date +%s)" && does 'did: saved*' && grep -qE '^[0-9]+ [0-9]+ +$' $results/snapshots.result || die "an error that has ended stays"

# shellcheck disable=SC2016
echo 'echo secret; sleep "$PAUSE"; cp "$1" "$2" "$WORK/keys"' >node/etc/hactl/maintenance.copy
age "$(date +%s)" && does '*started to copy*' PAUSE=9 COPY_TIMEOUT=1 && grep -q 'not ended within 1 s' $results/copy.result || die "$(cat $results/copy.result)"
does '' PAUSE=0
mode=now does '*started to copy*' PAUSE=0 && [ "$(echo keys/*.db* | wc -w)" = 2 ] || die "no copy"
mode=now does ''

# ---- kills

at=0 stride=6
[ -z "${EVERY:-}" ] || stride=1
while at=$((at + stride)); do
	begin snapshots && run && age 1 && run && age 1
	TASKS='certificates snapshots' && : >steps
	KILL_AT=$at setsid -w bash script >said 2>&1 || :
	[ "$(wc -l <steps)" -ge $at ] || break
	lasts $pki/apiserver.crt 1 && [ "$(echo "$saved"/0*/*.db | wc -w)" -ge 2 ] || die "a kill at step $at has lost something"
	unpause && run
	! grep failed: said && is_renewed 30 && [ -s "$(echo "$saved"/00000003/*.pki.tar)" ] || die "after a kill at step $at: $(cat said)"
done 2>/dev/null
[ $at -gt 30 ] || die "only $at steps"
