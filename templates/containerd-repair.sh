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
old -e "$imports; d}" -e "/^ *disabled_plugins/{:list; /]/!{N; b list}; s/[\"'](io\.containerd\.grpc\.v1\.)?cri[\"'] *,? *//}" >"$f.hactl"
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
if [ -e "$f" ]; then chmod --reference="$f" "$f.hactl"; else chmod 644 "$f.hactl"; fi
mv "$f.hactl" "$f"
systemctl restart containerd
