# shellcheck shell=sh source-path=SCRIPTDIR
# The profile lies under the user's kubeadm file, and 'config render' shows the result.
. "$(dirname "$0")/lib.sh"

hactl config init --vip 127.0.0.9 127.0.0.11-13 --network-plugin none >new.yaml 2>out || die "$(cat out)"

# render SECURITY FIELDS: of the ClusterConfiguration
render() {
	{ cat new.yaml && echo "security: {$1}" && echo 'kubeadm: {config: kubeadm.yaml}'; } >hactl.yaml
	printf 'apiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration\n%s\n' "$2" >kubeadm.yaml
	hactl config render --kubeadm-version v1.30.1 >out 2>&1
}
has() { for text; do grep -qE -- "$text" out || die "'$text' is not in: $(cat out)"; done; }
lacks() { for text; do ! grep -E -- "$text" out || die "it has '$text'"; done; }

render 'encryptSecrets: false' ''
lacks profiling encryption-provider kubelet-certificate-authority 'kind: Policy'
render 'profile: cis-1.12' 'certificatesDir: /srv/pki'
has 'profiling: .false' 'provider-config: /srv/pki/hactl-secrets.yaml' 'authority: /srv/pki/ca.crt' 'name: hactl-audit' 'kind: Policy'
render 'profile: cis-1.12, signKubeletCertificates: false' 'apiServer: {extraArgs: {audit-log-path: "-", encryption-provider-config: /etc/kubernetes/pki/own}}'
has 'audit-log-path: "-"' /pki/own audit-log-maxage
lacks hactl-secrets 'name: hactl-audit' kubelet-certificate-authority
render 'profile: cis-1.12, encryptSecrets: false' 'apiServer: {extraVolumes: [{name: logs, hostPath: /logs, mountPath: /var/log/kubernetes/audit/}]}'
lacks hactl-secrets 'name: hactl-audit'

render 'profile: cis-1.12' 'apiServer: &all {extraArgs: &args {v: "2"}}
controllerManager: *all
scheduler: {extraArgs: {<<: *args}}'
[ "$(grep -cE 'gc-threshold|shutdown-delay|hactl-secrets' out) $(grep -c ' v: .2' out)" = '3 3' ] || die "aliases share hactl's options: $(cat out)"

! render 'profile: cis-1.12' 'apiServer: {extraVolumes: [{name: a, hostPath: /a, mountPath: /var/log/kubernetes/audit, readOnly: true}]}' ||
	die "the log is on a read-only volume"
render 'profile: ' '' || die "an empty value is refused: $(cat out)"
hactl config validate >out 2>&1 || die "$(cat out)"
has 'profile is empty'
! render 'profile: ""' '' || die "an empty text is a profile"
! render 'encryptSecrets: ""' '' || die "an empty text is false"
! render 'profile: cis-9' '' || die "an unknown profile is accepted"
has 'cis-1\.12'
printf 'apiVersion: hactl/v1\nkind: Cluster\nname: a\nendpoint: 127.0.0.9:7443\nhostedBy: new.yaml\nsecurity: {profile: cis-1.12}\n' >hactl.yaml
! hactl config validate >out 2>&1 || die "a hosted cluster takes a profile"
has 'use signKubeletCertificates and encryptSecrets'
