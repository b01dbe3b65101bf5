# shellcheck shell=sh disable=SC2154
# Runs etcd and an API server on a copy of a snapshot. They are a service with limits, have only a loopback interface of their
# own, and see only their images and the copy. Comes after lib/pods.sh and lib/eviction.sh; the caller appends a function's name.
# In: work, size (bytes), stored (the snapshot; "" if hactl sends it), etcd_image, api_image, subnet, gates, apis, has_machines, and
# with_api ("" for etcd alone).
umask 077
unit=hactl-export user=65521 # of a range that distributions and systemd do not assign
etcd=http://127.0.0.1:2379 peer=http://127.0.0.1:2380
fail() {
	echo "$*" >&2
	exit 1
}

# The images are mounted only for the service, whose processes have ended.
clean() {
	for root in "$work/etcd" "$work/kube-apiserver"; do
		[ ! -d "$root" ] || ctr -n k8s.io images unmount --rm "$root" >/dev/null 2>&1
	done
	rm -rf "$work"
}

# The kubelet must not begin to evict pods for it. On a disk that is fuller already, it may take half of the room.
check_room() {
	snapshots=${work%/*} need=$((2 * size + (512 << 20)))
	# shellcheck disable=SC2046 # numbers
	set -- $(stat -fc '%b %a %S' "$snapshots") $(eviction_percent)
	unused=$(($2 * $3)) threshold=$(($1 * $3 * $4 / 100))
	spare=$((unused >= threshold ? unused - threshold : unused / 2))
	[ $need -le $spare ] || fail "it needs $((need >> 20)) MB in $snapshots, and $((spare >> 20)) MB can be spared; free some space"
	memory=$(awk '$1 == "MemAvailable:" { print int($2 / 2048) }' /proc/meminfo)
	[ "$memory" -ge 350 ] || fail "it needs 700 MB of memory, and $((2 * memory)) MB are available; use another node's snapshot"
}

# begin TEXT: starts the service with this script. It ends when the caller closes descriptor 8, also by its death.
begin() {
	exec 9>>/run/hactl-export.lock && flock -w 30 9 && mkdir -p "${work%/*}" || exit
	! systemctl -q is-active $unit || fail "another export is running; wait for it, or run 'systemctl stop $unit' there"
	systemctl stop $unit 2>/dev/null
	clean
	[ -z "$with_api" ] || command -v curl >/dev/null || fail "curl is missing; install it"
	check_room
	ln -sfn "$work" /run/hactl-export || exit # a late upload cannot make the directory again through a link
	mkdir "$work" && printf '%s\n"$@"\n' "$1" >"$work/script" && exec 8>"$work/lease" && flock 8 || exit
	# Nice, LimitDATA and GOMAXPROCS also work where systemd has no controllers, as in a container.
	systemd-run -q --collect --unit $unit -p "ExecStopPost=/bin/sh $work/script clean" -p KillSignal=SIGKILL -p RuntimeMaxSec=2h \
		-p "CPUQuota=$(($(nproc) * 50))%" -p CPUWeight=20 -p IOWeight=20 -p TasksMax=1000 -p NoNewPrivileges=yes \
		-p "MemoryMax=${memory}M" -p MemorySwapMax=0 -p OOMScoreAdjust=1000 -p "LimitFSIZE=$((size + (256 << 20)))" -p LimitCORE=0 \
		-p Nice=10 -p "LimitDATA=$((memory + 256))M" -E "GOMAXPROCS=$((($(nproc) + 1) / 2))" \
		-E "PATH=$PATH" -E "GOMEMLIMIT=$((memory * 2 / 3))MiB" -E ETCDCTL_API=3 \
		unshare --net --mount --propagation slave sh "$work/script" live 8>&- 9>&- || { clean; exit 1; }
	exec 9>&-
}

# ---- in the service

live() {
	cd "$work" || exit
	{ until [ -e go ]; do sleep 0.1; done; (serve) 2>said; echo $? >ended; } &
	flock lease true
}

# unpack PROGRAM IMAGE: makes the directory PROGRAM. Without ctr, it is a copy of the node's own pod.
unpack() {
	[ "$2" ] && mkdir "$1" || return
	ctr -n k8s.io images mount --rw "$2" "$work/$1" >/dev/null 2>&1 ||
		{ pid=$(pod_pids "$1" | head -n 1) && [ "$pid" ] && cp -ax "/proc/$pid/root/." "$1"; } || return
	chmod 755 "$1" && mkdir -p "$1/mnt" && mount --bind data "$1/mnt"
}
confined() { chroot --userspec=$user:$user "$@"; }
fail_with() { fail "$1: $(grep -Em 1 '^(Error|panic):|"level":"(fatal|panic)"' "$2" || tail -n 1 "$2")"; }

# await NAME TEST...: for the last background process, whose output is in NAME.log.
await() {
	name=$1 && shift
	for _ in $(seq 1500); do
		! "$@" >/dev/null 2>&1 || return 0
		kill -0 $! 2>/dev/null || break
		sleep 0.2
	done
	fail_with "the temporary $name does not start" "$name.log"
}

# etcd 3.6 restores only with etcdutl, which some images lack.
restore() {
	if [ "$stored" ]; then ln "$stored" data/db 2>/dev/null || cp "$stored" data/db; else mv db data; fi || exit
	for tool in "$root etcdutl" "/ etcdutl" "$root etcdctl" ''; do
		[ "$tool" ] || fail "etcdutl is missing; copy it to /usr/local/bin"
		! chroot "${tool% *}" "${tool##* }" snapshot restore --help 2>&1 | grep -q -e --data-dir || break
	done
	chroot "${tool% *}" "${tool##* }" snapshot restore /mnt/db --data-dir /mnt/etcd --initial-cluster default=$peer \
		--initial-advertise-peer-urls $peer >restore.log 2>&1 || fail_with "cannot restore the snapshot" restore.log
	rm data/db
}

serve() {
	ip link set lo up && mkdir data && mount --bind data /mnt || exit
	root=$work/etcd
	# A node without a member has the image of the etcd machines.
	[ "$etcd_image" ] || [ -z "${has_machines:-}" ] ||
		etcd_image=$(ctr -n k8s.io images ls -q 2>/dev/null | grep -F "${api_image%/*}/etcd:" | sort -V | tail -n 1)
	unpack etcd "$etcd_image" || { root=/ && command -v etcd && command -v etcdctl; } >/dev/null ||
		fail "it has neither ${etcd_image:-an image of etcd} nor the programs etcd, etcdctl and etcdutl; copy these to /usr/local/bin"
	restore
	echo sandbox,hactl,0,system:masters >data/tokens && mv keys.json data && chown -R $user:$user data || exit
	confined "$root" etcd --data-dir /mnt/etcd --listen-peer-urls $peer --listen-client-urls $etcd --advertise-client-urls $etcd \
		--quota-backend-bytes $((size + (128 << 20))) >etcd.log 2>&1 &
	await etcd confined "$root" etcdctl get leader
	[ "$with_api" ] || { confined "$root" etcdctl --command-timeout 10m get /registry/ --prefix --keys-only >keys; return; }
	confined "$root" etcdctl alarm disarm >/dev/null
	unpack kube-apiserver "$api_image" || fail "it lacks the image $api_image; pull it"
	# Any key can sign tokens here, so that of the self-signed certificate does.
	confined kube-apiserver kube-apiserver --etcd-servers=$etcd --etcd-compaction-interval=0 --watch-cache=false \
		--bind-address=127.0.0.1 --advertise-address=192.0.2.1 --endpoint-reconciler-type=none --cert-dir=/mnt/pki \
		--service-account-key-file=/mnt/pki/apiserver.key --service-account-signing-key-file=/mnt/pki/apiserver.key \
		--service-account-issuer=https://sandbox.invalid --service-cluster-ip-range="$subnet" --token-auth-file=/mnt/tokens \
		--disable-admission-plugins=MutatingAdmissionWebhook,ValidatingAdmissionWebhook --enable-priority-and-fairness=false \
		--encryption-provider-config=/mnt/keys.json --request-timeout=10m ${gates:+"--feature-gates=$gates"} \
		${apis:+"--runtime-config=$apis"} >kube-apiserver.log 2>&1 &
	# Its informers wait for ever if a key is missing.
	await kube-apiserver ask '/readyz?exclude=informer-sync' --fail
}

# ---- for hactl

gone() { fail "the temporary servers have ended, perhaps for lack of memory; check 'journalctl -u $unit'"; }
inside() {
	pid=$(systemctl show -p MainPID --value $unit)
	[ "${pid:-0}" != 0 ] || gone
	nsenter --net --target "$pid" "$@"
}
ask() { inside curl -q -gksS --noproxy '*' -H 'Authorization: Bearer sandbox' "https://127.0.0.1:6443$1" "$2"; }

# $with is the EncryptionConfiguration.
start() {
	cd "$work" 2>/dev/null || gone
	printf %s "$with" >keys.json && : >go || exit
	until [ -s ended ]; do { [ -e go ] && sleep 0.1; } || gone; done
	[ "$(cat ended)" = 0 ] || fail "$(tail -n 1 said)"
}
# Prints the answer for the path $with and its HTTP status, but only $most bytes.
get() { ask "$with" '-w%{http_code}' | head -c "$most"; }
stop() { systemctl stop $unit; }
