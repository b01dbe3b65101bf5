# Written by hactl for kubeadm 1.15 to 1.26.
apiVersion: kubeadm.k8s.io/v1beta2
kind: InitConfiguration
---
apiVersion: kubeadm.k8s.io/v1beta2
kind: ClusterConfiguration
---
# Written by hactl for kubeadm 1.15 to 1.26.
apiVersion: kubeadm.k8s.io/v1beta2
kind: JoinConfiguration
