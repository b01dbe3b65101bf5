# shellcheck shell=sh disable=SC2154
# Prints the tokens of pods and of network plugins, without their signatures, and the CAs in kubeconfigs: "FILE:TEXT".
grep -Hos 'eyJ[A-Za-z0-9_-]*\.eyJ[A-Za-z0-9_-]*' "$kubelet_root"/pods/*/volumes/kubernetes.io~projected/*/* \
	"$kubelet_root"/pods/*/volumes/kubernetes.io~projected/*/*/* \
	"$kubelet_root"/pods/*/volumes/kubernetes.io~secret/*-token-?????/token /etc/cni/net.d/* /etc/cni/net.d/*/*
timeout 10 grep -D skip -m 50 -Hos 'certificate-authority-data: .*' /etc/cni/net.d/* /etc/cni/net.d/*/* /root/.kube/config /home/*/.kube/config |
	cut -c 1-16000
