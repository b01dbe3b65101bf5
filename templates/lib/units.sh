# shellcheck shell=sh disable=SC2154,SC2010,SC2143
# hactl's units that work while it does not run. NAME has the files /etc/hactl/NAME*, and hactl-NAME.* among the
# units and the drop-ins of scopes.

# start_unit NAME. In: started (the unit that starts at boot), files (all that it still has, each between spaces).
start_unit() {
	for file in /etc/hactl/"$1"* /etc/systemd/system/hactl-"$1".*; do
		case $files in *" $file "*) ;; *) rm -f "$file" ;; esac
	done
	(umask 077 && mkdir -p "/var/lib/hactl/$1" && date +%s >"/var/lib/hactl/$1/installed.result") || return
	rm -f "/run/hactl-$1"/*.pause
	[ "$1" != maintenance ] || bash /etc/hactl/maintenance remember # the node may be switched off before the timer's first run
	systemctl -q enable --no-reload "$started" && systemctl daemon-reload && systemctl start "$started"
}

remove_unit() {
	set -- "$1" /etc/hactl/"$1"* /etc/systemd/system/hactl-"$1".* /etc/systemd/system/*.scope.d/hactl-"$1".*
	[ "$(ls -d "$@" 2>/dev/null | grep ^/)" ] || return 0
	[ "$1" != maintenance ] || systemctl stop hactl-copy 2>/dev/null
	for file in /etc/systemd/system/hactl-"$1".*; do [ ! -e "$file" ] || systemctl -q disable --now "${file##*/}" || return; done
	mountpoint -q "/var/lib/hactl/$1" || rm -rf "/var/lib/hactl/${1:?}" || return
	rm -rf "/var/lib/hactl/$1"/*.result "/run/hactl-$1" && shift && rm -f "$@" || return
	rmdir /etc/hactl 2>/dev/null
	systemctl daemon-reload
}
