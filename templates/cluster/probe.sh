# Tests the network and etcd's disk, on all nodes at the same time.
# In: perl, python (netprobe.pl and netprobe.py), seconds, own, interface, ports, targets, peers,
# word (nothing if the network is not tested), etcd (its directory, or nothing if the disk is not tested).
umask 077
work=$(mktemp -d) || { echo "cannot create a temporary directory" >&2; exit 1; }
trap 'rm -rf "$work"' EXIT
trap 'exit 143' TERM INT HUP

# Measures how long it takes to write 2300 bytes to the disk, as etcd's write-ahead log does. dd
# prints the time of each write, so no other tool is needed. The file is on etcd's file system but
# not in its directory, which must be empty for kubeadm, unless that directory is a mount point. The
# file is deleted while open, so that nothing is left behind.
file=
if [ -n "$etcd" ]; then
	dir=$(dirname "$etcd")
	while [ ! -d "$dir" ]; do dir=$(dirname "$dir"); done
	rm -f "$dir"/.hactl-disk-* "$etcd"/.hactl-disk-*
	[ ! -d "$etcd" ] || [ "$(stat -c %d "$etcd")" = "$(stat -c %d "$dir")" ] || dir=$etcd
	file=$(mktemp "$dir/.hactl-disk-XXXXXX") && exec 8>>"$file" && rm -f "$file" || file=
fi
if [ -n "$file" ]; then
	# An earlier run may still pull images; see images-early.sh.
	if [ -s /run/hactl-pull ] && ! flock -n /run/hactl-pull true; then
		kill "$(cut -d ' ' -f 1 /run/hactl-pull)" && flock -w 2 /run/hactl-pull true
	fi
	(
		trap 'exit 0' TERM
		n=0
		while [ $n -lt 200 ]; do
			n=$((n + 1))
			LC_ALL=C dd if=/dev/zero of=/proc/self/fd/8 bs=2300 count=1 oflag=append,dsync conv=notrunc 2>>"$work/disk" || break
		done
		: >"$work/written"
	) &
	writer=$!
fi

await_writer() {
	for _ in $(seq 0.1 0.1 "$seconds"); do
		[ -n "$file" ] && [ ! -e "$work/written" ] || break
		sleep 0.1
	done
}

for python3 in python3 /usr/libexec/platform-python ''; do
	[ -n "$python3" ] && command -v "$python3" >/dev/null 2>&1 && break
done
# A kubeadm of an earlier run may be about to start the ports' own programs.
if [ -e /var/lib/hactl/lock ] && ! flock -n /var/lib/hactl/lock true; then
	for port in $(echo "$ports" | tr , ' '); do echo "net_listen=$port a job runs"; done
	ports=
fi
set -- "$seconds" "$own" "$interface" "$ports" "$targets" "$peers" "$word"
if [ -z "$word" ]; then
	await_writer
elif command -v perl >/dev/null 2>&1 && perl -MSocket=pack_ip_mreq,pack_ipv6_mreq -e 1 2>/dev/null; then
	printf '%s' "$perl" | perl - "$@"
elif [ -n "$python3" ]; then
	printf '%s' "$python" | "$python3" - "$@"
else
	echo net_none=neither perl nor python3 is installed
	await_writer
fi

# The node's own rules that refuse all else, unless a firewall's chains or other rules come first.
[ -z "$word" ] || { case $own in *:*) ip6tables -S ;; *) iptables -S ;; esac; } 2>/dev/null | awk '
	$0 == "-P INPUT DROP" || /^-A INPUT -j (REJECT|DROP)/ { input = $0 }
	/^-A FORWARD -j (REJECT|DROP)/ && !passes { print "net_forward=" $0; passes = 1 }
	/^-A FORWARD / && !/ESTABLISHED|-j (KUBE-|DOCKER|LOG|REJECT|DROP)|docker0/ { passes = 1 }
	END { if (input) print "net_input=" input }'

# Use the writes so far, and do not wait for a disk that hangs.
if [ -n "$file" ]; then
	kill "$writer" 2>/dev/null
	sed -n 's/.* copied, \([0-9.e+-]*\) s.*/\1/p' "$work/disk" | LC_ALL=C sort -g | awk '
		{ took[NR] = $1 }
		END { if (NR) printf "disk=%d %.3f %.3f\n", NR, took[int((NR - 1) / 2) + 1] * 1000, took[int((NR - 1) * 0.99) + 1] * 1000 }'
fi
echo probe_end=1
