# Gives a control-plane node other etcd data. Each part but check and crash is a job, and can be repeated after an interruption.
# In: how, with, size (KB), work (only for a hosted cluster), and those of node_script().
#   check   checks that the node has room for its old data and another $size KB
#   tool    finds the program that restores snapshots
#   unpack  restores the snapshot in $work/snapshot/db into a new directory, and raises its revision by $with
#   salvage does what tool and unpack do, with the database of the node's own member
#   crash   prints the name of the newest log in which the etcd of start has crashed, and its last words
#   stop    stops the control plane; start and leave do that, too
#   leave   stops the control plane for good: the node must join again
#   start   stops the control plane, and starts only etcd, with the new data: that of unpack if $with is set
#   finish  starts the whole control plane
# The old data and manifests stay in /var/lib/hactl/etcd-TIME, or in $work until all is done.
case $how in check | tool | unpack | salvage | crash | stop | leave | start | finish) ;; *) echo "unknown word '$how'" >&2; exit 2 ;; esac
umask 077
dir=/var/lib/hactl work=${work:-/var/lib/hactl/restore} manifests=/etc/kubernetes/manifests
begun=/etc/kubernetes/pki/.hactl-begun
fail() {
	echo "$*" >&2
	exit 1
}
etcd=$work/manifests/etcd.yaml
[ -s "$etcd" ] || etcd=$manifests/etcd.yaml
[ -s "$etcd" ] || case $how in stop | finish) etcd=/dev/null ;; *) fail "'$etcd' does not exist" ;; esac # as with etcd machines
option() { sed -n "s/^ *- [\"']\{0,1\}--$1=\([^\"']*\).*/\1/p" "$etcd" | head -n 1; }
data=$etcd_dir # --data-dir is a path in the container
[ -n "$data" ] || fail "'$etcd' has no --data-dir on a hostPath volume"
[ -z "$(option wal-dir)" ] || fail "'$etcd' has --wal-dir, which hactl does not support"

is_in_use() { [ -f "$data/member/snap/db" ] && ! flock -n "$data/member/snap/db" true; } # etcd locks its database

check() {
	! grep -qE "^ *- [\"']?--(data-dir|wal-dir|name|initial-advertise-peer-urls)[\"']? *\$" "$etcd" ||
		fail "'$etcd' has an option whose value is in the next line; write it as --NAME=VALUE"
	! is_in_use || [ -n "$(pod_pids etcd)" ] ||
		fail "the etcd that uses '$data' is not the static pod etcd-$node; correct the node's name in hactl.yaml, or stop that etcd"
	old=$(du -sk "$data/member" 2>/dev/null | cut -f 1)
	need=$((${old:-0} + size))
	for place in /var/lib "$data"; do
		[ -d "$place" ] || continue
		left=$(df -kP "$place" | awk 'END { print $4 }')
		[ "$left" -ge "$need" ] || fail "'$place' has $((left / 1024)) MB left; $((need / 1024)) MB are needed"
	done
}

# can_restore PROGRAM: succeeds if it is of etcd's minor release. etcdctl 3.6 cannot restore.
can_restore() {
	"$1" version 2>/dev/null | grep -q " version: $version\." &&
		"$1" snapshot restore --help 2>&1 | grep -q -e --data-dir
}

# Only the image that the manifest names is trusted.
tool() {
	image=$(sed -n 's/^ *image: *//p' "$etcd" | head -n 1)
	mkdir -p "$work/snapshot" && find "$work/snapshot" -mindepth 1 -maxdepth 1 ! -name 'db.*.part' -exec rm -rf {} + &&
		mkdir "$work/snapshot/image" || exit
	[ ! -e "$work/etcd.tar.gz" ] || tar -xzf "$work/etcd.tar.gz" -C "$work/snapshot" --no-same-owner --strip-components 1 --wildcards '*/etcd?tl'
	rm -f "$work/etcd.tar.gz"
	ctr -n k8s.io images mount "$image" "$work/snapshot/image" >/dev/null 2>&1
	version=$(exec 2>/dev/null; chroot "$work/snapshot/image" /usr/local/bin/etcd --version | sed -n 's/^etcd Version: //p')
	[ -n "$version" ] || version=${image##*:}
	version=$(echo "${version#v}" | cut -d . -f 1,2)
	echo "$version" >"$work/version"
	for program in "$work"/snapshot/etcd[cu]tl $(command -v etcdutl) $(command -v etcdctl) "$work"/snapshot/image/usr/local/bin/etcd[cu]tl; do
		! can_restore "$program" || { cp "$program" "$work/snapshot/tool"; break; }
	done
	ctr -n k8s.io images unmount --rm "$work/snapshot/image" >/dev/null 2>&1
	[ -s "$work/snapshot/tool" ] || fail "needs etcdutl $version; use --from with a directory of 'hactl download', or copy it to /usr/local/bin on the node"
}

# The database has etcd's release, and the CA's certificate in the ConfigMaps kube-root-ca.crt, unless these are
# encrypted. In its first seconds, a cluster has it only in extension-apiserver-authentication.
check_snapshot() {
	db=$work/snapshot/db ca=$pki/ca.crt
	of=$(grep -aoE 'clusterVersion[0-9]+\.[0-9]+' "$db" | sed 's/^[^0-9]*//' | sort -uV | tail -n 1)
	has=$(cat "$work/version")
	[ "$(printf '%s\n' "$has" "$of" | sort -V | tail -n 1)" = "$has" ] ||
		fail "the snapshot is of etcd $of, and the node has $has; install that release first"
	# That of a management cluster has the CAs of its guests, too.
	[ -z "${space:-}" ] || ! grep -qaF "/registry/secrets/$space/keys" "$db" ||
		fail "the snapshot is of the management cluster; name one of this hosted cluster"
	[ -s "$ca" ] || return 0
	cat "$ca" "$pki/hactl-retired.pem" 2>/dev/null | awk '/-----END/ { print before } { before = last; last = $0 }' >"$work/snapshot/ca" || exit
	grep -qaFf "$work/snapshot/ca" "$db" || ! LC_ALL=C grep -qzaE '(ca\.crt|client-ca-file)...-----BEGIN CERT' "$db" ||
		fail "the snapshot is of another cluster: it does not have the CA in '$ca'; name one of this cluster, or restore it on empty machines"
}

unpack() {
	check_snapshot
	name=$(option name) peer=$(option initial-advertise-peer-urls)
	set -- "$work/snapshot/tool" snapshot restore
	# Clients must see a newer revision than before, or they keep what they have cached.
	"$@" --help 2>&1 | grep -q bump-revision && bump="--bump-revision $with --mark-compacted" || bump=
	[ $(($(wc -c <"$work/snapshot/db") % 512)) != 0 ] || set -- "$@" --skip-hash-check # a copy of a database
	# shellcheck disable=SC2086 # options
	"$@" "$work/snapshot/db" --data-dir "$work/snapshot/part" --name "$name" --initial-cluster "$name=$peer" \
		--initial-advertise-peer-urls "$peer" --initial-cluster-token "hactl-$(date +%s)" $bump >"$work/snapshot/log" 2>&1 ||
		fail "$(grep -m 1 '^Error' "$work/snapshot/log" || tail -n 1 "$work/snapshot/log")"
	mv "$work/snapshot/part" "$work/snapshot/data"
	[ -n "$bump" ] || echo "hactl: its etcdctl is too old to notify clients that the data has changed;" \
		"run 'hactl restart --all --reboot' when all nodes have joined"
}

salvage() {
	tool
	cp "$work/member/snap/db" "$work/snapshot/db" || exit
	unpack
}

crash() {
	logs=$(sed -n 's/^podLogsDir: *//p' "${kubelet_file:-/var/lib/kubelet/config.yaml}")
	find "${logs:-/var/log/pods}"/kube-system_etcd-*/etcd -name '*.log' -newer "$manifests/etcd.yaml" | sort -rV | while read -r file; do
		words=$(sed -n 's/^[^ ]* std[a-z]* F //; /^panic: \| C | \|"level":"\(fatal\|panic\)"/{s/.*"msg"://; s/,"stacktrace".*//; p; q}' "$file")
		[ -z "$words" ] || { printf '%s %.250s\n' "${file##*/}" "$words" && break; }
	done
}

# Without an API, a kubelet does not stop pods whose manifests were removed, and starts them again. An API server
# would wait for its clients for 30 s.
halt() {
	systemctl stop kubelet
	{ pod_end KILL kube-apiserver && pod_end KILL kube-controller-manager && pod_end TERM etcd; } || exit
	! is_in_use || fail "an etcd still uses '$data'; stop it"
}

stop() {
	mkdir -p "$work/manifests" || exit
	for name in kube-apiserver kube-controller-manager kube-scheduler etcd; do
		from=$manifests/$name.yaml to=$work/manifests/$name.yaml
		if [ -s "$from" ] && [ ! -e "$to" ]; then
			cp -p "$from" "$work/part" && sync -d "$work/part" && mv "$work/part" "$to" || exit
		fi
		rm -f "$from"
	done
	halt
}

# Moves the old data to $work, which may be on another file system.
keep() {
	if [ -d "$data/member" ] && [ ! -d "$work/member" ]; then
		rm -rf "$work/part"
		cp -al "$data/member" "$work/part" 2>/dev/null || { rm -rf "$work/part" && cp -a "$data/member" "$work/part"; } || exit
		sync -f "$work/part"
		mv "$work/part" "$work/member" || exit
	fi
	rm -rf "$data/member"
}

store() {
	rm -rf "$work/snapshot"
	mv -T "$work" "$dir/etcd-$(date -u +%Y%m%dT%H%M%SZ)"
}

# place NAME [OPTION]: lets the kubelet start the pod.
place() {
	sed "s/^\( *\)- [\"']\{0,1\}--data-dir=.*/&${2:+\\n\\1- $2}/" "$work/manifests/$1.yaml" >/etc/kubernetes/.hactl-restore &&
		sync -d /etc/kubernetes/.hactl-restore && mv -f /etc/kubernetes/.hactl-restore "$manifests/$1.yaml" || exit
}

leave() {
	stop
	keep
	keep_earlier_member "$data" "$work" || exit
	mkdir -p "${begun%/*}" && echo 'join after restore' >"$begun" && sync -d "$begun" || exit
	store
	restart_kubelet # for other pods
}

start() {
	stop
	keep
	from=$work/member flag=--force-new-cluster # removes the other members
	[ -z "$with" ] || from=$work/snapshot/data/member flag=
	[ -d "$from" ] || fail "'$data' has no data of etcd"
	mkdir -p -m 700 "$data"
	cp -a "$from" "$data/member" && chown -R --reference="$data" "$data/member" && sync -f "$data/member" || exit
	place etcd $flag
	restart_kubelet
}

finish() {
	[ -d "$work/manifests" ] || exit 0
	halt
	for name in etcd kube-apiserver kube-controller-manager kube-scheduler; do
		[ ! -s "$work/manifests/$name.yaml" ] || place $name
	done
	echo restore >"$dir/untested" && sync -d "$dir/untested" || exit # the same command continues from here
	store
	restart_kubelet
}

"$how"
