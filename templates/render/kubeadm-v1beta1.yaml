# Written by hactl for kubeadm 1.13 to 1.21.
apiVersion: kubeadm.k8s.io/v1beta1
kind: InitConfiguration
---
apiVersion: kubeadm.k8s.io/v1beta1
kind: ClusterConfiguration
---
# Written by hactl for kubeadm 1.13 to 1.21.
apiVersion: kubeadm.k8s.io/v1beta1
kind: JoinConfiguration
