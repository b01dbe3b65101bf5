# templates/run/facts.sh on a node whose programs are fakes.
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

# ---- the VIP is unused if only the gateway answers ARP for it
mkdir bin
no_services bin
cat >bin/ip <<'END'
#!/bin/sh
case $* in
'neigh show to 10.0.0.1') echo '10.0.0.1 dev eth0 lladdr 02:00:00:00:00:01 REACHABLE' ;;
'neigh show to 10.0.0.'*) echo "$4 dev eth0 lladdr $(cat owner) STALE" ;;
*'route show default') echo 'default via 10.0.0.1 dev eth0' ;;
esac
END
printf '#!/bin/sh\nexit 1\n' >bin/ping
chmod +x bin/*
cat "$templates/lib/processes.sh" "$templates/run/facts.sh" >facts.sh
facts() { PATH=$work/bin:$PATH vip=10.0.0.9 second_vip=10.0.0.8 sh facts.sh >facts 2>errors || die "$(cat errors)"; }

echo 02:00:00:00:00:01 >owner
facts
grep -qx vip_answers=no facts && grep -qx second_vip_answers=no facts && ! grep vip_mac facts || die "$(grep vip facts)"
echo 02:00:00:00:00:07 >owner
facts
grep -qx vip_answers=yes facts && grep -qx second_vip_answers=yes facts && grep -qx vip_mac=02:00:00:00:00:07 facts || die "$(grep vip facts)"

# ---- a large program is asked for its version once, until its file changes
sed -i "s#/run/hactl-version#$work/version#g" facts.sh
sed "s#/etc/kubernetes#$work/kubernetes#g" "$templates/lib/pods.sh" "$templates/run/certs.sh" "$templates/status/status.sh" >health.sh
kubeadm() { printf '#!/bin/sh\necho %s | tee -a asked; exit\n' "$1" >bin/kubeadm && truncate -s "$2" bin/kubeadm && chmod +x bin/kubeadm; }
for program in 'v1.34.1 2M' 'v1.34.2 2M' 'v1.34.3 1K'; do
	kubeadm $program
	for _ in 1 2; do facts && grep -qx "kubeadm=${program% *}" facts || die "$program: $(grep kubeadm facts)"; done
done
[ "$(xargs <asked)" = 'v1.34.1 v1.34.2 v1.34.3 v1.34.3' ] || die "$(cat asked)"

# ---- AppArmor's profiles matter while they are enforced, and have no rules for hactl
mkdir -p apparmor/local
sed -i "s#/sys/kernel/security/apparmor#$work/apparmor#g; s#/etc/apparmor.d#$work/apparmor#g" facts.sh
denies() { sh facts.sh >facts && grep -qx "apparmor_denies=$1" facts || die "$(grep apparmor facts), not '$1'"; }
printf '%s\n' 'curl (enforce)' '/usr/sbin/haproxy (enforce)' >apparmor/profiles
denies 'curl haproxy '
echo '/run/hactl-haproxy* rwlk,' >apparmor/local/usr.sbin.haproxy
denies 'curl '
printf '%s\n' 'curl (complain)' 'libcurl (enforce)' >apparmor/profiles
denies ''

# ---- SELinux's booleans matter while it is loaded
mkdir -p selinux/booleans
sed -i "s#/sys/fs/selinux#$work/selinux#g" facts.sh
echo '0 0' >selinux/booleans/keepalived_connect_any
echo '1 1' >selinux/booleans/haproxy_connect_any
printf 0 >selinux/enforce
facts
grep -qx selinux_permissive=yes facts && grep -qx 'selinux_denies=keepalived_connect_any ' facts || die "it is permissive"
printf 1 >selinux/enforce
facts
! grep selinux_permissive facts || die "it enforces"
grep -qx 'selinux_denies=keepalived_connect_any ' facts || die "$(grep selinux facts)"

# ---- cgroup controllers, of v1 and v2
sed -i "s#/sys/fs/cgroup/#$work/#g; s#/proc/cgroups#$work/cgroups#" facts.sh
prints() { facts && grep -qx "$1" facts || die "$(grep "^${1%%=*}" facts), not '$1'"; }
printf '%s\t1\t1\t%s\n' cpu 1 cpuset 1 cpuacct 1 memory 0 devices 1 pids 1 >cgroups
prints 'cgroups_missing=memory, freezer'
echo cpuset io pids >cgroup.controllers
prints 'cgroups_missing=cpu, memory'
echo cpuset cpu io memory pids >cgroup.controllers
prints cgroups_missing=

# ---- name servers that are all on the loopback interface
sed -i "s#in /etc/resolv.conf [^;]*#in resolv.conf#" facts.sh
printf '# nameserver 10.0.0.1\nnameserver 127.0.1.1\n\nnameserver ::1\n' >resolv.conf
prints 'resolv_loops= resolv.conf '
printf 'nameserver 10.0.0.1' >>resolv.conf
prints 'resolv_loops= '

# ---- vxlan is missing only where that is certain
sed -i "s#/sys/module/#$work/#; s#/run/systemd/container#$work/container#" facts.sh
printf '#!/bin/sh\ntest -e loadable\n' >bin/modprobe
chmod +x bin/modprobe
prints 'plugin_needs=.* vxlan'
for reason in vxlan container loadable; do
	sampled 3 || continue
	mkdir $reason && prints 'plugin_needs=[a-z_]*' && rmdir $reason
done

# ---- the kernel has nft_queue if it is loaded, installed, or built in
sed -i "s#/lib/modules/\$line#$work/modules#g; s#/proc/config.gz#config.gz#" facts.sh
mkdir modules
echo kernel/net/netfilter/nfnetlink_queue.ko: >modules/modules.dep
echo '# CONFIG_NFT_QUEUE is not set' | gzip >config.gz
prints lacks_queue=yes
has_queue() { facts && ! grep lacks_queue facts || die "nft_queue is $1"; }
mkdir nft_queue && has_queue loaded && rmdir nft_queue
echo kernel/net/netfilter/nft_queue.ko.xz: >modules/modules.dep && has_queue installed && rm modules/modules.dep
echo CONFIG_NFT_QUEUE=y | gzip >config.gz && has_queue 'built in'

# ---- a node whose kubelet.conf comes from an external CA has not joined yet
mkdir kubernetes
sed -i "s#/etc/kubernetes#$work/kubernetes#g; s#/var/lib/kubelet#$work/kubelet#g" facts.sh
printf '#!/bin/sh\necho "disabled_plugins = [\\"cri\\"]"\n' >bin/containerd
chmod +x bin/containerd
echo 'client-certificate-data: x' >kubernetes/kubelet.conf
facts
grep -qx external_ca=yes facts && grep -qx containerd=without-cri facts || die "$(grep -e _ca -e containerd facts)"
echo 'client-certificate: kubelet-client-current.pem' >kubernetes/kubelet.conf
facts
! grep -e ^external_ca= -e ^containerd= facts || die "it has joined"

# ---- the file and the options of a kubelet: from its process or, without one, from its unit
mkdir own own/7
echo kubelet >own/7/comm
echo 0 >own/pid
printf '#!/bin/sh\ncase $* in cat*) cat own/unit ;; *MainPID*) cat own/pid ;; esac\n' >own/systemctl
chmod +x own/systemctl
printf '%s\n' "EnvironmentFile=-$work/own/env" 'Environment="A=--config=/overridden"' 'ExecStart=/bin/kubelet $A $B' >own/unit
printf '%s\n' 'B="--v=2 \' '--config=/etc/own.yaml"' '# --config=/comment' >own/env
printf '%s\0' kubelet --config /etc/runs.yaml --max-pods=9 --config-dir=/d >own/7/cmdline
sed 's#"/proc/\$#"own/$#' facts.sh >own/facts.sh
kubelet_has() { [ "$(PATH=$work/own:$work/bin:$PATH sh own/facts.sh | sed -n 's/^kubelet_\(file\|options\)=//p' | xargs)" = "$1" ] || die "the kubelet lacks $1"; }
kubelet_has 'config v config /etc/own.yaml'
echo 7 >own/pid
kubelet_has 'config max-pods config-dir /etc/runs.yaml'

# ---- containerd's default runtime must use systemd's control groups
rm kubernetes/kubelet.conf
printf '#!/bin/sh\ncat dump\n' >bin/containerd
runtime() { printf '  [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.%s.options]\n    SystemdCgroup = %s\n' "$@"; }
for row in 'runc false true cgroupfs' 'runc true false' 'nvidia true false cgroupfs' 'nvidia false true' 'kata true false'; do
	sampled 5 || continue
	set -- $row
	{ echo "default_runtime_name = \"$1\""; runtime runc $2; runtime nvidia $3; } >dump
	facts
	grep -qx "containerd=${4:-}" facts || die "$row: $(grep ^containerd facts)"
done
{ echo 'default_runtime_name = "nvidia"'; runtime runc true; echo '[plugins.cri.containerd.runtimes.nvidia]'; echo 'runtime_type = "io.containerd.runc.v2"'; } >dump
facts
grep -qx containerd=cgroupfs facts || die "a runtime of runc's type without the setting: $(grep ^containerd facts)"
rm dump
facts
grep -qx containerd=broken facts || die "$(grep ^containerd facts)"

# ---- IPv6 addresses that last come first
cat >bin/ip <<'END'
#!/bin/sh
[ "$*" != 'addr show' ] || printf '%s\n' '2: eth0: <UP>' 'inet 10.0.0.11/24 scope global dynamic eth0' \
	'inet6 fd00::3/64 scope global deprecated dynamic ' 'inet6 fd00::2/64 scope global dynamic ' 'inet6 fd00::1/64 scope global '
END
facts
[ "$(sed -n 's/^addr=eth0 //p' facts | xargs)" = '10.0.0.11/24 fd00::1/64 fd00::2/64 fd00::3/64' ] || die "$(grep addr facts)"

# ---- of two runtimes, the chosen one's proxy counts
mkdir -p proc/containerd proc/crio
seq -s ' ' 30 | tee proc/containerd/stat >proc/crio/stat
sed -i "s#\"/proc/\$own#\"$work/proc/\$own#" facts.sh
printf '#!/bin/sh\necho "${2%%%%|*}"\n' >bin/pgrep
chmod +x bin/pgrep
for name in containerd crio; do printf 'HTTPS_PROXY=p\0NO_PROXY=%s\0' $name >proc/$name/environ; done
for name in containerd crio; do
	export sockets=/run/$name/$name.sock
	facts
	grep -qx "runtime_no_proxy=,$name," facts || die "$name: $(grep proxy facts)"
done

# ---- sockets that the kubeadm file names
/usr/bin/python3 -c 'import socket; socket.socket(socket.AF_UNIX).bind("crio.sock")'
export sockets="unix://$work/crio.sock unix://$work/typo.sock"
facts
grep -qx "cri_missing=unix://$work/typo.sock " facts || die "$(grep cri_ facts)"

# ---- HAProxy is asked only where it is needed
printf '#!/bin/sh\necho "no version information available" >&2\necho "HAProxy version 2.6.12-1+deb12u1 2023/12/16"\n' >bin/haproxy
chmod +x bin/haproxy
facts
! grep haproxy= facts || die "it is not needed"
(export haproxy=haproxy && facts) && grep -qx haproxy=2.6.12 facts || die "$(grep haproxy facts)"

# ---- status.sh gets the files to log in with, and no other key
mkdir -p kubernetes/manifests pki/etcd
cat health.sh >>facts.sh
printf 'a: 1\n  b: c=d' >kubernetes/admin.conf
printf '  server: https://10.0.0.9:6443\n  client-key-data: secret\n' >kubernetes/kubelet.conf
echo '- kube-apiserver' >kubernetes/manifests/kube-apiserver.yaml
echo key >pki/etcd/healthcheck-client.key
echo secret >pki/etcd/ca.key
export pki_dir=$work/pki etcd_pki=$work/pki/etcd
facts
for line in 'admin.conf=a: 1' 'admin.conf=  b: c=d' healthcheck-client.key=key server=https://10.0.0.9:6443 api_no_delay=yes; do
	grep -qx "status_$line" facts || die "$line: $(grep ^status facts)"
done
! grep secret facts || die "it prints a key that hactl does not need"
yes "#" | head -c 500000 >>kubernetes/admin.conf
facts
[ "$(wc -c <facts)" -lt 200000 ] && grep -q healthcheck-client.key=key facts || die "a large file crowds out the rest"
[ "${FULL:-}" ] || echo 'a: 1' >kubernetes/admin.conf

# ---- nothing needs room in /tmp, where an old bash keeps here-documents
printf '#!/bin/sh\necho Id=kubelet.service; echo ActiveState=active\n' >bin/systemctl
chmod +x bin/systemctl
(trap '' XFSZ && ulimit -f 0 && PATH=$work/bin:$PATH BASH_COMPAT=50 bash facts.sh 2>&1) | cat >facts
grep -qx kubelet_active=active facts || die "$(cat facts)"

# ---- a scheduler that starts in the second in which its kubeconfig changes is not outdated
{ pods_library && sed "s#/etc/kubernetes#$work/kubernetes#g; s#/proc/#$work/proc/#g" "$templates/run/certs.sh"; } >certs.sh
in_pod 7 kube-scheduler
touch -d @1100.1 kubernetes/controller-manager.conf kubernetes/scheduler.conf
echo 'btime 1000' >proc/stat # 1000.9, rounded down
outdated() {
	echo "7 (kube-scheduler) $(seq -s ' ' 3 21) $1" >proc/7/stat
	PATH=$work/bin:$PATH sh certs.sh 2>errors | grep -qx outdated=kube-scheduler
}
outdated 9700 || die "it started at 1097.9: $(cat errors)"
! outdated 9950 || die "it started at 1100.4"

# ---- keepalived's name for the directory of its file
mkdir -p keepalived
for row in '${_PWD}/conf.d /conf.d/hactl.conf' '$_PWD /hactl.conf' 'conf.d /conf.d/hactl.conf' '${DIR}/a /keepalived.conf'; do
	sampled 4 || continue
	echo "include ${row% *}/*.conf" >keepalived/keepalived.conf
	(export keepalived_dir="$work/keepalived" && facts)
	grep -qx "keepalived_conf=$work/keepalived${row#* }" facts || die "$row: $(grep ^keepalived_conf facts)"
done
