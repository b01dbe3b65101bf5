# templates/preflight/restart-check.sh: which swap counts for a restart, for a reboot, and for 'hactl status'.
. "$(dirname "$0")/lib.sh"

mkdir bin etc proc
for name in systemctl pgrep; do printf '#!/bin/sh\n' >bin/$name && chmod +x bin/$name; done
sed -E "s#/(etc|proc|var)/#$work&#g" "$tests/../templates/lib/processes.sh" "$tests/../templates/preflight/restart-check.sh" >check.sh
finds() {
	found=$(for reboots in '' yes maybe; do PATH=$work/bin:$PATH reboots=$reboots sh check.sh | grep swap || echo -; done | xargs)
	[ "$found" = "$1" ] || die "'$found', not '$1'"
}

printf 'Filename\n/swap\n' >proc/swaps
finds 'swap - swap'
echo Filename >proc/swaps
finds '- - -'
echo '/swap none swap sw 0 0' >etc/fstab
finds '- swap swap'
