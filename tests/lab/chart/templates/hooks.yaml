{{- range $event, $command := dict "post-install" "true" "pre-upgrade" .Values.hook }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $.Release.Name }}-{{ $event }}
  annotations:
    helm.sh/hook: {{ $event }}
    helm.sh/hook-delete-policy: {{ eq $event "pre-upgrade" | ternary "hook-succeeded" "before-hook-creation" }}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      containers: [{name: hook, image: 'images.lab/plugin:1', command: [bash, -c, {{ quote $command }}]}]
{{- end }}
