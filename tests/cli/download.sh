# hactl download with the real apt, from a small mirror on loopback, and what --from refuses before it connects.
# shellcheck disable=SC2015,SC2016,SC2086 # 'A && B || die' is meant; no word has a space
. "$(dirname "$0")/lib.sh"
. "$tests/cli/download-mirror"

downloads() { : >requests && : >pulled && hactl download "$@" >said 2>&1 || die "download $*: $(cat said)"; }
refuses() { # refuses WORDS ARGUMENT...
	want=$1 && shift
	! hactl "$@" >said 2>&1 && grep -q -- "$want" said || die "$*: not '$want': $(cat said)"
}
asked() { grep -- "$1" requests | cut -d ' ' -f 2 | xargs; }

if sampled 2; then
	hactl download --list -o json | jq -r '.files[] | "\(.kind) \(.address)"' >list
	for line in 'package .*/libnl_1_' 'package .*/kubelet_1.34.2' 'image docker.io/library/busybox:1$' 'image quay.io/a/b@sha256:0*1$' \
		"addon $url/addon.yaml" "file $url/etcd/v3.6.5/etcd-v3.6.5-linux-$arch.tar.gz"; do
		grep -q "^$line" list || die "--list lacks '$line': $(cat list)"
	done
	! grep unneeded list && [ ! -e pulled ] || die "--list has too much, or pulls"
fi

# ---- a plugin of several files
echo '{apiVersion: apps/v1, kind: Deployment, metadata: {name: operator}}' >www/operator.yaml
echo '{apiVersion: operator.tigera.io/v1, kind: Installation, metadata: {name: default}}' >resources.yaml
printf '%s\n' 'podSubnet: 10.244.0.0/16' 'networkPlugin:' '  name: calico' \
	"  manifests: [{manifest: '$url/operator.yaml', sha256: $(sha256sum <www/operator.yaml | cut -c -64)}, resources.yaml]" | cat hactl.yaml - >calico.yaml
if sampled 2; then
	downloads --list -c calico.yaml
	grep -q "$url/operator.yaml" said && grep -q 'list them in networkPlugin.images' said || die "$(cat said)"
fi

# ---- Flannel's controller for NetworkPolicies, which a mirror may lack
printf '%s\n' "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {net-conf.json: '{}'}}" --- \
	'{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: a}, spec: {template: {spec: {containers: [{name: kube-flannel}]}}}}' >flannel.yml
flannel() { printf '%s\n' 'podSubnet: 10.244.0.0/16' "networkPlugin: {name: flannel, manifest: flannel.yml$1}" | cat hactl.yaml - >flannel.yaml; }
flannel ''
export LACKED_IMAGE=kube-network-policies
downloads policies -c flannel.yaml
grep -q 'left out networkPlugin.policies' said && ! grep kube-network-policies policies/index.json || die "$(cat said)"
unset LACKED_IMAGE
if sampled 2; then
	flannel ', policies: true'
	export LACKED_IMAGE=kube-network-policies
	refuses 'networkPlugin.policies: cannot download' download policies -c flannel.yaml
	unset LACKED_IMAGE
	flannel ''
	downloads policies -c flannel.yaml
	grep -q kube-network-policies policies/index.json || die "the controller's image is missing"
	flannel ', policies: false'
	downloads --list -c flannel.yaml
	! grep kube-network-policies said || die "false downloads the image"
fi

# ---- the patch release of etcd that an upgrade to 1.34 needs, which a mirror may lack
export LACKED_IMAGE=etcd:3.5.32-0
downloads step
[ "$(grep '\.deb ' requests | cut -d ' ' -f 3 | sort -u | wc -l)" -le 2 ] || die "each package has its own connection: $(cat requests)"
grep -q 'a new cluster does not need it' said && ! grep etcd:3.5.32 step/index.json || die "$(cat said)"
unset LACKED_IMAGE
downloads step
jq -e '.files[] | select(.name == "registry.k8s.io/etcd:3.5.32-0") | .controlPlane' step/index.json >/dev/null || die "$(cat step/index.json)"

# ---- a server that misbehaves
printf '%s\n' "libnl_1_$arch.deb 429" "kmod_1_$arch.deb 302" "curl_1_$arch.deb cut" "procps_1_$arch.deb cut" "procps_1_$arch.deb no-ranges" >faults
downloads kit
[ "$(asked /libnl_),$(asked /kmod_),$(asked /curl_),$(asked /procps_)" = '0 0,0 0,0 100,0 100 0' ] || die "requests: $(cat requests)"
grep -q "docker://127.0.0.1:$port/quay/a/b@sha256:" pulled || die "the registry's mirror is not used: $(cat pulled)"
jq -r '.files[] | "\(.sha256)  kit/\(.path)"' kit/index.json | sha256sum -c --quiet
[ "$(jq -c '[.kubernetes, .system]' kit/index.json)" = '["v1.34.2","debian-13"]' ] || die "$(head kit/index.json)"
cp kit/index.json index
for fault in 'changed/has the checksum' 'longer/has more than' 'to-file/cannot download' '403/error: 403'; do
	sampled 4 || continue
	rm -f kit/packages/libnl_* && echo "libnl_1_$arch.deb ${fault%%/*}" >faults
	refuses "${fault#*/}" download kit
	! ls kit/packages/libnl_* 2>/dev/null || die "${fault%%/*}: a file is left"
done
refuses '1 of the .* files in kit cannot be used: packages/libnl_1_.* is missing' apply --from kit
part=kit/packages/libnl_1_$arch.deb.part
mkdir "$part"
! sampled 3 || refuses "cannot write .*$part: Is a directory" download kit
rmdir "$part"

# ---- it keeps what is right, and replaces the rest
echo >>kit/packages/kmod_1_$arch.deb
for image in kit/images/*-pause-*; do echo >>"$image"; done
downloads kit
[ "$(grep -c '\.deb ' requests) $(wc -l <pulled)" = '2 1' ] || die "again: $(cat requests pulled)"
if sampled 3; then
	rm kit/index.json && truncate -s 512 kit/images/*-pause-*
	downloads kit
	grep -q pause pulled || die "an image that is cut off counts, because no index has its checksum"
fi
printf '%s\n' 'apiVersion: kubeadm.k8s.io/v1beta4' 'kind: ClusterConfiguration' 'kubernetesVersion: v1.34.2' --- \
	'apiVersion: kubeadm.k8s.io/v1beta4' 'kind: InitConfiguration' 'localAPIEndpoint: {advertiseAddress: 127.0.0.1}' >kubeadm.yaml
echo 'kubeadm: {config: kubeadm.yaml}' >>hactl.yaml
if sampled 2; then
	touch kit/packages/mine
	downloads kit --kubernetes-version 1.34
	[ "$(cd kit/packages && echo kubelet_* mine*)" = "kubelet_1.34.3-1.1_$arch.deb mine" ] || die "$(ls kit/packages)"
fi

# ---- a server that needs a login, which is not for the host that it redirects to
login='me@a:s3cret"\#%41$(id):ü'\'
auth=$(printf %s "$login" | base64)
echo "Basic $auth" >authorization && printf '\357\273\277%s\r\n' "$login" >login && cp hactl.yaml open.yaml && rm -r cache
for fix in 'download.loginFile/s#^download: {#&loginFile: login, #' 'mirrors.kubernetes.loginFile/s#kubernetes: {#&loginFile: login, #' \
	'its loginFile/s#name: [aq][^,]*,#& loginFile: login,#' 'download.etcdLoginFile/s#etcd:#etcdLoginFile: login, &#'; do
	! sampled 4 || refuses "${fix%%/*}" download private
	sed -i "${fix#*/}" hactl.yaml
done
rm -rf private cache
if sampled 2; then
	printf '%s elsewhere\n' "libnl_1_$arch.deb" addon.yaml trixie/main/binary-$arch/Packages >faults
	downloads private --log-file log
	[ "$(grep -c ^/elsewhere requests)" = 3 ] || die "requests: $(cat requests)"
	[ "$(jq -r ".auths[\"127.0.0.1:$port\"].auth" given | sort -u)" = "$auth" ] || die "skopeo has got: $(cat given)"
	! grep -rlF -e s3cret -e "$auth" private cache said log pulled || die "the password is in these files"
fi
for case in 'is empty/' 'has no user/s3cret' 'has no password/me:' 'more than one line/me:s3cret\nb:c' 'not text/m\0e\0:\0' \
	'with a space/me:s3cret 2' "login.* \\(8192\\|8 k\\)/me:$(printf %09000d 0)"; do
	sampled 3 || continue
	printf '%b\n' "${case#*/}" >login
	refuses "${case%%/*}" download private
	! grep s3cret said || die "a password is shown"
done
rm authorization && mv open.yaml hactl.yaml

# ---- bad input
! sampled 3 || refuses 'the nearest is v1.34.3' download kit --kubernetes-version 1.34.9
refuses 'use --system with debian-12, ' download kit --system gentoo
refuses 'use --arch with amd64 or arm64' download kit --arch mips
! sampled 3 || IMAGE_ARCH=s390x refuses "it is not for $arch" download other
sed -i s/Suite/Spite/ www/debian/dists/trixie/InRelease
! sampled 3 || refuses 'cannot read the lists of packages' download other
sed -i s/Spite/Suite/ www/debian/dists/trixie/InRelease
flock kit sh -c '! "$HACTL" download kit 2>said' && grep -q "another 'hactl download'" said || die "two at once: $(cat said)"
mkdir -p other
refuses 'has no index.json' upgrade --from other
refuses 'cannot connect' apply --from kit
cp kit/index.json index
for change in 's#"packages/#"../#' 's#"packages/#"packages/../../#' 's#"packages/#"/etc/#' 's#busybox:1#busybox;id#' '$d'; do
	sed "$change" index >kit/index.json
	refuses 'index.json is damaged' apply --from kit
done
sed 's#download/v1#download/v2#' index >kit/index.json && refuses 'from a newer hactl' apply --from kit
cp index kit/index.json
mv kit/images outside && ln -s ../outside kit/images
refuses 'images/.* is missing, or not a plain file' apply --from kit
refuses 'images is a link or a file' download kit
