#!/bin/sh
# `config validate` goes by the release: the kubelet's later fields, and API versions that kubeadm has dropped.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

doubted() { # VERSION
	cat >kubeadm.yaml <<-END
		{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, kubernetesVersion: $1}
		---
		apiVersion: kubelet.config.k8s.io/v1beta1
		kind: KubeletConfiguration
		tlsCurvePreferences: [29]
		defaultPodSysctls: {}
		serverCertificateKeyAlgorithm: ECDSA-P256
		neverHeardOf: 1
	END
	hactl config validate kubeadm.yaml 2>&1 | sed -n "s/.*has no field '\([^']*\)'.*/\1/p" | xargs
}
prints 'tlsCurvePreferences defaultPodSysctls serverCertificateKeyAlgorithm neverHeardOf' doubted v1.35.1
prints 'defaultPodSysctls serverCertificateKeyAlgorithm neverHeardOf' doubted v1.36.2
prints 'serverCertificateKeyAlgorithm neverHeardOf' doubted v1.37.3
prints neverHeardOf doubted v1.38.0

finds() { # STATUS PATTERN [FILE]
	status=0
	hactl config validate --kubeadm none ${3:+"$3"} 2>said || status=$?
	{ [ $status = "$1" ] && grep -q -- "$2" said; } || die "exit $status, or no '$2' in: $(cat said)"
}
finds 0 "Kubernetes 1.37 has no field 'neverHeardOf'" kubeadm.yaml
sed -i s/neverHeardOf/maxPod/ kubeadm.yaml
finds 0 "^warning: .*did you mean 'maxPods'" kubeadm.yaml
doubted v1.35.1 >/dev/null
finds 0 "Kubernetes 1.35 has no field 'neverHeardOf'" kubeadm.yaml
finds 0 "Kubernetes before 1.37 has no field 'defaultPodSysctls'" kubeadm.yaml

# Alone, a file needs an API version that its kubeadm reads. hactl converts the one that hactl.yaml names.
old() { echo "{apiVersion: kubeadm.k8s.io/$1, kind: ClusterConfiguration, kubernetesVersion: '$2'}" >old.yaml; }
ours() { printf '%s\n' 'apiVersion: hactl/v1' 'kind: Cluster' 'endpoint: 192.0.2.9:6443' "$@" >hactl.yaml; }
m1='controlPlane: [{name: m1, address: 192.0.2.11}]'
old v1beta1 v1.21.9 && finds 0 ': valid' old.yaml
old v1beta1 v1.22.0 && finds 3 'kubeadm dropped v1beta1 in 1.22' old.yaml
old v1beta2 v1.26.9 && finds 0 ': valid' old.yaml
old v1beta2 v1.27.0 && finds 3 'kubeadm dropped v1beta2 in 1.27' old.yaml
old v1beta3 '' && finds 0 '^warning: .*kubeadm dropped v1beta3 in 1.37' old.yaml
old v1beta3 v1.37.0 && finds 3 "old.yaml:1:14: kubeadm dropped v1beta3 in 1.37; .*'hactl config migrate'" old.yaml
hactl config migrate --old-config old.yaml >new.yaml 2>said
! grep dropped said || die 'migrate advises itself'
finds 0 ': valid' new.yaml
ours "$m1" 'kubeadm: {config: old.yaml}'
finds 0 '^hactl.yaml: valid'
! grep v1beta3 said || die 'a finding for a file that hactl converts'
hactl config render 2>said | grep -q v1beta4 || die "not converted: $(cat said)"

# The release in hactl.yaml counts, also for its own settings of the kubelet.
echo '{apiVersion: kubeadm.k8s.io/v1beta4, kind: JoinConfiguration}
---
{apiVersion: kubeadm.k8s.io/v1beta4, kind: UpgradeConfiguration, node: {patches: {directory: here}}}' >up.yaml
ours "$m1" 'kubeadm: {config: up.yaml}' 'kubernetesVersion: v1.35.1' && finds 0 '^warning: .*absolute path'
ours "$m1" 'kubeadm: {config: up.yaml}' 'kubernetesVersion: v1.36.2' && finds 3 'absolute path'
group='groups: {big: {kubelet: {tlsCurvePreferences: [29]}}}' w1='workers: [{name: w1, address: 192.0.2.21, groups: [big]}]'
ours "$m1" "$group" "$w1" 'kubernetesVersion: v1.35.1' && finds 0 'before 1.36 has no field'
ours "$m1" "$group" "$w1" 'kubernetesVersion: v1.36.2' && finds 0 '^hactl.yaml: valid'
! grep 'no field' said || die 'a warning for a field of this release'
