# Written by hactl for kubeadm 1.31 and newer.
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
---
# Written by hactl for kubeadm 1.31 and newer.
apiVersion: kubeadm.k8s.io/v1beta4
kind: JoinConfiguration
