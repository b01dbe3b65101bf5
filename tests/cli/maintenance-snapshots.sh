# Each guard of the nodes' own snapshots. One is due every hour, and two are kept. The node's moment is 20 minutes past.
# shellcheck disable=SC2015,SC2086,SC2016 # die follows any failure; paths without spaces; another shell expands it
. "$(dirname "$0")/lib.sh"
. "$tests/unattended/maintenance.sh"
make_node

SAVED='did: saved the snapshot prod-m1-*Z.db;'
has() { [ "$(cd $saved && echo *)" = "$*" ] || die "it has $(cd $saved && echo *), not $*"; }
next() { later 3600 && does "$SAVED" '' "$@"; }

# ---- when one is due

begin snapshots && mode=dry does 'due: save a snapshot;' '' && [ ! -e $saved ] || die "a dry run writes"
does "$SAVED" '' && result snapshots "$NOW 0"
[ -z "$(find $saved -perm /077)" ] || die "others can read snapshots"
mkdir keys && (cd keys && tar -xf ../$saved/0*/*.pki.tar && sha256sum -c SHA256SUMS | grep -c OK | grep -qx 2) || die "the keys are not whole"
[ ! -e $run/keys ] || die "copies of the keys stay"
later 1199 && does '' ''
later 1 && does "$SAVED" ''
later -99999 && does "$SAVED" ''
: >$saved/00000003/about && does "$SAVED" ''
later 86400 && does 'did: saved the snapshot prod-m1-*Z-1a2b3c4d.db;' '' \
	NAMESPACE='kube-system*:1a2b3c4d-0000-4000-8000-0123456789ab2:ffffffff-0000-4000-8000-0123456789ab'

# ---- how far back a user can go

# burst: one more, a second later.
burst() { later 1 && echo '1 1 an error' >$state/snapshots.result && does "$SAVED" '' "$@"; }
begin snapshots && next && next && later -300 && next && has 00000002 00000003
burst && burst && has 00000002 00000003 00000004 00000005
next && has 00000003 00000004 00000005 00000006
next && has 00000006 00000007
later 99999 && next && burst && burst && has 00000007 00000008 00000009 00000010
later 99999 && next && has 00000010 00000011
begin snapshots && next && burst && later 99999 && next KEEP=3 && has 00000001 00000002 00000003
begin snapshots && next KEEP=1 && burst KEEP=1 && has 00000001 00000002
later -99999 && next KEEP=1 && has 00000003

# After a restore, the member has another ID, or an earlier revision. What is older stays for a day.
for restored in IDS=9 REVISION=6; do
	begin snapshots && next KEEP=1 && next KEEP=1 $restored && next KEEP=1 $restored && has 00000001 00000003
done
later $((21 * 3600)) && next KEEP=1 REVISION=6 && has 00000001 00000004
next KEEP=1 REVISION=6 && has 00000005
# Each further restore begins that day again, for a week.
begin snapshots && next KEEP=1
for day in 1 2 3 4 5 6 7 8; do later $((22 * 3600)) && next KEEP=1 IDS=$day; done
[ -e $saved/00000001 ] || die "a second restore has lost the snapshot from before the first"
later $((22 * 3600)) && next KEEP=1 IDS=9 && [ ! -e $saved/00000001 ] || die "daily restores fill the disk"
begin snapshots && next && next KEEP=25 IDS=9 && echo $((NOW - 22 * 3600)) $((NOW - 22 * 3600)) >$saved/00000001/restored
echo 1 | tee $saved/00000001/about >$saved/00000002/about
for serial in $(seq 10 40); do mkdir $saved/000000$serial && echo 92 >$saved/000000$serial/member && echo $((serial * 3600)) >$saved/000000$serial/about; done
later 3600 && next KEEP=25 IDS=9 && [ -e $saved/00000001 ] && [ ! -e $saved/00000002 ] || die "it stays for less than 'keep' intervals"
begin snapshots && next KEEP=1 && rm $saved/00000001/member && next KEEP=1 && has 00000001 00000002 # 0.4.0 has not written it
mkdir $saved/00000002/restored.new && later 3600 && errors='*' does 'failed: snapshots: cannot write *' '' KEEP=1 IDS=9

# ---- a failure pushes none out

begin snapshots && next && next && cp -a node two
# refuses OUTPUT VARIABLE=VALUE...
refuses() {
	output=$1 && shift
	does "failed: snapshots: $output" '' "$@" && has 00000001 00000002
	unpause
}
later 3600
refuses '*does not answer*' DOWN=2
refuses '*CORRUPT*' ALARM=CORRUPT
refuses '*does not list*' FAILS='*/list'
refuses '*no quorum, or no data of Kubernetes;' EMPTY=yes
refuses '*has no etcdctl*' FAILS='find etcdctl'
refuses 'etcdctl fails: its reason;' FAILS=etcdctl
refuses '*damaged*' DAMAGED=/dev/null
refuses '*damaged*' SAVES=1000
for step in 'mkdir*/new' 'sed*ca.key' 'sha256sum*ca.key' 'tar*' 'sync*/new' 'mv*'; do refuses 'cannot write to *' FAILS="$step"; done
for file in about member; do refuses 'cannot write to *' UNWRITABLE=$file; done

refuses '*less than 20 %*' FREE=20109
echo 'evictionHard: {nodefs.available: 5%}' >node/etc/hactl/kubelet.d/50-hactl.conf && refuses '*less than 20 %*' FREE=1
echo 'evictionMinimumReclaim: {imagefs.available: 5%}' >node/etc/hactl/kubelet.d/50-hactl.conf && refuses '*less than 20 %*' FREE=1
echo 'evictionHard: {nodefs.available: "100%"}' >node/kubelet/config.yaml && refuses '*less than 10 %*' FREE=1
: >node/etc/hactl/kubelet.d/50-hactl.conf && refuses '*less than 5 %*' FREE=1
echo 'mergeDefaultEvictionSettings: true' >>node/kubelet/config.yaml && refuses '*less than 20 %*' FREE=1
echo 'evictionHard: {nodefs.available: 30%}' >node/kubelet/config.yaml && refuses '*less than 35 %*' FREE=30000
echo '  imagefs.available: "40Ki"' >node/etc/hactl/kubelet.d/50-hactl.conf && refuses '*less than 45 %*' FREE=30000

# It tries again after 5 minutes, until one is saved.
does 'failed: *' '' FAILS=etcdctl
later 299 && does '' ''
later 1 && does "$SAVED" '' && result snapshots "$NOW $((NOW - 300))"
echo "1 $NOW an error" >$state/snapshots.result && does "$SAVED" ''

next FAILS='find etcdctl' RUNNING=etcd

# What a kill has left goes, and a directory that cannot be deleted stays.
begin snapshots && next && next && mkdir $saved/new $saved/old && touch $saved/old/part && next && has 00000002 00000003
next FAILS='mv*/old' && has 00000002 00000003 00000004

# During a rotation, it saves only the keys that sign.
saves_lines() { [ "$(tar -xOf $saved/00000001/*.tar --wildcards '*/ca.crt' '*/ca.key' | xargs)" = "$1" ] || die "the keys are not '$1'"; }
two_keys() { begin snapshots && printf '%s\n' new -----END old -----END | tee $pki/ca.crt >$pki/ca.key; }
two_keys && next && saves_lines 'new -----END old -----END new -----END old -----END'
two_keys && touch $pki/hactl-rotation && next && saves_lines 'new -----END new -----END old -----END'

# ---- copies

STARTED='did: started to copy *;'
copies() { begin snapshots && rm -f copied && echo 'echo secret; [ -s "$1" ] && [ -s "$2" ] && echo "$1" >>copied && exit ${STATUS:-0}' >node/etc/hactl/maintenance.copy; }
copies && does 'failed: *' '' DOWN=2
does "$SAVED" '' COPYING=yes && is_like $run/copy.waits 'an earlier copy*'
mode=now does '' '' COPYING=yes
mode=dry does 'due: copy *' ''
does 'failed: copy: cannot start*' '' FAILS=systemd-run && [ ! -e $run/copy.waits ] || die 'the copy still waits'
does "$STARTED" '' FAILS='timeout sh*' && result copy "0 $NOW *not ended within 60 s*"
later 599 && does '' ''
later 1 && does "$STARTED" '' STATUS=3 && result copy "0 $NOW *with status 3*"
! grep -q secret $state/copy.result && [ -z "$(find $state/copy.log -perm /077)" ] || die "others can read its output"
mode=now does "$STARTED" '' && result copy "$NOW $NOW"
mode=now does '' ''
unpause && later 3600 && does "$SAVED$STARTED" '' && [ ! -e $run/copy.pause ] || die "a success makes it pause"
result copy "$NOW $((NOW - 3600))"

# Each one whose copy has failed stays, and is copied later, the oldest first.
fail_copy() { later 3600 && does "$SAVED$STARTED" '' KEEP=1 STATUS=1; }
was_copied() { [ "$(sed 's#.*/0*\([0-9]*\)/.*#\1#' copied | xargs)" = "$*" ] || die "not $*: $(cat copied)"; }
copies && fail_copy && fail_copy && fail_copy && has 00000001 00000002 00000003
rm copied && mode=now does "$STARTED" '' FAILS='timeout*00000002*' && was_copied 1 3 && result copy "0 $NOW *not ended*"
[ "$(grep -c '^copying .*Z.db$' $state/copy.log)" = 3 ] || die "the log does not name the snapshots: $(cat $state/copy.log)"
rm copied && mode=now does "$STARTED" '' && was_copied 2 && result copy "$NOW $NOW"
later 3600 && does "$SAVED$STARTED" '' KEEP=1 && has 00000004

# They give way only to a new snapshot that has no room.
copies && fail_copy && fail_copy && fail_copy && fail_copy && later 3600
mode=dry does 'due: save*' '' KEEP=1 ROOM_FOR=3 && has 00000001 00000002 00000003 00000004
does '*failed: snapshots: cannot delete*' '' KEEP=1 STATUS=1 ROOM_FOR=3 FAILS='mv*/old' && unpause
does "did: deleted *00000001 *;did: deleted *00000002 *;$SAVED$STARTED" '' KEEP=1 STATUS=1 ROOM_FOR=3 && has 00000003 00000004 00000005
later 3600 && does '*failed: snapshots: *less than*' '' KEEP=1 STATUS=1 ROOM_FOR=1 && has 00000003 00000004 00000005
