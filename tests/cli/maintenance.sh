# When the nodes' maintenance script waits, and what a kill leaves. With EVERY=1, it is killed before each change of a file.
# shellcheck disable=SC2015,SC2086 # die follows any failure; paths without spaces
. "$(dirname "$0")/lib.sh"
. "$tests/unattended/maintenance.sh"
make_node

all_due() { begin 'certificates etcd snapshots' && sign $pki/ca 29 $pki/apiserver.crt && echo 900 100 >node/member.2; }
RENEWED='did: renewed apiserver;' TIDIED='did: defragmented *;' SAVED='did: saved *;'

all_due && does "$RENEWED$TIDIED$SAVED" '*'
[ ! -e node/var/lib/hactl/lock ] || die "it creates hactl's lock"
for lost in $run $state; do unpause && rm -r "$lost" && does '*' '*' && result etcd '*'; done # a boot empties /run
all_due && : >$pki/../kubelet.conf && does '' ''
all_due && mode=remember does '' '' && mode=dry does 'due: renew apiserver;due: defragment *;due: save *;' ''
[ -z "$(find node -name '*.result' -o -name '*.pause')" ] || die "a dry run writes"
all_due && rm node/etc/hactl/maintenance.conf && ! bash script 2>/dev/null && [ ! -e $state ] || die "it runs without its settings"
all_due && ! FAILS='flock -w*' bash script >said && [ ! -s said ] || die "two run at the same time"

# ---- unfinished work

# waiting TASK...: only these wait, for a reason like $reason.
waiting() {
	[ "$(find $run -name '*.waits' -printf '%f\n' | sort | xargs)" = "$(for task; do echo $task.waits; done | xargs)" ] ||
		die "not only '$*' wait: $(ls $run)"
	for task; do is_like $run/$task.waits "$reason;" || die "$task waits for $(cat $run/$task.waits)"; done
}
# marks MARK [DAYS]: the API server's certificate has so many left.
marks() {
	all_due && mkdir -p "node/${1%/*}" && touch "node/$1" && sign $pki/ca "${2:-8}" $pki/apiserver.crt
	mode=remember does '' '' && reason="unfinished work (*$1); *"
}
for mark in var/lib/hactl/restore/manifests var/lib/hactl/resetting etc/kubernetes/pki/.hactl-begun; do
	marks $mark 1 && does '' '' && waiting certificates etcd snapshots
done
for mark in var/lib/hactl/settings/trying var/lib/hactl/runtime run/hactl-drill/undo; do
	marks $mark && does '' '' && waiting certificates etcd snapshots
done
sign $pki/ca 7 $pki/apiserver.crt && does "$RENEWED" '' && waiting etcd snapshots
for mark in upgrading installing; do marks var/lib/hactl/$mark && does "$SAVED" '' && waiting certificates etcd; done
sign $pki/ca 7 $pki/apiserver.crt && does "$RENEWED" ''
marks etc/kubernetes/pki/hactl-rotation 1 && does "$TIDIED$SAVED" '*' && waiting certificates
mode=now does 'failed: certificates: waits for unfinished work*' ''

# Waiting is no failure, and makes nothing due.
all_due && does "$RENEWED$TIDIED$SAVED" '*' && touch node/var/lib/hactl/resetting && unpause
does '' '' && result snapshots "$NOW 0"
rm node/var/lib/hactl/resetting && reason='*' && mode=dry does '' '' && waiting certificates etcd snapshots
does '' '' && waiting

# ---- locks

all_due && mode=remember does '' '' && echo "$NOW $((NOW + 9))" >$run/certificates.pause
printf 'alice on ops1: hactl lock\033\n4711\n' >node/run/hactl.holder
exec 8>node/run/hactl.lock && flock 8
reason='a run of hactl (alice on ops1: hactl lock ); end *'
does '' '' && waiting certificates etcd snapshots
[ -z "$(find $state -name '*.result')" ] || die "the lock counts as a success, or as a failure"
[ ! -e $run/certificates.pause ] || die "it would miss a new configuration of the cluster"
mode=now does "$RENEWED$TIDIED$SAVED" '*'

# Close to an expiry, it renews. A run that is writing a key is no expiry.
echo other >$pki/apiserver.key && echo half >$pki/etcd/server.crt && does '' ''
cp first/etc/kubernetes/pki/etcd/server.* $pki/etcd
sign $pki/ca 8 $pki/apiserver.crt && does '' ''
give_kubelet 5 -86400 && does '' '' # a short life is no expiry
sign $pki/ca 7 $pki/../admin.conf && does 'failed: certificates: *' '' FAILS='kubeadm*' && waiting etcd snapshots && unpause
does "${RENEWED}did: renewed admin.conf;" '' && waiting etcd snapshots
give_kubelet 1 -$((99 * 86400)) && does "did: renewed the kubelet's*" '*'
sign localhost-loopback 10 node/loopback.crt && does '' ''
sign localhost-loopback 9 node/loopback.crt && does 'did: restarted the API server*' '*'
touch $pki/hactl-rotation && does '' '' && rm $pki/hactl-rotation node/loopback.crt
exec 8>&-
does '' '' && waiting

# A job keeps its lock after its run has ended. The way out ends the job and the user's command.
mkdir node/run/hactl-jobs
mkfifo begun
(exec 9>node/var/lib/hactl/lock && flock 9 && { (idle) 9>&- & } && echo $! >begun && idle) >node/run/hactl-jobs/restart-exec.log &
job=$!
read -r command <begun
(exec 9>node/var/lib/hactl/lock && echo >begun && idle) >/dev/null & # as hactl follows the job
read -r _ <begun
reason="a job of an earlier run, whose log is $work/node/run/hactl-jobs/restart-exec.log; end it with 'kill *' on the node"
does '' '' && waiting certificates etcd snapshots
pids=$(sed "s/.*'kill \(.*\)'.*/\1/" $run/etcd.waits)
[ "$(printf '%s\n' $pids | sort)" = "$(printf '%s\n' $job $command | sort)" ] || die "it names $pids, not $job and $command"
kill $pids && ended $job
does '' '' && waiting

# A run waits for it.
{ echo 'hactl_nonce=x who=me' && sed "s#/run/#$work/node/run/#g; s/flock -w 3/flock -w 0/" "$templates/run/lock.sh"; } >lock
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
