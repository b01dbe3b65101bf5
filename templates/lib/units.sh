# shellcheck shell=sh
# hactl's units that work while it does not run.

# start_unit NAME UNIT: the one that starts at boot.
start_unit() {
	(umask 077 && mkdir -p "/var/lib/hactl/$1" && date +%s >"/var/lib/hactl/$1/installed.result") || return
	rm -f "/run/hactl-$1"/*.pause
	[ "$1" != maintenance ] || bash /etc/hactl/maintenance remember # the node may be switched off before the timer's first run
	systemctl -q enable --no-reload "$2" && systemctl daemon-reload && systemctl start "$2"
}

# remove_unit NAME FILE...
remove_unit() {
	name=$1 && shift
	[ "$(ls -d "$@" 2>/dev/null)" ] || return 0
	[ "$name" != maintenance ] || systemctl stop hactl-copy 2>/dev/null
	for file in /etc/systemd/system/hactl-"$name".*; do [ ! -e "$file" ] || systemctl -q disable --now "${file##*/}" || return; done
	mountpoint -q "/var/lib/hactl/$name" || rm -rf "/var/lib/hactl/${name:?}" || return
	rm -rf "/var/lib/hactl/$name"/*.result "/run/hactl-$name" && rm -f "$@" || return
	rmdir /etc/hactl 2>/dev/null
	systemctl daemon-reload
}
