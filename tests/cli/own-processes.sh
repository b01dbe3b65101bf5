# shellcheck shell=sh
# A kubelet, a runtime or a control plane inside a pod is not the node's own.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

mkdir -p bin kubernetes/manifests kubelet
no_services bin
cat >bin/pgrep <<'END'
#!/bin/sh
grep -lxE "$2" proc/*/comm | cut -d / -f 2 | if [ "$1" = -ox ]; then head -n 1; else cat; fi | grep .
END
printf '#!/bin/sh\ncase $* in *MainPID*) cat main ;; *LoadState*) echo Result=success ;; esac\n' >bin/systemctl
printf '#!/bin/sh\nexit 1\n' >bin/containerd
chmod +x bin/*
PATH=$work/bin:$PATH
export node=m1 reboots=yes sockets=containerd hurry=yes patches=

# run TEMPLATE...: on a node that has only the processes of 'process'.
run() {
	(cd "$tests/../templates" && cat lib/processes.sh "$@") | sed "s#/proc/#$work/proc/#g; s#/etc/kubernetes#$work/kubernetes#g
		s#/var/lib/kubelet#$work/kubelet#g; s#/var/log/#$work/#g; s#/run/hactl#$work/hactl#g" >script
	sh script 2>errors || :
}
# process PID CGROUP PROGRAM ARGUMENT...: the lower its PID, the older it is.
process() {
	dir=proc/$1 && mkdir -p "$dir"
	echo "$1 ($3) $(seq -s ' ' 3 21) $1 0" >"$dir/stat"
	printf '%s\n' "$unused" "$hierarchy$2" >"$dir/cgroup"
	echo "$3" >"$dir/comm"
	printf 'HTTPS_PROXY=p\0NO_PROXY=%s\0' "$1" >"$dir/environ"
	shift 2
	printf '%s\0' "$@" >"$dir/cmdline"
}
fact() { run run/facts.sh | sed -n "s/^$1=//p"; }
ended_parts() { run run/facts.sh status/status.sh status/status-own.sh | sed -n 's/^status_\(runtime\|down\)=\([^ ]*\).*/\2/p' | xargs; }
flags() { run upgrade/upgrade-check.sh | grep ^flag; }
obstacles() { run preflight/restart-check.sh | grep -e ^missing -e ^containerd | xargs; }

uid=0a1b2c3d-0000-4000-8000-00000000cafe static=$(printf %032d 1)
systemd=/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod$(echo $uid | tr - _).slice/cri-containerd-7.scope
cgroupfs=/kubepods/burstable/pod$uid/7
echo 'kind: Pod' >kubernetes/manifests/etcd.yaml

# check HIERARCHY ROOT POD: ROOT is the node's own cgroup.
check() {
	hierarchy=$1 unused=9:rdma:/ root=$2 pod=$2$3
	rm -rf proc kubernetes/kubelet.conf
	process 1 "$root/init.scope" systemd
	process 2 "$pod/system.slice/containerd.service" containerd
	process 3 "$pod/kubelet.slice/kubelet.service" kubelet --inner --config=/inner.yaml
	process 4 "$pod/kubepods/pod$static/7" etcd
	echo 0 >main
	prints '' fact runtime_no_proxy
	echo any | tee kubelet/config.yaml >kubernetes/kubelet.conf
	prints '' fact kubelet_options
	prints 'containerd kube-system_etcd-m1' ended_parts
	prints '' obstacles

	process 5 "$root/system.slice/containerd.service" containerd
	process 6 "$root/system.slice/kubelet.service" kubelet --own
	process 7 "$root/kubepods/pod$static/7" etcd
	echo 6 >main
	prints 'own ' fact kubelet_options
	prints 'flag own ' flags
	prints '' ended_parts
	prints containerd obstacles
	rm kubernetes/kubelet.conf
	prints ,5, fact runtime_no_proxy
}
! sampled 3 || check 0:: '' "$systemd"
! sampled 3 || check 4:memory: '' "$cgroupfs"
! sampled 3 || check 0:: "$cgroupfs" "$systemd"
check 4:memory: "$systemd" "$cgroupfs"

# ---- the oldest process counts, whatever its PID
process 10 "$root/user.slice" containerd config dump
prints ,5, fact runtime_no_proxy

# ---- a kubelet in a container that is not a pod
process 2 "$root/system.slice/docker-7.scope" kubelet --docker
prints 'flag own ' flags
rm -r proc/2

# ---- a unit that starts a wrapper, which may have the kubelet's name; and a systemd that does not answer
process 5 "$root/system.slice/kubelet.service" start-kubelet --wrapper
echo 5 >main
prints 'flag own ' flags
echo kubelet >proc/5/comm
ln -s /bin/sh proc/5/exe
prints 'flag own ' flags
rm -r proc/5 main
prints 'flag own ' flags

# ---- kube-proxy runs in a pod, but not in a pod within a pod
process 8 "$pod/kubepods/pod$uid/7" kube-proxy --inner
process 9 "$pod" kube-proxy --own
[ "$(run audit/audit.sh | grep ' arg --\(own\|inner\)' | xargs)" = 'kubelet arg --own kube-proxy arg --own' ] || die "$(run audit/audit.sh)"
