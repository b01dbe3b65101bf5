# Replaces the packages of containerd and runc, while containers keep running. This is a job. Comes after containerd-settings.sh.
# In: socket, and how:
#   upgrade: installs specs, after which package has the version. Puts the earlier ones back if it does not work.
#            url, key and kit are as in machine-install.sh.
#   settle:  puts them back if a power cut has ended that; forgets them if the user has installed others, or the new ones have run for a day
#   undo:    puts them back
#   keep:    forgets them
# $saved has the earlier packages and settings. $saved/started has the new version, once that has passed the checks here.
# shellcheck disable=SC2086,SC2046,SC2015 # lists; 'A && B || C' is meant
saved=/var/lib/hactl/runtime limits=/etc/systemd/system/containerd.service.d/hactl-limits.conf
[ ! -d $saved ] || config=$(cat $saved/config-path) # the unit may be gone

ask() { timeout 60 ctr -a "$socket" -n k8s.io "$@" 9>&-; }
# Prints "KEY VALUE" for settings whose loss would show only later, with the same names for all versions of the file.
vital() {
	tr -d "\"'[],\r" | sed 's/#.*//; s/=/ /; s/sandbox_image/sandbox/; s/bin_dirs/bin_dir/' | awk '
		$1 ~ /^(root|state|sandbox|config_path|endpoint|bin_dir|conf_dir|snapshotter|default_runtime_name|BinaryName|SystemdCgroup)$/ {
			for (i = 2; i <= NF; i++) if ($i != "false") print $1, $i }' | sort -u
}
sandbox() { dump | vital | sed -n 's/^sandbox //p'; }
runtime_type() {
	dump | tr -d "\"']" | awk '$1 == "default_runtime_name" { chosen = $3 } /^ *\[/ { name = $1; sub(/.*\.runtimes\./, "", name) }
		$1 == "runtime_type" { types[name] = $3 } END { print types[chosen] ? types[chosen] : "io.containerd.runc.v2" }'
}
end_container() { ask tasks rm -f hactl-try; ask containers rm hactl-try; } >/dev/null 2>&1
runs_container() {
	image=$(sandbox)
	[ "$(ask images ls -q "name==$image")" ] || timeout 120 crictl -r "unix://$socket" pull "$image" >/dev/null 2>&1 ||
		{ echo "cannot pull $image; set sandbox_image in $config to an image that the node has" && return 1; }
	end_container
	ask run -d --null-io --runtime "$(runtime_type)" "$image" hactl-try
	set -- $?
	end_container
	return "$1"
}
open_files() { echo "$(systemctl show -p LimitNOFILESoft --value containerd):$(systemctl show -p LimitNOFILE --value containerd)"; }
list_installed() { for name in $PACKAGES; do [ -z "$(pm installed $name)" ] || echo $name; done; }

save() { # DIR
	rm -rf "$1" && mkdir -m 700 "$1" && echo "$config" >"$1/config-path" || return
	for name in $(list_installed); do pm save $name "$1" || return; done
	[ ! -e "$config" ] || cp -p "$config" "$1/config" || return
	converted >"$1/converted" && own_settings >"$1/own" || return
	[ ! -e $limits ] || : >"$1/had-limits"
	runs_container >/dev/null 2>&1 && : >"$1/ran" || echo "hactl: ctr cannot run the sandbox image, so the new containerd is not tried with a container"
	ln -s "$program" "$1/program" && echo "$version" >"$1/next" || return
	# Defaults can change, except for Debian's place of network plugins if they are only there.
	{ cat "$config"; find "${config%/*}" -maxdepth 2 -name '*.toml' -exec cat {} +; } 2>/dev/null | sed 's/#.*//' | tr -s "\"'[],= \t\r" '\n' >"$tmp/written"
	[ "$(ls /opt/cni/bin 2>/dev/null)" ] || echo /usr/lib/cni >>"$tmp/written"
	dump | vital | awk 'FILENAME != "-" { written[$0]; next } $2 in written' "$tmp/written" - >"$1/vital" &&
		pm held $PACKAGES >"$1/held" && list_installed >"$1/names" &&
		open_files >"$1/open-files" && program_version >"$1/version" && sync -f "$1"
}
forget() { sync -f "${program:-/usr}" && rm -rf $saved.tmp && mv $saved $saved.tmp && sync -d ${saved%/*} && rm -rf $saved.tmp; }

# A package brings its own settings, and Docker's turn off what Kubernetes needs.
restore_config() {
	[ -e $saved/config ] || { rm -f "$config"; return; }
	cmp -s $saved/config "$config" || { mkdir -p "${config%/*}" && cp -p $saved/config "$config.new" && sync -d "$config.new" && mv "$config.new" "$config"; }
}
# containerd 2 ignores the plugins' settings in a file of version 1. The dump of 1.x has them in version 2.
convert_config() {
	[ -s $saved/converted ] && [ "${version%%.*}" != 1 ] || return 0
	cp -p --backup=numbered "$config" "$config.hactl-old" && write "$config" "$(cat $saved/converted)" 600
}
# The removal of a package may have masked its unit, and stopped a kubelet that requires it.
start() {
	systemctl -q unmask containerd
	systemctl daemon-reload
	# Containers inherit this limit, which the unit of containerd 2 no longer raises.
	if [ "$(open_files)" != "$(cat $saved/open-files)" ]; then
		write $limits "$OURS
[Service]
LimitNOFILE=$(cat $saved/open-files)"
		systemctl daemon-reload
	fi
	systemctl -q enable containerd
	systemctl reset-failed containerd
	systemctl restart containerd && systemctl start kubelet
} 9>&-
# Prints nothing if the new one works.
find_fault() {
	restore_config && convert_config && start >/dev/null 2>&1 || { echo "does not start" && return; }
	[ "$(program_version)" = "$version" ] || { echo "is not what $program runs" && return; }
	ask plugins ls | awk '$1 ~ /grpc/ && $2 == "cri" && $NF == "ok" { ok = 1 } END { exit !ok }' ||
		{ echo "cannot load its plugin 'cri' with $config" && return; }
	lost=$(dump | vital | comm -13 - $saved/vital | cut -d ' ' -f 1 | uniq | xargs)
	[ "$lost" ] || [ ! -e $saved/own ] || lost=$(dropped_by "$program" "$config" <$saved/own | name_settings)
	[ -z "$lost" ] || { echo "ignores these settings of $config: $lost" && return; }
	[ ! -e $saved/ran ] || said=$(runs_container 2>&1) || echo "cannot run a container ($(echo "$said" | tail -n 1 | cut -c -200))"
}
put_back() {
	rm -f $saved/started && sync -d $saved
	[ -e $saved/had-limits ] || rm -f $limits
	restore_config && pm restore $saved && restore_config && { [ ! -s $saved/held ] || pm hold $(cat $saved/held) >/dev/null; } && start ||
		fail "cannot put containerd $(cat $saved/version) back from $saved; check 'journalctl -u containerd' on the node, then run the same command again"
	forget
}
# The user may have repaired the node since the upgrade began.
undo() {
	[ ! -e "$config" ] || cmp -s $saved/config "$config" || cp -p --backup=numbered "$config" "$config.hactl-old"
	put_back
}
settle() {
	now=$(program_version)
	if [ -e $saved/started ]; then
		[ "$now" = "$(cat $saved/started)" ] && [ "$(find $saved/started -mtime -1)" ] || forget
	elif [ "$now" ] && ! grep -qxF "$now" $saved/version $saved/next; then
		forget
	else
		undo
	fi
}
# The job's last lines become the error.
quietly() { ("$@") >"$tmp/said" 2>&1 || { tail -n 3 "$tmp/said" && false; }; }

upgrade() {
	mkdir -p $saved.tmp # shows the next run that this job has begun
	[ -d $saved ] || dump >/dev/null || fail "containerd cannot load $config; run 'containerd config dump' on the node, and correct what it names"
	[ -z "$kit" ] || pm use_kit "$kit" || exit
	[ -z "$url" ] || pm add_source containerd "$url" "$key"
	pm repair
	pm refresh 2>/dev/null
	quietly pm prepare $specs || exit
	[ -d $saved ] || { save $saved.tmp && mv $saved.tmp $saved && sync -d ${saved%/*}; } ||
		fail "cannot save the present containerd in $saved; free some space"
	rm -f $saved/started
	fault="cannot be installed"
	! quietly pm replace $specs || fault=$(find_fault)
	if [ "$fault" ]; then
		earlier=$(cat $saved/version)
		put_back
		advice="check 'journalctl -u containerd' on the node"
		case $fault in ignores*) advice="replace or delete them, then run the same command again" ;; esac
		fail "containerd $version $fault, so $earlier was put back; $advice"
	fi
	held=$(list_installed | grep -xFf $saved/held; grep -qxF "$package" $saved/names || echo "$package")
	[ -z "$held" ] || pm hold $held
	[ -z "$kit" ] || rm -rf "$kit"
	sync -f "$program"
	write $saved/started "$version"
}

trap 'rm -rf "$tmp" $saved.tmp' EXIT
case $how in
upgrade) upgrade ;;
settle) [ ! -d $saved ] || settle ;;
undo) [ ! -d $saved ] || undo ;;
keep) [ ! -d $saved ] || { rm -f "$replaced" && forget; } ;;
*) echo "unknown word '$how'" >&2 && exit 2 ;;
esac
