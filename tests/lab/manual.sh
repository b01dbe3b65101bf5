#!/bin/sh
# The procedure that people follow by hand to get an HA cluster, as a literal script: keepalived with
# MASTER and BACKUP, kubeadm configuration, init, copy the certificates, join one after the
# other, untaint. Runs as root on the first control-plane node, which reaches the others over SSH:
#
#   manual.sh VIP NODE=ADDRESS...
#
# Needs tests/bench/baseline.sh in its directory. MORE names a file with more documents for kubeadm,
# and IGNORE lists preflight errors to ignore.
# Prints the seconds that each part took. It is what hactl is compared with.
set -eu

vip=$1
shift
first=${1#*=}
others=
for n in "$@"; do [ "${n#*=}" = "$first" ] || others="$others ${n#*=}"; done
started=$(date +%s%N)
last=$started
part() {
	now=$(date +%s%N)
	printf '%-28s %5d.%d\n' "$1" $(((now - last) / 1000000000)) $(((now - last) / 100000000 % 10))
	last=$now
}

# await COMMAND...: tries for at least 5 minutes.
await() {
	tries=1500
	until "$@"; do
		tries=$((tries - 1))
		[ $tries -gt 0 ] || { echo "timed out waiting for $*" >&2; exit 1; }
		sleep 0.2
	done
}
has_vip() { ip -4 -o addr show | grep -q " $vip/"; }
has_ready_nodes() { [ "$(kubectl get nodes --no-headers 2>/dev/null | grep -c ' Ready ')" = "$1" ]; }

# keepalived on every node
baseline=$(dirname "$0")/baseline.sh
sh "$baseline" manual first "$vip"
systemctl -q enable --now keepalived
for n in $others; do
	# shellcheck disable=SC2029 # the command is made here
	ssh "root@$n" "sh -s manual backup $vip" <"$baseline"
	ssh "root@$n" systemctl -q enable --now keepalived
done
await has_vip
part "keepalived"

# kubeadm, with the newest API version that it has
api=$(kubeadm config print init-defaults 2>/dev/null | grep -m 1 '^apiVersion: kubeadm')
cat >/tmp/kubeadm.yaml <<C
$api
kind: ClusterConfiguration
kubernetesVersion: $(kubeadm version -o short)
apiServer:
  certSANs:
  - $vip
controlPlaneEndpoint: "$vip:6443"
networking:
  podSubnet: 172.16.0.0/16
C
[ -z "${MORE:-}" ] || { echo ---; cat "$MORE"; } >>/tmp/kubeadm.yaml
kubeadm init --config /tmp/kubeadm.yaml --ignore-preflight-errors="${IGNORE:-}" >/tmp/init.log 2>&1 || {
	tail -20 /tmp/init.log
	exit 1
}
part "config, init"

# the certificates, by scp
for n in $others; do
	ssh "root@$n" mkdir -p /etc/kubernetes/pki/etcd
	scp -q /etc/kubernetes/admin.conf "root@$n:/etc/kubernetes/admin.conf"
	scp -q /etc/kubernetes/pki/ca.* /etc/kubernetes/pki/sa.* /etc/kubernetes/pki/front-proxy-ca.* \
		"root@$n:/etc/kubernetes/pki/"
	scp -q /etc/kubernetes/pki/etcd/ca.* "root@$n:/etc/kubernetes/pki/etcd/"
done
part "certificates"

join=$(kubeadm token create --print-join-command 2>/dev/null)
for n in $others; do
	# shellcheck disable=SC2029 # the command is made here
	ssh "root@$n" "$join --control-plane --ignore-preflight-errors='${IGNORE:-}'" >/tmp/join.log 2>&1 || {
		tail -20 /tmp/join.log
		exit 1
	}
done
part "join, one after the other"

export KUBECONFIG=/etc/kubernetes/admin.conf
# master up to 1.23, control-plane from 1.25, and both in 1.24
taints=$(kubectl get nodes -o jsonpath='{.items[0].spec.taints[*].key}' | grep -o 'node-role[^ ]*')
for taint in $taints; do kubectl taint nodes --all "$taint-" >/dev/null; done
part "taints"

await has_ready_nodes $#
part "until all are Ready"
last=$started
part "total"
