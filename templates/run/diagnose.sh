# Prints diagnostics of a failed node, in sections that start with "== NAME". Changes nothing and
# prints no secrets. The reader masks those that logs contain by accident.
# In: vip (may be empty), endpoint (its host), pki_dir, lines (of each log), recent_s (ignore logs
# older than this, in seconds; 0: no limit), hurried (leave out what is slow, and needed by no cause).
now=$(date +%s) since=$(cat /var/lib/hactl/started 2>/dev/null) # when kubeadm last started
[ "${recent_s:-0}" = 0 ] || [ "${since:-0}" -gt $((now - recent_s)) ] || since=$((now - recent_s))
# Nor does what happened well before keepalived's check last found the node healthy, if it no longer does.
if [ "${recent_s:-0}" != 0 ] && read -r served 2>/dev/null </run/hactl-vip.served && read -r up _ </proc/uptime; then
	down_s=$((${up%.*} - served))
	[ $down_s -le 3 ] || [ "$since" -gt $((now - down_s - 10)) ] || since=$((now - down_s - 10))
fi
have() { command -v "$1" >/dev/null 2>&1; }
brief() { timeout 5 "$@" 2>&1; }
section() { printf '== %s\n' "$1"; }
# log UNIT: prints the last messages of a unit since then. With --since, journalctl -n would print
# the first ones. Leaves out the goroutine stacks that a kubelet logs every few seconds if it cannot
# start, and its message that the node is not found, which it repeats several times a second.
log() {
	have journalctl || echo "(no journal)"
	if [ -n "$since" ]; then brief journalctl --no-pager -o cat -u "$1" --since "@$since"; else brief journalctl --no-pager -o cat -u "$1" -n 2000; fi |
		grep -v '^[[:blank:]]\|^goroutine \|^created by \|^[a-z0-9.]*/[^ ]*(.*)$\|^main\.\|^$\|\] node "[^"]*" not found$' | tail -n "$lines"
}
cut_lines() { cut -c 1-1000; }

section disk
# Not '/': it is read-only and full by design on image-based systems.
for d in /etc /etc/kubernetes "$pki_dir" /var/lib/hactl /var/lib/etcd /var/lib/kubelet /var/lib/containerd /var/log /run; do
	[ -d "$d" ] || continue
	df -P "$d" 2>/dev/null | awk -v d="$d" 'NR == 2 && ($4 < 10240 || $5 + 0 >= 100) { print "full " d " (" $6 ", " $4 " KiB free)" }'
	df -Pi "$d" 2>/dev/null | awk -v d="$d" 'NR == 2 && $2 > 0 && $4 < 16 { print "inodes " d " (" $6 ")" }'
	findmnt -T "$d" -no OPTIONS,TARGET 2>/dev/null | awk -v d="$d" '$1 ~ /(^|,)ro(,|$)/ { print "read-only " d " (" $2 ")" }'
done
brief df -Plh | grep -v ' /var/lib/containerd/\| /run/containerd/\| /var/lib/kubelet/pods/' | tail -n 30

section memory
head -n 3 /proc/meminfo
cat /proc/swaps
uptime

section kernel
# A container sees the kernel log of the whole machine, so only print new messages. Pods that
# reached their own memory limit are not a problem of the node.
brief dmesg 2>/dev/null | awk -v since="${since:-0}" -v now="$now" 'BEGIN { getline up <"/proc/uptime"; from = since - now + up }
	match($0, /^\[ *[0-9.]+\]/) && substr($0, 2, RLENGTH - 2) + 0 < from { next } 1' |
	grep -i 'out of memory\|oom-kill\|I/O error\|remount' | grep -vi 'memory cgroup out of memory\|oom_memcg=[^,]*kubepods' | tail -n 20

section clock
date -u '+%Y-%m-%dT%H:%M:%SZ'
brief timedatectl 2>/dev/null | sed -n 's/^ *\(System clock synchronized\|NTP service\)/\1/p'

# Services that should run but do not: "masked NAME", "missing NAME", "stopped NAME", "failed NAME".
section units
# kubeadm starts the kubelet after configuring it. A keepalived that hactl did not set up may be
# stopped, and so may one that has handed over the VIP, while its timer waits.
is_wanted() {
	case $1 in
	kubelet) [ -f /var/lib/kubelet/config.yaml ] ;;
	keepalived) grep -qs 'Written by hactl' /etc/keepalived/*.conf /etc/keepalived/*/*.conf &&
		! systemctl -q is-active hactl-keepalived.timer ;;
	esac
}
units=kubelet
[ -z "$vip" ] || ! have keepalived || units="$units keepalived"
systemctl -q is-active containerd crio docker 2>/dev/null || units="$units containerd crio"
for u in $units; do
	case $(systemctl show -p LoadState -p ActiveState "$u" 2>/dev/null | tr '\n' ' ') in
	*masked*) echo "masked $u" ;;
	*not-found*) echo "missing $u" ;;
	*ActiveState=inactive*) is_wanted "$u" && echo "stopped $u" ;;
	*ActiveState=failed*) is_wanted "$u" && echo "failed $u" ;;
	esac
done

section runtime
# From version 3 of its configuration on, containerd tells kubelets which control groups it uses.
grep -qs '^cgroupDriver: systemd' /var/lib/kubelet/config.yaml && driver=systemd || driver=
! systemctl -q is-active containerd 2>/dev/null || systemctl -q is-active crio cri-docker docker || brief containerd config dump | awk -v driver=$driver '
	/^ *disabled_plugins = .*["\047.]cri["\047]/ { print "without-cri" }
	/SystemdCgroup = true/ || /^version = [3-9]/ { fits = 1 }
	/^version = / { read = 1 }
	END { if (driver && read && !fits) print "cgroupfs" }'

section certificates
# Workers never have the CA's key, but their kubelets usually get their own certificates.
if [ -f "$pki_dir/ca.crt" ] && [ ! -e "$pki_dir/ca.key" ]; then
	if [ -f "$pki_dir/apiserver.crt" ] || { [ -s /etc/kubernetes/kubelet.conf ] && [ ! -L /var/lib/kubelet/pki/kubelet-client-current.pem ]; }; then
		echo "external CA"
	fi
fi
if have openssl; then
	for f in "$pki_dir"/ca.crt "$pki_dir"/*.crt "$pki_dir"/etcd/*.crt /var/lib/kubelet/pki/kubelet-client-current.pem; do
		[ -f "$f" ] || continue
		dates=$(openssl x509 -in "$f" -noout -dates -checkend 0 2>/dev/null) && expired= || expired=yes
		[ "$dates" ] || { echo "damaged $f"; continue; }
		from=${dates#notBefore=} && from=$(date -d "${from%%GMT*}GMT" +%s 2>/dev/null)
		[ "${from:-0}" -le "$now" ] || echo "early $f, by $((from - now)) s"
		[ -z "$expired" ] || echo "expired $f $(echo "$dates" | grep notAfter)"
	done
	f=$pki_dir/apiserver.crt
	if [ -f "$f" ]; then
		case $endpoint in '') kind= ;; *:*) kind=-checkip ;; *[!0-9.]*) kind=-checkhost ;; *) kind=-checkip ;; esac
		[ -z "$kind" ] || openssl x509 -in "$f" -noout "$kind" "$endpoint" 2>/dev/null | grep -q 'does NOT' && echo "lacks $endpoint in $f"
		! openssl verify -no_check_time -partial_chain -CAfile "$pki_dir/ca.crt" "$f" 2>&1 | grep -q 'unable to get\|signature failure' || echo "stranger $f"
	fi
fi

section route
if [ -n "$vip" ] && have ip; then
	ip route get "$vip" 2>&1 | head -n 1 | sed "s/^RTNETLINK answers:.*/unreachable $vip (&)/; s/^\(unreachable\|prohibit\|blackhole\) .*/unreachable $vip (&)/"
	ip -o addr show 2>/dev/null | awk '{ print $2, $4 }'
fi

section keepalived
if have keepalived; then
	systemctl is-active keepalived 2>/dev/null
	log keepalived | tail -n 30
fi

section ports
ss -Hltnp 2>/dev/null | awk '{ print $4, $6 }' | head -n 60

section pods
ls /etc/kubernetes/manifests 2>&1
[ "${hurried:-}" ] || for i in $(brief crictl ps -a -q 2>/dev/null | head -n 20); do brief crictl inspect -o go-template --template '{{.status.metadata.name}} {{.status.state}} {{.status.exitCode}} {{.status.reason}}' "$i"; done 2>/dev/null

section kubeadm
f=/var/lib/hactl/kubeadm.log
# The log of a kubeadm that succeeded, or that ran long ago, does not explain a failure.
is_past() {
	[ "${recent_s:-0}" != 0 ] || return 1
	grep -qsx 0 /var/lib/hactl/kubeadm.job || [ "$(stat -c %Y "$f" 2>/dev/null)" -lt $((now - recent_s)) ] 2>/dev/null
}
is_past || tail -n "$lines" "$f" 2>/dev/null | cut_lines

section containers
# Container logs have local time stamps, too.
from=
[ "${recent_s:-0}" = 0 ] || from=$(date -d "@$since" +%Y-%m-%dT%H:%M:%S 2>/dev/null)
for c in etcd kube-apiserver kube-controller-manager kube-scheduler; do
	for f in $(ls -t /var/log/pods/kube-system_"$c"-*/"$c"/*.log 2>/dev/null | head -n 2); do
		echo "-- $f"
		tail -n "$lines" "$f" | awk -v from="$from" '$0 >= from || !/^[0-9][0-9][0-9][0-9]-/' | cut_lines
	done
done

section kubelet
systemctl is-active kubelet 2>/dev/null
# Ignore complaints about a manifest from before the last change of one. The kubelet repeats those that still apply.
changed=$(stat -c %Z /etc/kubernetes/manifests /etc/kubernetes/manifests/* 2>/dev/null | sort -n | tail -n 1)
if [ "${recent_s:-0}" != 0 ] && [ "${changed:-0}" -gt "$since" ] && [ "$changed" -le "$now" ]; then
	log kubelet | grep -v 'process manifest file'
	(since=$changed && log kubelet | grep 'process manifest file')
else
	log kubelet
fi | cut_lines

section containerd
systemctl is-active containerd 2>/dev/null
log containerd | tail -n 40 | cut_lines
section end
