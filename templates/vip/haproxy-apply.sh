# Checks a staged haproxy.cfg with HAProxy, puts it in place, and reloads or starts HAProxy.
# In: keep (not empty: the old file is not from hactl, so keep a copy).
set -eu
cd /etc/haproxy
staged=.haproxy.cfg.hactl
trap 'rm -f "$staged"' EXIT
if ! out=$(haproxy -c -f "$staged" 2>&1); then
	printf '%s\n' "HAProxy rejects the new configuration:" "$out" >&2
	exit 1
fi
[ -z "$keep" ] || cp -p haproxy.cfg haproxy.cfg.before-hactl
same=yes
cmp -s "$staged" haproxy.cfg || same=no
mv -f "$staged" haproxy.cfg
# A reload keeps open connections: the old process ends after the last of them.
if ! systemctl -q is-active haproxy; then
	systemctl restart haproxy
elif [ $same = no ]; then
	systemctl reload haproxy
fi
systemctl -q enable haproxy
