{{- with .Values.names }}
{{- $days := empty (lookup "v1" "ConfigMap" $.Release.Namespace "expire") | ternary 365 0 }}
{{- $ca := genCA "ca" $days }}
{{- $pair := genSignedCert "webhook" nil . $days $ca }}
apiVersion: v1
kind: Secret
metadata: {name: webhook-tls}
data: {tls.crt: {{ b64enc $pair.Cert }}, tls.key: {{ b64enc $pair.Key }}, tokens.key: {{ genPrivateKey "ecdsa" | b64enc }}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: webhook}
webhooks:
  - name: shop.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig: {url: 'https://webhook.invalid', caBundle: {{ b64enc $ca.Cert }}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: webhook}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: webhook}}
  template:
    metadata: {labels: {app: webhook}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: tls, secret: {secretName: webhook-tls}}]
      containers:
        - name: webhook
          image: images.lab/plugin:1
          command: [bash, -c, 'echo "$(</tls/tls.crt)"; exec sleep infinity']
          volumeMounts: [{name: tls, mountPath: /tls}]
{{- end }}
