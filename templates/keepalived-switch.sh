# Puts staged and tested keepalived files in place and activates them.
# In: dir (of the configuration), conf (hactl's file, in dir or included from there), foreign (names
# of files that are not from hactl, to keep a copy).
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
		# SELinux lets other scripts of keepalived read no certificate and use no socket.
		chcon -t keepalived_unconfined_script_exec_t .check_apiserver.sh.hactl 2>/dev/null || :
		mv -f .check_apiserver.sh.hactl check_apiserver.sh
	fi
	mv -f .keepalived.conf.hactl "$conf"
fi
# At a shutdown, the VIP must leave before systemd stops etcd. systemd stops units in the reverse of their order.
for runtime in cri-containerd crio; do
	pods=/etc/systemd/system/$runtime-.scope.d
	[ ! -e $pods/hactl.conf ] || continue
	(umask 022 && mkdir -p $pods && printf '# Written by hactl.\n[Unit]\nBefore=keepalived.service\n' >$pods/hactl.conf)
	reload=yes
done
[ ! "${reload:-}" ] || systemctl daemon-reload
# A reload does not move the VIP, and keepalived reads all files again.
if ! systemctl -q is-active keepalived; then
	systemctl restart keepalived
elif [ $same = no ]; then
	systemctl reload keepalived
fi
systemctl -q enable keepalived
