# Turns swap off, also for the next boot.
# shellcheck disable=SC2016,SC2046 # another shell or awk expands it; lists
set -e
swaps='!/^[ \t]*#/ && $3 == "swap"'
if [ -f /etc/fstab ] && [ "$(awk "$swaps" /etc/fstab)" ] && change "comment out the swap in /etc/fstab"; then
	cp -p /etc/fstab /etc/fstab.before-hactl
	write /etc/fstab "$(awk "$swaps"' { $0 = "# off for Kubernetes: " $0 } 1' /etc/fstab)" "$(stat -c %a /etc/fstab)"
	systemctl daemon-reload
fi
[ "$(wc -l </proc/swaps)" -gt 1 ] || exit 0
change "turn swap off" || exit 0
# systemd also finds partitions by their type, and sets up zram.
systemctl -q mask swap.target $(systemctl list-units --plain --no-legend --type=swap | cut -d ' ' -f 1)
# Services call swapon themselves. Armbian's has other jobs, too, and the drop-in covers it and unknown ones.
for unit in dphys-swapfile zramswap zram-config; do
	! systemctl -q is-enabled $unit.service 2>/dev/null || systemctl -q disable $unit.service
done
write /etc/systemd/system/kubelet.service.d/hactl-swap.conf "$OURS
[Unit]
After=armbian-zram-config.service
[Service]
ExecStartPre=-/bin/sh -c 'grep -qsiE \"^[^#]*fail-?swap-?on[:= ]+false\" /var/lib/kubelet/config.yaml /var/lib/kubelet/kubeadm-flags.env || swapoff -a'"
systemctl daemon-reload
swapoff -a || fail "cannot turn swap off; free some memory, or reboot the node"
