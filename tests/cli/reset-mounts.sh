# A node that leaves loses only hactl's part of /var/lib/hactl. Mount points, links and the user's files stay.
. "$(dirname "$0")/lib.sh"
templates=$tests/../templates

mkdir bin
printf '#!/bin/sh\n' | tee bin/systemd-cat >bin/systemctl
# A directory with the file .mounted stands for a mount point.
# shellcheck disable=SC2016
printf '#!/bin/sh\n[ -e "$2/.mounted" ]\n' >bin/mountpoint
chmod +x bin/*
(cd "$templates" && cat "$tests/golden/units/removal/out" lib/units.sh lib/outfit.sh lib/state.sh steps/node-reset.sh && echo 'before && after') |
	sed "s#/var/lib/hactl#$work/state#g;s#/run/#$work/run/#g;s#/etc/#$work/etc/#g" >leave

make_files() { for file; do mkdir -p "$(dirname "state/$file")" && touch "state/$file"; done; }
leave() { PATH=$work/bin:$PATH keep=$1 timeout "$PATIENCE" sh leave </dev/null >told || die "exit status $?"; }
# only_stay FILE...: adds them to hactl's files, and resets the node.
only_stay() {
	make_files "$@" lock settings/before/etc/a snapshots/00000001/a.db snapshots/new/a.db snapshots/old/a.db maintenance/etcd.result \
		hosted/a/etcd/member/db hosted/a/root/etc/key etcd-20270101T000000Z/member/db repaired/20270101T000000Z/a \
		snapshots/hosted/a/00000001/a.db snapshots/hosted/b/new/a.db removed/m2-20270101T000000Z-0.tar.gz ../etc/hactl/maintenance ../etc/hactl/maintenance.copy
	leave ''
	[ ! -e etc/hactl ] || die "left: $(ls etc/hactl)"
	[ "$(find -L state -type f -printf '%P\n' 2>/dev/null | sort)" = "$(printf '%s\n' "$@" | sort)" ] || die "$*: left: $(find -L state)"
	[ $# -gt 0 ] || [ ! -e state ] || die "left: $(find state)"
	rm -rf state
}

only_stay
only_stay .mounted 'my file' notes.log etcd-backup/a.db
only_stay snapshots/.mounted snapshots/before-upgrade.db snapshots/2027/a.db snapshots/000000012/a.db
only_stay snapshots/mine.db snapshots/hosted/a/mine.db
only_stay backup/.mounted backup/a.db
for mount in maintenance hosted hosted/a hosted/a/etcd repaired removed 'settings/a b'; do only_stay "$mount/.mounted" "$mount/mine"; done
mkdir state elsewhere && ln -s ../elsewhere state/snapshots
only_stay snapshots/mine.db

# A link within hactl's directories goes, and its target stays.
mkdir -p state/settings && ln -s ../../elsewhere state/settings/link
only_stay
[ -e elsewhere/mine.db ] || die "a link was followed"

# A node that leaves a running cluster keeps these copies, until they have moved.
make_files etcd-20270101T000000Z/member/db repaired/20270101T000000Z/a removed/a.tar.gz snapshots/00000001/a.db
make_files removed/.new removed/m2-20270101T000000Z-0.tar.gz.0.part # of interrupted runs, with Secrets
leave yes
prints "$(printf '%s\n' etcd-20270101T000000Z removed repaired)" ls state
prints a.tar.gz ls -A state/removed
rm -r state

# Each name that hactl uses there goes, also those of earlier releases.
names=$(cd "$tests/.." && {
	grep -rhoE '/var/lib/hactl/[a-z][a-z.-]*[a-z]' templates pkg cmd
	grep -rlE '(^| )dir=/var/lib/hactl( |$)' templates | xargs grep -hoE '[$]dir"?/[a-z][a-z.-]*[a-z]'
} | sed 's#.*/##' | grep -vxE 'etcd|snapshots' | sort -u)
# shellcheck disable=SC2086 # words
make_files $names shutdown/a etcd-move.d/etcd.yaml etcd-move.d/new/a runtime.tmp/a .hactl.1234/a begun ended run cni-before install.job install.log
only_stay
