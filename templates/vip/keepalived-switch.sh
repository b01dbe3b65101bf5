# Puts staged and tested keepalived files in place and activates them.
# In: dir (of the configuration), conf (hactl's file, in dir or included from there), foreign (names
# of files that are not from hactl, to keep a copy), bridged (addresses of this node that must keep answering).
set -eu
cd "$dir"
same=no
# If nothing is staged, this script has run before, and its connection was lost.
if [ -e .keepalived.conf.hactl ]; then
	for f in $foreign; do
		cp -p "$f" "$f.before-hactl"
	done
	! cmp -s .keepalived.conf.hactl "$conf" || same=yes
	mkdir -p "${conf%/*}"
	if [ -e .check_apiserver.sh.hactl ]; then
		# SELinux would confine vip.notify, which keepalived runs through this script.
		chcon -t keepalived_unconfined_script_exec_t .check_apiserver.sh.hactl 2>/dev/null || :
		mv -f .check_apiserver.sh.hactl check_apiserver.sh
	fi
	mv -f .keepalived.conf.hactl "$conf"
fi
drop_in() { # drop_in UNIT LINE...
	file=/etc/systemd/system/$1.d/hactl.conf
	shift
	text=$(printf '%s\n' '# Written by hactl.' "$@")
	[ "$text" != "$(cat "$file" 2>/dev/null)" ] || return 0
	(umask 022 && mkdir -p "${file%/*}" && printf '%s\n' "$text" >"$file")
	reload=yes
}
# A keepalived that was killed leaves the VIP behind, and a new one removes it.
# SELinux lets systemd run a shell, but not a script with that label.
drop_in keepalived.service '[Unit]' Wants=hactl-vip.service '[Service]' Restart=on-abnormal \
	"ExecStop=-/bin/bash $dir/check_apiserver.sh stopping" "ExecStopPost=-/bin/bash $dir/check_apiserver.sh stopped"
# At a shutdown, the VIP must leave before systemd stops etcd. systemd stops units in the reverse of their order.
drop_in cri-containerd-.scope '[Unit]' Before=keepalived.service
drop_in crio-.scope '[Unit]' Before=keepalived.service
# A reload can take a second. The first installation of the check has one, and so has each 'enable'.
[ ! "${reload:-}" ] || [ ! -e /etc/systemd/system/hactl-vip.service ] || systemctl daemon-reload
flock /run/hactl-vip.lock bash check_apiserver.sh install
# An interrupted run may have written the files.
! systemctl show -p NeedDaemonReload keepalived hactl-vip | grep -q =yes || systemctl daemon-reload
# A new VRRP instance begins with an election. With such a route, the node answers without having the address.
bridge() { for address in ${bridged:-}; do ip route "$1" local "$address" dev lo metric 2 || :; done; }
trap 'bridge del' EXIT
bridge replace
# A reload does not move the VIP, and keepalived reads all files again.
if ! systemctl -q is-active keepalived; then
	systemctl restart keepalived
elif [ $same = no ]; then
	systemctl reload keepalived
fi
[ "$(systemctl is-enabled keepalived)" = enabled ] || SYSTEMCTL_SKIP_SYSV=1 systemctl -q enable keepalived
for address in ${bridged:-}; do
	sleep 1 # until the earlier instance has let go
	for _ in $(seq 100); do
		[ -z "$(ip -o addr show to "$address")" ] || break
		sleep 0.2
	done
done
