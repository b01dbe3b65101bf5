# Prints more facts for 'hactl status', as lines of key=value. Runs after facts.sh, and uses its functions.
# In: vip, etcd_pki; from facts.sh: addresses, units. Changes nothing. Prints keys.
say() { printf 'status_%s=%s\n' "$1" "$2"; }
# Whether keepalived's check has found this node healthy in the last seconds, if it can write files at all.
read -r now _ </proc/uptime
read -r served 2>/dev/null </run/hactl-vip.served || served=0
[ ! -e /run/hactl-vip.state ] || [ $((${now%.*} - served)) -le 5 ] || say check_fails yes
if read -r _ _ note blind 2>/dev/null </run/hactl-vip.state; then
	[ "$note" = - ] || say "vip_$note" yes
	[ "$blind" = - ] || say check_blind "$blind"
fi
! read -r at 2>/dev/null </run/hactl-vip.restarted || [ $((${now%.*} - at)) -ge 3600 ] || say check_restarted yes
[ ! -e /run/hactl-vip.rival ] || say vip_rival yes
# A container has the uptime of its host, so this counts from the start of init.
! read -r _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ ticks _ 2>/dev/null </proc/1/stat || say up_s $((${now%.*} - ticks / 100))
# The state of hactl's VRRP instance, if this node has the virtual IP.
has_vip() {
	case $vip in
	*:*) [ "$(ip -o addr show to "$vip")" ] ;; # has several spellings
	*) after " $vip/" "$addresses" ;;
	esac
}
if has_vip; then
	entered=$(timeout 3 journalctl -q -u keepalived -o short-unix -r 2>/dev/null | sed -n '/control_plane) Entering [A-Z]* STATE/{s/^\([0-9]*\).*Entering \([A-Z]*\) STATE.*/\2 \1/p;q;}')
	say vrrp "${entered% *}"
	[ "${entered% *}" != MASTER ] || say vip_since "${entered#* }"
elif [ -e /run/hactl-vip.state ] && timeout 3 journalctl -q -u keepalived -o cat -n 8 2>/dev/null | grep -q 'forcing new election'; then
	say vip_contested yes # another node has taken it without hearing this one
fi
# A kubelet that crashes again and again runs for a moment each time.
gap='

'
kubelet_state() { systemctl show -p ActiveState -p NRestarts -p ExecMainStartTimestampMonotonic kubelet 2>/dev/null; }
crashes() {
	case ${units##*"$gap"} in *NRestarts=0*ActiveState=active*) return 1 ;; esac
	first=$(kubelet_state)
	case $first in
	*=activating*) return ;;
	*NRestarts=[1-9]*) began=${first#*Monotonic=} began=${began%%[!0-9]*} ;;
	*) return 1 ;;
	esac
	[ $((${now%.*} - ${began:-0} / 1000000)) -le 2 ] && sleep 1 && [ "$(kubelet_state)" != "$first" ]
}
crashes && is_crashing=yes || is_crashing=
[ -z "$is_crashing" ] || say last_words "$(timeout 3 journalctl -q -u kubelet -o cat -n 200 2>/dev/null |
  sed -n 's/^[EF][0-9]\{4\} [^]]*\] //p; /^Error: \|^panic: \|: Failed at step /p' | tail -n 1 | cut -c 1-600)"
# The API server's delay, the kubelet's server, and each line of the files that hactl logs in with. Together, they
# stay well below hactl's limit for all output.
set --
for f in /etc/kubernetes/manifests/kube-apiserver.yaml /etc/kubernetes/kubelet.conf /etc/kubernetes/admin.conf \
	"$etcd_pki/ca.crt" "$etcd_pki/healthcheck-client.crt" "$etcd_pki/healthcheck-client.key"; do
	[ ! -f "$f" ] || set -- "$@" "$f"
done
[ $# = 0 ] || awk '
	FNR == 1 { size = 0; name = FILENAME; sub(/.*\//, "", name) }
	name == "kube-apiserver.yaml" { api = 1; if (/--shutdown-delay-duration=/) delay = 1; next }
	name == "kubelet.conf" { if (sub(/^ *server: */, "") && !servers++) print "status_server=" $0; next }
	(size += length + 32) < 128000 { print "status_" name "=" $0 }
	END { if (api && !delay) print "status_api_no_delay=yes" }' "$@"

# What nodes on the same host share: containers its kernel and boot time (under systemd-nspawn, each
# has a different boot_id), virtual machines what the host tells them.
if [ -e /run/systemd/container ]; then
	say host_boot "$(exec awk 'NR < 3 { printf "%s ", $0 } $1 == "btime" { print $2 }' /proc/sys/kernel/osrelease /proc/sys/kernel/version /proc/stat)"
fi
for f in host_serial:product host_chassis:chassis; do
	{ read -r line <"/sys/class/dmi/id/${f#*:}_serial"; } 2>/dev/null && say "${f%:*}" "$line"
done
[ ! -f /var/lib/hyperv/.kvp_pool_3 ] || say host_name "$(tr -s '\0' '\n' </var/lib/hyperv/.kvp_pool_3 2>/dev/null | sed -n '/^PhysicalHostName$/{n;p;}')"
