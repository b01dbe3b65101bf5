# The controller kube-network-policies, under names that a user's own installation does not have.
apiVersion: v1
kind: ServiceAccount
metadata: {name: hactl-policies, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: hactl-policies}
rules:
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [list, watch]}
  - {apiGroups: [''], resources: [namespaces, pods], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: hactl-policies}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: hactl-policies}
subjects: [{kind: ServiceAccount, name: hactl-policies, namespace: kube-system}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: hactl-policies, namespace: kube-system}
spec:
  selector: {matchLabels: {k8s-app: hactl-policies}}
  template:
    metadata: {labels: {k8s-app: hactl-policies}}
    spec:
      hostNetwork: true
      serviceAccountName: hactl-policies
      priorityClassName: system-node-critical
      nodeSelector: {kubernetes.io/os: linux}
      tolerations: [{operator: Exists}]
      # After SIGTERM, it only sleeps for 5 s, and a node without it enforces nothing.
      terminationGracePeriodSeconds: 1
      # Through NRI, it learns a pod's addresses before the pod starts. Without NRI, it waits for the API.
      volumes:
        - {name: nri, hostPath: {path: /var/run/nri, type: DirectoryOrCreate}}
        - {name: netns, hostPath: {path: /var/run/netns, type: DirectoryOrCreate}}
      containers:
        - name: controller
          image: '{{image}}'
          # By default, its metrics would take port 9080 on all of the node's addresses.
          command: [/bin/netpol, '--hostname-override=$(NODE)', '--metrics-bind-address=127.0.0.1:0']
          env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
          resources: {requests: {cpu: 50m, memory: 50Mi}}
          securityContext: {privileged: true}
          volumeMounts:
            - {name: nri, mountPath: /var/run/nri}
            - {name: netns, mountPath: /var/run/netns, mountPropagation: HostToContainer}
