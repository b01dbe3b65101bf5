# shellcheck shell=sh
# The files that a node has from its groups. $outfit/files lists them, and $outfit/before has those that they have replaced.
outfit=/etc/hactl

# take_over FILE: before hactl writes it.
take_over() {
	! grep -qsxF -e "$1" $outfit/files || return 0
	mkdir -p $outfit && (umask 077 && mkdir -p "$outfit/before${1%/*}") || return
	[ ! -d "$1" ] || { echo "$1 is a directory on the node" >&2 && return 1; }
	{ [ ! -e "$1" ] && [ ! -L "$1" ]; } || { cp -a "$1" "$outfit/before$1" && sync -f "$outfit/before${1%/*}"; } || return
	printf '%s\n' "$1" >>$outfit/files && sync -d $outfit/files
}

# keep_access FILE MASK: it gets the owner of the one that it has replaced, and of that mode what MASK has.
keep_access() {
	[ -f "$outfit/before$1" ] || return 0
	chown --reference="$outfit/before$1" "$1" && chmod "$(printf %o $((0$(stat -Lc %a "$outfit/before$1") & $2)))" "$1"
}

give_back() {
	rm -f "$1" || return
	{ [ ! -e "$outfit/before$1" ] && [ ! -L "$outfit/before$1" ]; } || cp -a "$outfit/before$1" "$1" || return
	[ -L "$1" ] || [ ! -f "$1" ] || sync -d "$1" || return
	grep -vxF -e "$1" $outfit/files >$outfit/files.new || :
	[ ! -d "${1%/*}" ] || sync -d "${1%/*}" || return
	sync -d $outfit/files.new && mv $outfit/files.new $outfit/files && rm -f "$outfit/before$1"
	case $1 in */systemd/*) systemctl daemon-reload ;; esac
}

activate() {
	! grep -qs /systemd/ $outfit/files || systemctl daemon-reload
	grep -hs '^[^#]' /etc/modules-load.d/hactl-groups.conf | while read -r name; do
		[ -d "/sys/module/$(echo "$name" | tr - _)" ] || modprobe "$name" ||
			{ echo "cannot load the module $name; add the package that has it to the group" >&2 && exit 1; }
	done || return
	grep -hs '^[^#]' /etc/sysctl.d/zz-hactl-groups.conf | while IFS= read -r line; do
		file=/proc/sys/$(echo "${line%%=*}" | tr ./ /.)
		[ -e "$file" ] || { echo "the kernel has no ${line%%=*}; correct the name, or add the module that has it" >&2 && exit 1; }
		[ "$(cat "$file")" = "${line#*=}" ] || printf '%s\n' "${line#*=}" >"$file" || { echo "the kernel refuses $line" >&2 && exit 1; }
		echo "$line|$(cat "$file")" # the kernel may print a value in another form
	done >$outfit/sysctls || return
	# A runtime reads its files at its start, and a node that has not joined has no pods.
	[ -e /etc/kubernetes/kubelet.conf ] || for name in containerd crio; do
		! grep -qs "^/etc/$name/" $outfit/files || systemctl try-restart $name || return
	done
}

# remove_outfit PATH...: for a node that leaves its cluster.
remove_outfit() {
	while IFS= read -r taken 2>/dev/null <$outfit/files; do give_back "$taken" || return; done 2>/dev/null
	rm -rf "$@"
	rmdir $outfit 2>/dev/null || :
}
