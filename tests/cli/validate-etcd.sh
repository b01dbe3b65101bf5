# config validate refuses settings with which an etcd member does not survive its next start.
. "$(dirname "$0")/lib.sh"

cat >hactl.yaml <<'END'
apiVersion: hactl/v1
kind: Cluster
endpoint: 10.0.0.9:6443
kubeadm: {config: kubeadm.yaml, files: files}
controlPlane: [{name: m1, address: 10.0.0.11}]
END
mkdir -p files/etc/patches
echo 'spec: {priority: 1}' >files/etc/patches/etcd.yaml
api='apiVersion: kubeadm.k8s.io/v1beta3'
etcd() { printf '%s\n' "$api" 'kind: ClusterConfiguration' "etcd: {local: {$1}}" >kubeadm.yaml; }
validate() { hactl config validate --kubeadm none "$@" >out 2>&1; }
refused() { { ! validate && grep -q "$1" out; } || die "$(cat kubeadm.yaml out)"; }

for good in 'dataDir: /data' 'dataDir: /data/, extraArgs: {wal-dir: /data/wal}' 'extraArgs: {force-new-cluster: "false"}'; do
	etcd "$good"
	validate || die "$(cat out)"
done
etcd 'extraArgs: {force-new-cluster: "true"}'
refused 'for one start only'
for bad in 'data-dir: /var/lib/etcd-restored' 'data-dir: /var/lib/etcd/../x' 'data-dir: x' 'wal-dir: /wal'; do
	etcd "extraArgs: {$bad}"
	refused 'inside its container'
done
{ validate kubeadm.yaml && grep -q 'warning.*inside its container' out; } || die "$(cat out)"

printf '%s\n' --- "$api" 'kind: InitConfiguration' 'patches: {directory: /etc/patches}' >>kubeadm.yaml
refused 'inside its container'
echo 'spec: {containers: [{name: etcd, volumeMounts: [{name: w, mountPath: /wal}]}], volumes: [{name: w, hostPath: {path: /wal}}]}' >files/etc/patches/etcd.yaml
validate || die "$(cat out)"
echo '[{"op": "add", "path": "/spec/containers/0/command/-", "value": "--force-new-cluster"}]' >files/etc/patches/etcd+json.json
refused 'splits the cluster'
