# Each guard of the maintenance of etcd. The node has the member 2 of 1, 2 and 3, and a quota of 1000.
# shellcheck disable=SC2015,SC2086 # die follows any failure; paths without spaces
. "$(dirname "$0")/lib.sh"
. "$tests/unattended/maintenance.sh"
make_node

has() { echo "$2 $3" >"node/member.$1"; } # MEMBER SIZE USED

begin etcd
does '' '' && result etcd "$NOW 0"
does 'failed: etcd: *does not answer*' '' DOWN=2 && result etcd "$NOW $NOW etcd's member does not answer*"
does 'failed: etcd: *no leader;' '' LEADERLESS=2 ALARM=NOSPACE
has 2 900 100
does 'failed: etcd: *CORRUPT*' '' ALARM=CORRUPT
does 'failed: etcd: *CORRUPT*' '' ALARM='NOSPACE CORRUPT'

# ---- a fragmented member

MB=1048576
has 2 900 500 && does '' ''
has 2 400 160 && does '' ''
has 2 $((150 * MB)) $((51 * MB)) && does '' '' QUOTA=$((2048 * MB))
has 2 $((150 * MB)) $((50 * MB)) && mode=dry does "due: defragment etcd's member;" '' QUOTA=$((2048 * MB)) FREE=$((99 * MB))
has 2 900 100
does '' '' MEMBERS='1 2'
does '' '' MEMBERS=2
does '' '' DOWN=1
does '' '' DOWN=3
does '' '' LEARNER=3
does '' '' UNSTARTED=3
does '' '' UNREADY='1|3'
does '' '' FAILS='*/grant'
does '' 'claim;release;' FAILS=claim
does '' 'claim;release;' AFTER=claim LATER=DOWN=3
does 'failed: etcd: *does not list*' '' FAILS='*/list'
does 'failed: etcd: *no room*' '' FREE=1050

# breaks OUTPUT CALLS VARIABLE...: and it does not try again for an hour, except for hactl.
breaks() {
	begin etcd && has 2 900 100
	does "failed: etcd: $1" "$2" "$3" "${4:-A=}"
	later 3599 && does "failed: etcd: $1" ''
	mode=dry does 'due: *' ''
}
breaks '*no other node has taken the VIP;' 'claim;arm vip;stop keepalived;start keepalived;disarm vip;release;' UNREADY=vip
later 1 && does 'did: *' '*defragment*'
breaks '*hand over*' 'claim;lead 1;release;' LEADER=2 FAILS='lead*'
later -3600 && does 'did: *' '*defragment*'
breaks '*does not answer*' 'claim;' AFTER=claim LATER=DOWN=2
breaks 'cannot defragment*' 'claim;arm vip;stop keepalived;defragment;start keepalived;disarm vip;release;' FAILS=defragment

# tidies CALLS VARIABLE...
tidies() {
	begin etcd && has 2 900 100
	does "did: defragmented etcd's member;" "$@"
	result etcd "$NOW 0"
	[ ! -e $run/tidy.pause ] || die "a success makes it pause"
}
tidies 'claim;arm vip;stop keepalived;defragment;start keepalived;disarm vip;release;' UNREADY=1
tidies 'claim;lead 1;arm vip;stop keepalived;defragment;*' LEADER=2
tidies 'claim;lead 3;*' LEADER=2 SLOW=1
tidies 'claim;defragment;release;' BACKUP=yes
tidies 'claim;defragment;release;' VIP=
tidies 'claim;arm vip;defragment;*' FAILS='arm vip'
tidies '*defragment;start keepalived;release;' FAILS='start keepalived'

# ---- a full etcd

full() { does "$@" ALARM=NOSPACE; }
WAITS='failed: etcd: etcd is full, and waits *;'
begin etcd && has 1 1001 100 && has 2 1001 100 && has 3 1001 100
mode=dry full 'due: compact and defragment *;' ''
full 'failed: etcd: *does not list*' '' FAILS='*/list'
full "$WAITS" 'compact;'
has 1 100 100
full 'failed: etcd: *does not answer*' 'compact;' AFTER=compact LATER=DOWN=2
full 'failed: etcd: *no room*' 'compact;' FREE=1050
full 'failed: etcd: cannot defragment*' 'compact;defragment;' FAILS=defragment
full 'did: defragmented*;failed: etcd: *does not answer*' 'compact;defragment;' AFTER=defragment LATER=DOWN=2
has 2 1001 100
full "did: defragmented*;$WAITS" 'compact;defragment;'
full "$WAITS" 'compact;'
has 3 900 900
full "failed: etcd: cannot clear*" 'compact;clear 1;' FAILS='clear*'
full "did: cleared etcd's alarm NOSPACE;" 'compact;clear 1;' && result etcd "$NOW $NOW"
has 2 950 880 && full 'did: defragmented*;did: cleared*' 'compact;defragment;clear 1;'
has 2 800 700 && full 'did: defragmented*;did: cleared*' 'compact;defragment;clear 1;'
has 2 1001 990 && full 'failed: etcd: *full of live data*' 'compact;'

# A member that defragments is silent. It counts as busy for 10 minutes, also for hactl.
SILENT='failed: etcd: etcd is full, and waits for its member on *;'
for silent in 1 3; do
	begin etcd && has 2 1001 100 && full "$SILENT" 'compact;' DOWN=$silent
done
later 300 && mode=now full "$SILENT" 'compact;' DOWN=3
later 299 && full "$SILENT" 'compact;' DOWN=3
later 1 && full 'did: defragmented*;did: cleared*' 'compact;defragment;clear 1;' DOWN=3
# That time also passes while another member has the turn.
begin etcd && has 1 1001 100 && has 2 1001 100 && full "$SILENT" 'compact;' DOWN=3
has 1 100 100 && later 600 && full 'did: defragmented*;did: cleared*' '*' DOWN=3
begin etcd && has 2 1001 100 && full "$SILENT" 'compact;' LEADERLESS=1
later 600 && full 'did: defragmented*;did: cleared*' '*' LEADERLESS=1
begin etcd && full "$SILENT" 'compact;' DOWN=3 && later 600
# An answer ends that time. So do a gap in which this node did not ask, and a clock that is set back.
full 'did: cleared*' '*' && full "$SILENT" 'compact;' DOWN=3
later 900 && full "$SILENT" 'compact;' DOWN=3
later 500 && full "$SILENT" 'compact;' DOWN=3
later -9999 && full "$SILENT" 'compact;' DOWN=3
later 600 && full 'did: cleared*' '*' DOWN=3

# IDs are compared as numbers of 64 bits.
has 2 1001 100 && has 1 1001 100 && has 10 1001 100
full "$WAITS" 'compact;' IDS=1844674407370955161
full "did: defragmented*;$WAITS" 'compact;defragment;' MEMBERS='2 3 10'
has 9 1001 100 && full "$WAITS" 'compact;' MEMBERS='9 10' ETCD=10:1

# hactl takes the nodes one by one, in its own order.
begin etcd && has 1 1001 100 && has 2 1001 100
mode=now full "did: defragmented etcd's member;" 'compact;defragment;'
[ ! -e $state/etcd.result ] || die "a full etcd counts as a success"

# Controllers that have ended start at once.
begin etcd && full 'did: cleared*' 'compact;clear 1;' RUNNING=
touch $pki/../manifests/kube-scheduler.yaml $pki/../manifests/kube-controller-manager.yaml
full 'did: cleared*' 'compact;clear 1;'
full 'did: cleared*' 'compact;clear 1;restart kubelet;' RUNNING=kube-controller-manager
full 'did: cleared*' 'compact;clear 1;restart kubelet;' RUNNING=
full 'failed: *' 'compact;clear 1;' RUNNING= FAILS='clear*'

# ---- a leader with a slow disk

# syncs OWN FIRST THIRD [COUNT]: another 100 have taken so many seconds.
syncs() {
	for pair in "2 $1" "1 $2" "3 $3"; do
		read -r _ _ sum count <"node/member.${pair% *}"
		echo "100 90 $((sum + ${pair#* })) $((count + ${4:-100}))" >"node/member.${pair% *}"
	done
}
leads() { does "$@" LEADER=2; }
is_slow() { begin etcd && syncs 30 1 1 && leads '' '' && syncs 30 1 1 && leads '' ''; }

is_slow
syncs 30 8 8 && leads '' ''
syncs 4 0 0 && leads '' ''
syncs 30 1 1 && leads '' '' # a quick interval has ended the row
syncs 30 1 1 4 && leads '' ''
is_slow && syncs 30 1 1 && does '' ''
syncs 30 1 1 && leads '' '' && syncs 30 1 1 && leads '' '' # and so has another leader
syncs 30 1 1 && leads '' '' FAILS='[13]/*status'
syncs 30 1 1 && leads '' 'claim;release;' FAILS=claim
later 60 && syncs 30 1 1 && leads 'failed: etcd: cannot hand over*' 'claim;lead 3;release;' FAILS='lead*'
result etcd "$((NOW - 60)) $NOW cannot *"
syncs 30 1 2 && mode=dry leads 'due: hand over*' ''
leads 'did: handed over*300 ms here, and 10 ms on 1;' 'claim;lead 1;'
syncs 30 1 2 && leads 'did: handed over*20 ms on 3;' 'claim;lead 3;' DOWN=1
syncs 30 1 1 && leads '*' '*'
syncs 30 1 1 && leads 'did: handed over*' 'claim;lead 1;' FAILS='3/metrics'
syncs 30 1 1 && echo "900 100 $(cut -d ' ' -f 3- node/member.2)" >size && mv size node/member.2
leads 'failed: etcd: *no room*' '' FREE=10
