# shellcheck shell=sh source-path=SCRIPTDIR
# failover.localDNS by default and in 'config validate', and 'config explain failover'.
. "$(dirname "$0")/lib.sh"

init() { hactl config init --vip 127.0.0.9 127.0.0.11-13 "$@" >hactl.yaml; }
turn_on() { echo 'failover: {localDNS: true}' >>hactl.yaml; }
says() {
	want=$1 text=$2 status=0
	shift 2
	"$@" >out 2>&1 || status=$?
	if [ $status != "$want" ] || ! grep -qF "$text" out; then die "$*: exit status $status: $(cat out)"; fi
}
explains() {
	hactl config explain failover >out 2>&1 || die "$(cat out)"
	for line; do grep -Eq "$line" out || die "no '$line' in: $(cat out)"; done
}

init
explains '^some DNS lookups fail +none +none ' '^Services lead to its pods +40 to 60 s +63 to 79 s ' \
	'^controllers do nothing +none +13 to 24 s ' '^its pods are not replaced +340 to 360 s +363 to 379 s '
echo 'failover: {localDNS: false}' >>hactl.yaml
explains '^some DNS lookups fail +40 to 60 s +63 to 79 s '
sed -i 's/localDNS: false/localDNS: 3/' hactl.yaml
says 3 'localDNS must be true or false' hactl config validate

# ---- where it does not work
for option in --network-plugin=cilium --kubernetes-version=1.33 --kubernetes-version=stable-1.31; do
	init $option
	explains '^failover.localDNS: not in effect'
	says 0 valid hactl config validate --strict
done
turn_on
says 0 'no effect before Kubernetes 1.34' hactl config validate
explains 'before Kubernetes 1.34' '^some DNS lookups fail +30 to 50 s '
init --network-plugin cilium
turn_on
says 0 'loadBalancer.serviceTopology' hactl config validate
echo 'loadBalancer: {serviceTopology: true}' >values.yaml
sed -i 's/^networkPlugin:.*/networkPlugin: {name: cilium, values: values.yaml}/' hactl.yaml
explains '^some DNS lookups fail +none '

# ---- the kubeadm file
init
echo 'kubeadm: {config: kubeadm.yaml}' >>hactl.yaml
cat >kubeadm.yaml <<'END'
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
dns: {disabled: true}
apiServer: {extraArgs: [{name: default-unreachable-toleration-seconds, value: "30"}]}
controllerManager: {extraArgs: [{name: node-monitor-grace-period, value: 16s}, {name: node-monitor-period, value: 1s}]}
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
nodeLeaseDurationSeconds: 12
END
turn_on
explains "without kubeadm's Deployment" '^some DNS lookups fail +13 to 18 s +29 to 41 s '
hactl config explain failover -o json >all.json 2>out
jq -e '.effects[] | select(.name == "replacement") | .worker == {minMs: 43000, maxMs: 48000}' all.json >out || die "$(cat all.json)"
sed -i s/16s/soon/ kubeadm.yaml
says 3 'node-monitor-grace-period is not valid' hactl config explain failover

# ---- two control-plane nodes, without a VIP
hactl config init --load-balancer 127.0.0.9 127.0.0.11-12 >hactl.yaml 2>out
explains '^controllers do nothing +none +until it returns '
echo 'kubeadm: {config: kubeadm.yaml}' >>hactl.yaml
printf '%s\n' 'apiVersion: kubeadm.k8s.io/v1beta4' 'kind: ClusterConfiguration' 'etcd: {external: {endpoints: ["http://127.0.0.21:2379"]}}' >kubeadm.yaml
explains '^controllers do nothing +none +13 to 24 s '

# ---- a proxy on every node
init
sed -i '/^endpoint:/d; /^vip:/d; /^ *virtualRouterID:/d' hactl.yaml
echo 'loadBalancer: local' >>hactl.yaml
says 3 "has no VIP: each node reaches the API through its own proxy; run 'hactl config explain failover'" hactl config explain vip
for scenario in stop vrrp; do
	says 3 "scenario '$scenario' needs a VIP" hactl drill --workloads --scenario $scenario </dev/null
done
explains '^open API connections hang +none +15 to 45 s +failover.localAPI'
echo 'failover: {localAPI: true, nodeTimeout: 16s, evictAfter: 30s}' >>hactl.yaml
explains '^some new API connections fail +none +none ' '^open API connections hang +none +1 to 3 s ' \
	'^Services lead to its pods +13 to 18 s +29 to 41 s +failover.nodeTimeout' '^its pods are not replaced +43 to 48 s +59 to 71 s +failover.evictAfter'
echo 'kubeadm: {config: kubeadm.yaml}' >>hactl.yaml
sed -i 's/^etcd:.*/controllerManager: {extraArgs: [{name: node-monitor-grace-period, value: 30s}]}/' kubeadm.yaml
explains '^Services lead to its pods +27 to 32 s .* node-monitor-grace-period'
sed -i s/30s/5s/ kubeadm.yaml
says 3 'a grace period of 5 s is too short' hactl config explain failover

# The rules of failover.nodeTimeout also hold for its option in the kubeadm file.
grace() {
	printf '%s\n' 'apiVersion: kubeadm.k8s.io/v1beta4' 'kind: ClusterConfiguration' \
		"controllerManager: {extraArgs: [{name: node-monitor-grace-period, value: $1}]}" >kubeadm.yaml
	init --kubeadm-config kubeadm.yaml 2>out
}
grace 16s
says 0 'too short for a heartbeat every 10 s' hactl config validate
grep -q 'without loadBalancer: local.*--fast-failover' out || die "$(cat out)"
grace 45s
hactl config validate >out 2>&1
! grep grace out || die "45 s are enough"
