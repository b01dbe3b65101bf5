# shellcheck shell=sh disable=SC2154
# Sets up the node's proxy to the API servers, or updates it. Needs root, and HAProxy 2.4 or newer.
# In: conf and unit (their texts), host (the proxy's address).
set -eu
umask 022
conf_file=/etc/haproxy/hactl-proxy.conf unit_file=/etc/systemd/system/hactl-proxy.service
trap 'rm -f $conf_file.new $unit_file.new' EXIT
command -v haproxy >/dev/null || { echo "haproxy is not installed; install that package, or run hactl with --install" >&2 && exit 1; }
# SELinux lets it neither listen nor connect without this, also on a node that enforces only after its next boot.
! grep -qs ^0 /sys/fs/selinux/booleans/haproxy_connect_any || setsebool -P haproxy_connect_any=1
mkdir -p /etc/haproxy
printf %s "$conf" >$conf_file.new
printf %s "$unit" >$unit_file.new
said=$(haproxy -c -f $conf_file.new 2>&1) || { printf 'HAProxy rejects the new configuration:\n%s\n' "$said" >&2 && exit 1; }
sync -d $conf_file.new $unit_file.new
mv $unit_file.new $unit_file
mv $conf_file.new $conf_file
systemctl -q is-enabled hactl-proxy 2>/dev/null || systemctl -q enable hactl-proxy
[ "$(systemctl show -p NeedDaemonReload --value hactl-proxy)" = no ] || systemctl daemon-reload
[ "$(ip -o address show dev lo to "$host")" ] && how=reload-or-restart || how=restart
systemctl "$how" hactl-proxy || { journalctl -u hactl-proxy -o cat -n 30 | grep -E 'ALERT|RTNETLINK|Error' | tail -n 3 >&2 && exit 1; }
