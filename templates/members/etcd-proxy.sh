# shellcheck shell=sh disable=SC2154
# Gives the running proxy another list of etcd machines. A reload would leave the API server's connections without checks.
# In: addresses, socket.
tell() { curl -q -sS -m 5 --unix-socket "$socket" telnet://haproxy; }

# A server whose state is odd is unused.
plan() {
	awk -v addresses="$addresses" '
	BEGIN { for (i = split(addresses, list, " "); i; i--) missing[list[i]] }
	$1 !~ /^[0-9]+$/ || NF < 7 { next }
	{ server = "set server " $2 "/" $4 }
	$7 % 2 { unused[++count] = server; next }
	$5 in missing { delete missing[$5]; next }
	{ drops = drops server " state maint;" }
	END {
		for (address in missing) {
			if (!count) exit 1
			printf "%s addr %s;%s state ready;", unused[count], address, unused[count]
			count--
		}
		print drops "show info"
	}'
}

systemctl -q is-active hactl-etcd-proxy || exit 0
for backend in healthy any; do
	orders=$(echo "show servers state $backend" | tell | plan) && echo "$orders" | tell >/dev/null && continue
	echo "the proxy takes no orders; run 'systemctl restart hactl-etcd-proxy' on the node" >&2
	exit 1
done
