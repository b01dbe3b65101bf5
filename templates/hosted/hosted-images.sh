# shellcheck shell=sh disable=SC2154
# Pulls the images that a host lacks. In: images, socket (of the container runtime).
c() { crictl ${socket:+--runtime-endpoint "$socket"} "$@"; }
if c info >/dev/null 2>&1; then
	has() { c inspecti "$1"; }
	pull() { c pull "$1"; }
elif command -v ctr >/dev/null; then
	has() { ctr -n k8s.io images ls -q "name==$1" | grep .; }
	pull() { ctr -n k8s.io images pull --hosts-dir /etc/containerd/certs.d "$1"; }
else
	exit 0 # the kubelet does it
fi
for image in $images; do
	has "$image" >/dev/null 2>&1 || said=$(pull "$image" 2>&1) || { echo "cannot get the image $image: $(echo "$said" | tail -n 1)" >&2 && exit 1; }
done
