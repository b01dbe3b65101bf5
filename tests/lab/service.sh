# shellcheck shell=bash
# A Service with pods behind it; sourced by the demo and by scenarios, which define `lab` and `kubectl`.

# create_service: the Service `hello` and its two pods, which answer with HTTP on the port of CoreDNS's health check.
create_service() {
  local image
  image=$(kubectl -n kube-system get deployment coredns -o 'jsonpath={.spec.template.spec.containers[0].image}') || return
  kubectl apply -f - <<K
apiVersion: apps/v1
kind: Deployment
metadata: {name: hello}
spec:
  replicas: 2
  selector: {matchLabels: {app: hello}}
  template:
    metadata: {labels: {app: hello}}
    spec:
      containers: [{name: hello, image: "$image", workingDir: /etc/hello, volumeMounts: [{name: hello, mountPath: /etc/hello}]}]
      volumes: [{name: hello, configMap: {name: hello}}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: hello}
data: {Corefile: ".:1053 {\\n health :8080\\n}\\n"}
---
apiVersion: v1
kind: Service
metadata: {name: hello}
spec: {selector: {app: hello}, ports: [{port: 80, targetPort: 8080}]}
K
}

service_address() { kubectl get service "$1" -o 'jsonpath={.spec.clusterIP}'; }   # service_address NAME

# ask_service NODE URL: prints the answer, as soon as kube-proxy has its rules and a pod runs.
ask_service() { lab ssh "$1" "curl -ksSf -m 3 --retry 60 --retry-delay 2 --retry-all-errors '$2' 2>/tmp/curl || ! tail -n 1 /tmp/curl >&2"; }
