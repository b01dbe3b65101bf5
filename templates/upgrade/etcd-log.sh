# shellcheck shell=sh disable=SC2154
# Each start of an etcd 3.5 writes an entry in the v2 format to the raft log. A member that starts replays all entries after
# its newest raft snapshot, and etcd 3.7.0 to 3.7.3 crash on such an entry (etcd's pull request 22804).
# In: how. With 'check': dir (etcd's data); prints 'old' if the member may replay one.
# With 'write': url, ca, cert and key (as PEM), and entries (how many to add to the log).
set -eu

check() {
	cd "$dir/member"
	newest=/dev/null
	for file in snap/*.snap; do [ ! -f "$file" ] || newest=$file; done
	case $(LC_ALL=C grep -aoE '"/0/version"[^}]*"Value":"[0-9.]+"' "$newest" || :) in
	*'"3.'[0-5].*) echo old ;;
	'') # a young cluster, or a restored one
		if LC_ALL=C grep -qE '/0/(version|members/[0-9a-f]+/attributes)' wal/*.wal; then echo old; else [ $? = 1 ]; fi ;;
	esac
}

# Deleting a key that does not exist, /hactl/none, adds an entry, but changes neither the data nor its revision.
# Pipes keep the client's key out of arguments and off the disk.
delete() {
	printf %s "$cert" | {
		printf %s "$key" | curl -q -fsS --fail-early --noproxy '*' --max-time 30 --cacert "$authority" --cert /dev/fd/3 \
			--key /dev/stdin -d '{"key":"L2hhY3RsL25vbmU="}' "$url/v3/kv/deleterange?[1-$1]" >/dev/null
	} 3<&0
}

write() {
	authority=$(mktemp) clients=20 pids='' status=0
	trap 'rm -f "$authority"' EXIT
	printf %s "$ca" >"$authority"
	for _ in $(seq $clients); do
		delete $((entries / clients)) &
		pids="$pids $!"
	done
	for pid in $pids; do wait "$pid" || status=$?; done
	return $status
}

case $how in
check) check ;;
write) write ;;
*) echo "unknown word '$how'" >&2 && exit 2 ;;
esac
