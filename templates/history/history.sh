# Prints what has happened on this node. Changes nothing.
# In: seconds (how far back), node, plane (yes on a control-plane node), all_copies (yes: however old they are).
# Out: "now TIME", "journal STATE", "begins TIME", "copy JSON" and "event TIME KIND TEXT". Times are seconds since 1970.
export LC_ALL=C
now=$(date +%s)
since=$((now > seconds ? now - seconds : 1))
STARTS=MESSAGE_ID=f77379a8490b408bbe5f6940505a777b STOPS=MESSAGE_ID=d93fb3c9c24d451a97cea615ce59c00b
SHUTS_DOWN=MESSAGE_ID=98268866d1d54a499c4e98921d93bc40
exec 3>&1

# Only with matches of fields, because the journal has an index for these.
journal() {
	timeout 20 journalctl -q --no-pager -o short-unix "$@" 2>/dev/null
	[ $? != 124 ] || echo 'journal incomplete' >&3
}
recent() { journal --since "@$since" "$@"; }
newest() { tail -n "$1" | cut -c 1-2000 | awk -v most="$1" '1; END { exit NR < most ? 0 : 1 }' || echo 'journal incomplete' >&3; }

# entries OPTION...: prints the time, the boot and the cursor of each.
entries() {
	journal -o export "$@" | tr -d '\0' | awk '
		/^__CURSOR=/ { cursor = substr($0, 10) }
		/^__REALTIME_TIMESTAMP=/ { at = substr($0, 22, length - 27) "." substr($0, length - 5) }
		/^_BOOT_ID=/ && cursor { print at, substr($0, 10), cursor; cursor = "" }'
}

# tell_boot TIME BOOT: for a start of journald. Option -b would read through all boots.
tell_boot() {
	cursor=$(journal -o export "_BOOT_ID=$2" | sed -n 's/^__CURSOR=//p; q')
	# shellcheck disable=SC2046 # the boot's first entry, and the one before it
	set -- "$1" $(entries -r -n 2 --cursor "$cursor" | cut -d ' ' -f 1,2)
	[ $# -gt 1 ] && [ $((${1%.*} - ${2%.*})) -lt 60 ] || return 0 # only journald has restarted
	if [ $# -lt 5 ]; then
		echo "event $2 boot booted"
	elif journal -n 1 -o export "_BOOT_ID=$5" $STARTS $STOPS $SHUTS_DOWN | grep -aqxe $STOPS -e $SHUTS_DOWN; then
		printf 'event %s\n' "$4 shutdown shut down" "$2 boot booted"
	else
		printf 'event %s\n' "$4 power-cut lost power or crashed; this is its last message" "$2 boot booted after a power cut or a crash"
	fi
}
boots() {
	entries --since "@$since" $STARTS _UID=0 | awk '!seen[$2]++' | newest 100 | while read -r at boot _; do tell_boot "$at" "$boot"; done
}

# Every user can write to the journal.
copies() { journal --since "@$2" -a -o cat "SYSLOG_IDENTIFIER=$1" _UID=0 | sed -n 's/^{/copy {/p' | newest 2000; }

services() {
	recent _SYSTEMD_UNIT=keepalived.service _SYSTEMD_UNIT=hactl-vip.service _SYSTEMD_UNIT=hactl-maintenance.service _SYSTEMD_UNIT=hactl-copy.service | awk '
		!/^[0-9]/ { next }
		{ at = $1; source = $3; sub(/^[^ ]* [^ ]* [^ ]* /, "") }
		/^(VRRP_Instance)?\(control_plane\) Entering MASTER STATE/ { print "event", at, "vip took the VIP" }
		source ~ /^hactl-vip/ && /^(giving the VIP up|keepalived hangs)/ { print "event", at, "vip", $0 }
		/^failed: copy: / || source ~ /^hactl-maintenance/ && (sub(/^did: /, "") || /^failed: /) { print "event", at, "maintenance", $0 }' | newest 2000
}

# Other pods have containers of the same names. containerd names a pod only when it makes its sandbox.
starts() {
	recent _SYSTEMD_UNIT=containerd.service _SYSTEMD_UNIT=crio.service | grep -aE 'returns (sandbox|container) id|Created container' | awk -v node="$node" '
		function id(after) { return match($0, after " [\\\\\"]*[0-9a-f]+") ? substr($0, RSTART + RLENGTH - 64, 64) : "" }
		function is_own(text) { return index(text, name "-" node) && text ~ /kube-system/ }
		function pod_of(sandbox, file, line) {
			file = "/run/containerd/io.containerd.runtime.v2.task/k8s.io/" sandbox "/config.json"
			if (!(sandbox in pod)) while ((getline line <file) > 0) pod[sandbox] = pod[sandbox] line
			close(file)
			return sandbox in pod ? pod[sandbox] : "kube-system " name "-" node
		}
		/returns sandbox id/ { pod[id("sandbox id")] = $0; next }
		match($0, /([Nn]ame:[\\"]*|\/)(etcd|kube-apiserver|kube-controller-manager|kube-scheduler)[,\\"]/) {
			name = substr($0, RSTART, RLENGTH - 1)
			sub(/.*[:"\/]/, "", name)
			if (is_own(/Created container/ ? $0 : pod_of(id("within sandbox")))) print "event", $1, "start started", name
		}' | newest 2000
}

# The journal does not have these. Each winner writes a line to the log of its pod.
elections() {
	logs=$(sed -n 's/^podLogsDir: *//p' /var/lib/kubelet/config.yaml 2>/dev/null)
	for name in etcd kube-controller-manager kube-scheduler; do
		find "${logs:-/var/log/pods}/kube-system_$name-$node"_* -type f -name '*.log*' -newermt "@$since" -exec timeout 20 gzip -cdf {} + 2>/dev/null |
			grep -aE ' became leader at term [0-9]|uccessfully acquired lease' | newest 200 | while read -r at rest; do
			term=${rest##*leader at term } at=$(date -d "$at" +%s.%N 2>/dev/null) || continue
			[ "$name" = etcd ] && term=" (term ${term%%[!0-9]*})" || term=''
			echo "event $at election became the leader of $name$term"
		done
	done
}

echo "now $now"
begins=$(journal | sed 's/ .*//; q')
[ "$begins" ] || echo 'journal missing'
for file in /run/log/journal/*/system.journal; do [ ! "$begins" ] || [ ! -e "$file" ] || echo 'journal volatile'; done
echo "begins $begins"
boots
[ "$all_copies" ] && from=1 || from=$since
left=$(journal -n 1 SYSLOG_IDENTIFIER=hactl-left _UID=0 | sed 's/[. ].*//; q') # earlier ones are another cluster's
[ "${left:-0}" -le "$from" ] || from=$left
copies hactl "$from"
[ "$plane" ] || exit 0
copies hactl-seen "$from"
services
starts
elections
