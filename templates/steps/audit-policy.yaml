# Written by hactl. For other rules, set audit-policy-file in your kubeadm file.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
  # Health checks. Those of the VIP also read one Service, with a kubelet's certificate.
  - level: None
    nonResourceURLs: ["/healthz*", "/livez*", "/readyz*", /version]
  - level: None
    userGroups: ["system:nodes"]
    verbs: [get]
    namespaces: [default]
    resources: [{group: "", resources: [services], resourceNames: [kubernetes]}]
  # Heartbeats and events.
  - level: None
    verbs: [get, update]
    resources: [{group: coordination.k8s.io, resources: [leases]}]
  - level: None
    verbs: [create, patch]
    resources: [{group: "", resources: [events]}, {group: events.k8s.io}]
  # Changes of permissions, with their content.
  - level: Request
    verbs: [create, update, patch, delete, deletecollection]
    resources: [{group: rbac.authorization.k8s.io}]
  # All the rest without content, so that no Secret and no token gets into the log.
  - level: Metadata
