# shellcheck shell=sh disable=SC2015 # 'A && B || C' is meant
# A control plane gets its release in one stop, or goes back: templates/upgrade/upgrade-plane.sh, on plain files.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

top=$(pwd -P)/node
export top pki="$top/pki" etcd_pki="$top/pki/etcd" kubelet_file="$top/kubelet.yaml" PATH="$top/bin:$PATH"
PODS='etcd kube-apiserver kube-controller-manager kube-scheduler'
PAIRS='apiserver apiserver-kubelet-client apiserver-etcd-client front-proxy-client etcd/server etcd/peer etcd/healthcheck-client'
# A certificate is its subject and its age. $broken is a pod that does not work with its new image.
cat >stand-ins <<'END'
state=$top/state
tell() { echo "$*" >>"$top/events"; }
systemctl() { [ "$1" != stop ] || tell stop; }
sync() { :; }
sleep() { :; }
date() { echo >>"$top/clock" && wc -l <"$top/clock"; }
journalctl() { :; }
pod_end() { tell "$2"; }
pod_pids() { echo 1; }
start_etcd_alone() { false; }
restart_kubelet() { tell start && [ -z "${cut:-}" ] || kill -9 $$; }
find_kubelet() { own_pid=$$ && [ "${replaced:-}" ]; }
mount() { cmp "$2" "/proc/$$/exe" && tell hold; }
umount() { tell release; }
curl() {
	case $* in *:2381/*) pod=etcd ;; *:6443/*) pod=kube-apiserver ;; *:10257/*) pod=kube-controller-manager ;; *) pod=kube-scheduler ;; esac
	if [ $pod = "${broken:-}" ] && grep -qE ':(v2|3.6.8)' "$manifests/$pod.yaml"; then echo 500; else echo 200; fi
}
openssl() { [ -z "${no_openssl:-}" ] && sed 's/ .*//; q' "$5"; }
add_bridge() { [ -z "${bridge:-}" ] || echo bridge >>"$1"; }
write_manifests() {
	[ ! -e "$1" ] || cp "$1" "$top/rendered"
	mkdir -p "$2" && for file in "$manifests"/*.yaml; do sed "s/:v1/:v2/; s/:3.5.21/:${etcd:-3.6.8}/" "$file" >"$2/${file##*/}"; done
}
unshare() {
	[ -z "${external_ca:-}" ] || return 0
	find "$stage" -type f ! -name 'ca.*' -exec sed -i s/old/new/ {} +
	[ -z "${moves:-}" ] || sed -i s/^masters/admins/ "$stage$pki/apiserver-kubelet-client.crt"
}
END
{ cat "$tests/../templates/lib/files.sh" "$tests/../templates/lib/render.sh" && echo "manifests=$top/manifests" && cat stand-ins &&
	cat "$tests/../templates/lib/swap.sh" "$tests/../templates/lib/etcd-release.sh" "$tests/../templates/upgrade/upgrade-plane.sh"; } | sed "s#/etc/kubernetes#$top#g; s#/var/lib/hactl#$top#" >script

fresh() { # [CERTIFICATES]
	rm -rf "$top" && mkdir -p "$top/manifests" "$etcd_pki" "$top/bin" && : >"$kubelet_file"
	for name in $PODS; do echo "    image: r.io:5000/$name:v1" >"$top/manifests/$name.yaml"; done
	sed -i s/:v1/:3.5.21/ "$top/manifests/etcd.yaml"
	for name in ${1:-apiserver-kubelet-client}; do echo 'masters old' >"$pki/$name.crt" && echo old >"$pki/$name.key" && chmod 640 "$pki/$name.key"; done
	for name in admin controller-manager scheduler; do echo old >"$top/$name.conf"; done
	cp /bin/true "$top/bin/kubelet"
	cat >"$top/bin/kubeadm" <<'END'
#!/bin/sh
case $* in *'images list'*) echo registry.k8s.io/coredns:v2 ;; *--dry-run*) [ -z "${refusal:-}" ] || { printf '[upgrade] Checks\nerror: these:\n\t- %s\nPlease fix\n' "$refusal" && exit 1; } ;; esac
END
	chmod +x "$top/bin/kubeadm"
	files >before
}
files() { (cd "$top" && find manifests pki ./*.conf -type f -printf '%p %m ' -exec cat {} \; | sort); }
run() { # STATUS HOW VARIABLE=VALUE...
	wanted=$1 how=$2 status=0
	shift 2
	: >"$top/events"
	{ env how="$how" version=v2 limit=9 is_first=yes other_etcds="$(printf 'r.io/etcd:3.6.8-0\nr.io/etcd:3.5.21-0')" puller=: "$@" sh script || status=$?; } >said 2>&1
	[ $status = "$wanted" ] || die "$how $*: exit $status: $(cat said)"
}
events() { xargs <"$top/events"; }
images() { cut -d : -f 4 "$top"/manifests/*.yaml | xargs; }
still_old() { (cd "$top" && grep -rl old pki ./*.conf | sort | xargs); }
is_as_before() { files | diff before - && [ ! -e "$top/upgrading" ] && [ ! -e "$top/state" ] || die "something is left: $(cat said)"; }

# ---- one stop, in which the API server ends first
fresh "$PAIRS" && run 0 plane
prints 'stop kube-apiserver etcd kube-controller-manager kube-scheduler start' events
prints '3.6.8 v2 v2 v2' images
prints ./admin.conf still_old
prints 640 stat -c %a "$pki/apiserver.key"
prints 'plane v2' cat "$top/upgrading"
run 0 undo && is_as_before
run 2 undo

# ---- certificates
for reason in moves=yes no_openssl=yes; do
	fresh 'apiserver apiserver-kubelet-client' && run 0 plane $reason
	prints './admin.conf pki/apiserver-kubelet-client.crt pki/apiserver-kubelet-client.key' still_old
	prints 640 stat -c %a "$top/state/later$pki/apiserver-kubelet-client.key"
	prints new cat "$top/state/later$pki/apiserver-kubelet-client.key"
done
fresh apiserver && run 0 plane bridge=yes && prints bridge tail -n 1 "$pki/apiserver.crt"
fresh "$PAIRS" && run 0 plane external_ca=yes bridge=yes && [ "$(files | grep -v ^manifests)" = "$(grep -v ^manifests before)" ] || die "$(files)"

# ---- what is known before the stop prevents it
fresh && run 2 plane refusal='the skew is too large' && prints 'kubeadm: the skew is too large' cat said && prints '' events && is_as_before
fresh && run 0 plane refusal=any is_first=
# shellcheck disable=SC2016 # the script expands it
fresh && run 2 plane puller='echo no $images >&2; false' && grep -q 'no r.io:5000/etcd:3.6.8 r.io' said && prints '' events && is_as_before

# shellcheck disable=SC2016
needs_dns='! echo $images | grep coredns >&2'
fresh && run 2 plane puller="$needs_dns" && run 0 plane puller="$needs_dns" ignored=Swap,ImagePull

# ---- what only kubeadm's upgrade would do
fresh && run 0 plane etcd=3.5.9 && prints '3.5.21 v2 v2 v2' images
fresh && run 0 plane patches="$top/missing" && [ -d "$top/missing" ] || die "kubeadm needs the directory"
for case in v1.25.0:registry.k8s.io v1.26.0:k8s.gcr.io; do
	fresh && mkdir -p "$top/state/new" && echo 'imageRepository: k8s.gcr.io' >"$top/state/new/kubeadm.yaml"
	run 0 plane version=${case%:*} && prints "imageRepository: ${case#*:}" cat "$top/rendered"
done

# ---- a pod that does not start
for pod in etcd kube-apiserver kube-scheduler; do
	fresh && run 3 plane broken=$pod && grep -q "^$pod does not come back" said && is_as_before || die "$(cat said)"
done
# The last member of etcd cannot go back once it has served with a new minor release.
fresh && run 3 plane broken=kube-apiserver other_etcds=r.io/etcd:3.6.8-0 && prints '3.6.8 v1 v1 v1' images && grep -q '^hactl: etcd keeps release 3.6' said || die "$(cat said)"
fresh && run 3 plane broken=etcd other_etcds=r.io/etcd:3.6.8-0 && is_as_before
fresh && run 3 plane broken=kube-apiserver other_etcds=r.io/etcd:3.6.8-0 etcd=3.5.32 && is_as_before

# ---- a power cut
fresh && run 137 plane cut=yes && run 0 resume && prints '' events && prints '3.6.8 v2 v2 v2' images && run 0 undo && is_as_before
fresh && run 137 plane cut=yes && run 3 resume broken=kube-apiserver && is_as_before
fresh && run 137 plane cut=yes && run 3 plane broken=kube-apiserver && is_as_before
fresh && echo 'plane v2' >"$top/upgrading" && run 0 resume && is_as_before
fresh && run 0 plane && run 137 undo cut=yes && sed -i s/v1/v2/ "$top"/manifests/kube-*.yaml && run 0 resume && is_as_before
fresh && : >"$top/upgrading" && run 0 plane && prints 'plane v2' cat "$top/upgrading"
# kubeadm's own mark outlasts a failure.
fresh && echo 'apply v2' >"$top/upgrading" && run 3 plane broken=etcd && prints 'apply v2' cat "$top/upgrading"

# ---- a kubelet that was installed early does not start yet
fresh && run 0 plane replaced=yes
prints 'hold stop kube-apiserver etcd kube-controller-manager kube-scheduler start release' events

# ---- only etcd's tag
fresh && run 0 etcd tag=3.5.32-0 && prints 'stop kube-apiserver etcd start' events && prints '3.5.32-0 v1 v1 v1' images
[ ! -e "$top/upgrading" ] || die "the mark stays"
run 0 plane && run 0 undo && prints '3.5.32-0 v1 v1 v1' images
fresh && run 3 etcd tag=3.6.8 broken=etcd && files | diff before - && [ ! -e "$top/upgrading" ] || die "$(cat said)"
