# Maintenance in a cluster whose etcd has machines of its own. members/test_machines checks that hactl writes these settings.
# shellcheck disable=SC2015,SC2086 # die follows any failure; paths without spaces
. "$(dirname "$0")/lib.sh"
. "$tests/unattended/maintenance.sh"
make_node

# ---- an etcd machine has no kubelet.conf, no API server and no VIP

export API='' VIP=''
fragmented() { begin etcd && rm $pki/../kubelet.conf $pki/../admin.conf && echo 900 100 >node/member.2; }
TIDIED="did: defragmented etcd's member;"

fragmented && mode=remember does '' ''
does '' '' API=a2:1 # a node that has left its cluster
does '' '' DOWN=3
does '' '' MEMBERS='1 2'
does "$TIDIED" 'claim;defragment;release;' && result etcd "$NOW 0"
fragmented && does "$TIDIED" 'claim;lead 1;defragment;release;' LEADER=2
fragmented && does "${TIDIED}did: cleared*" 'compact;defragment;clear 1;' ALARM=NOSPACE RUNNING=

# ---- a control-plane node has no member and no etcdctl

unset API VIP
export ETCD='' GATEWAY=proxy:1 FAILS='*etcdctl*'
has() { [ "$(cd $saved && echo *)" = "$*" ] || die "it has $(cd $saved && echo *), not $*"; }
next() { later 3600 && does 'did: saved the snapshot prod-m1-*Z.db;' '' KEEP=1 "$@"; }

begin snapshots && next && result snapshots "$NOW 0"
cmp sent $saved/00000001/*.db || die "the snapshot is not what etcd has sent"
tar -tf $saved/00000001/*.pki.tar | grep -q ca.key || die "the snapshot has no keys"

# refuses OUTPUT VARIABLE=VALUE...
refuses() {
	output=$1 && shift
	does "failed: snapshots: $output" '' KEEP=1 "$@" && has 00000001
	unpause
}
later 3600
PARTIAL='the etcd machines send no whole snapshot;*'
for cut in 'head -n 0' 'head -n 2' 'sed 2d'; do refuses "$PARTIAL" CUT="$cut"; done
errors='*' refuses "$PARTIAL" CUT='head -c 1000' # base64 complains
refuses "$PARTIAL" DAMAGED=/dev/null
refuses "$PARTIAL" FAILS='*/maintenance/snapshot'
refuses '*does not answer*' DOWN=2
refuses '*no quorum, or no data of Kubernetes;' EMPTY=yes

# Another member answers each time. Only another cluster ID or an earlier revision is a restore, which keeps older snapshots.
begin snapshots && next PROXIED=1 && next PROXIED=2 && next PROXIED=3 && has 00000003
for restored in CLUSTER=9 REVISION=6; do
	begin snapshots && next && next $restored && next $restored && has 00000001 00000003
done
