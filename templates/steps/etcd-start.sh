# Starts the etcd member that an interrupted join added but did not start.
# In: manifest (of the static pod; empty if the file exists).
umask 077
dir=/var/lib/hactl file=/etc/kubernetes/manifests/etcd.yaml
mkdir -p "$dir" || exit 1
exec 9>"$dir/lock"
flock -n 9 || exit 75
for need in "$etcd_pki/ca.crt" "$etcd_pki/server.crt" "$etcd_pki/server.key" "$etcd_pki/peer.crt" "$etcd_pki/peer.key" /var/lib/kubelet/config.yaml; do
	[ -f "$need" ] || { echo "'$need' does not exist" >&2; exit 1; }
done
if [ -n "$manifest" ] && [ ! -s "$file" ]; then
	mkdir -p /etc/kubernetes/manifests && printf '%s' "$manifest" >/etc/kubernetes/.etcd.hactl || exit 1
	sync -d /etc/kubernetes/.etcd.hactl 2>/dev/null # write the content to disk before the rename
	mv -f /etc/kubernetes/.etcd.hactl "$file" || exit 1
fi
restart_kubelet
