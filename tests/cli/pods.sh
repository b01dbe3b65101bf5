# templates/round/pods-restart.sh ends the node's own static pods, and no other process of the same name.
# shellcheck shell=sh source-path=SCRIPTDIR
. "$(dirname "$0")/lib.sh"

isolate
virtual_time
PATH=$work/bin:$PATH
start() { idle & pid=$! servers="$servers $!" && in_pod "$pid" "$@"; }

start etcd && own=$pid
start etcd shop_etcd-0 0a1b2c3d-0000-4000-8000-00000000cafe && application=$pid
start etcd kube-system_etcd-m1 1a1b2c3d-0000-4000-8000-00000000cafe && namesake=$pid
start etcd kube-system_etcd-events-m1 && static=$pid
start kube-apiserver team-a_kube-apiserver-m1 && hosted=$pid
start etcd && service=$pid
echo 0::/system.slice/etcd.service >"proc/$service/cgroup"
start kube-scheduler && cgroupfs=$pid
echo "4:memory:/kubepods/burstable/pod$(printf %032d "$pid")/$(printf %064d 1)" >"proc/$pid/cgroup"
start kube-controller-manager && without_logs=$pid
rm -r logs/kube-system_kube-controller-manager-*
mkdir -p "kubelet/pods/$(printf %032d "$pid")"
start etcd && nested=$pid # of a cluster in containers, such as kind
rm -r logs/*"0$pid"
start etcd "kube-system_etcd-$(tr '[:upper:]' '[:lower:]' </proc/sys/kernel/hostname)" && renamed=$pid
mkdir -p proc/sys/kernel && cp /proc/sys/kernel/hostname proc/sys/kernel

{ pods_library && sed "s#/etc/kubernetes#$work/kubernetes#" "$tests/../templates/round/pods-restart.sh"; } >restart
names='kube-apiserver etcd kube-controller-manager kube-scheduler' sh restart || die "exit status $?"
for pid in "$own" "$cgroupfs" "$without_logs" "$renamed"; do ended "$pid" || die "$(cat "proc/$pid/comm") still runs"; done
for pid in "$application" "$namesake" "$static" "$hosted" "$service" "$nested"; do kill -0 "$pid" || die "it has ended $(ls -d logs/*"$pid")"; done

signal() { sh -c "$(pods_library && echo "pod_signal KILL $1")"; }
start kube-apiserver
signal kube-apiserver || die "the API server has got no signal"
ended "$pid" || die "the API server still runs"
kill -0 "$hosted" || die "another API server has got the signal"
! signal kube-proxy || die "a pod that does not run takes a signal"

start etcd && own=$pid
mv logs elsewhere
echo "podLogsDir: $work/elsewhere" >kubelet/config.yaml
mkdir "kubelet/pods/$(printf %032d "$static")"
names=etcd sh restart || die "with podLogsDir: exit status $?"
ended "$own" || die "with podLogsDir, etcd still runs"
kill -0 "$static" || die "with podLogsDir, it has ended another static pod"
