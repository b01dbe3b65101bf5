apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .Release.Name }}}
spec:
  selector: {matchLabels: {app: {{ .Release.Name }}}}
  template:
    metadata:
      labels: {app: {{ .Release.Name }}}
      annotations: {checksum: {{ include (print .Template.BasePath "/secret.yaml") . | sha256sum | quote }}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: shop
          image: images.lab/plugin:1
          command: [sleep, infinity]
          env: [{name: COLOR, value: {{ .Values.color }}}{{ if .Values.extra }}, {name: EXTRA, value: 'yes'}{{ end }}]
---
apiVersion: v1
kind: Service
metadata: {name: {{ .Release.Name }}}
spec: {ports: [{port: {{ .Values.port }}}]}
---
apiVersion: example.com/v1
kind: Thing
metadata: {name: {{ .Release.Name }}}
spec: {cluster: {{ dig "metadata" "uid" "" (lookup "v1" "Namespace" "" "kube-system") | quote }}}
{{- if .Values.extra }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}-extra}
{{- end }}
