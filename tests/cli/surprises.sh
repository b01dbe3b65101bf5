# Ordinary slips get a warning or their cause, and ordinary spellings work.
# shellcheck disable=SC2015 # die follows any failure
. "$(dirname "$0")/lib.sh"

# says STATUS PATTERN ARGUMENT...
says() {
	want=$1 pattern=$2 status=0 && shift 2
	hactl "$@" >said 2>&1 || status=$?
	[ $status = "$want" ] && grep -Eq -e "$pattern" said || die "$*: exit $status, not '$pattern': $(cat said)"
}
with() { printf '%s\n' 'apiVersion: hactl/v1' 'kind: Cluster' 'endpoint: 10.0.0.9' \
	'controlPlane: [{name: m1, address: 10.0.0.11}, {name: m2, address: 10.0.0.12}, {name: m3, address: 10.0.0.13}]' "$@" >hactl.yaml; }

# ---- fields

hactl config schema | /usr/bin/python3 -c '
import json, sys
def walk(schema, start, end):
    for name, field in schema.get("properties", {}).items():
        if "properties" in field:
            walk(field, f"{start}{name}: {{", end + "}")
        elif not field.get("deprecated") and ("enum" in field or {"string", "boolean", "integer"} & set(json.dumps(field.get("type")).split(chr(34)))):
            print(name, f"{start}{name}: {end}")
walk(json.load(sys.stdin), "", "")' >empty
[ "$(wc -l <empty)" -gt 50 ] || die "the walk misses fields: $(cat empty)"
while read -r name line; do
	sampled 5 || continue
	with "$line"
	! hactl config validate --strict >said 2>&1 || die "an empty $name is valid"
done <empty
with loadBalancer: && says 0 'loadBalancer is empty' config validate
with 'loadBalancer: Local' && says 3 "write 'local'" config validate
with 'serviceSubnet: 10.96.0.0' && says 3 '10.96.0.0/12 for Services' config validate
with 'workers: [{name: w, address: 10.0.0.51-60}]' && says 3 'one DNS name' config validate --strict
with 'podSubnet: 10.244.0.0/16, fd00:10:244::/56' && says 0 '10.244.0.0/16,fd00' config render kubeadm m1
with 'loadBalancer: local' 'failover: {nodeTimeout: 0.5m}' 'vip: {advertInterval: 0.2s}' && says 0 ': valid' config validate --strict
for line in networkPlugin: groups: 'groups: {all: {kubelet: }}' 'workers: [{name: w, address: 10.0.0.51, labels: }]'; do
	with "$line" && says 3 ' is empty' config validate --strict
done
with 'loadBalancer: null' 'name: ~' && says 0 ': valid' config validate --strict # as Terraform writes what is not set
for field in 'systemReserved: {memory: 500m}' 'evictionHard: {memory.available: 500m}'; do
	with "groups: {all: {kubelet: {$field}}}" && says 3 'thousandths of a byte' config validate --strict
done
with 'groups: {all: {kubelet: {containerLogMaxSize: 50MB}}}' && says 3 'such as 50Mi' config validate
with 'gracefulShutdown:' && says 3 'gracefulShutdown is empty' config validate --strict
# shellcheck disable=SC2016 # the nodes expand it
{
	with 'maintenance: {snapshots: {every: 1h, copyCommand: cp "$1 /a}}' && says 3 'not valid for sh' config validate
	with 'maintenance: {snapshots: {every: 1h, copyCommand: cp "$1" /a}}' && says 3 'both files' config validate --strict
	with 'maintenance: {snapshots: {every: 1h, copyCommand: cp "$1" "$2" /a}}' && says 0 ': valid' config validate --strict
}
hactl config init --fast-failover 10.0.0.11-13 --workers 10.0.1.1-200 >hactl.yaml 2>/dev/null
says 3 'only every 16 s.*at least 32s' config validate --strict
hactl config init --fast-failover 10.0.0.11-13 --workers 10.0.1.1-197 >hactl.yaml 2>/dev/null
says 3 'only every 8 s.*at least 18s' config validate --strict
sed -i 's/nodeTimeout: .*/nodeTimeout: 18s/' hactl.yaml && says 0 ': valid' config validate --strict
manager() { echo "{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, controllerManager: {extraArgs: [{name: $1, value: '$2'}]}}" >k.yaml; }
echo 'kubeadm: {config: k.yaml}' >>hactl.yaml
manager node-monitor-grace-period 17s && says 3 'set node-monitor-grace-period to at least 18s' config validate --strict
manager node-monitor-grace-period 40 && says 3 'needs a unit, as in 40s' config validate --strict --kubeadm none k.yaml
manager kube-api-burst 40 && says 0 ': valid' config validate --strict --kubeadm none k.yaml
says 0 'address: 10.0.0.13' config init 10.0.0.11,10.0.0.12-13
hactl config init --full 10.0.0.11-13 >full.yaml 2>/dev/null
hactl config schema | /usr/bin/python3 -c '
import json, sys
json.load(sys.stdin, object_hook=lambda o: [print(k) for k, v in o.get("properties", {}).items() if not v.get("deprecated")] and o or o)' | sort -u |
	grep -Evx 'value|effect' >names # of a taint, which are in its description
[ "$(wc -l <names)" -gt 100 ] || die "the walk misses fields: $(cat names)"
while read -r name; do grep -q "^[ #]*$name:" full.yaml || die "--full does not describe $name"; done <names
with 'kubeadm: {config: keys.yaml}'
echo '{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, encryptionAlgorithm: ML-DSA-65}' >keys.yaml
says 3 'cannot use ML-DSA keys' config validate --strict

# ---- options

with
cp hactl.yaml other.yaml
says 2 '--config has several values' config validate -c other.yaml -c hactl.yaml
says 3 'command line has a warning' config validate --strict --kubeadm other --kubeadm none
says 2 '3600 means 3600 days' kubeconfig --valid 3600
says 2 'use --yes-destroy NAME' reset -y
says 2 '--cluster-label takes no value' status --cluster-label prod
says 2 "'m9' is not a node" restart m1,m9
says 2 "'nothing'" apply --skip-proof pod-token,nothing
with 'workers: [{name: w1, address: 10.0.0.51}]'
says 2 "scenario 'etcd' needs a control-plane node" drill --node w1 --scenario etcd --scenario network --yes
hactl --help | awk '/:$/ { n = 0 } /^  [a-z]/ && ++n > 10 { exit 1 }' || die "a group of the help has more than ten commands"

# ---- on a terminal

typed() { TERM=dumb "$tests/lab/typist.py" "$@" >said 2>&1; }
with 'ssh: {port: 1}' 'workers: [{name: w1, address: 127.0.0.1}]' && sed -i 's/10\.0\.0\./127.0.1./g' hactl.yaml
typed -- "$HACTL" config render && [ "$(grep -c 'config render check m' said)" = 3 ] && [ "$(wc -l <said)" -lt 300 ] || die "render: $(head said)"
hactl config render >said 2>&1
prints 3 grep -c '^write_claim()' said

# ---- files

printf '%s\n' 'apiVersion: kubeadm.k8s.io/v1beta3' 'kind: ClusterConfiguration' 'kubernetesVersion: v1.35.1' >k.yaml
says 0 'old file saved' config migrate k.yaml --new-config other.yaml
grep -q hactl/v1 other.yaml.bak || die "the overwritten file is lost"
hactl config init --kubeadm-config other.yaml 10.0.0.11-13 >hactl.yaml 2>/dev/null
! grep ^kubernetesVersion hactl.yaml || die "the version is in two files"
says 0 'leads? to its pods' config explain
sed -i s/v1.35.1/v1.99.0/ other.yaml && says 3 'kubernetesVersion: .*1.99' config validate --strict --kubeadm none
sed -i s/v1.99.0/v1.35.1/ other.yaml
for version in stable v1.35 stable-1.34 v1.36.2; do
	sed -i /^kubernetesVersion/d hactl.yaml && echo "kubernetesVersion: $version" >>hactl.yaml
	says 0 'which wins' config validate
done
says 0 'kubernetesVersion: v1.36.2' config render kubeadm
# shellcheck disable=SC2016 # bash expands it
bash -c '"$HACTL" config validate -c <(cat hactl.yaml)' >said 2>&1 || die "a pipe: $(cat said)"

# ---- config render explains an empty result, and a misspelled kind of file
hactl config init --vip 10.0.0.9 10.0.0.11-13 >hactl.yaml 2>/dev/null
says 0 'hactl.yaml gives the nodes no such file' config render haproxy
says 2 "did you mean 'keepalived'" config render keepalive
hactl config render groups >said 2>&1
[ "$(grep -c 'the reserve needs' said)" = 1 ] || die "the note is not there once: $(cat said)"
for options in '' '-o json' '--out rendered'; do
	# shellcheck disable=SC2086 # a list of words
	hactl config render kubeadm $options >said 2>&1
	! grep 'no such file' said || die "render $options overlooks its files"
done
sed -i 's/name: [^,]*,\( address: 10.0.0.11\)/name: proxy1,\1/' hactl.yaml
says 2 "did you mean 'proxy1'" config render proxy2
