# When the nodes' maintenance script waits, and what a kill leaves. With EVERY=1, it is killed before each change of a file.
# shellcheck disable=SC2015,SC2086 # die follows any failure; paths without spaces
. "$(dirname "$0")/lib.sh"
. "$tests/unattended/maintenance.sh"
make_node

all_due() { begin 'certificates etcd snapshots' && sign $pki/ca 29 $pki/apiserver.crt && echo 900 100 >node/member.2; }
RENEWED='did: renewed apiserver;' TIDIED='did: defragmented *;' SAVED='did: saved *;'

all_due && does "$RENEWED$TIDIED$SAVED" '*'
all_due && : >$pki/../kubelet.conf && does '' ''
all_due && mode=remember does '' '' && mode=dry does 'due: renew apiserver;due: defragment *;due: save *;' ''
[ -z "$(find node -name '*.result' -o -name '*.pause')" ] || die "a dry run writes"
all_due && rm node/etc/hactl/maintenance.conf && ! bash script 2>/dev/null && [ ! -e $state ] || die "it runs without its settings"
all_due && ! FAILS='flock -w*' bash script >said && [ ! -s said ] || die "two run at the same time"

# ---- unfinished work

# waits MARK OUTPUT
waits() {
	all_due && mkdir -p "node/${1%/*}" && touch "node/$1"
	does "$2" '*'
}
WAITS='failed: *: waits for unfinished work (*);*'
for mark in var/lib/hactl/restore/manifests var/lib/hactl/resetting var/lib/hactl/settings/trying var/lib/hactl/runtime \
	etc/kubernetes/pki/.hactl-begun run/hactl-drill/undo; do
	waits $mark "$WAITS;$WAITS;$WAITS;" && ! grep did: said || die "$mark"
done
for mark in upgrading installing; do waits var/lib/hactl/$mark "$WAITS;$WAITS;$SAVED"; done
waits etc/kubernetes/pki/hactl-rotation "$WAITS;$TIDIED$SAVED"

# ---- locks

for lock in node/run/hactl.lock node/var/lib/hactl/lock; do
	all_due && mkdir $run && echo "$NOW $((NOW + 9))" >$run/certificates.pause
	exec 8>$lock && flock 8
	does '' ''
	[ ! -e $run/certificates.pause ] || die "it would miss a new configuration of the cluster"
	mode=now does "$RENEWED$TIDIED$SAVED" '*'
	exec 8>&-
	later 3600 && does "$SAVED" ''
done

# A run waits for it.
{ echo 'hactl_nonce=x who=me' && sed "s#/run/#$work/node/run/#g; s/flock -w 3/flock -w 0/" "$templates/lock.sh"; } >lock
[ "$(flock node/run/hactl-maintenance.lock sh lock </dev/null | xargs)" = 'x busy maintenance' ] || die "a run takes the lock meanwhile"

# ---- kills

begin snapshots && does "$SAVED" '' && later 3600 && does "$SAVED" '' && later 3600
sign $pki/ca 29 $pki/apiserver.crt && sign $pki/ca 40 $pki/../scheduler.conf && give_kubelet -1 -999999
rm -r first && mv node first
at=0 stride=1
[ "${EVERY:-}${FULL:-}" ] || at=$((${SEED:-1} % 13)) stride=13
while at=$((at + stride)); do
	begin 'certificates snapshots' && : >steps && : >calls
	(KILL_AT=$at setsid -w bash script || :) >said 2>&1
	[ "$(wc -l <steps)" -ge $at ] || break
	grep -q notAfter $pki/apiserver.crt && [ "$(echo "$saved"/0*/*.db | wc -w)" -ge 2 ] || die "a kill at step $at has lost something"
	mv calls before && unpause && does '*' '*' && ! grep failed: said || die "after a kill at step $at"
	grep -q 'restart kubelet' before calls || die "a kill at step $at has lost a restart"
	[ -s "$(echo "$saved"/00000003/*.pki.tar)" ] || die "after a kill at step $at: $(cat said)"
	unpause && does '' ''
done
[ $at -gt 30 ] || die "only $at steps"

# ---- with real certificates

export REAL="$tests/cli"
make_node && begin certificates
sign $pki/ca 29 $pki/apiserver.crt && sign $pki/ca 40 $pki/../scheduler.conf && give_kubelet -1
sign $pki/etcd/ca 1 $pki/front-proxy-client.crt && cp $pki/ca.crt $pki/front-proxy-ca.crt
NOW=$(($(date +%s) + 86400))
does "did: renewed apiserver;did: renewed scheduler.conf;did: renewed the kubelet's certificate;failed: *not from*" '*restart kubelet;'
for file in $pki/apiserver.crt $kubelet; do openssl x509 -noout -checkend $((89 * 86400)) -in "$file" >/dev/null || die "$file is old"; done
[ "$(openssl pkey -pubout -in $pki/apiserver.key)" = "$(openssl x509 -noout -pubkey -in $pki/apiserver.crt)" ] || die "the key does not match"
