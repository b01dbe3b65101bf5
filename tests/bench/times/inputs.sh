# shellcheck shell=bash
# Inputs of a SIZE, which is 1 or 10. files, addons and charts write into this directory, and print their lines of hactl.yaml.

files() {
  local i
  for i in $(seq $((6 * $1))); do
    mkdir -p "site/etc/site/$((i % 7))"
    seq -f "setting_%g = edition 0 of file $i" $((i % 5 * 400 + 20)) >"site/etc/site/$((i % 7))/part-$i.conf"
  done
  echo 'groups: {all: {files: ./site}}'
}

addons() {
  local i
  mkdir -p addons
  echo addons:
  for i in $(seq $((2 * $1))); do
    seq -f "$(printf -- '---\napiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: addon-%s-%%g\ndata:\n' "$i" && seq -f '  key%g: edition 0' 40)" 15 >"addons/$i.yaml"
    echo "- {name: addon-$i, manifest: addons/$i.yaml}"
  done
}

charts() {
  local i
  mkdir -p chart/templates
  echo '{apiVersion: v2, name: settings, version: 1.0.0}' >chart/Chart.yaml
  echo 'edition: edition 0' >values.yaml
  for i in $(seq 10); do
    printf -- '---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: "{{ .Release.Name }}-%s"}\ndata: {a: "{{ .Values.edition }}"}\n' "$i"
  done >chart/templates/all.yaml
  seq -f '- {name: chart-%g, chart: ./chart, values: values.yaml}' "$1"
}

kubeadm_file() {
  printf 'apiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration\nkubernetesVersion: v1.34.3\napiServer:\n  certSANs:\n'
  seq -f '  - api-%g.example.org' $((20 * $1))
  echo '  extraVolumes:'
  seq $((5 * $1)) | sed 's|.*|  - {name: v&, hostPath: /srv/&, mountPath: /srv/&}|'
}

deployment() {
  echo "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: $1, selector: {matchLabels: {app: web}},
    template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: '$2'}]}}}}" | sed '1i ---'
}
