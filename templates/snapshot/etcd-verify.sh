# Restores the snapshot $file into an etcd that listens only on Unix sockets in a private directory,
# and lists its keys for etcd-count.sh. Before, it checks $file.pki.tar, if that exists.
# Exits with EX_UNAVAILABLE without etcd, and with EX_DATAERR if that archive is damaged.
umask 077
# shellcheck disable=SC2046 # a list of names
unset $(env | sed -n 's/^\(ETCD[A-Z_]*\)=.*/\1/p')
peer=unix://peer:1 client=unix://client:1
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=$client
etcd=
dir=$(mktemp -d "${TMPDIR:-/tmp}/hactl-etcd.XXXXXX") || exit
# When hactl is killed, the output closes and a signal follows. Neither may end the deletion.
clean() { trap '' TERM INT HUP PIPE; kill -KILL $etcd; wait; etcd=; rm -rf "$dir"; } 2>/dev/null
trap clean EXIT
trap 'clean; exit 143' TERM INT HUP PIPE
cd "$dir" || exit
fail() {
	grep -Em 1 '^(Error|panic):' log >&2 || tail -n 1 log >&2
	exit 1
}

check_pki() {
	mkdir pki && cd pki && tar -xf "$file.pki.tar" && sha256sum --strict --quiet -c SHA256SUMS
}
if [ -e "$file.pki.tar" ] && ! (check_pki) >log 2>&1; then
	echo "$file.pki.tar is damaged" >&2
	exit 65
fi

if ! command -v etcd >/dev/null || ! command -v etcdctl >/dev/null; then
	echo "its checksum is right, but the trial restore needs etcd and etcdctl; install them (on Debian: etcd-server, etcd-client)" >&2
	exit 69
fi
restore=$(command -v etcdutl || command -v etcdctl) # etcd 3.6 has it only in etcdutl
"$restore" snapshot restore "$file" --data-dir data --name verify --initial-cluster verify=$peer \
	--initial-advertise-peer-urls $peer >log 2>&1 || fail
etcd --data-dir data --name verify --listen-peer-urls $peer --listen-client-urls $client \
	--advertise-client-urls $client >log 2>&1 &
etcd=$!
tries=0
until etcdctl get leader >/dev/null 2>&1; do
	kill -0 $etcd 2>/dev/null && [ $((tries += 1)) -lt 60 ] || fail
	sleep 0.2
done
etcdctl --command-timeout 10m get /registry/ --prefix --keys-only >keys || exit
