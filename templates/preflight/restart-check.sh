# Prints what would keep this node from coming back, one word for each. Runs after lib/processes.sh. Changes nothing.
# In: reboots (yes: the whole machine starts again, not only the kubelet; maybe: either, for 'hactl status',
# which reads the certificates itself).
config=/var/lib/kubelet/config.yaml conf=/etc/kubernetes/kubelet.conf
options=$(find_kubelet && own_arguments)

for f in $(echo "$options" | sed -n 's/^--config=//p' | tail -n 1) $conf; do
	case $options in *"=$f"*) [ -s "$f" ] || echo "missing $f" ;; esac
done

has_swap() {
	if [ "$reboots" != yes ] && [ "$(wc -l </proc/swaps)" -gt 1 ]; then return; fi
	[ "$reboots" ] &&
		awk '$1 !~ /^#/ && $3 == "swap" && $4 !~ /noauto/ { found = 1 } END { exit !found }' /etc/fstab 2>/dev/null &&
		[ "$(systemctl is-enabled swap.target 2>/dev/null)" != masked ]
}
allows_swap() {
	echo "$options" | cat - $config /etc/default/kubelet /etc/sysconfig/kubelet 2>/dev/null | grep -qiE '^failSwapOn: *false|--fail-swap-on=false' ||
		grep -rqsi '^failSwapOn: *false' "$(echo "$options" | sed -n 's/^--config\(-dir\)\{0,1\}=//p' | tail -n 1)"
}
# Some units turn swap off before the kubelet starts.
! has_swap || allows_swap || grep -rqs swapoff /etc/systemd/system /etc/rc.local /var/spool/cron || echo swap

certificate() {
	sed -n 's/^ *client-certificate-data: *//p' $conf | base64 -d
	cat "$(sed -n 's/^ *client-certificate: *//p' $conf)"
}
[ "$reboots" = maybe ] || [ -e /etc/kubernetes/bootstrap-kubelet.conf ] ||
	! { certificate | openssl x509 -noout -checkend 0; } 2>/dev/null | grep -q 'will expire' || echo expired

[ "$reboots" ] || exit 0
case $(systemctl is-enabled kubelet 2>/dev/null) in disabled | masked*) echo disabled ;; esac
! find_own containerd || own_arguments | grep -qE -e '^(-c|--config)(=|$)' || ! command -v containerd >/dev/null ||
	containerd config dump >/dev/null 2>&1 || echo containerd
