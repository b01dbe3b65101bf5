# shellcheck shell=sh disable=SC2154
# hactl's units that work while it does not run. NAME has the files /etc/hactl/NAME* and /etc/systemd/system/hactl-NAME.*.

# start_unit NAME. In: started (the unit that starts at boot), files (all that it still has, each between spaces).
start_unit() {
	for file in /etc/hactl/"$1"* /etc/systemd/system/hactl-"$1".*; do
		case $files in *" $file "*) ;; *) rm -f "$file" ;; esac
	done
	(umask 077 && mkdir -p "/var/lib/hactl/$1" && date +%s >"/var/lib/hactl/$1/installed.result") || return
	rm -f "/run/hactl-$1"/*.pause
	systemctl daemon-reload && systemctl -q enable --now "$started"
}

remove_unit() {
	set -- "$1" /etc/hactl/"$1"* /etc/systemd/system/hactl-"$1".*
	[ -e "$2" ] || [ -e "$3" ] || return 0
	[ "$1" != maintenance ] || systemctl stop hactl-copy 2>/dev/null
	for file in /etc/systemd/system/hactl-"$1".*; do [ ! -e "$file" ] || systemctl -q disable --now "${file##*/}" || return; done
	rm -rf "/var/lib/hactl/${1:?}" "/run/hactl-$1" && shift && rm -f "$@" || return
	rmdir /etc/hactl 2>/dev/null
	systemctl daemon-reload
}
