#!/bin/sh
# The scripts of --install, with package managers that are fakes, and with a system in a directory.
. "${0%/*}/lib.sh"

mkdir -p bin root/etc/apt/sources.list.d root/etc/zypp/repos.d root/var/lib/hactl root/proc
for tool in awk base64 cat chmod cp cut grep head ls mkdir mktemp mv rm sed seq sort stat sync tail wc xargs; do ln -s "$(command -v $tool)" bin; done
fake() { printf '#!/bin/sh\necho "%s $*" >>"%s/calls"\n%s\n' "$1" "$work" "${2:-}" >"bin/$1" && chmod +x "bin/$1"; }
printf '%s\n' ID=debian VERSION_ID=12 VERSION_CODENAME=bookworm >root/etc/os-release
# run SCRIPT VARIABLE=VALUE...
run() {
	(cd "$tests/../templates/machine" && cat machine-lib.sh pm.sh pm-apt.sh pm-dnf.sh pm-zypper.sh "machine-$1.sh") |
		sed "/^PATH=/d; s#\([ \"'=<]\)/\(etc\|var\|proc\)/#\1$work/root/\2/#g; s# /usr/bin/tar# $work/bin/tar#g; s#/usr/lib/apt/##" >script
	shift
	: >calls
	env -i PATH="$work/bin" how=apply proxy= kit= names= extras= version= holds= kubernetes_url= containerd_url= "$@" /bin/sh script >said 2>&1
}
called() { grep -q -- "$1" calls || die "no call of '$1': $(cat calls said)"; }

# ---- apt
fake apt-get 'case $1 in
update) [ ! -s locked ] || { sed -i 1d locked; echo "E: Could not get lock /var/lib/apt/lists/lock" >&2; exit 100; } ;;
install) [ ! -e fails ] ;;
esac'
fake apt-mark '[ "$1" != showhold ] || echo kubeadm'
fake apt-cache 'echo "cri-tools | 1.35.0+ds1-1 | http://debian"; echo "cri-tools | 1.34.0-1.1 | http://m/core:/stable:/v1.34/deb"'
for p in dpkg sleep systemctl; do fake $p; done
new_node() {
	run install names='kubeadm kubelet cri-tools' version=1.34.3 holds=yes extras='containerd.io keepalived' \
		kubernetes_url=http://m/core:/stable:/v1.34 kubernetes_key=KEY containerd_url=http://m/linux containerd_key=KEY
}
seq 2 >locked
touch fails
! new_node || die "a failure of apt is ignored"
[ "$(grep -c '^apt-get update' calls)" = 3 ] || die "a machine that has just booted locks its lists: $(cat calls)"
grep -q 'Could not get lock' said || die "it waits in silence"
called 'install .*Lock::Timeout=600 .* containerd.io keepalived kubeadm=1.34.3-\* kubelet=1.34.3-\* cri-tools=1.34.0-1.1$'
grep -qx 'URIs: http://m/linux/debian' root/etc/apt/sources.list.d/hactl-containerd.sources || die "containerd's source"
[ -s root/var/lib/hactl/installing ] && [ -s root/var/lib/hactl/preparing ] || die "the next run does not know that this one failed"
rm fails
new_node || die "$(cat said)"
called '^dpkg .*--configure -a'
called '^apt-mark hold kubeadm kubelet cri-tools containerd.io$'
[ -z "$(ls root/var/lib/hactl)" ] || die "left: $(ls root/var/lib/hactl)"

# apt refuses all work if two entries for one source have different keys.
ours=root/etc/apt/sources.list.d/hactl-containerd.sources
cp bin/apt-get usual
fake apt-get "[ \$1 != indextargets ] || { [ ! -e $ours ] && cat sources; } || { echo 'E: Conflicting values' >&2; exit 100; }"
echo 'http://m/linux/debian/ bookworm' >sources
new_node || die "$(cat said)"
[ ! -e $ours ] || die "the node has Docker's source, and gets another"
echo 'http://M/linux/debian/ bookworm' >sources
! new_node && grep -q 'has removed it: E: Conflicting' said || die "$(cat said)"
[ ! -e $ours ] || die "apt stays broken"
mv usual bin/apt-get

# An upgrade follows the user's own source, and holds what was held.
echo 'deb [signed-by=/k.gpg] https://m/core:/stable:/v1.33/deb/ /' >root/etc/apt/sources.list.d/mine.list
run install names='kubeadm kubelet' version=1.35.1 || die "$(cat said)"
grep -q /v1.35/deb/ root/etc/apt/sources.list.d/mine.list && grep -q /v1.34/ root/etc/apt/sources.list.d/hactl-kubernetes.sources || die "sources"
called '^apt-mark hold kubeadm$'

# An earlier hactl lost power during an upgrade.
printf '%s\n' '1.33.4 kubelet kubectl' kubelet >root/var/lib/hactl/installing
run install || die "$(cat said)"
called 'install .* kubelet=1.33.4-\* kubectl=1.33.4-\*$'
called '^apt-mark hold kubelet$'

# The key of the user's source has expired. 1.39 has another one, and 1.38 the extended one.
fake gpg 'case $* in *--import) cat >>"$2/ring" ;; *--export*) cat "$2/ring" ;; *) for file; do :; done; cat "$file" ;; esac'
fake date 'echo 100'
fake apt-helper 'shift 8; case $1 in *v1.39*) set -- "$2" 200 B ;; *v1.38*) set -- "$2" 200 A ;; *) set -- "$2" 50 A ;; esac
printf "pub::::::%s\nfpr:%s\n" $2 $3 >"$1"'
printf '%s\n' pub::::::40 fpr:A >key.asc
sed -i "s#/k.gpg#$work/key.asc#" root/etc/apt/sources.list.d/mine.list
run install names=kubeadm version=1.35.1 last_minor=41 || die "$(cat said)"
prints 'pub::::::200 fpr:A pub::::::50 fpr:A pub::::::40 fpr:A' xargs -a key.asc
# hactl's own source gets its key from an upgrade, or alone.
run install names=kubeadm version=1.35.1 kubernetes_url=http://m/core:/stable:/v1.35 kubernetes_key=LATER
prints LATER cat root/etc/apt/keyrings/hactl-kubernetes.asc
run key key=LATEST
fake modprobe '[ "$2" != vxlan ]'
run survey
grep -qx "key=$(echo LATEST | base64)" said && grep -qx lacks_tar=yes said || die "$(cat said)"
[ -d /sys/module/vxlan ] || grep -qx lacks_vxlan=yes said || die "$(cat said)"

# Without tar, dpkg installs nothing.
mkdir -p tree/bin && seq 300 >tree/bin/a && seq 500 >tree/bin/tar && tar -cf tar.tar --sort=name -C tree .
ln -s "$(command -v perl)" "$(command -v install)" bin
fake dpkg-deb 'cat tar.tar'
fake apt-cache 'echo "tar | 1.34 | http://debian Packages"'
run install extras='curl tar' && cmp tree/bin/tar bin/tar || die "$(cat said)"
called 'install .*--reinstall .*tar=1.34$'
rm bin/tar bin/gpg

# ---- dnf and zypper
rm bin/apt-* root/etc/apt/sources.list.d/*
fake dnf
fake rpm
run install names=kubeadm version=1.34 holds=yes kubernetes_url=http://m/core:/stable:/v1.34 kubernetes_key=KEY || die "$(cat said)"
called '^dnf install -y --setopt=disable_excludes=all,\* kubeadm-1.34.\*$'
grep -q '^exclude=kubeadm kubelet kubectl cri-tools' root/etc/yum.repos.d/hactl-kubernetes.repo || die "dnf would update them"
fake dnf '[ ! -s locked ] || { sed -i 1d locked; echo "Failed to obtain rpm transaction lock"; exit 1; }'
seq 2 >locked
run install extras=tar && grep -q 'transaction lock' said && [ "$(grep -c '^dnf install' calls)" = 3 ] || die "$(cat said calls)"
mkdir kit tree/repodata && echo list >tree/repodata/repomd.xml && tar -cf kit/Packages -C tree repodata
ln -s /usr/bin/python3 bin/python3
run needs kit=kit list= files=tar.rpm && [ -s kit/repodata/repomd.xml ] || die "a kit without tar: $(cat said)"
run source how=gone name=kernel-modules-extra-6.12
prints "run 'dnf install --best kernel kernel-modules-extra'" cat said
for answer in 'echo kernel-modules-extra-0:6.12' 'exit 1'; do
	fake dnf "$answer"
	run source how=gone name=kernel-modules-extra-6.12 && [ ! -s said ] || die "$answer: $(cat said)"
done
for pair in 401/41 403/43 404/44 500/1; do
	fake curl "echo 'curl: (22) The requested URL returned error: ${pair%/*}' >&2; exit 22"
	fails "${pair#*/}" '' run source how=key name=kubernetes url=http://m:404
done
rm bin/dnf
fake zypper
echo 'baseurl=https://m/core:/stable:/v1.33/rpm/' >root/etc/zypp/repos.d/kubernetes.repo
run install names=kubeadm version=1.34.3 || die "$(cat said)"
prints 'zypper --non-interactive refresh
zypper --non-interactive install --oldpackage kubeadm=1.34.3' grep ^zypper calls

# ---- swap
fake swapoff
printf '%s\n' 'UUID=1 /swap-files ext4 defaults 0 1' '/dev/sda2	none	swap	sw 0 0' '# /old none swap' >root/etc/fstab
printf '%s\n' Filename /dev/sda2 >root/proc/swaps
cp root/etc/fstab fstab
run swap how=check && [ "$(wc -l <said)" = 2 ] && [ ! -s calls ] && cmp fstab root/etc/fstab || die "a check: $(cat said calls)"
run swap || die "$(cat said)"
called '^swapoff -a$'
called 'mask swap.target'
called 'disable dphys-swapfile.service'
before_kubelet() { : >calls && sed -n 's/^ExecStartPre=-//p' root/etc/systemd/system/kubelet.service.d/hactl-swap.conf | PATH=$work/bin /bin/sh; }
before_kubelet
called '^swapoff -a$'
mkdir root/var/lib/kubelet && echo 'failSwapOn: false' >root/var/lib/kubelet/config.yaml
before_kubelet && [ ! -s calls ] || die "a kubelet that allows swap loses it"
sed '2s/^/# off for Kubernetes: /' fstab | cmp - root/etc/fstab && cmp fstab root/etc/fstab.before-hactl || die "$(cat root/etc/fstab)"

# ---- mirrors of registries
top=root/etc/containerd/certs.d
mkdir -p $top/quay.io $top/mine.example && echo mine | tee $top/quay.io/hosts.toml >$top/mine.example/hosts.toml
mirrors="quay.io https://m/v2/quay $(echo CA | base64)
docker.io http://m:5000 "
run registries mirrors="$mirrors" || die "$(cat said)"
grep -qx 'override_path = true' $top/quay.io/hosts.toml && ! grep -q 'override\|^ca' $top/docker.io/hosts.toml || die "$(cat $top/*/hosts.toml)"
prints mine cat $top/quay.io/hosts.toml.before-hactl
prints CA cat $top/quay.io/hactl-ca.pem
run registries mirrors="$mirrors" how=check && [ ! -s said ] || die "a second time: $(cat said)"
run registries mirrors=
prints $top/mine.example/hosts.toml ls $top/*/hosts.toml
