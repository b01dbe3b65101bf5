#!/bin/sh
# Writes a keepalived configuration that hactl is compared with. Runs as root on a node.
#
#   baseline.sh manual|template first|backup VIP
#
# manual    behaves like common recipes: any HTTP answer passes the check, and the instance does not track it
# template  behaves like kubeadm's docs/ha-considerations.md: /healthz must succeed, and the instance tracks the check
set -eu

case $1 in
manual) request='https://localhost:6443/' tracking='' ;;
template) request='--fail https://localhost:6443/healthz' tracking=$(printf 'track_script {\n\t\tapi\n\t}') ;;
*) echo "baseline.sh: '$1' is not manual or template" >&2; exit 2 ;;
esac
case $2 in
first) state=MASTER priority=101 ;;
backup) state=BACKUP priority=100 ;;
*) echo "baseline.sh: '$2' is not first or backup" >&2; exit 2 ;;
esac

check=/etc/keepalived/check_apiserver.sh
cat >$check <<C
#!/bin/sh
if ! curl -ks -m 2 $request >/dev/null; then
	echo "the API server has failed its check" >&2
	exit 1
fi
C
chmod 755 $check

cat >/etc/keepalived/keepalived.conf <<C
vrrp_script api {
	script $check
	interval 3
	fall 10
	rise 2
	weight -2
}

vrrp_instance baseline {
	interface eth0
	virtual_router_id 51
	virtual_ipaddress {
		$3
	}
	state $state
	priority $priority
	authentication {
		auth_type PASS
		auth_pass baseline
	}
	$tracking
}
C
