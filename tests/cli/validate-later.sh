#!/bin/sh
# The kubelet's fields of releases that are newer than hactl's tables.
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
