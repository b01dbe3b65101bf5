# From a kubeadm file to a hactl.yaml that passes 'config validate' and 'config render'.
. "$(dirname "$0")/lib.sh"

# document API KIND LINE...
document() { printf -- '---\napiVersion: kubeadm.k8s.io/%s\nkind: %sConfiguration\n' "$1" "$2" && shift 2 && printf '%s\n' "$@"; }
# ends STATUS ARGUMENT...: of hactl config
ends() {
	want=$1 status=0 && shift
	hactl config "$@" >out 2>said || status=$?
	[ "$status" = "$want" ] || die "$*: exit $status: $(cat said)"
}
# has FILE PATTERN...
has() { file=$1 && shift && for text; do grep -q -- "$text" "$file" || die "no '$text' in: $(cat "$file")"; done; }
check() { want=$1 && shift && ends "$want" validate --kubeadm none "$@"; }
init() { ends 0 init "$@" && cp out hactl.yaml && cp said notes && check 0 && ends 0 render; }
take() { init --kubeadm-config k.yaml "$@"; }

# ---- values
for api in v1beta1 v1beta2 v1beta3 v1beta4; do
	[ $api = v1beta4 ] || sampled 3 || continue
	document $api Init 'nodeRegistration: {name: First}' 'localAPIEndpoint: {advertiseAddress: 10.0.0.12}' >k.yaml
	document $api Cluster 'clusterName: prod' 'kubernetesVersion: v1.36.2' 'controlPlaneEndpoint: 10.0.0.9' \
		'networking: {podSubnet: 172.20.0.0/16, serviceSubnet: 172.21.0.0/16}' >>k.yaml
	take 10.0.0.11-13
	has hactl.yaml '^name: prod' '^endpoint: 10.0.0.9:6443' '^podSubnet: 172.20' \
		'^serviceSubnet: 172.21' 'name: first, address: 10.0.0.12' '^  config: k.yaml'
done
check 0 --strict
take --full --kubernetes-version 1.36 10.0.0.11-13
prints 1 grep -c k.yaml hactl.yaml
echo 'kubernetesVersion: v1.36.3' >>hactl.yaml
check 0
has said 'k.yaml has v1.36.2'
ends 3 init --kubeadm-config k.yaml --kubernetes-version 1.36.3 10.0.0.11-13
ends 3 init --kubeadm-config k.yaml --vip 10.0.0.8 --pod-subnet 10.8.0.0/16 --service-subnet 10.9.0.0/16 10.0.0.21-23
has said "podSubnet' is" "serviceSubnet' is" "Endpoint' is" "advertiseAddress' is"
prints '' cat out
ends 2 init --kubeadm-config k.yaml
ends 2 init --kubeadm-config - 10.0.0.11 <k.yaml
ends 3 init --kubeadm-config missing.yaml 10.0.0.11

# ---- endpoints
endpoint() { document v1beta3 Cluster "controlPlaneEndpoint: '$1'" >k.yaml && shift && take "$@"; }
endpoint 10.0.0.9:8443 10.0.0.11-13
has hactl.yaml 'loadBalancer: haproxy'
endpoint 10.0.0.9:8443 --load-balancer 10.0.0.9 10.0.0.11-13
has hactl.yaml 'endpoint: 10.0.0.9:8443' 'provider: none'
endpoint api.invalid:443 10.0.0.11-13
has hactl.yaml 'endpoint: api.invalid:443' 'provider: none'
endpoint api.invalid --vip 10.0.0.9 10.0.0.11-13
has hactl.yaml 'endpoint: api.invalid:6443' '^  address: 10.0.0.9'
endpoint 10.0.0.11:6443 10.0.0.11-13
has notes 'the address of a control-plane node'
endpoint '[fd00::9]:6443' fd00::11-13
has out 'serviceSubnet: .*fd00:10:96::/112'
endpoint '' 10.0.0.11-13
has hactl.yaml 'loadBalancer: local'
document v1beta3 Init 'localAPIEndpoint: {bindPort: 7443}' >k.yaml
take --vip 10.0.0.9 10.0.0.11-13
has hactl.yaml 'endpoint: 10.0.0.9:7443'

# ---- without a kubeadm file
init
has out 'kubernetesAPICall: .*4m0s'
has notes 'are examples'
init --vip 10.0.0.9
has notes 'are examples'
init --vip 10.100.0.9 10.100.0.11-13
has out 'serviceSubnet: .*10.112.0.0/12'
init --pod-subnet 10.100.0.0/16 10.0.0.11
init --service-subnet 10.244.0.0/16 10.0.0.11
ends 3 init --service-subnet 11.0.0.0/8 10.0.0.11
ends 0 init 10.0.0.11 --workers 10.0.1.1-200 10.0.2.1-60
init --vip 10.0.0.9 m1.invalid
has said 'cannot resolve m1.invalid, so the files have placeholders'
ends 4 render --out files

# ---- releases
init --network-plugin cilium --kubernetes-version 1.37 10.0.0.11-13
check 3 --strict
has said 'warning: networkPlugin' '--strict allows none'
check 3 --strict -o json
has out '"ok":false,"exitStatus":3'
sed -i 's/^kubernetesVersion.*/kubernetesVersion: 1.3/' hactl.yaml
check 3
has said 'write v1.30'

# ---- values from examples
token=abcdef.0123456789abcdef
for item in "token: $token" "{token: '$token', ttl: 1h}" "{description: &t $token, token: *t}" "<<: {token: $token}"; do
	sampled 4 || continue
	document v1beta4 Init bootstrapTokens: "- $item" '- token: my0own.aaaaaaaaaaaaaaaa' 'timeouts: {kubernetesAPICall: 9m}' >k.yaml
	document v1beta4 Cluster 'imageRepository: k8s.gcr.io' >>k.yaml
	take 10.0.0.11
	has notes 'k.yaml:5:.*public example' 'k.yaml:11:.*no new images'
	ends 0 render kubeadm --out files
	! grep -rq $token files || die "kubeadm gets the token of $item"
	has files/m1/kubeadm-init.yaml my0own.aaaa 'kubernetesAPICall: 9m'
done

echo 'login: "ci:hunter2" remark' >>hactl.yaml
check 3
! grep hunter2 said || die "shows the password"

# ---- files for other ways to the API and to Services
document v1beta4 Cluster 'controlPlaneEndpoint: 127.0.0.1:8443' 'proxy: {disabled: true}' 'dns: {disabled: true}' >k.yaml
ends 3 init --kubeadm-config k.yaml 10.0.0.11-13
has said '--network-plugin none'
ends 3 init --kubeadm-config k.yaml --network-plugin none 10.0.0.11-13
has said 'loopback address; remove that field'
sed -i /controlPlaneEndpoint/d k.yaml
take --network-plugin none 10.0.0.11-13
has hactl.yaml '^loadBalancer: local'
sed -i /^proxy/d k.yaml
document v1beta4 Init 'nodeRegistration: {taints: []}' >>k.yaml
take 10.0.0.11-13
has hactl.yaml '^schedulable: true'
check 0 --strict

document v1beta4 Cluster 'kubernetesVersion: v1.36.2' >k.yaml
document v1beta4 Init 'nodeRegistration: {criSocket: "unix:///var/run/dockershim.sock"}' >>k.yaml
check 3 --strict k.yaml
has said 'dropped dockershim'

# ---- config migrate
document v1beta1 Cluster 'kubernetesVersion: v1.18.6' apiServer: '  certSANs:' '  - "10.0.0.9"   <-- the VIP' >old.yaml
ends 3 migrate old.yaml
has said 'old.yaml:7:18: text after the closing quote'
sed -i 's/<--/#/' old.yaml
ends 0 migrate old.yaml --allow-experimental-api --new-config k.yaml
has said '--kubernetes-version v1.18.6'
check 3 k.yaml
has said '--kubernetes-version v1.18.6'
echo 'kubernetesVersion: v1.18.6' >>hactl.yaml
check 3
prints 1 grep -c 'config migrate' said
ends 0 migrate old.yaml --kubernetes-version v1.18.6 --new-config k.yaml
take --vip 10.0.0.9 10.0.0.11-13
ends 2 migrate old.yaml new.yaml
ends 2 migrate -o json
has out '"file":null' '"kind":"usage"'
sed -i 's/v1.18.6/stable-1.30/' old.yaml
ends 0 migrate old.yaml --new-config k.yaml
has said '1.31 or newer.*--kubernetes-version 1.30'
ends 0 migrate old.yaml --kubernetes-version 1.30 --new-config k.yaml
take --vip 10.0.0.9 10.0.0.11-13

# ---- the release in hactl.yaml counts for the kubeadm file, too
with_release() { sed -i '/^kubernetesVersion/d; /^failover/d; /localDNS/d; /^reserve/d' hactl.yaml && echo "kubernetesVersion: $1" >>hactl.yaml; }
document v1beta1 Cluster 'apiServer: {extraArgs: {insecure-port: "0"}}' 'imageRepository: k8s.gcr.io' >k.yaml
document v1beta1 Init 'nodeRegistration:' '  criSocket: /var/run/dockershim.sock' \
	'  taints: [{key: node-role.kubernetes.io/master, effect: NoSchedule}]' >>k.yaml
take --network-plugin none --pod-subnet 10.244.0.0/16 10.0.0.11-13
has notes "dropped 'insecure-port'" 'dropped dockershim' 'the taint is' 'no new images'
with_release v1.36
check 3 --strict
has said "dropped 'insecure-port'" 'dropped dockershim' 'the taint is' 'no new images'
with_release v1.20.2
check 0 --strict
document v1beta4 Cluster >k.yaml
check 3 --strict
has said 'k.yaml is v1beta4.*--kubernetes-version v1.20.2'
printf '%s\n' 'apiVersion: kubelet.config.k8s.io/v1beta1' 'kind: KubeletConfiguration' 'defaultPodSysctls: {}' >k.yaml
check 3 --strict
with_release v1.37
check 0 --strict
document v1beta3 Cluster 'featureGates: {IPv6DualStack: true}' >k.yaml
check 3 --strict
prints 1 grep -c "dropped 'IPv6DualStack'" said
with_release v1.22.3
check 0 --strict

document v1beta4 Init 'skipPhases: [addon/coredns]' >k.yaml
take 10.0.0.11-13
prints 0 eval "grep -c '^ *localDNS' hactl.yaml || :"
echo 'failover: {localDNS: true}' >>hactl.yaml
check 3 --strict

# ---- a field's path, pasted from the manual
document v1beta4 Cluster 'apiServer.certSANs: [api.invalid]' >k.yaml
check 3 k.yaml
has said "write 'apiServer: {certSANs: ...}'"
echo 'mirrors.kubernetes.url: x' >>hactl.yaml
check 3
has said "write 'mirrors: {kubernetes: {url: ...}}'"

# ---- a VIP at another port than the API servers, with proxies
document v1beta4 Cluster 'controlPlaneEndpoint: 10.0.0.9:8443' >k.yaml
ends 3 init --kubeadm-config k.yaml --fast-failover 10.0.0.11-13
has said 'with loadBalancer: local, give the endpoint port 6443'
sed -i s/8443/6443/ k.yaml
take --fast-failover 10.0.0.11-13
