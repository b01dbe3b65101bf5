# shellcheck shell=sh
# Files that clusters share, and what hactl.yaml need not repeat.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

HOME=$work
own() { printf '%s\n' 'apiVersion: hactl/v1' 'kind: Cluster' "$@" >prod/hactl.yaml; }
cluster() { own 'endpoint: 10.0.0.9' 'controlPlane: [10.0.0.11, 10.0.0.12, 10.0.0.13]' "$@"; }
shared() { printf '%s\n' "$@" >common.yaml; }
# says STATUS TEXT ARGUMENT...
says() {
	want=$1 text=$2 status=0
	shift 2
	hactl "$@" >out 2>&1 || status=$?
	{ [ $status = "$want" ] && grep -qF -e "$text" out; } || die "$*: exit $status, and not '$text': $(cat out)"
}
judged() { says "$1" "$2" config validate --kubeadm none prod/hactl.yaml; }
shows() { says 0 "$1" config explain vip -c prod/hactl.yaml -o json; }
means() { hactl config explain defaults -c prod/hactl.yaml -o json | jq -r --arg f "$1" '.defaults[] | select(.field == $f) | "\(.value) \(.origin)"'; }

# ---- the manual's section

block() { sed -n '/^## Several clusters/,/^## With/p' "$tests/../docs/automation.md" | awk -v n="$1" '/^```/ { i++; next } i == 2 * n - 1'; }
block 1 >common.yaml
block 2 >commands
PATH=$(dirname "$HACTL"):$PATH sh -e commands >out 2>&1 || die "$(cat out)"
shows '"virtualRouterID":9,'
says 0 '"virtualRouterID":8,' config explain vip -c staging/hactl.yaml -o json
prints '6h file' means maintenance.snapshots.every
for pair in 10.0.1.0/16:255 fd00::1:2a:42; do
	says 0 "virtualRouterID: ${pair##*:}" config init --vip "${pair%:*}" m1.example.org
done
says 0 10.0.0.9 config init --load-balancer 10.0.0.9 10.0.0.11
! grep virtualRouterID out || die "a load balancer has a router ID"

# ---- which value counts

shared 'maintenance: {snapshots: {every: 6h, keep: 3}}' 'gracefulShutdown: 2m' 'reserve: none' 'security: {encryptSecrets: false}'
echo 'gracefulShutdown: 3m' >later.yaml
cluster 'include: [../common.yaml, ../later.yaml]' 'maintenance: {snapshots: {keep: 9}}' 'reserve: null' 'security:'
prints '6h file' means maintenance.snapshots.every
prints '9 file' means maintenance.snapshots.keep
prints '3m file' means gracefulShutdown
prints 'auto default' means reserve
prints 'false file' means security.encryptSecrets
shared 'groups: {all: {packages: [jq], labels: {a: b}}}'
cluster 'include: ../common.yaml' 'groups: {all: {packages: [git]}}'
says 0 git config render groups -c prod/hactl.yaml
{ grep -q 'a.\+b' out && ! grep -q jq out; } || die "$(cat out)"

# ---- paths start at the file that has them

shared 'ssh: {identityFile: key}' 'kubeadm: {files: files}'
cluster 'include: ../common.yaml' 'ssh: {passwordFile: word}'
judged 3 "'prod/../files'"
{ grep -q "prod/\.\./key" out && grep -q prod/word out; } || die "$(cat out)"
mkdir -p files/etc && echo x >files/etc/x
(cd prod && says 0 ../key config validate - <hactl.yaml)
says 0 'common.yaml' config validate common.yaml prod/hactl.yaml
(export HACTL_SSH_KEY=none && judged 0 prod/word && ! grep identityFile out) || die "validate ignores HACTL_SSH_KEY"

# ---- errors name their own file

cluster 'include: ../common.yaml'
refused() { text=$1 && shift && shared "$@" && judged 3 "$text"; }
refused "common.yaml:2:1: unknown field 'reserv'" 'schedulable: true' 'reserv: none'
grep -q '^ *reserv: none' out || die "another line is shown: $(cat out)"
refused 'common.yaml:1:13: port must be' 'ssh: {port: 0}'
refused 'common.yaml:2:1: ' 'ssh: {'
refused 'common.yaml:1:26: ' 'groups: {all: {kubelet: {maxPod: 3}}}'
refused 'common.yaml:1:1: an included file cannot include' 'include: common.yaml'
refused 'common.yaml:1:1: clusters cannot share workers' 'workers: [10.0.0.21]'
refused 'common.yaml:1:7: clusters cannot share vip.virtualRouterID' 'vip: {virtualRouterID: 7}'
refused 'is a kubeadm file' 'apiVersion: kubeadm.k8s.io/v1beta4'
refused 'more than one document' 'reserve: none' --- 'reserve: auto'
refused 'no fields of hactl.yaml' 'db: hunter2'
! grep hunter2 out || die "another file is shown"
shared 'vip: {rise: 1}' && judged 0 'common.yaml:1:7: vip.rise has no effect'
shared '# nothing yet' && judged 0 'the included file is empty'
cluster 'include: ../common.yaml' 'networkPlugin: {policies: false}'
refused "add 'name: flannel'" 'networkPlugin: flannel'
head -c 1048577 /dev/zero >large
mkfifo pipe
for pair in 'hactl.yaml:cannot include others' '../pipe:not a regular file' 'gone:No such file' '../large:larger than' '{a: b}:must be a file' \
	"[$(printf '../later.yaml, %.0s' 1 2 3 4 5 6 7 8)x]:more than 8"; do
	cluster "include: ${pair%:*}"
	judged 3 "${pair##*:}"
done
says 2 "field 'include'" -c common.yaml config explain vip -c prod/hactl.yaml

# ---- nodes as addresses

own 'loadBalancer: local' 'controlPlane: [ops@10.0.0.11:2222, m2.example.org, "fd00::"]'
prints 'node-10-0-0-11 m2.example.org node-fd00--0' sh -c "'$HACTL' complete -- exec -c prod/hactl.yaml '' | cut -f 1 | grep '[.0]' | xargs"
own 'endpoint: 10.0.0.9' 'controlPlane: [10.0.0.11-13]'
judged 3 'this is a range'

# ---- the kubeadm file's endpoint and name

kubeadm() { printf '%s\n' 'apiVersion: kubeadm.k8s.io/v1beta4' 'kind: ClusterConfiguration' "$@" >prod/kubeadm.yaml; }
short() { own 'kubeadm: {config: kubeadm.yaml}' 'controlPlane: [10.0.0.11]' "$@"; }
renders() { says 0 "$1" config render kubeadm --kubeadm-version v1.34.0 -c prod/hactl.yaml; }
short
kubeadm 'clusterName: prod' 'controlPlaneEndpoint: 10.0.0.9' --- 'apiVersion: kubeadm.k8s.io/v1beta4' 'kind: InitConfiguration' \
	'localAPIEndpoint: {bindPort: 8443}'
renders 'controlPlaneEndpoint: "10.0.0.9:8443"'
says 0 10.0.0.9 config render keepalived -c prod/hactl.yaml
kubeadm 'controlPlaneEndpoint: api.example.org:6443'
judged 3 "prod/kubeadm.yaml:3:23: endpoint 'api.example.org' is a DNS name"
short 'vip: {provider: none}' && renders api.example.org:6443
kubeadm 'controlPlaneEndpoint: 198.18.0.1:6445'
short 'loadBalancer: local' && renders 198.18.0.1:6445
short && kubeadm "controlPlaneEndpoint: ''" && judged 3 "field 'endpoint' is missing"
kubeadm '[' && judged 3 'cannot be taken from prod/kubeadm.yaml:'
kubeadm 'controlPlaneEndpoint: 10.0.0.9:6443'
shared 'kubeadm: {config: prod/kubeadm.yaml}'
own 'include: ../common.yaml' 'controlPlane: [10.0.0.11]' && judged 3 "field 'endpoint' is missing"
