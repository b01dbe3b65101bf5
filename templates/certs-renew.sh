# Renews all certificates of a control-plane node. In: config.
set -eu
alpha=$(kubeadm certs --help >/dev/null 2>&1 || echo alpha) # until Kubernetes 1.19
printf '%s\n' "$config" | kubeadm $alpha certs renew all --config /dev/stdin
