# Each guard of the renewal of certificates. A new one lasts 90 days. The node's API server is a2, of a1, a2 and a3.
# shellcheck disable=SC2015,SC2086 # die follows any failure; paths without spaces
. "$(dirname "$0")/lib.sh"
. "$tests/unattended/maintenance.sh"
make_node

# due [DAYS]: the API server's certificate has so many left.
due() { begin certificates && rm -rf before && sign $pki/ca "${1:-29}" $pki/apiserver.crt && cp -a node/etc before; }
unchanged() { diff -r -x '*.hactl' before node/etc || die "files have changed: $(cat said)"; }
# shellcheck disable=SC2086 # one word for each
refuses() { set -f && does "failed: certificates: $1" '' ${2:-} && set +f && unchanged; }

# ---- what is due

due 30 && sign $pki/ca 40 $pki/../scheduler.conf && does '' '' && result certificates "$NOW 0"
sign $pki/ca 29 $pki/apiserver.crt && sign $pki/etcd/ca 44 $pki/etcd/server.crt && sign $pki/ca 45 $pki/../admin.conf
later 3599 && does '' '' && later -3599
mode=dry does 'due: renew etcd-server;due: renew apiserver;due: renew scheduler.conf;' ''
unpause && does 'did: renewed etcd-server;did: renewed apiserver;did: renewed scheduler.conf;' 'end kube-scheduler;'
[ -z "$(find $state -name 'restart.*')" ] || die "a mark for a restart stays"
[ ! -e $run/stage ] || die "copies of the keys stay"
unpause && does '' ''

due && sign $pki/ca 1 $pki/../controller-manager.conf && sign $pki/ca 1 $pki/../admin.conf && echo 'exec: a program' >$pki/../scheduler.conf
does 'did: renewed apiserver;did: renewed admin.conf;did: renewed controller-manager.conf;' 'end kube-controller-manager;'
ALL='end kube-controller-manager;end kube-scheduler;restart kubelet;'
due -1 && does 'did: renewed apiserver;' "$ALL"
unpause && does '' ''
due && sign $pki/ca 80 $pki/apiserver.crt 300 && cp $pki/apiserver.* before/kubernetes/pki && refuses '*apiserver.crt is not valid until*hactl repair*'
due && sign $pki/ca 80 $pki/apiserver.crt 299 && does '' ''
due 80 && echo other >$pki/apiserver.key && does 'did: renewed apiserver;' "$ALL"
due 100 && does 'did: renewed etcd-server;did: renewed apiserver;did: renewed admin.conf;' '' PERIOD=

due && echo bridge >$pki/hactl-bridge.pem && sign $pki/etcd/ca 1 $pki/etcd/server.crt && does 'did: *' ''
[ "$(grep -rlx bridge $pki | sort | xargs)" = "$pki/apiserver.crt $pki/hactl-bridge.pem" ] || die "only the API server needs the bridge"
due 80 && sign $pki/ca 1 $pki/apiserver-kubelet-client.crt
does 'failed: *' '' FAILS='kubeadm*'
unpause && does 'did: renewed apiserver-kubelet-client;' 'dial;'

# ---- without the API, and without etcd

due && mode=remember does '' '' && unchanged
does 'did: renewed apiserver;' '' DOWN='a?|2' && result certificates "$NOW 0"
due && does 'failed: certificates: cannot read the ConfigMap*' '' DOWN=a2 && unchanged
due && mode=dry does '*due: renew apiserver;*' '' && [ ! -e $state/kubeadm.yaml ] || die "a dry run writes"
due && rm -r $pki/etcd && does 'did: renewed apiserver;' '' ETCD= SERVED_=/dev/null

# What it has stored survives an empty answer, and a disk that fails.
due 80 && mode=remember does '' '' && cp $state/servers servers
for fault in SERVERS= 'FAILS=sync*' 'FAILS=cat'; do
	mode=remember does '' '' SERVERS=a9 "$fault"
	cmp servers $state/servers || die "$fault has damaged the list of servers"
done
mode=remember does '' '' DOWN=a2 && grep -q 2160h $state/kubeadm.yaml || die "a silent API has damaged the configuration"

# ---- refusals

due && refuses '*clock differs*' 'SKEW_a1=150 SKEW_a3=-150'
due && refuses '*clock differs*' 'SKEW_a1=-9999 DOWN=a3'
due && does 'did: renewed apiserver;' '' SKEW_a1=9999 SKEW_a3=-149
due && rm $pki/ca.key before/kubernetes/pki/ca.key && refuses 'cannot renew apiserver without *ca.key*'
for life in -1 '3650 300'; do
	# shellcheck disable=SC2086 # two words
	set -- $life && due && sign $pki/ca "$1" $pki/ca.crt "${2:--999999}" && cp $pki/ca.* before/kubernetes/pki
	refuses "*ca.crt is not valid $([ $# = 1 ] && echo now || echo until)*"
done
due && sign $pki/etcd/ca 1 $pki/apiserver.crt && cp $pki/apiserver.* before/kubernetes/pki && refuses '*apiserver.crt is damaged, or not from*'
due && echo text | tee before/kubernetes/pki/apiserver.crt >$pki/apiserver.crt && refuses '*apiserver.crt is damaged*'
due && refuses 'kubeadm fails: its reason;' 'FAILS=kubeadm*'
due && refuses 'kubeadm has not renewed apiserver;' SIGNS=nothing
due && refuses 'kubeadm has not renewed apiserver;' SIGNS=-1
for step in 'cp*.crt.hactl' 'cat>' 'sync*.crt.hactl'; do due && refuses 'cannot write *apiserver.crt;' "FAILS=$step"; done
due && refuses 'cannot replace *apiserver.key;' 'FAILS=mv*.key'
due -1 && mkdir -p $state/restart.kubelet && errors='*' does 'failed: *' '*' && unchanged
due -1 && does 'failed: certificates: cannot write to *' "$ALL" 'FAILS=sync*/maintenance' && unchanged

# After a failure, or without the cluster's configuration, it checks again in 5 minutes. With a short life, it does so sooner.
# checks_again SECONDS VARIABLE=VALUE
checks_again() {
	touch $state/restart.kube-scheduler
	later $(($1 - 1)) && does '' ''
	later 1 && does '*' '*end kube-scheduler;*' "${2:-A=}"
}
due && refuses '*' SIGNS=-1 && checks_again 300
checks_again 3600
due 300 && sign $pki/ca 300 $pki/../admin.conf && sign $pki/etcd/ca 300 $pki/etcd/server.crt && does '' '' DOWN=a2 && checks_again 300
due 80 && does '' '' 'PERIOD=certificateValidityPeriod: 16m' && checks_again 32

# ---- the kubelet's certificate

KUBELET="did: renewed the kubelet's certificate;"
lapsed() { due 80 && give_kubelet -1 -999999 && cp $kubelet old; }
due 80 && give_kubelet 3 -$((97 * 86400)) && does '' ''
give_kubelet 2 -$((98 * 86400)) && mode=dry does "due: renew the kubelet's certificate;" ''
unpause && does "$KUBELET" "sign kubelet --validity-period 7776000s;$ALL"
unpause && does '' ''
lapsed && does "*$KUBELET" "sign kubelet;$ALL" PERIOD=
due 80 && echo damaged >$kubelet && does "$KUBELET" "sign *;$ALL"
lapsed && echo 'client-certificate-data: its own' >$pki/../kubelet.conf && does '' ''

# keeps OUTPUT CALLS VARIABLE=VALUE...
keeps() {
	output=$1 && shift && does "failed: certificates: $output" "$@"
	cmp old $kubelet || die "the kubelet's certificate has changed: $(cat said)"
}
lapsed && give_kubelet 80 300 && cp $kubelet old && does '' '' && cmp old $kubelet || die "a certificate that is not valid yet was replaced"
lapsed && rm $pki/ca.key && keeps '*without *ca.key*' ''
lapsed && give_kubelet 1 -$((99 * 86400)) && cp $kubelet old && echo damaged >$pki/ca.crt && keeps '*ca.crt is not valid*' ''
lapsed && keeps '*clock differs*' '' SKEW_a1=999 SKEW_a3=999
lapsed && keeps 'kubeadm fails*' '' 'FAILS=kubeadm*'
lapsed && keeps 'kubeadm has not signed*' 'sign *s;' SIGNS=-1
lapsed && keeps 'cannot write to *maintenance;' '*' 'FAILS=sync*/maintenance'
lapsed && keeps 'cannot write *hactl.pem;' '*' 'FAILS=sync*.pem.new'
lapsed && keeps 'cannot write to *kubelet;' '*' 'FAILS=ln*'

# ---- restarts are not lost, and the servers must show what they have got

due -1 && does 'did: *;failed: certificates: cannot stop kube-controller-manager;' 'end kube-controller-manager;' 'FAILS=end*'
mode=dry does '' ''
unpause && does 'failed: certificates: cannot restart the kubelet;' "$ALL" 'FAILS=restart*'
unpause && does '' "$ALL"
due && does 'did: *;failed: *a2:1 does not serve*' '' SERVED_a2="$work/first/etc/kubernetes/pki/apiserver.crt"
result certificates "0 $NOW a2:1 does not serve*"
due 80 && does 'failed: *: 2:1 does not serve*' '' SERVED_2="$work/$pki/ca.crt"
due 80 && does 'failed: *a2:1 does not serve*' '' SERVED_2="$work/$pki/ca.crt" SERVED_a2="$work/$pki/ca.crt"
due 80 && does '' '' 'FAILS=serve*'

# ---- the API server's loopback certificate

# loopback DAYS: this server is the second, so its day is the 59th before the end.
loopback() { due 80 && sign localhost-loopback "$1" node/loopback.crt; }
RESTARTED='did: restarted the API server, *;'
STEPS='arm vip;stop keepalived;end kube-controller-manager;end kube-apiserver;start keepalived;disarm vip;'
loopback 59 && does '' ''
loopback 59 && does "$RESTARTED" "claim;$STEPS" SERVERS='a2 a3'
loopback 58 && does '' '' UNREADY=a1
mode=dry does 'due: restart the API server*' ''
loopback 20 && does '' '' DOWN=a3
loopback 19 && does "$RESTARTED" "claim;$STEPS" DOWN=a3
loopback 58 && does '' 'claim;release;' FAILS=claim
loopback 58 && does '' '' DOWN=2
loopback 9 && does '' 'claim;release;' FAILS=claim
loopback 8 && does "$RESTARTED" "$STEPS" DOWN=2
loopback 58 && does "$RESTARTED" "$STEPS" ETCD=
loopback 58 && does "$RESTARTED" 'claim;end kube-controller-manager;end kube-apiserver;' SERVERS=a2
loopback 58 && does "$RESTARTED" "claim;$STEPS" UNREADY=vip
loopback 58 && does 'failed: *not ready after its restart;' "claim;$STEPS" UNREADY=a2
loopback 58 && does 'failed: *cannot stop the API server;' "claim;$STEPS" 'FAILS=end*'
due 80 && sign other 1 node/loopback.crt && does '' ''
