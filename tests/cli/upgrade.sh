# hactl upgrade: what it refuses before it connects, and its scripts on the nodes.
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

cat >hactl.yaml <<'END'
apiVersion: hactl/v1
kind: Cluster
name: t
endpoint: 127.0.0.1:6443
vip: {provider: none}
controlPlane:
  - {name: m1, address: 127.0.0.1}
END
# refused WORDS ARGUMENT...
refused() {
	want=$1
	shift
	! hactl upgrade "$@" >out 2>&1 || die "upgrade $*: not refused"
	grep -q "$want" out || die "upgrade $*: $(cat out)"
}
refused 'name a version, or set kubernetesVersion in hactl.yaml'
refused "'1.34' does not name a patch release; use a version such as v1.34.0, or --install" 1.34
refused 'cannot check what Kubernetes v1.99.0 removes.*--allow-unknown' v1.99.0
refused 'binaries/kubeadm: No such file' --binaries binaries --plan --allow-unknown v1.99.0
refused "'new' is not a Kubernetes version" new
hactl upgrade new 2>out || [ $? = 2 ] || die "a wrong version on the command line: exit $?"
refused "binaries/kubeadm: No such file" --binaries binaries v1.34.3
refused "'0' is not valid; use 'first' or a number" --pause-after 0 v1.34.3
refused 'upgrades to 1.19 and newer; use kubeadm itself for v1.18.3' v1.18.3
refused 'either --install or --binaries' --install --binaries . v1.34.3
refused 'without a suffix; use v1.34.3$' --install 1.34.3-1.1
{ cat hactl.yaml && echo 'kubernetesVersion: v1.99'; } >minor.yaml
refused 'cannot check what Kubernetes v1.99 removes' -c minor.yaml --install
refused 'name a version' -c minor.yaml
mkdir 'i[1]' && : >'i[1]/a.tar'
refused 'images: i.1./a.tar is empty' --images 'i[1]' v1.34.3
refused 'has no \*.tar files' --images . v1.34.3

# ---- scripts, with directories of this test
mkdir -p bin kubernetes/manifests state sources
for script in programs manifests-restore upgrade-check images-pull kubelet-server; do
	sed "s#/usr/bin#$work/bin#g;s#/var/lib/hactl#$work/state#g;s#/etc/kubernetes#$work/kubernetes#g;s#/var/lib/kubelet#$work#g;s#/etc/apt/sources.list.d#$work/sources#g" \
		"$templates"/*/"$script.sh" >$script
done
{ pods_library && cat upgrade-check; } >whole && mv whole upgrade-check
kubeadm_script >kubeadm-run
kubeadm_time
PATH=$work/bin:$PATH
export PATH

# program VERSION: a kubeadm of that version, which writes down how it was called
program() { printf '#!/bin/sh\ncase $1 in version) echo %s ;; *) cat prints 2>/dev/null; echo "$*" >>%s/called; exit "$(cat %s/fails)" ;; esac\n' "$1" "$work" "$work"; }
program v1.33.4 >bin/kubeadm
cp bin/kubeadm bin/kubelet && cp bin/kubeadm bin/kubectl # or the script finds those of this machine
chmod +x bin/kube*
programs() { how=$1 names=$2 version=v1.34.3 file=$work/copy sh programs; }

[ "$(programs missing 'kubeadm kubelet')" = "$(printf 'kubeadm\nkubelet')" ] || die "$(programs missing 'kubeadm kubelet')"
program v1.34.2 >copy
! programs prepare kubeadm 2>errors || die "another version was accepted"
grep -q 'the new kubeadm is v1.34.2, not v1.34.3' errors || die "$(cat errors)"
echo '<Error/>' >copy
! programs prepare kubectl 2>errors && grep -q 'the new kubectl is not a program' errors || die "$(cat errors)"
program v1.34.3 >copy
programs prepare kubeadm
prints '' programs missing kubeadm && [ ! -e copy ] && [ "$(kubeadm version)" = v1.33.4 ] || die "$(ls -A . bin)"
programs install 'kubeadm kubelet'
programs install 'kubeadm kubelet'
[ "$(kubeadm version)" = v1.34.3 ] && [ "$(bin/kubeadm.old version)" = v1.33.4 ] || die "$(ls -A bin)"

# ---- kubeadm leaves a mark until it has succeeded
upgrade() { verb=upgrade part=$1 config=none pki=$work/kubernetes/pki limit=20 version=v1.34.3 ignored=Swap patches=$work/patches sh kubeadm-run >out 2>&1; }
printf '#!/bin/sh\n' >bin/systemctl
chmod +x bin/systemctl
echo 3 >fails
! upgrade apply && [ ! -e state/upgrading ] || die "kubeadm failed in its checks, but the upgrade counts as begun"
echo '[upgrade/staticpods] Writing new Static Pod manifests' >prints
! upgrade apply || die "kubeadm's failure is not noticed"
# Its test pod gets six tries, and other failures one.
prints 2 grep -c . called
echo '[ERROR CreateJob]: did not complete in 15s' >prints
! upgrade apply || die "a test pod that never starts is not noticed"
prints 8 grep -c . called
rm prints called
status=0
upgrade apply || status=$?
[ $status = 3 ] && [ "$(cat state/upgrading)" = 'apply v1.34.3' ] || die "exit $status: $(cat out)"
echo 0 >fails
upgrade node || die "$(cat out)"
[ ! -e state/upgrading ] && [ ! -e kubernetes/pki/.hactl-begun ] || die "a mark is left"
[ "$(cat called)" = "$(printf '%s --ignore-preflight-errors=Swap --etcd-upgrade=false\n' 'upgrade apply v1.34.3 --yes' 'upgrade node')" ] || die "$(cat called)"
mkdir patches
upgrade apply && upgrade node || die "$(cat out)"
[ "$(grep -c -- " --patches=$work/patches " called)" = 2 ] || die "$(cat called)"

# ---- the kubelet can use another API server than the one beside it
cat >kubernetes/kubelet.conf <<'END'
clusters:
- cluster:
    server: https://10.0.0.1:6443
END
cp kubernetes/kubelet.conf before
uses() { { pods_library && cat kubelet-server; } | server=$1 sh || die "kubelet-server '$1'"; }
uses https://10.0.0.9:6443
uses https://10.0.0.9:6443
grep -qx '    server: https://10.0.0.9:6443' kubernetes/kubelet.conf || die "$(cat kubernetes/kubelet.conf)"
uses ''
cmp before kubernetes/kubelet.conf && [ ! -e state/kubelet-server ] || die "$(cat kubernetes/kubelet.conf)"

# ---- the files in which hactl looks for edits; only a kubeadm of the same minor release can compare all
program v1.35.0 >bin/kubeadm
cat >bin/kubeadm.old <<'END'
#!/bin/sh
[ "$1" != version ] || { echo v1.34.1; exit; }
printf '%s\n' '--- /etc/kubernetes/manifests/kube-apiserver.yaml' '-    - --v=4' '-    - --profiling=false' '-        cpu: 100m' '-  hostname: x'
END
chmod +x bin/kubeadm.old
printf '[{"op": "add", "path": "/spec/containers/0/command/-", "value": "--v=4"}]' >patches/kube-apiserver+json.json
printf 'maxPods: 1' >config.yaml
version=v1.34.3 patches=$work/patches pki= sh upgrade-check >out
for line in 'kubelet maxPods: 1' 'patch kube-apiserver+json.json' 'patched .*--v=4"}]' 'diff -  hostname: x'; do
	grep -qx "$line" out || die "no '$line' in: $(cat out)"
done
! grep -x newer out || die "the earlier kubeadm was not asked"

# ---- APIs that go
printf '%s\n' '    - --advertise-address=fd00::1' '    - --secure-port=6443' >kubernetes/manifests/kube-apiserver.yaml
cat >bin/curl <<'END'
#!/bin/sh
case $* in *'https://[fd00::1]:6443/metrics') ;; *) exit 1 ;; esac
echo 'apiserver_requested_deprecated_apis{group="policy",removed_release="1.25",resource="podsecuritypolicies",subresource="",version="v1beta1"} 1'
END
chmod +x bin/curl
[ "$(version= patches= pki= sh upgrade-check | grep ^api | cut -d ' ' -f 1,2,4)" = 'api 1.25 podsecuritypolicies.v1beta1.policy' ] || die "$(version= patches= pki= sh upgrade-check)"
rm bin/curl kubernetes/manifests/kube-apiserver.yaml

# ---- etcd's manifest is not in kubeadm's comparison
cat >kubernetes/manifests/etcd.yaml <<'END'
    - --name=m1
    - --initial-cluster=m1=https://10.0.0.1:2380
    - --peer-client-cert-auth=true
    - --listen-metrics-urls=http://127.0.0.1:2381
    - --feature-gates=InitialCorruptCheck=true
    - --quota-backend-bytes=8589934592
END
[ "$(version=v1.34.3 patches= pki= sh upgrade-check | grep -c '^etcd ')" = 6 ] ||
	die "$(version=v1.34.3 patches= pki= sh upgrade-check)"
# its data is elsewhere, after a restore by hand
mkdir etcd
moved() { version= patches= pki= etcd=$work/etcd sh upgrade-check | grep -qx "moved $work/etcd"; }
echo "      path: $work/etcd-restored" >>kubernetes/manifests/etcd.yaml
moved || die "kubeadm would start etcd with old data"
sed -i s/-restored// kubernetes/manifests/etcd.yaml
! moved || die "etcd's data is where kubeadm expects it"
printf '#!/bin/sh\n[ "$1" = -kP ] && echo "/dev/sda1 9999 999 2048 99%% /"\n' >bin/df # that of uutils has no -m
chmod +x bin/df
version= patches= pki= etcd= extra=0 sh upgrade-check | grep -q '^room 0 2 ' || die "a finished node needs room, or has not 2 MB"
# a newer kubeadm can compare options
sed 's/v1.34.1/v1.35.0/' bin/kubeadm.old >bin/kubeadm
rm bin/kubeadm.old
[ "$(version=v1.34.3 patches= pki= sh upgrade-check | grep -c '^newer$\|^diff -')" = 6 ] ||
	die "$(version=v1.34.3 patches= pki= sh upgrade-check)"
echo 1 >fails
program v1.35.0 >bin/kubeadm
version=v1.34.3 patches= pki= sh upgrade-check | grep -qx unknown || die "a failed comparison looks like no edits"

# ---- images are pulled before clients would notice
printf '#!/bin/sh\nprintf "%%s\\n" r.io/kube-apiserver:v1.34.3 r.io/kube-proxy:v1.34.3 r.io/coredns:v1\n' >bin/kubeadm
cat >bin/crictl <<'END'
#!/bin/sh
shift 2
case $1 in
ps) echo 1 ;;
inspecti) grep -qx "$2" images ;;
pull) [ "$2" != r.io/kube-proxy:v1.34.3 ] || { echo "r.io refuses $2" >&2; exit 1; }; echo "$2" >>images ;;
esac
END
chmod +x bin/crictl
: >images
pull() { how=$1 names='kube-.*|etcd' version=v1.34.3 repository=r.io socket=unix:///run/c.sock sh images-pull; }
[ "$(pull list | wc -l)" = 2 ] || die "$(pull list)"
! pull pull 2>errors && [ "$(cat errors images)" = "$(printf '%s\n' 'r.io refuses r.io/kube-proxy:v1.34.3' r.io/kube-apiserver:v1.34.3)" ] || die "$(cat errors images)"
[ "$(pull list)" = r.io/kube-proxy:v1.34.3 ] || die "$(pull list)"

# ---- also without crictl, which newer packages of kubeadm do not bring
printf '#!/bin/sh\nexit 1\n' >bin/crictl
cat >bin/ctr <<'END'
#!/bin/sh
case "$3 $4" in
'containers ls') echo 1 ;;
'images ls') grep -x "${6#name==}" images ;;
'images pull') [ ! -e closed ] && echo "$7" >>images ;;
esac
END
chmod +x bin/ctr
[ "$(pull list)" = r.io/kube-proxy:v1.34.3 ] || die "$(pull list)"
: >closed
[ "$(pull pull)" = r.io/kube-proxy:v1.34.3 ] || die "an image that could not be pulled is not named: $(pull pull)"
rm closed
prints '' pull pull
prints '' pull list

# ---- a manifest that was moved away comes back from the newest backup
for day in 1 2; do
	mkdir -p kubernetes/tmp/kubeadm-backup-manifests-2026-01-0$day
	echo $day >kubernetes/tmp/kubeadm-backup-manifests-2026-01-0$day/kube-apiserver.yaml
done
echo new >kubernetes/manifests/etcd.yaml
sh manifests-restore
[ "$(cat kubernetes/manifests/kube-apiserver.yaml kubernetes/manifests/etcd.yaml)" = "$(printf '2\nnew')" ] || die "$(ls -AR kubernetes)"
[ "$(ls -A kubernetes/manifests | wc -l)" = 2 ] || die "$(ls -A kubernetes/manifests)"

# ---- packages come from the repository of their minor release
machine() {
	echo "proxy='' extras='' holds='' kubernetes_url='' containerd_url=''"
	(cd "$templates/machine" && cat machine-lib.sh pm.sh pm-apt.sh pm-dnf.sh "machine-$1.sh") |
		sed "s#/var/lib/hactl#$work/state#g; s#/etc/apt/sources.list.d#$work/sources#g; s#/etc/dnf#$work#; s#/usr/lib/apt/#$work/bin/#"
}
machine install >upgrade-packages
printf '#!/bin/sh\nwhile [ $1 != download-file ]; do shift; done\nexec curl -o "$3" "$2"\n' >bin/apt-helper
# (a source of something else does not answer)
printf '#!/bin/sh\n[ $1 != showhold ] || { [ $2 != kubelet ] || echo $2; exit; }\n[ $1 != update ] || exit 100\necho "$*" >>%s/installed\n' "$work" | tee bin/apt-get >bin/apt-mark
chmod +x bin/apt-*
echo 'deb [signed-by=/k.gpg] https://example.org/core:/stable:/v1.33/deb/ /' >sources/kubernetes.list
names='kubelet kubectl' version=1.34.3 sh upgrade-packages 2>errors || die "$(cat errors)"
grep -q '/stable:/v1.34/deb/ /$' sources/kubernetes.list || die "$(cat sources/*)"
grep -q 'install .*Lock::Timeout=.* kubelet=1.34.3-\* kubectl=1.34.3-\*' installed && grep -qx 'hold kubelet' installed || die "$(cat installed)"

# ---- they stay on hold if apt fails, and after a power cut
printf '#!/bin/sh\n[ $1 != install ] || { cp state/installing begun; exit 100; }\n' >bin/apt-get
rm installed
! names=kubelet version=1.34.3 sh upgrade-packages 2>errors && [ "$(cat installed)" = 'hold kubelet' ] || die "$(cat errors installed)"
cp bin/apt-mark bin/apt-get && cp bin/apt-mark bin/dpkg
mv begun state/installing && rm installed
names='' sh upgrade-packages && [ ! -e state/installing ] || die "the installation is not completed"
paste -s installed | grep -q 'configure -a.install .* kubelet=1.34.3-\*.hold kubelet$' || die "$(cat installed)"

# ---- an expired signing key is fetched again
printf '#!/bin/sh\n[ "$1" != update ] || cp %s/k.gpg updated\n' "$work" >bin/apt-get
cat >bin/curl <<'END'
#!/bin/sh
for url; do [ "$before" != -o ] || out=$url; before=$url; done
case $url in https://example.org/core:/stable:/v1.34/deb/Release.key | https://example.org/core:/stable:/v1.34/rpm/repodata/repomd.xml.key) ;; *) exit 22 ;; esac
cp published "$out"
END
chmod +x bin/curl
echo "deb [signed-by=$work/k.gpg] https://example.org/core:/stable:/v1.33/deb/ /" >sources/kubernetes.list
export GNUPGHOME="$work/gnupg"
mkdir -m 700 gnupg
for name in kubernetes stranger; do gpg --faked-system-time 20240101T000000 --batch --quiet --passphrase '' --quick-gen-key $name ed25519 sign 1d 2>>said || die "$(cat said)"; done
gpg --export kubernetes >k.gpg
gpg --export --armor kubernetes >old.asc
gpg --batch --quiet --quick-set-expire "$(gpg --batch --with-colons -k kubernetes 2>>said | sed -n 's/^fpr:*\([^:]*\).*/\1/p')" 5y 2>>said || die "$(cat said)"
gpg --export kubernetes >renewed
cp k.gpg old.gpg
# A second key in the same file would sign packages, too.
gpg --export --armor >published
! names=kubelet version=1.34.3 sh upgrade-packages >out 2>errors && grep -q 'is not the key that signed' errors && cmp k.gpg old.gpg || die "$(cat errors)"
cp old.asc published
names=kubelet version=1.34.3 sh upgrade-packages >out 2>errors && grep -q 'has expired, also at' errors && ! grep '^hactl: ' out || die "$(cat out errors)"
gpg --export --armor kubernetes >published
names=kubelet version=1.34.3 sh upgrade-packages >out 2>errors || die "$(cat errors)"
grep -q '^hactl: .*key .*had expired' out || die "$(cat out errors)"
# apt has got the packets of both forms, and no others.
packets() { cat "$@" | gpg --list-packets | grep -v '^#' | sort -u; }
prints "$(packets renewed old.gpg)" packets updated
[ "$(packets updated)" != "$(packets old.gpg)" ] || die "apt has got the expired key"
names=kubelet version=1.34.3 sh upgrade-packages >out 2>errors && ! grep '^hactl: ' out || die "a valid key is fetched: $(cat out errors)"

# ---- as well with rpm, which would keep the old one
mkdir rpm
printf '#!/bin/sh\necho "$*" >>%s/installed\n' "$work" >bin/dnf
cat >bin/rpm <<'END'
#!/bin/sh
case "$1 $2" in
'-q gpg-pubkey') printf '%s\n' 'gpg-pubkey-1 Rocky public key' 'gpg-pubkey-9a296436 isv:kubernetes OBS Project public key' ;;
'-q gpg-pubkey-9a296436') cat old.asc ;;
'-q kubelet') printf 'kubelet-1.%s-1.x86_64\n' 34.3 9.1 ;;
--import*) cp "$2" imported ;;
-e*) shift && echo "$*" >erased ;;
esac
END
chmod +x bin/dnf bin/rpm
printf 'baseurl=https://example.org/core:/stable:/v1.33/rpm/\ngpgkey=https://example.org/core:/stable:/v1.33/rpm/repodata/repomd.xml.key\n' >rpm/kubernetes.repo
sed "s#/etc/yum.repos.d#$work/rpm#g; s#has apt-get#false#" upgrade-packages >upgrade-rpms
names=kubelet version=1.34.3 sh upgrade-rpms >out 2>errors || die "$(cat errors)"
cmp imported published && grep -qx gpg-pubkey-9a296436 erased && grep -q '^install .* kubelet-1.34.3$' installed || die "$(cat out errors installed)"
# after a power cut, rpm lists both versions
echo '1.34.3 kubelet kubectl' >state/installing && rm installed
names='' sh upgrade-rpms && [ ! -e state/installing ] || die "the installation is not completed"
grep -qx -e '--nodeps kubelet-1.9.1-1.x86_64' erased && grep -q ' kubelet-1.34.3 kubectl-1.34.3$' installed || die "$(cat erased installed)"
gpgconf --kill gpg-agent
unset GNUPGHOME

# ---- the patch releases of the user's own source
machine source >ask-source
patches() { how=own url=https://example.org/core:/stable:/v$1 sh ask-source | sed -n 's/^kubeadm //p' | xargs; }
mkdir -p repodata
printf 'Package: kubeadm\nVersion: 1.34.%s-1.1\n\n' 9 10 2 >Packages
printf 'Package: kubelet\nVersion: 1.34.11-1.1\n' >>Packages
cat >bin/curl <<'END'
#!/bin/sh
for url; do [ "$before" != -o ] || out=$url; before=$url; done
case $url in *:/v1.34/*) cat "$(echo "$url" | sed 's#.*/v1.34/[a-z]*/##')" >"$out" ;; *) exit 22 ;; esac
END
chmod +x bin/curl
prints '1.34.9-1.1 1.34.10-1.1 1.34.2-1.1' patches 1.34
sed -i 's#has apt-get#false#' ask-source
echo 'proxy = http://u:secret@proxy:3128' >dnf.conf
sed -i '1a cat >config; echo "$*" >arguments' bin/curl
echo '<data type="primary"><location href="repodata/7-primary.xml.gz"/>' >repodata/repomd.xml
for v in 2 12 9; do
	printf '<package type="rpm">\n  <name>kubeadm</name>\n  <arch>x86_64</arch>\n  <version epoch="0" ver="1.34.%s" rel="150500.1.1"/>\n' $v
done | gzip >repodata/7-primary.xml.gz
prints '1.34.2 1.34.12 1.34.9' patches 1.34
[ "$(cat config)" = 'proxy = "http://u:secret@proxy:3128"' ] && ! grep secret arguments || die "dnf's proxy: $(cat config arguments)"
prints '' patches 1.35
