# Prints a kubeconfig with a new client certificate. In: config, user, groups and period (both may be empty).
set -eu
alpha=$(kubeadm kubeconfig --help >/dev/null 2>&1 || echo alpha) # until Kubernetes 1.20
set -- ${groups:+--org "$groups"} --client-name "$user"
if [ "$period" ]; then
	kubeadm $alpha kubeconfig user --help | grep -q validity-period || { echo "this release of kubeadm signs for a year only" >&2; exit 1; }
	set -- "$@" --validity-period "$period"
fi
said=$(printf '%s\n' "$config" | kubeadm $alpha kubeconfig user --config /dev/stdin "$@")
printf '%s\n' "$said" | sed '/^\[/d' # "[endpoint] WARNING: ..." if the endpoint has its own port
