# shellcheck shell=sh disable=SC2154
# Opens or closes the ports of a hosted cluster, in a firewalld or ufw that has hactl's rules for the management cluster.
# In: how (check, open or close), ports (TCP), address (the host's own).
# A check prints 'closed' if a port is, or 'foreign' for a firewall without those rules.
set -eu
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
export LC_ALL=C

if command -v firewall-cmd >/dev/null && systemctl -q is-active firewalld; then
	# Ports instead of a service, which would need a reload.
	interface=$(ip -o addr show to "$address" 2>/dev/null | awk '{ print $2; exit }')
	zone=$(firewall-cmd --get-zone-of-interface="$interface" 2>/dev/null) || zone=$(firewall-cmd --get-default-zone)
	both() { firewall-cmd -q --zone="$zone" "$@" && firewall-cmd -q --permanent --zone="$zone" "$@"; }
	is_ours() { firewall-cmd -q --zone="$zone" --query-service=hactl 2>/dev/null; }
	is_open() { both --query-port="$1"; }
	open() { both --add-port="$1"; }
	close() { both --remove-port="$1"; }
elif command -v ufw >/dev/null && ufw status | grep -qx 'Status: active'; then
	added=$(ufw show added)
	is_ours() { echo "$added" | grep -q " comment 'hactl'\$"; }
	is_open() { echo "$added" | grep -qE "^ufw allow $1( |\$)"; }
	open() { ufw allow "$1" comment 'hactl hosted' >/dev/null; }
	close() { ! echo "$added" | grep -qxF "ufw allow $1 comment 'hactl hosted'" || ufw delete allow "$1" >/dev/null; }
else
	exit 0
fi

is_ours || { echo foreign && exit 0; }
for port in $ports; do
	case $how in
	check) is_open "$port/tcp" || { echo closed && exit 0; } ;;
	open) is_open "$port/tcp" || open "$port/tcp" ;;
	close) close "$port/tcp" ;;
	esac
done
