#!/bin/sh
# 'config validate' opens every file that hactl.yaml names, and holds the plugin against the cluster.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

with() {
	printf '%s\n' 'apiVersion: hactl/v1' 'kind: Cluster' 'endpoint: 127.0.0.9:6443' 'podSubnet: 10.244.0.0/16' \
		"ssh: {port: $port, config: none${ssh:-}}" 'controlPlane: [{name: m1, address: 127.0.0.1}, {name: m2, address: 127.0.0.2}, {name: m3, address: 127.0.0.3}]' \
		"$@" >hactl.yaml
}
ends() { # STATUS REGEX ARGUMENT...
	status=0
	(shift 2 && hactl "$@") >said 2>&1 </dev/null || status=$?
	{ [ $status = "$1" ] && grep -Eq -- "$2" said && ! grep -q hunter2 said; } || die "$*: exit $status: $(tail -n 2 hactl.yaml; cat said)"
}
refuses() { (shift && with "$@") && ends 3 "^hactl: .*$1" config validate --kubeadm none; }
warns() { (shift && with "$@") && ends 0 "^warning: .*$1" config validate --kubeadm none; }
takes() {
	with "$@" && ends 0 valid config validate --kubeadm none
	! grep warning said || die "$*"
}
all_refuse() { # before they connect
	refuses "$@"
	for option in --wait --dry-run --reconfigure; do ends 3 "$1" apply --install $option; done
}
kubeadm() { printf 'apiVersion: kubeadm.k8s.io/v1beta4\nkind: %sConfiguration\n%s\n' "$1" "$2" >k.yaml; }
daemon() { echo "{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: $1}, spec: {template: {spec: {containers: [{name: $1, ${2:-}}]}}}}" >p.yaml; }
own='kubeadm: {config: k.yaml}' cilium='networkPlugin: {name: cilium, values: v.yaml}'

# A running cluster has a subnet for pods, also if its file names none.
with 'networkPlugin: flannel' && sed -i /^podSubnet/d hactl.yaml
ends 0 '^warning: .*set podSubnet' config validate --kubeadm none

# ---- files
: >empty && echo 'word: [hunter2' >junk && mkdir dir && mkfifo pipe && daemon net
for file in absent empty junk dir; do
	sampled 3 || continue
	all_refuse $file "addons: [{name: a, manifest: $file}]"
	refuses $file "networkPlugin: {manifests: [p.yaml, $file]}"
	refuses $file "addons: [{name: a, chart: $file}]"
	refuses $file "mirrors: {kubernetes: {key: $file}}"
	refuses $file "mirrors: {registries: [{name: quay.io, url: 'https://m', ca: $file}]}"
	warns $file "download: {key: $file}"
	[ $file = empty ] || refuses $file "networkPlugin: {name: cilium, values: $file}"
	[ $file = empty ] || refuses $file "containerd: {config: $file}"
done
ends 4 'cannot connect' apply # which does not read that file without --install
takes 'addons: [{name: a, manifest: pipe}]'
all_refuse 'networkPlugin.sha256' 'networkPlugin: {name: calico, version: 3.31.0}'
refuses p.yaml "networkPlugin: {manifest: p.yaml, sha256: '$(printf %064d 0)'}"
refuses 'container kube-flannel' 'networkPlugin: {name: flannel, manifest: p.yaml}'
printf 'a: 1\na: 2\n' >v.yaml && warns 'appears twice' "$cilium"
printf 'a: &a x%0100000d\nb: [%s]\n' 0 "$(seq 1000 | sed 's/.*/*a,/' | tr -d '\n')" >v.yaml && refuses 'aliases expand' "$cilium"
warns "no packages for 'windows-11'" 'download: {system: windows-11}'

cat >c.toml <<'END'
a.b = "x \" # y" # z
[plugins."io.containerd".'x']
list = [ 1_000, -0.5, # more
  { on = true }, 'C:\', ]
[[t]]
text = """
"a""""
END
takes 'containerd: {config: c.toml}'
for line in 'a = text' 'a = "open' '[t' 'a = [1' 'a: 1' 'a = True' 'a = 1 x = 2' "a = $(printf %099d 0 | tr 0 '[')"; do
	sampled 3 || continue
	{ cat c.toml && echo "$line"; } >bad.toml
	refuses 'bad.toml:8:' 'containerd: {config: bad.toml}'
done

# ---- secrets
warns absent 'proxy: {urlFile: absent}'
ends 3 'proxy.urlFile' apply --install
warns absent "mirrors: {kubernetes: {url: 'https://m', loginFile: absent}}"
refuses empty "mirrors: {kubernetes: {url: 'https://m', loginFile: empty}}"
(ssh=', passwordFile: absent' && warns ssh.passwordFile)
refuses 'not a URL' 'proxy: {urlFile: junk}'
refuses port "proxy: {url: 'http://p:99999'}"
echo 'http://me:hunter2@[::1:9' >proxy && refuses 'no valid host' 'proxy: {urlFile: proxy}'
echo 'http://me:hunter2@p:99999' >proxy && refuses port 'proxy: {urlFile: proxy}'
printf '\357\273\277http://me:hunter2@[::1]:3128/ \r\n' >proxy && takes 'proxy: {urlFile: proxy}'

# ---- kube-proxy
for way in 'Init skipPhases: [addon/kube-proxy]' 'Init skipPhases: [addon]' 'Cluster proxy: {disabled: true}'; do
	sampled 3 || continue
	kubeadm "${way%% *}" "${way#* }"
	for plugin in flannel calico cilium; do refuses "no kube-proxy, and $plugin" "$own" "networkPlugin: $plugin"; done
done
takes "$own"
warns 'no kube-proxy' "$own" 'networkPlugin: {manifest: p.yaml}'
daemon kube-flannel && refuses 'no kube-proxy, and flannel' "$own" 'networkPlugin: {manifest: p.yaml}'
daemon kube-proxy && warns 'unless an addon' "$own" 'networkPlugin: flannel' 'addons: [{name: a, manifest: p.yaml}]'
daemon calico-node 'env: [{name: FELIX_BPFENABLED, value: "true"}]'
warns 'cannot reach the API' "$own" 'networkPlugin: {name: calico, manifest: p.yaml}'
echo 'kubeProxyReplacement: true' >v.yaml && takes "$own" "$cilium"
warns 'gets both' "$cilium"

# ---- the endpoint and the subnets
while IFS='|' read -r values words; do
	echo "$values" >v.yaml
	if [ "$words" ]; then warns "$words" "$cilium"; else takes "$cilium"; fi
done <<'END'
{k8sServiceHost: 127.0.0.9, k8sServicePort: 6443}|
k8sServiceHost: auto|
k8sServiceHost: 127.0.0.2|to the node m2
k8sServiceHost: m1|to the node m1
k8sServiceHost: API_SERVER_IP|not the cluster's endpoint
k8sServicePort: 7445|set it to 6443
k8s: {apiServerURLs: 'https://127.0.0.1:6443'}|to the node m1
k8s: {apiServerURLs: 'https://127.0.0.1:6443 https://127.0.0.2:6443'}|
etcd: {endpoints: ['https://m1:2379', 'https://m2:2379']}|
ipam: {mode: cluster-pool}|10.0.0.0/8.*overlaps the serviceSubnet
ipam: {mode: cluster-pool, operator: {clusterPoolIPv4PodCIDRList: [10.244.0.0/17]}}|
ipam: {mode: cluster-pool, operator: {clusterPoolIPv4PodCIDRList: [127.0.0.0/16]}}|has the address of m1
ipv4NativeRoutingCIDR: 10.42.0.0/16|does not have the podSubnet
END
daemon calico-node 'env: [{name: CALICO_IPV4POOL_CIDR, value: 192.168.0.0/16}]'
warns 'is not in the podSubnet' 'networkPlugin: {manifest: p.yaml}'
takes 'networkPlugin: {name: calico, manifest: p.yaml}'

# ---- volumes
kubeadm Cluster 'apiServer: {extraArgs: [{name: audit-log-path, value: /var/log/a.log}]}' && warns 'on no volume' "$own"
kubeadm Cluster 'apiServer: {extraArgs: [{name: audit-log-path, value: "-"}]}' && takes "$own"
kubeadm Cluster 'scheduler: {extraArgs: [{name: config, value: /etc/s.yaml}]}' && refuses scheduler.extraVolumes "$own"
kubeadm Cluster 'scheduler: {extraArgs: [{name: config, value: /s/a}], extraVolumes: [{name: s, hostPath: /s, mountPath: /s}]}' && takes "$own"

# ---- config render
with 'networkPlugin: cilium' 'proxy: {urlFile: proxy}' 'containerd: {config: c.toml}' 'addons: [{name: a, manifest: p.yaml}]'
for words in "k8sServiceHost: '127.0.0.9'" 'addon a: .*p.yaml' 'containerd.config: .*c.toml'; do ends 0 "$words" config render supplies; done
with 'networkPlugin: flannel'
ends 0 'sha256: [0-9a-f]' config render supplies

# ---- a hosted endpoint
with && mv hactl.yaml hosts.yaml
for case in '127.0.0.9:2375 at port 2379' '127.0.0.9:65533 outside of' '127.0.0.8:7443 not at the management'; do
	echo "{apiVersion: hactl/v1, kind: Cluster, name: a, endpoint: '${case%% *}', hostedBy: hosts.yaml}" >hactl.yaml
	ends 3 "${case#* }" config validate
done
