# Three machines that run both the control plane and the applications, and a worker for storage.
apiVersion: hactl/v1
kind: Cluster
name: prod
kubernetesVersion: v1.36       # the same file builds the same minor release
endpoint: 10.0.0.9:6443        # the VIP, for people and CI jobs
podSubnet: 10.244.0.0/16
networkPlugin: flannel
controlPlane:
  - {name: m1, address: 10.0.0.11}
  - {name: m2, address: 10.0.0.12}
  - {name: m3, address: 10.0.0.13}
workers:
  - {name: w1, address: 10.0.0.51, groups: [storage]}

schedulable: true
loadBalancer: local            # a proxy on each node, for the cluster's own clients
failover: {localAPI: true, nodeTimeout: 16s, evictAfter: 30s}
security: {profile: cis-1.12}
maintenance:
  snapshots:
    copyCommand: mountpoint /mnt/backup && install -D -m 600 -t /mnt/backup/data "$1" && install -D -m 600 -t /mnt/backup/keys "$2"
groups:
  storage:
    labels: {disk: ssd}
    kubelet: {maxPods: 60}
    sysctls: {net.core.somaxconn: 8192}
