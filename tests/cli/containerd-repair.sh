# templates/machine/containerd-repair.sh, with a containerd whose dump is its files.
. "$(dirname "$0")/lib.sh"

mkdir bin etc
cat >bin/containerd <<'END'
#!/bin/sh
[ "$1" != --version ] || exec echo containerd v2.0.4
! grep -q '^disabled_plugins.*"opt"' "$2" || ! grep -q Systemd "$2" || exit 1
echo "imports = ['$2']"
if grep -q conf.d "$2" && [ -e imported ]; then cat imported; else cat "$2"; fi
grep -q runc.options "$2" || echo '[plugins.cri.containerd.runtimes.runc.options]'
END
printf '#!/bin/sh\necho "$*" >restarted\n' >bin/systemctl
chmod +x bin/*
sed "s#/etc/containerd#$work/etc#g" "$tests/../templates/machine/containerd-repair.sh" >script
options='[plugins.cri.containerd.runtimes.runc.options]'
repair() { printf '%s\n' "$@" >etc/config.toml && rm -f restarted && PATH=$work/bin:$PATH systemd=${systemd:-true} sh script; }
becomes() {
	printf '%s\n' "$@" | diff - etc/config.toml || die "config.toml"
	[ "$(cat restarted)" = 'restart containerd' ] || die "containerd keeps its old settings"
}

repair 'disabled_plugins = ["cri", "zfs"]'
becomes 'disabled_plugins = ["io.containerd.snapshotter.v1.zfs"]' "$options" '  SystemdCgroup = true'
grep -q '"cri"' etc/config.toml.hactl-old || die "the old file is gone"

repair 'imports = [' '  "conf.d/*.toml",' ']' "$options" '  SystemdCgroup = false'
becomes 'imports = [' '  "conf.d/*.toml",' ']' "$options" '  SystemdCgroup = true'

nvidia=$(echo "$options" | sed s/runc/nvidia/)
repair "$options" "$nvidia" '  SystemdCgroup = true'
becomes "$options" '  SystemdCgroup = true' "$nvidia" '  SystemdCgroup = true'

runtime="${nvidia%.options]}]" type='  runtime_type = "io.containerd.runc.v2"'
repair "$options" "$runtime" "$type" "$nvidia"
becomes "$options" '  SystemdCgroup = true' "$runtime" "$type" "$nvidia" '  SystemdCgroup = true'

# containerd 2 would lose settings in its dump of such a file.
runc='[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc'
repair 'version = 2' 'disabled_plugins = ["cri"]' '# mine'
becomes 'version = 2' 'disabled_plugins = []' '# mine' '' "$runc]" 'runtime_type = "io.containerd.runc.v2"' '' "$runc.options]" 'SystemdCgroup = true'
repair 'version = 2' "$runc]" 'options = {SystemdCgroup = false}'
becomes 'version = 2' "$runc]" 'options = {SystemdCgroup = true}'

! (systemd=false && repair 'disabled_plugins = ["cri", "opt"]') && [ ! -e restarted ] || die "containerd cannot load the new file"

echo 'SystemdCgroup = false' >imported
! repair 'imports = ["conf.d/*.toml"]' 2>errors || die "an imported file undoes the repair"
grep -q 'files that it imports' errors && [ ! -e restarted ] || die "$(cat errors)"
prints 'imports = ["conf.d/*.toml"]' cat etc/config.toml
