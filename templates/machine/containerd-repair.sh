# Lets kubelets use containerd: enables its plugin 'cri', and gives it their control groups. Keeps all other
# settings, and the old file as config.toml.hactl-old.
# In: systemd (true or false).
set -eu
umask 077
mkdir -p /etc/containerd
f=$(readlink -f /etc/containerd/config.toml)
[ ! -e "$f" ] || cp -p --backup=numbered "$f" "$f.hactl-old"
trap 'rm -f "$f.hactl" "$f.hactl-full"' EXIT
old() { [ ! -e "$f" ] || sed -E "$@" "$f"; }
# A dump would contain the settings of imported files, and name the file that it was made from as an import.
imports='/^ *imports *=/{:imports; /]/!{N; b imports}'
enable="/^ *disabled_plugins/{:list; /]/!{N; b list}; s/[\"'](io\.containerd\.grpc\.v1\.)?cri[\"'] *,? *//}"
finish() {
	if [ -e "$f" ]; then chmod --reference="$f" "$f.hactl"; else chmod 644 "$f.hactl"; fi
	mv "$f.hactl" "$f"
	systemctl restart containerd
	exit
}
# containerd 2 dumps a later version: before 2.0.6 without the file's settings, and then it ignores imports of version 2.
if grep -qs '^ *version *= *2' "$f" && containerd --version | grep -q ' v\?2\.'; then
	runc='plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc'
	old -e "$enable" -e "s/(SystemdCgroup *= *)(true|false)/\1$systemd/" >"$f.hactl"
	if ! grep -q '^[^#]*SystemdCgroup' "$f.hactl"; then
		grep -q '^ *\[.*runtimes\.runc]' "$f.hactl" || printf '\n[%s]\nruntime_type = "io.containerd.runc.v2"\n' "$runc" >>"$f.hactl"
		grep -q '^ *\[.*runtimes\.runc\.options]' "$f.hactl" || printf '\n[%s.options]\n' "$runc" >>"$f.hactl"
		sed -i "/^ *\[.*runtimes\.runc\.options]/a SystemdCgroup = $systemd" "$f.hactl"
	fi
	! containerd -c "$f.hactl" config dump >/dev/null 2>&1 || finish
fi
old -e "$imports; d}" -e "$enable" >"$f.hactl"
containerd -c "$f.hactl" config dump >"$f.hactl-full"
# Only runtimes of runc's type have the setting, and the dump may lack it.
options=$(awk '{ gsub(/["\047]/, "") } /^ *\[/ { name = $1; sub(/.*\./, "", name); sub(/]/, "", name) }
	$1 == "runtime_type" && $3 ~ /^io.containerd.runc/ && name ~ /^[A-Za-z0-9_-]+$/ { names = names "|" name }
	END { print "runtimes\\.(runc" names ")\\.options]" }' "$f.hactl-full")
# The dump keeps the short names of version 1, which later ones refuse.
{ old -n "$imports; p}" && sed -E -e '/^ *imports = /d' \
	-e '/^ *disabled_plugins/s/"(aufs|btrfs|devmapper|zfs)"/"io.containerd.snapshotter.v1.\1"/g' \
	-e "/^ *\[/h; /SystemdCgroup = /{G; /$options/d; s/=.*/= $systemd/}" \
	-e "s/^( *)\[.*$options/&\n\1  SystemdCgroup = $systemd/" "$f.hactl-full"; } >"$f.hactl"
containerd -c "$f.hactl" config dump >"$f.hactl-full"
[ "$systemd" = false ] || grep -q 'SystemdCgroup = true' "$f.hactl-full" ||
	{ echo "set 'SystemdCgroup = true' for the default runtime in $f, and in the files that it imports" >&2; exit 1; }
finish
