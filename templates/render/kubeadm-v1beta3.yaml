# Written by hactl for kubeadm 1.22 to 1.36.
apiVersion: kubeadm.k8s.io/v1beta3
kind: InitConfiguration
---
apiVersion: kubeadm.k8s.io/v1beta3
kind: ClusterConfiguration
---
# Written by hactl for kubeadm 1.22 to 1.36.
apiVersion: kubeadm.k8s.io/v1beta3
kind: JoinConfiguration
