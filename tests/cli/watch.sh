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
ssh: {user: '$user', port: $port, identityFile: id, knownHostsFile: known, connectTimeout: ${PATIENCE}s, config: none}
controlPlane:
  - {name: m1, address: 127.0.0.1}
END
"$top/tests/lab/screen.py" 60 40 screen -- "$HACTL" status --watch --interval 1 &
watcher=$!
servers="$servers $watcher"
is_whole() { [ -e screen ] && cp screen picture && grep -q '^ply. to create it$' picture; }
for picture in first second third; do
	rm -f screen
	await "the $picture picture" is_whole
	[ "$(head -n 1 picture)" = 'prod at 192.0.2.9:6443: 1 problem' ] && [ "$(grep -c '^NODE' picture)" = 1 ] || die "the $picture picture: $(cat picture)"
done
kill "$watcher" # types Ctrl-C
wait "$watcher" && status=0 || status=$?
[ $status = 130 ] || die "Ctrl-C: exit $status"

# It ends with its reader, also if nothing changes.
for output in json text; do
	{
		timeout "$PATIENCE" "$HACTL" status --watch --interval 1 -o $output 2>errors || echo $? >status
	} | head -n 1 >out
	[ "$(cat status)" = 1 ] && grep -q 'cannot write all output' errors || die "$output without a reader: exit $(cat status): $(cat errors)"
done
