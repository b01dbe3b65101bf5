# status --watch on a terminal: each picture replaces the one before, even if its lines are longer than the terminal's.
top=$(cd "$(dirname "$0")/../.." && pwd)
. "$(dirname "$0")/lib.sh"

needs_root "status cannot read this machine"
isolate
serve host log
echo "[127.0.0.1]:$port $(key_of host)" >known
cat >hactl.yaml <<END
apiVersion: hactl/v1
kind: Cluster
name: prod
endpoint: 192.0.2.9
vip: {provider: none}
ssh: {user: '$user', port: $port, identityFile: id, knownHostsFile: known, connectTimeout: 60s, config: none}
controlPlane:
  - {name: m1, address: 127.0.0.1}
END
"$top/tests/lab/screen.py" 60 40 screen -- "$HACTL" status --watch --interval 1 &
watcher=$!
servers="$servers $watcher"
for picture in first second third; do
	rm -f screen
	tries=0
	until grep -qs '^ply. to create it$' screen; do
		tries=$((tries + 1))
		[ $tries -lt 300 ] || die "no $picture picture: $(cat screen)"
		sleep 0.1
	done
	[ "$(head -n 1 screen)" = 'prod at 192.0.2.9:6443: 1 problem' ] && [ "$(grep -c '^NODE' screen)" = 1 ] || die "the $picture picture: $(cat screen)"
done
kill "$watcher" # types Ctrl-C
wait "$watcher" && status=0 || status=$?
[ $status = 130 ] || die "Ctrl-C: exit $status"

# It ends with its reader, also if nothing changes.
for output in json text; do
	{
		timeout 60 "$HACTL" status --watch --interval 1 -o $output 2>errors || echo $? >status
	} | head -n 1 >out
	[ "$(cat status)" = 1 ] && grep -q 'cannot write all output' errors || die "$output without a reader: exit $(cat status): $(cat errors)"
done
