#!/bin/sh
# The scripts that upgrade containerd, on a system in a directory. dpkg-deb is real, and the rest are fakes.
# shellcheck disable=SC2015,SC2016 # 'A && B || C' is meant; the fakes expand it
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "${0%/*}/lib.sh"
command -v dpkg-deb >/dev/null || { echo "skipped: needs dpkg-deb" && exit 0; }

root=$work/root saved=root/var/lib/hactl/runtime config=root/etc/containerd/config.toml
mkdir -p bin db root/etc/containerd root/var/lib/hactl
fake() { printf '#!/bin/sh\ncd "%s"\n%s\n' "$work" "${2:-}" >"bin/$1" && chmod +x "bin/$1"; }
run() { # SCRIPT HOW VARIABLE=VALUE...
	(cd "$tests/../templates/machine" && cat machine-lib.sh pm.sh pm-apt.sh pm-dnf.sh containerd-lib.sh containerd-settings.sh "containerd-$1.sh") |
		sed "s#\([ \"'=<-]\)/\(etc\|var\|opt\)/#\1$root/\2/#g" >script
	how=$2 && shift 2
	env PATH="$work/bin:$PATH" how="$how" proxy= kit= url= socket=none specs=new package=containerd.io version=2.1.9 "$@" sh script >said 2>&1
}
fake sync
fake apt-cache
fake containerd 'case $1,$(cat root/version),$FAULT in
--version*) echo "containerd x v$(cat root/version)" ;;
config,*) echo "usual = 1" ;;
*,2*,settings) ;;
*,2*,rare) grep -v rare root/etc/containerd/config.toml ;;
*) echo "version = 2"; cat root/etc/containerd/config.toml ;;
esac'
fake systemctl 'case $*,$(cat root/version),$FAULT in
*ExecStart*) echo "{ path=$PWD/bin/containerd ; }" ;;
*NOFILE*,1*) echo infinity ;;
restart*,2*,start) exit 1 ;;
esac'
fake ctr 'case $5,$(cat root/version),$FAULT in plugins,2*,cri | run,2*,runc) exit 1 ;; *) echo "io.containerd.grpc.v1 cri - ok" ;; esac'
fake apt-mark 'if [ $1 = hold ]; then echo $2 >held; else cat held; fi'
fake dpkg-query 'case $* in
-S*) echo "$(ls db): $2" ;;
-L*) echo "$PWD/root/version" ;;
-s*) printf "%s\n" "Package: $2" "Status: hold" "Version: $(cat db/$2)" "Architecture: all" "Maintainer: m" "Description: d" ;;
*Status*) [ ! -e db/$3 ] || echo "installed $(cat db/$3)" ;;
esac'
fake dpkg 'case $2 in
--remove) rm -f db/$3 ;;
--install) dpkg-deb -f $3 Version >db/$(dpkg-deb -f $3 Package) && dpkg-deb --fsys-tarfile $3 | tar -xO >root/version ;;
esac'
fake apt-get 'case $* in
*" -s "*) echo "Remv containerd"; [ "$FAULT" != removes ] || echo "Remv docker.io" ;;
*update* | *download-only*) ;;
*" download "*) cp next.deb "$OLDPWD" ;;
*) rm db/*; echo 2.1.9 | tee db/containerd.io >root/version; : >held; echo packaged >root/etc/containerd/config.toml; [ "$FAULT" != install ] ;;
esac'
echo 1.7.24 >root/version
echo 1.7.24~ds1-6 >db/containerd
echo containerd >held
printf '%s\n' '# Written by hactl.' 'version = 2' 'config_path = "/mirrors"' 'rare = 7' | tee before >$config
has() { [ "$(cat root/version) $(ls db) $(cat held)" = "$1 $2 $2" ] && cmp before $config && [ -z "$(ls root/var/lib/hactl)" ] || die "not $*: $(cat said)"; }

run survey installed
prints 'runtime=1.7.24 runtime_package=containerd runc= runtime_is_ours=yes' xargs -a said
touch $config.before-hactl
run survey installed
! grep ours said || die "hactl has only replaced the settings of the user's package"
run survey kit files='containerd_1.7.9-1_a.deb containerd_1.7.24~ds1-6+deb13u1_a.deb containerd_1.7.24~ds1-6_a.deb containerd.io-2.1.9-1.el9.x86_64.rpm'
prints 'offers_containerd=yes newer=containerd 1.7.24~ds1-6+deb13u1 offers_containerd.io=yes newer=containerd.io 2.1.9-1.el9' xargs -a said

for case in 'removes:would remove docker.io' 'install:cannot be installed' 'start:does not start, so 1.7.24 was put back' \
	"cri:plugin 'cri'" 'settings:ignores .*config_path' 'rare:ignores .*: rare, .*delete them' 'runc:cannot run a container'; do
	sampled 3 || continue
	! run upgrade upgrade FAULT="${case%%:*}" && grep -q "${case#*:}" said || die "$case: $(cat said)"
	has 1.7.24 containerd
done

# Before the installation: what containerd 2 has removed, and what the package's own program drops.
cat >$config <<'END'
version = 2
usual = 1
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "pause"
  systemd_cgroup = false
  rare = "secret"
  [plugins."io.containerd.grpc.v1.cri".one]
    twin = true
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/cni"
  [plugins."io.containerd.grpc.v1.cri".registry.configs."harbor:443".tls]
    ca_file = "/ca"
    key_file = ""
END
tries() { run try own spec=new "$@" && grep -v ^config= said | xargs; }
prints 'untried=yes lost=registry.configs.harbor:443.tls.ca_file' tries
prints 'untried=yes lost=' tries version=1.8.0
install -d -m 755 next/DEBIAN next/usr/bin
printf '%s\n' 'Package: next' 'Version: 2' 'Architecture: all' 'Maintainer: m' 'Description: d' >next/DEBIAN/control
install /dev/stdin next/usr/bin/containerd <<'END'
#!/bin/sh
[ "$1,$FAULT" != -c,load ] || { echo invalid >&2 && exit 1; }
echo 'msg="Ignoring unknown key in TOML for plugin" key="one twin" plugin=cri' >&2
printf '%s\n' "[plugins.'images']" "sandbox = 'pause'" 'twin = true' "bin_dirs = ['/cni']"
echo 'msg="Ignoring unknown key in TOML for plugin" key="cni bin_dir" plugin=cri' >&2
END
dpkg-deb -Znone --build next >/dev/null
prints 'lost=one.twin, rare, registry.configs.harbor:443.tls.ca_file' tries
prints 'unloadable=invalid lost=' tries FAULT=load version=1.8.0
prints hactl ls root/var/lib

# A file of version 1 is converted. Then the node loses power before the checks.
printf '%s\n' '[plugins.cri]' | tee first >$config
run upgrade upgrade && grep -q 'version = 2' $config || die "$(cat said $config)"
rm $saved/started
run upgrade settle
cmp first $config || die "the settings are not put back"
cp before $config
has 1.7.24 containerd

# After another power cut, the user has installed a third version.
run upgrade upgrade && rm $saved/started && echo 1.7.30 >root/version && run upgrade settle
has 1.7.30 containerd.io

run upgrade upgrade && run upgrade settle || die "$(cat said)"
prints 2.1.9 cat $saved/started
run upgrade keep
has 2.1.9 containerd.io
grep -qx LimitNOFILE=infinity:infinity root/etc/systemd/system/containerd.service.d/hactl-limits.conf || die "containers lose their limit"
