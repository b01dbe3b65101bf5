# shellcheck shell=sh source-path=SCRIPTDIR disable=SC2015,SC2016 # die follows any failure; the node expands them
# The fields that protect a cluster, without nodes: their defaults, their off values, and what a node reports of them.
. "$(dirname "$0")/lib.sh"

init() { hactl config init --vip 127.0.0.9 127.0.0.11-13 "$@" >short.yaml && with; }
with() { printf '%s\n' "$@" | cat short.yaml - >hactl.yaml; }
# gets FIELD=VALUE/ORIGIN...
gets() {
	hactl config explain defaults -o json | jq -r '.defaults[] | "\(.field | split(".")[-1])=\(.value)/\(.origin)"' >got
	for line; do grep -qxF "$line" got || die "no $line in: $(cat got hactl.yaml)"; done
}
is_valid() { hactl config validate --strict >said 2>&1 || die "$(cat said hactl.yaml)"; }
refused() { ! hactl config validate >said 2>&1 && grep -qF "$1" said || die "not '$1': $(cat said)"; }

init
[ "$(grep -o '^[a-z][A-Za-z]*' hactl.yaml | xargs)" = 'apiVersion kind endpoint podSubnet networkPlugin schedulable controlPlane vip' ] || die "$(cat hactl.yaml)"
gets renewCertificates=true/default etcd=true/default every=12h/default keep=6/default gracefulShutdown=1m/default reserve=auto/default \
	localDNS=true/default policies=true/default signKubeletCertificates=true/default encryptSecrets=true/default profile=none/default
is_valid
hactl config render >out 2>&1 && grep -q hactl-secrets.yaml out && grep -Eq '^ +reserve +auto +the default$' out || die "$(cat out)"
init --full && is_valid && gets every=12h/default
init --workers 127.0.0.21
! grep schedulable hactl.yaml || die "with workers, the control plane is schedulable"

for off in false none; do
	with "maintenance: {renewCertificates: $off, etcd: $off, snapshots: $off}" "gracefulShutdown: $off" "reserve: $off" "failover: {localDNS: $off}" \
		"security: {profile: $off, signKubeletCertificates: $off, encryptSecrets: $off}"
	is_valid
	gets renewCertificates=false/file etcd=false/file every=none/file gracefulShutdown=none/file reserve=none/file localDNS=false/file \
		signKubeletCertificates=false/file encryptSecrets=false/file profile=none/file
	with "maintenance: {snapshots: {copyCommand: $off}}" && gets copyCommand=none/file every=12h/default
done
with 'maintenance: {snapshots: {copyCommand: PASSWORD=hidden cp "$@" /a}}' && gets 'copyCommand=***/file'
with 'maintenance: {snapshots: true}' && refused 'must be none, or a map'
with 'maintenance: none' && refused 'snapshots: none}'
with 'gracefulShutdown: true' && refused ', or none'
with 'maintenance: {snapshots: {keep: none}}' && refused 'keep must be a number'

# ---- the file that 'config init' of 0.4.0 wrote
with 'failover: {localDNS: true}' 'security: {signKubeletCertificates: true, protect: true}' 'gracefulShutdown: 60s' 'reserve: auto' \
	'maintenance: {renewCertificates: true, etcd: true, snapshots: {every: 12h, keep: 6}}'
is_valid
with 'security: {protect: false}' && gets encryptSecrets=true/default
! hactl config validate --strict >said 2>&1 && grep -q 'protect has no effect' said || die "$(cat said)"

# ---- what rules a default out is no error, unless the file asks for it
with 'kubernetesVersion: v1.29.3' && gets reserve=none/left-out localDNS=false/left-out
hactl config validate >said 2>&1 && ! grep -E 'reserve|localDNS' said || die "$(cat said)"
with 'kubernetesVersion: v1.29.3' 'reserve: auto' && refused 'need Kubernetes 1.30'
with && hactl config render defaults --kubeadm-version v1.33.1 | grep -Eq 'localDNS +false +it needs Kubernetes 1.34' || die "--kubeadm-version does not count"
kubeadm() { printf 'apiVersion: %s\nkind: %s\n%s\n' "$@" >kubeadm.yaml && with 'kubeadm: {config: kubeadm.yaml}'; }
kubeadm kubelet.config.k8s.io/v1beta1 KubeletConfiguration 'shutdownGracePeriod: 30s' && gets gracefulShutdown=none/left-out && is_valid
kubeadm kubeadm.k8s.io/v1beta4 InitConfiguration 'patches: {directory: /patches}' && gets reserve=none/left-out
kubeadm kubeadm.k8s.io/v1beta4 ClusterConfiguration 'dns: {disabled: true}' && gets localDNS=false/left-out
kubeadm kubeadm.k8s.io/v1beta4 ClusterConfiguration 'etcd: {external: {endpoints: ["https://10.1.1.1:2379"]}}' &&
	gets etcd=false/left-out every=none/left-out renewCertificates=true/default
kubeadm kubeadm.k8s.io/v1beta4 ClusterConfiguration 'apiServer: {extraArgs: [{name: encryption-provider-config, value: /etc/kubernetes/pki/own}]}' &&
	gets encryptSecrets=false/left-out

# ---- a node reports its settings, also those that 0.4.0 wrote
mkdir -p node/kubelet.d pki
printf '%s\n' '# Written by hactl' "tasks='certificates snapshots'" "every='3600'" "keep='9'" "copy_timeout='60'" "cluster='keep='" >node/maintenance.conf
printf '%s\n' '# Written by hactl' "limit='20'" >node/shutdown.conf
printf '%s\n' 'cp  "$@" a\ b' >node/maintenance.copy
printf '%s\n' 'ephemeral-storage: 1Mi' 'pid.available: 5%' 'imagefs.inodesFree: 5%' >node/kubelet.d/50-hactl.conf
printf '%s\n' 'protect: true' 'signKubeletCertificates: false' >pki/hactl-protect.yaml
echo '{"serial": 1}' >pki/hactl-choices.yaml
{ grep -E '^(put|have|first_line)\(\)' "$tests/../templates/run/facts.sh" && sed "s#/etc/hactl#$work/node#g" "$tests/../templates/run/facts-own.sh"; } >own.sh
pki_dir=$work/pki etcd_dir=$work sh own.sh | grep -E '^own=(setting|record)' >told
diff - told <<'END' || die "the node reports other settings"
own=record choices {"serial": 1}
own=record protect - signKubeletCertificates: false
own=setting tasks certificates snapshots
own=setting every 3600
own=setting keep 9
own=setting copy_timeout 60
own=setting cluster keep=
own=setting limit 20
own=setting copy cp  "$@" a\ b
own=setting reserve -
END
