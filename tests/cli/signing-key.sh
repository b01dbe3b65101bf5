# Which release and which signing key hactl takes from a mirror on loopback, with the real apt.
# shellcheck disable=SC2015,SC2086 # 'A && B || die' is meant; no word has a space
. "$(dirname "$0")/lib.sh"

url=http://127.0.0.1:$port/404 top=www/404/core:/stable: arch=$(program_arch) # a path is not a status
export GNUPGHOME="$work/gnupg" XDG_CACHE_HOME="$work/cache" no_proxy=127.0.0.1
export https_proxy=http://127.0.0.1:$port # so that no mistake reaches a public source
debian=www/404/debian/dists/trixie
mkdir -m 700 gnupg && mkdir -p $debian/main/binary-$arch tree/DEBIAN tree/usr/bin
gpg -q --batch --passphrase '' --faked-system-time 20200101T120000 --quick-gen-key mirror ed25519 sign 1d 2>/dev/null
gpg --export --armor >expired.asc
gpg -q --batch --quick-set-expire "$(gpg -qk --with-colons | awk -F: '$1 == "fpr" { print $10 }')" 1y
gpg --export --armor --export-options export-minimal >extended.asc
gpg -q --batch --passphrase '' --quick-gen-key other ed25519 sign 1m
gpg --export --armor other >other.asc

entries() { # entries VERSION NAME...: all have the same file
	version=$1 sum=$(sha256sum <all.deb | cut -c -64) size=$(wc -c <all.deb) && shift
	printf "Package: %s\nVersion: $version\nArchitecture: $arch\nFilename: ./all.deb\nSize: $size\nSHA256: $sum\n\n" "$@"
}
sign() { apt-ftparchive -o APT::FTPArchive::Release::Suite="${2:-}" release "$1" | gpg -qu mirror --clearsign >signed && mv signed "$1/InRelease"; }
printf '%s\n' 'Package: all' 'Version: 1' 'Architecture: all' 'Maintainer: none' 'Description: none' >tree/DEBIAN/control
printf '%s\n' '#!/bin/sh' 'echo registry.k8s.io/etcd:3.6.5-0' | install /dev/stdin tree/usr/bin/kubeadm
dpkg-deb -Zgzip --build tree all.deb >/dev/null
for minor in 34 36 37 38; do
	dir=$top/v1.$minor/deb && mkdir -p $dir && cp all.deb $dir && cp expired.asc $dir/Release.key
	entries 1.$minor.2-1.1 kubeadm kubelet kubectl cri-tools >$dir/Packages && sign $dir
done
entries 9.0.0 containerd keepalived curl openssl nftables iputils-arping iputils-ping iproute2 iptables conntrack procps kmod ca-certificates \
	chrony >$debian/main/binary-$arch/Packages && sign $debian trixie
gpgconf --kill gpg-agent
/usr/bin/python3 "$tests/cli/download-server.py" $port &
servers="$servers $!"
await 'the mirror' test -e listens

lists() { # lists KEY [LINE]
	cat >hactl.yaml <<-END
		apiVersion: hactl/v1
		kind: Cluster
		endpoint: 127.0.0.9:6443
		controlPlane: [{name: m1, address: 127.0.0.1}]
		mirrors: {kubernetes: {url: '$url'${1:+, key: $1.asc}}}
		download: {system: debian-13, url: '$url/debian', key: extended.asc, etcd: '$url/etcd'}
		${2:-}
	END
	: >requests
	hactl download --list >said 2>&1
}
is_chosen() { sampled 4 && chosen=yes || { chosen='' && rm -f faults && false; }; }
takes() { is_chosen || return 0; want=$1 && shift && lists "$@" && grep -q "/$want/deb/.*all.deb" said || die "$*: not $want: $(cat said)"; }
refuses() { is_chosen || return 0; want=$1 && shift && ! lists "$@" && grep -q "$want" said || die "$*: not '$want': $(cat said)"; }

export TMPDIR="$work/tmp" APT_CONFIG="$work/apt.conf"
mkdir tmp none
echo "Dir::Etc::parts \"$work/none\";" >apt.conf # this machine's hooks are slow
echo "APT::Update::Pre-Invoke { \"cp $TMPDIR/*/key.asc $work/given.asc\"; };" >>apt.conf
apt_got() {
	[ "$chosen" ] || return 0
	gpg --dearmor <given.asc >given && rm given.asc
	for name; do gpg --dearmor <$name.asc; done | cmp -s - given || die "apt's keys are not: $*"
}

# ---- the key
refuses 'expired on 2020-01-02: v1.33 to v1.41 at .* do not extend it; download .*/Release.key' expired
cp other.asc $top/v1.38/deb/Release.key
refuses 'v1.38 does not match' expired 'kubernetesVersion: v1.34.2'
cp extended.asc $top/v1.38/deb/Release.key
takes v1.34 expired 'kubernetesVersion: v1.34'
# Debian 13's sqv needs the key as it was when the list was signed, and gpgv needs the extended one first.
apt_got extended expired
takes v1.34 extended 'kubernetesVersion: v1.34.2'
apt_got extended expired
{ gpg --dearmor <expired.asc && printf '\270\001\004'; } >$top/v1.34/deb/Release.key # with a subkey's packet
takes v1.34 extended 'kubernetesVersion: v1.34.2'
apt_got extended
cp other.asc $top/v1.34/deb/Release.key
takes v1.34 extended 'kubernetesVersion: v1.34.2'
apt_got extended
takes v1.34 expired 'kubernetesVersion: v1.34.2'
apt_got extended expired
refuses "v1.34 does not match the publisher's" '' 'kubernetesVersion: v1.34.2'

# ---- the release
takes v1.37 extended
echo 'v1.37/deb/InRelease 403' >faults
takes v1.36 extended
printf 'v1.37/deb/Release.key %s\n' 403 403 >faults
refuses 'v1.36 does not match' ''
printf 'v1.37/deb/Release.key %s\n' 401 401 >faults
refuses 'v1.37/deb/Release.key: 401' ''
for version in 1.34 ${FULL:+stable-1.34}; do takes v1.34 extended "kubernetesVersion: $version"; done
cat >calico.yaml <<END
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: calico-node}
spec: {template: {spec: {containers: [{name: calico-node, image: calico}]}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: calico-config}, data: {cni_network_config: '{"type": "calico-ipam"}'}}
END
calico='podSubnet: 10.244.0.0/16
networkPlugin: {name: calico, manifest: calico.yaml}'
takes v1.36 extended "$calico"
rm -r $top/v1.34 $top/v1.36
takes v1.37 extended "$calico"
[ ! "$chosen" ] || grep -q 'calico is tested up to Kubernetes v1.36' said || die "no warning: $(cat said)"
