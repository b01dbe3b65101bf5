# shellcheck shell=sh disable=SC2154,SC2015,SC2016
# No snapshot and no key stays on the machine that runs hactl, and those of earlier releases are listed once.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

cluster_of_one
trap 'end_servers; rm -rf "$work" "$etc" "$tools" "$run".*' EXIT

# ---- a node's snapshot, which hactl fetches
saved=$run.state/snapshots/19700101T000100Z-upgrade
mkdir -p "$saved" tmp slow && echo '60 7' >"$saved/about"
head -c 4096 /dev/urandom >data && { cat data && openssl dgst -sha256 -binary data; } >"$saved/a.db"
sha256sum data >SHA256SUMS && tar -cf "$saved/a.db.pki.tar" data SHA256SUMS
hactl etcd snapshots >said && grep -q '^m1:19700101T000100Z  *1970-.* 7 ' said || die "it is not listed: $(cat said)"

stand_in etcd : && stand_in etcdctl : && stand_in etcdutl ': >"$work/restoring"' 'await "the kill" test -e "$work/killed"' 'exit 1'
mv bin/etcd* slow
PATH=$work/slow:$PATH TMPDIR=$work/tmp "$HACTL" etcd verify m1:19700101T000100Z >said 2>&1 &
pid=$!
await "the trial restore" test -e restoring
cmp tmp/hactl-snapshot.*/*.pki.tar "$saved/a.db.pki.tar" || die "the keys were not fetched"
kill -KILL $pid && : >killed
is_empty() { [ -z "$(ls -A tmp)" ]; }
await "the deletion of the copy" is_empty

# ---- files of earlier releases
state=$XDG_STATE_HOME/hactl
mkdir -p "$state/prod" "$state/gone"
set -- "$state/gone/before-repair-20270101T000000Z.db" "$state/prod/before-rotation-2027-01-01T0000-abcd.db.pki.tar" "$state/prod/etcd-v1.34.1.db"
touch "$@" "$state/prod/mine.db"
# lists FILES [OPTION]
lists() {
	hactl maintenance ${2:+"$2"} >said 2>&1 || :
	[ "$(grep -o "$state/[^ ]*\.db[^ ]*" said | xargs)" = "$1" ] || die "not '$1': $(cat said)"
}
hactl status >said 2>&1 || : # a cron job would show them to no one
lists "$*" --dry-run
lists "$*"
lists ''
touch "$state/prod/etcd-v1.35.0.db" && lists "$state/prod/etcd-v1.35.0.db"
ls "$@" >/dev/null || die "they were deleted"
