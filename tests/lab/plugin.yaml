# The laboratory's network plugin: a bridge on each node, and routes to the other nodes' pods. IPv4 only.
# As with Flannel, its pod installs a CNI program and then a file without a subnet. Both stay if the pod crashes. The program
# reads the subnet from Flannel's file in /run, which the pod writes once, afterwards.
apiVersion: v1
kind: ServiceAccount
metadata: {name: lab-plugin}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: lab-plugin}
rules: [{apiGroups: [''], resources: [nodes], verbs: [list]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: lab-plugin}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: lab-plugin}
subjects: [{kind: ServiceAccount, name: lab-plugin, namespace: kube-system}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: lab-plugin}
spec:
  selector: {matchLabels: {app: lab-plugin}}
  template:
    metadata: {labels: {app: lab-plugin}}
    spec:
      hostNetwork: true
      priorityClassName: system-node-critical
      serviceAccountName: lab-plugin
      terminationGracePeriodSeconds: 1
      tolerations: [{operator: Exists}]
      volumes:
        - {name: cni, hostPath: {path: /etc/cni/net.d, type: DirectoryOrCreate}}
        - {name: bin, hostPath: {path: /opt/cni/bin, type: DirectoryOrCreate}}
        - {name: run, hostPath: {path: /run/flannel, type: DirectoryOrCreate}}
      containers:
        - name: plugin
          image: images.lab/plugin:1
          securityContext: {capabilities: {add: [NET_ADMIN]}}
          env: [{name: OWN, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}]
          volumeMounts: [{name: cni, mountPath: /cni}, {name: bin, mountPath: /programs}, {name: run, mountPath: /state}]
          command:
            - bash
            - -c
            - |
              account=/var/run/secrets/kubernetes.io/serviceaccount
              nodes() {
                read -r token <$account/token
                echo "Authorization: Bearer $token" |
                  curl -sf -m 2 -H @- --cacert $account/ca.crt "https://$KUBERNETES_SERVICE_HOST/api/v1/nodes?pretty=false"
              }
              fail() { echo "{\"code\":999,\"msg\":\"$1\"}"; exit 1; }
              program() {   # runs on the node, with its sh
                bridge=${0%/*}/bridge
                [ -x "$bridge" ] || fail "failed to find plugin bridge in path [${0%/*}]"
                read -r subnet 2>/dev/null </run/flannel/subnet.env ||
                  { [ "$CNI_COMMAND" != ADD ] || fail 'open /run/flannel/subnet.env: no such file or directory'; subnet=192.0.2.0/24; }
                sed 's#"type": *"lab"#"type":"bridge","ipam":{"type":"host-local","subnet":"'"$subnet"'"}#' | "$bridge"
              }
              printf '#!/bin/sh\n%s\nprogram\n' "$(declare -f fail program)" >/programs/.new && chmod 755 /programs/.new && mv /programs/.new /programs/lab
              echo '{"cniVersion":"0.4.0","name":"lab","plugins":[{"type":"lab","bridge":"cni0","isDefaultGateway":true,
                "hairpinMode":true}]}' >/cni/.new && mv /cni/.new /cni/10-lab.conflist
              configure() {
                ip route flush "$1" dev eth0   # in an earlier cluster, another node had this subnet
                echo "$1" >/state/.new && mv /state/.new /state/subnet.env && configured=yes
              }
              shopt -s lastpipe
              while :; do
                nodes | grep -oE '"(podCIDR|address)":"[0-9./]+"' | while IFS='"' read -r _ key _ value _; do
                  if [ "$key" = podCIDR ]; then
                    subnet=$value
                  elif [ "$subnet" ]; then
                    if [ "$value" != "$OWN" ]; then ip route replace "$subnet" via "$value"; elif [ -z "$configured" ]; then configure "$subnet"; fi
                    subnet=
                  fi
                done
                if [ "$configured" ]; then sleep 3; else sleep 0.5; fi
              done
