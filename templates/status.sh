# Prints more facts for 'hactl status', as lines of key=value. facts.sh runs after this.
# In: vip. Changes nothing.
say() { printf 'status_%s=%s\n' "$1" "$2"; }
# First, because a node with a high load may not get further.
read -r load _ </proc/loadavg
cpus=$(nproc)
say load "$load on $cpus CPU$([ "$cpus" = 1 ] || echo s)"
# Whether keepalived's check has found this node healthy in the last seconds, if it can write files at all.
read -r now _ </proc/uptime
read -r served 2>/dev/null </run/hactl-vip.served || served=0
[ ! -e /run/hactl-vip.run ] || [ $((${now%.*} - served)) -le 5 ] || say check_fails yes
[ ! -e /run/hactl-vip.rival ] || say vip_rival yes
# The state of hactl's VRRP instance, if this node has the virtual IP.
if [ -n "$vip" ] && ip -o addr show to "$vip" | grep -q .; then
	[ ! -e /run/hactl-vip.stays ] || say vip_stays yes
	say vrrp "$(journalctl -q -u keepalived -o cat -r 2>/dev/null | sed -n '/control_plane) Entering [A-Z]* STATE/{s/.*Entering \([A-Z]*\) STATE.*/\1/p;q;}')"
fi
# A kubelet that crashes again and again runs for a moment each time.
kubelet_state() { systemctl show -p ActiveState -p NRestarts -p ExecMainStartTimestampMonotonic kubelet 2>/dev/null; }
crashes() {
	first=$(kubelet_state)
	case $first in
	*=activating*) return ;;
	*NRestarts=[1-9]*) began=${first#*Monotonic=} began=${began%%[!0-9]*} ;;
	*) return 1 ;;
	esac
	[ $((${now%.*} - ${began:-0} / 1000000)) -le 2 ] && sleep 1 && [ "$(kubelet_state)" != "$first" ]
}
! crashes ||
	say last_words "$(journalctl -q -u kubelet -o cat -n 200 2>/dev/null | sed -n 's/^[EF][0-9]\{4\} [^]]*\] //p' | tail -n 1 | cut -c 1-300)"
api=/etc/kubernetes/manifests/kube-apiserver.yaml
[ ! -f $api ] || grep -q -e --shutdown-delay-duration= $api || say api_no_delay yes
say server "$(sed -n '/^ *server: */{s///p;q;}' /etc/kubernetes/kubelet.conf 2>/dev/null)"

# What nodes on the same host share: containers its kernel and boot time (under systemd-nspawn, each
# has a different boot_id), virtual machines what the host tells them.
if systemd-detect-virt --quiet --container 2>/dev/null; then
	say host_boot "$(uname -rv) $(sed -n 's/^btime //p' /proc/stat)"
fi
for f in host_serial:product host_chassis:chassis; do
	{ read -r line <"/sys/class/dmi/id/${f#*:}_serial"; } 2>/dev/null && say "${f%:*}" "$line"
done
[ ! -f /var/lib/hyperv/.kvp_pool_3 ] || say host_name "$(tr -s '\0' '\n' </var/lib/hyperv/.kvp_pool_3 2>/dev/null | sed -n '/^PhysicalHostName$/{n;p;}')"
