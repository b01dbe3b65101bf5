# Images are pulled in the background, once, from the end of kubeadm's list, and never beside a test of the disk.
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

mkdir -p bin lib
mkfifo reached
for script in images-early probe; do sed "s#/run/hactl-pull#$work/lock#g" "$templates"/*/"$script.sh" >$script; done
cat >bin/kubeadm <<'END'
#!/bin/sh
printf 'r.io/%s:1\n' kube-apiserver kube-proxy coredns etcd
END
cat >bin/crictl <<'END'
#!/bin/sh
[ "$1" != info ] || exit 0
[ "$1" != pull ] || echo "$2" >>pulled
[ "$*" != 'pull r.io/kube-proxy:1' ] || { echo >reached; sleep 1h; }
exit 1
END
cat >bin/dd <<'END'
#!/bin/sh
flock -n lock true && echo '2300 bytes copied, 0.002 s' >&2
exit 1
END
chmod +x bin/*
no_limits
PATH=$work/bin:$PATH
begin() { puller=$(cat "$templates/machine/images-pull.sh") version=$1 repository='' socket='' names='kube-.*|coredns' sh images-early; }

said=$(begin 1 2>&1) || die "$said"
timeout "$PATIENCE" cat reached >/dev/null || die "a pull that fails ends the others"
first=$(cat lock)
begin 1
[ "$(cat lock)" = "$first" ] || die "a second pull runs beside the first"
: >pulled
begin 2
timeout "$PATIENCE" cat reached >/dev/null || die "a pull of other images is not replaced"

said=$(etcd=$work/lib/etcd seconds=$PATIENCE.0 word='' sh probe | xargs)
[ "$said" = 'disk=1 2.000 2.000 probe_end=1' ] || die "the disk was not tested alone: $said"
[ "$(xargs <pulled)" = 'r.io/coredns:1 r.io/kube-proxy:1' ] || die "$(cat pulled)"
