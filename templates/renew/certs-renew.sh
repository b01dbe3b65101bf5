# Renews all certificates of a control-plane node. In: config.
set -eu
alpha=$(kubeadm certs --help >/dev/null 2>&1 || echo alpha) # until Kubernetes 1.19
# For certs-restore.sh. They stay in memory for half an hour, and only root can read them.
kept=/run/hactl-certs-before
rm -rf $kept && mkdir -m 700 $kept
systemctl stop hactl-certs-before.timer 2>/dev/null || :
systemd-run -q --unit hactl-certs-before --on-active 30m rm -rf $kept 2>/dev/null || :
for file in "$pki"/apiserver*.* "$pki"/front-proxy-client.* "$etcd_pki"/server.* "$etcd_pki"/peer.* "$etcd_pki"/healthcheck-client.* \
	/etc/kubernetes/*admin.conf /etc/kubernetes/controller-manager.conf /etc/kubernetes/scheduler.conf; do
	[ ! -f "$file" ] || file_keep "$file"
done
printf '%s\n' "$config" | with_bridge kubeadm $alpha certs renew all --config /dev/stdin
files_claim
