# A machine that leaves keeps no secret of hactl's, and loses nothing else.
# shellcheck disable=SC2015 # 'A && B || die' is meant
. "$(dirname "$0")/lib.sh"
templates=$tests/../templates PATH=$work/bin:$PATH

mkdir -p bin etc/containerd run/containerd
program() { printf '#!/bin/sh\n%s\n' "$2" | install /dev/stdin "bin/$1"; }
program containerd 'echo "containerd containerd.io 1.7.28 abc"'
program systemctl 'echo "$*" >>units && touch run/containerd/containerd.sock'
program kubeadm :
here() { cat "$@" | sed "s#/etc/\|/run/\|/var/lib/#$work&#g"; }
node() { here "$templates/machine/machine-lib.sh" "$templates"/*/"machine-$2.sh" | how=$1 sh; } # HOW SCRIPT
put() { mkdir -p "${1%/*}" && (umask 077 && printf '%s\n' "$2" >"$1"); }
ours() { put "$1" "# Written by hactl.
$2"; }
sums() { find etc run -type f -exec sha256sum {} + | sort; }

# ---- passwords, as the installer writes them
ours etc/containerd/config.toml ''
ours etc/apt/sources.list.d/hactl-kubernetes.sources 'URIs: http://m/core/deb/'
ours etc/apt/sources.list.d/hactl-containerd.sources 'URIs: http://open/linux/'
ours etc/yum.repos.d/hactl-kubernetes.repo 'baseurl=http://m/core/rpm/'
ours etc/yum.repos.d/hactl-containerd.repo 'baseurl=http://open/linux/'
export logins='a.io/ me:s3cret
http://m/core me:s3cret' mirrors='a.io https://m:5000' proxy=http://me:s3cret@proxy no_proxy=a systemd=true repository='' plugin='' \
	more='max_concurrent_downloads = 6
password = "s3cret"'
install_all() { node apply runtime && node apply logins && node apply registries; }
install_all >said || die "$(cat said)"
installed=$(sums | grep containerd/)
cp etc/containerd/config.toml etc/containerd/config.toml.hactl-old.~1~
cp etc/containerd/config.toml etc/containerd/config.toml.next
put run/hactl-certs-before/a.key s3cret
put etc/containerd/certs.d/b.io/hosts.toml '[header]
Authorization = "Basic mine"'
put etc/apt/auth.conf.d/own.conf 'password mine'

# ---- kubeadm.files: hactl's copy, one that has replaced a file, an edited one, and one of the system
put etc/kubernetes/enc.yaml s3cret
put 'etc/a b' s3cret && put 'etc/a b.before-hactl' mine
put etc/kubernetes/edited mine
put etc/public public && chmod 644 etc/public
sum_of() { echo "$1" | sha256sum | cut -c -64; }
files=$(for name in kubernetes/enc.yaml 'a b' kubernetes/edited missing; do echo "$(sum_of s3cret) $work/etc/$name"; done && echo "$(sum_of public) $work/etc/public")
export files

before=$(sums)
node check leave | grep -q 'hactl-proxy.env' && [ "$before" = "$(sums)" ] || die "a check changes files, or finds nothing"
: >units
node apply leave || die "exit status $?"
prints '' node check leave
! grep -rF -e s3cret -e "$(printf me:s3cret | base64)" etc run || die "a secret is left"
[ "$(grep -rl mine etc | wc -l)" = 4 ] && [ -e etc/public ] || die "the user's files: $(find etc -type f)"
grep -q max_concurrent etc/containerd/config.toml && grep -q m:5000 etc/containerd/certs.d/a.io/hosts.toml || die "settings are lost"
prints 'hactl-containerd.repo
hactl-containerd.sources' sh -c 'ls etc/yum.repos.d && ls etc/apt/sources.list.d'
grep -q 'try-restart containerd' units || die "containerd keeps the passwords"
rm -r etc/containerd/certs.d/b.io etc/containerd/config.toml.hactl-old*
install_all >said && [ "$installed" = "$(sums | grep containerd/)" ] && grep -q s3cret etc/systemd/system/*/hactl-proxy.env ||
	die "--install does not write them again"
proxy=http://proxy node apply runtime && node apply leave && [ -e etc/systemd/system/containerd.service.d/hactl-proxy.env ] ||
	die "a proxy without a password is gone"

# ---- what may be the only copy
state=var/lib/hactl snapshots=''
copies() { here "$templates/lib/state.sh" "$templates/remove/node-copies.sh" | how=$1 node=m2 snapshots=$snapshots file=${2:-} size=${3:-0} sh; }
prints '' copies check
moved='etcd-20270101T000000Z/member/db hosted/a/etcd-20270101T000000Z/db repaired/20270101T000000Z/etc/a.key snapshots/20270101T000000Z-upgrade/a.db snapshots/hosted/a/20270101T000000Z-upgrade/a.db'
for name in $moved snapshots/00000001/a.db snapshots/hosted/a/00000001/a.db etcd-backup/a.db hosted/a/etcd/db; do put "$state/$name" "$name"; done
ln -s etcd-backup $state/etcd-20270202T000000Z
[ "$(copies check | grep -c '^copy ')" = 5 ] || die "$(copies check)"
program tar 'exit 2'
! copies pack 2>said && [ "$(copies check | grep -c '^copy ')" = 5 ] || die "a failure of tar loses data"
rm bin/tar
copies pack >said && read -r _ size name <said && prints "archive $size $name" copies check || die "$(cat said)"
[ "$(tar -tzf "$state/removed/$name" | grep -v '/$' | sort | xargs)" = "$moved" ] || die "$(tar -tzf "$state/removed/$name")"
case $name in m2-*Z-"$(sha256sum <"$state/removed/$name" | cut -c -16)".tar.gz) ;; *) die "its name is $name" ;; esac
[ "$(stat -c %a "$state/removed/$name")" = 600 ] || die "others can read it"
copies delete "$name" && prints 'etcd-backup/a.db hosted/a/etcd/db snapshots/00000001/a.db snapshots/hosted/a/00000001/a.db' sh -c "cd $state && find * -type f | sort | xargs"
snapshots=yes
scheduled() { { grep -E '^(put|have|first_line)\(\)' "$templates/run/facts.sh" && here "$templates/run/facts-own.sh"; } | etcd_dir=$work sh | sed -n 's/^own=scheduled //p' | xargs; }
mkdir -p $state/snapshots/2027 $state/snapshots/hosted/b/20270101T000000Z-upgrade
prints '. a' scheduled
copies pack >said && read -r _ size name <said && prints "$(printf 'snapshots/%s00000001/a.db\n' '' hosted/a/)" tar -xzOf "$state/removed/$name" || die "$(cat said)"
prints '' scheduled
program df 'echo a 1 1 3000 1 /'
copies room "$name" 1000000 && ! copies room "$name" 2000000 2>said || die "half of the unused space is not the limit"
