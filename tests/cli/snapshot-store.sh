# shellcheck shell=sh
# templates/snapshot/snapshot-store.sh: the snapshots that a node keeps from before upgrades, repairs and rotations.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

templates=$tests/../templates DAY=86400
sed "s#/etc/hactl#$work/etc#" "$templates/lib/eviction.sh" "$templates/lib/state.sh" "$templates/snapshot/snapshot-store.sh" >script
stand_in stat 'echo 1000 200 1000' # 20 % of 1 MB are unused

# call HOW DAY [SIZE]
call() {
	PATH=$work/bin:$PATH how=$1 snapshots=$work/saved now=$(($2 * DAY)) size=${3:-1} revision=7 target=$2T0Z-upgrade name=a.db \
		kubelet_file=kubelet.yaml sh script
}
store() { call prepare "$1" && echo data >saved/arriving/data && echo keys >saved/arriving/keys && call keep "$1"; }
has() { prints "$*" sh -c 'cd saved && echo *'; }

store 10 && has 10T0Z-upgrade
prints "$(printf '%s\n' data keys "$((10 * DAY)) 7")" cat saved/10T0Z-upgrade/a.db saved/10T0Z-upgrade/a.db.pki.tar saved/10T0Z-upgrade/about
prints 700 stat -c %a saved/10T0Z-upgrade

# The newest one stays, and so do those of a week, the timer's, and the user's files. A part of a killed run goes.
mkdir saved/00000001 saved/mine && echo 1 1 >saved/00000001/about
store 11 && store 12 && call prepare 16 && echo part >saved/arriving/data
call prune 16 && has 00000001 10T0Z-upgrade 11T0Z-upgrade 12T0Z-upgrade mine
call prune 17 && has 00000001 11T0Z-upgrade 12T0Z-upgrade mine
call prune 99 && has 00000001 12T0Z-upgrade mine

call prepare 99 && echo data >saved/arriving/data
! call keep 99 2>/dev/null || die "a snapshot without its keys is kept"
has 00000001 12T0Z-upgrade arriving mine

# The kubelet must not evict pods for it.
call prepare 99 50000
fails 1 "it would leave less than 15 % of $work/saved unused; free some space" call prepare 99 50001
echo 'evictionHard: {nodefs.available: 08%}' >kubelet.yaml
call prepare 99 120000
echo 'evictionHard: {nodefs.available: 90k}' >kubelet.yaml
fails 1 "it would leave less than 9 % of $work/saved unused; free some space" call prepare 99 120000

# Below the threshold, it changes nothing for the kubelet, and a repair must not depend on it.
echo 'evictionHard: {nodefs.available: 21%}' >kubelet.yaml
call prepare 99 100000
fails 1 "it would take more than half of the room in $work/saved; free some space" call prepare 99 100001

# A user who has renamed or copied one wants to keep it.
cp -r saved/12T0Z-upgrade saved/12T0Z-upgrade.keep && cp -r saved/12T0Z-upgrade saved/11T0Z-keep && touch saved/2027-01-01T10:00Z-mine.db
call prune 99
has 00000001 11T0Z-keep 12T0Z-upgrade 12T0Z-upgrade.keep 2027-01-01T10:00Z-mine.db mine

sh -c ". $templates/lib/state.sh && delete_snapshots saved"
has 11T0Z-keep 12T0Z-upgrade.keep 2027-01-01T10:00Z-mine.db mine
