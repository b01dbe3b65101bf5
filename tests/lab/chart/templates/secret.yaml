{{- $password := randAlphaNum 20 }}
apiVersion: v1
kind: Secret
metadata: {name: {{ .Release.Name }}}
data:
  password: {{ b64enc $password }}
stringData:
  settings: |
    color = {{ .Values.color }}
    database = postgres://shop:{{ $password }}@{{ .Values.color }}/shop
