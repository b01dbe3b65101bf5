# Lets kubelets use containerd: enables its plugin 'cri', and gives it their control groups. Keeps all other
# settings, and the old file as config.toml.hactl-old.
# In: systemd (true or false).
set -eu
umask 077
mkdir -p /etc/containerd
f=$(readlink -f /etc/containerd/config.toml)
[ ! -e "$f" ] || cp -p --backup=numbered "$f" "$f.hactl-old"
trap 'rm -f "$f.hactl" "$f.hactl-full"' EXIT
[ ! -e "$f" ] || sed -E "/^ *disabled_plugins/{:list; /]/!{N; b list}; s/[\"'](io\.containerd\.grpc\.v1\.)?cri[\"'] *,? *//}" "$f" >"$f.hactl"
[ -e "$f.hactl" ] || : >"$f.hactl"
containerd -c "$f.hactl" config dump >"$f.hactl-full"
# The dump contains what it imports, and names the file that it was made from as an import.
sed "/^ *imports = /d; s/SystemdCgroup = .*/SystemdCgroup = $systemd/" "$f.hactl-full" >"$f.hactl"
[ "$systemd" = false ] || grep -q 'SystemdCgroup = true' "$f.hactl" || { echo "$f has no SystemdCgroup for runc; set it to true" >&2; exit 1; }
if [ -e "$f" ]; then chmod --reference="$f" "$f.hactl"; else chmod 644 "$f.hactl"; fi
mv "$f.hactl" "$f"
systemctl restart containerd
