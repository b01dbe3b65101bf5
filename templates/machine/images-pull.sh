# Pulls images of a release, so that no client has to wait for the registry later.
# In: version, repository (may be empty), socket (of the container runtime), names (a regular expression), how (list: only
# prints what is missing; pull: prints what it leaves to kubeadm; early: pulls what it can, while kubeadm may do so, too),
# images (if set, these instead of the release's; all are needed).
case $how in list | pull | early) ;; *) echo "unknown word '$how'" >&2; exit 2 ;; esac
set -eu
exec 3>&1
c() { crictl ${socket:+--runtime-endpoint "$socket"} "$@" 2>&1; }
if command -v crictl && c info; then
	has() { c inspecti "$1"; }
	runs() { c ps -q --name "$1" | grep -x "[0-9a-f]*" || :; } # without its warnings
	pull() { c pull "$1"; }
elif command -v ctr; then # newer packages of kubeadm bring no crictl
	has() { ctr -n k8s.io images ls -q "name==$1" | grep .; }
	runs() { ctr -n k8s.io containers ls -q "labels.\"io.kubernetes.container.name\"==$1"; }
	pull() { ctr -n k8s.io images pull --hosts-dir /etc/containerd/certs.d "$1" 2>&1 || [ -z "$needed" ] || echo "$1" >&3; } # kubeadm also has logins
else
	exit 0 # kubeadm does it
fi >/dev/null
# Begins at the other end than kubeadm, so that they do not work on the same images.
in_order() { if [ "$how" = early ]; then tac; else cat; fi; }
for image in ${images:-$(kubeadm config images list --kubernetes-version "$version" ${repository:+--image-repository "$repository"} 2>/dev/null | grep -E "/($names):" | in_order)}; do
	has "$image" >/dev/null && continue
	[ "$how" != early ] || { pull "$image" || :; continue; }
	# the cluster may use other ones of these, or none
	case ${images:+given:}$image in
	given:*) needed=yes ;;
	*/etcd:* | */pause:*) needed= ;;
	*/kube-proxy:*) needed=$(runs kube-proxy) ;;
	*) needed=yes ;;
	esac
	[ "$how" != list ] || { [ -z "$needed" ] || echo "$image"; continue; }
	said=$(pull "$image") || [ -z "$needed" ] || { echo "$said" | tail -n 1 >&2; exit 1; }
done
