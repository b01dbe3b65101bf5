# hactl status -o prometheus: what Prometheus reads.
. "$(dirname "$0")/lib.sh"

cluster_of_one
hactl() { patiently "$HACTL" "$@"; }
mkdir -p .state/hactl/prod
touch .state/hactl/prod/snapshot
echo 'maintenance: {renewCertificates: true}' >>hactl.yaml
hactl status -o prometheus >out 2>errors || [ $? = 7 ] || die "exit status $?: $(cat errors)"
grep -qx 'hactl_healthy 0' out || die "healthy: $(cat out)"
grep -qx 'hactl_problem{code="no-cluster",node="",risk="0"} 1' out || die "no problem: $(cat out)"
grep -qx 'hactl_node_ready{node="m1"} 0' out || die "no node: $(cat out)"
! grep -Ev '^# (HELP|TYPE) hactl_|^hactl_[a-z_]*(\{([a-z]*="[^"]*",?)*\})? -?[0-9]+$' out || die "not Prometheus's format"
for metric in $(grep -o 'hactl_[a-z_]*' "$tests/../docs/examples/hactl-alerts.yaml" | sort -u); do
	grep -q "^# TYPE $metric gauge" out || die "docs/examples/hactl-alerts.yaml: no $metric"
done

# Without arguments, hactl asks only the endpoint.
logins=$(grep -c Accepted log)
[ "$(hactl | head -n 1)" = "prod at 127.0.0.1:$api: the API answers" ] || die "without arguments: $(hactl)"
[ "$(grep -c Accepted log)" = "$logins" ] || die "it has logged in"
mkdir other
(cd other && hactl) | grep -qx 'To create a cluster:' || die "without a file: $(cd other && hactl)"
sed 's/^endpoint: .*/endpoint: 127.0.0.1:1/' hactl.yaml >other/hactl.yaml
(cd other && hactl) | grep -qx 'prod at 127.0.0.1:1: the API does not answer' || die "without an API: $(cd other && hactl)"
echo 'kind: [' >other/hactl.yaml
(cd other && hactl) | grep -q '^hactl.yaml has errors' || die "with a broken file: $(cd other && hactl)"

# A machine that runs is not declared dead because of a key.
sed 's/identityFile: id,/identityFile: lost,/' hactl.yaml >lost.yaml
hactl status -c lost.yaml >out 2>/dev/null && die "status 0 without a key"
grep -q "correct ssh.identityFile[^;]*$" out && ! grep -q -e --dead out || die "without a key: $(cat out)"

# Nor because it starves: its kernel accepts connections, and sshd never gets to them.
starved() {
	/usr/bin/python3 -c 'import os, re, select, socket, subprocess, sys
s = socket.create_server(("127.0.0.1", 0))
text = re.sub(r"port: \d+", "port: %d" % s.getsockname()[1], open("hactl.yaml").read())
open("starved.yaml", "w").write(re.sub(r"connectTimeout: \w+", "connectTimeout: %sms, transport: %s" % tuple(sys.argv[1:]), text))
subprocess.run([os.environ["HACTL"], "status", "-c", "starved.yaml"])
sys.exit(not select.select([s], [], [], 0)[0])' "$1" $transport >out 2>&1
}
for transport in auto openssh; do
	long_enough 300 starved
	grep -q "m1: may be overloaded: .*; check 'top'" out && ! grep -q -e --dead out || die "starved, $transport: $(cat out)"
done

# A node that is too slow to report its state: the API servers are asked from here.
stand_in ip ': >"$work/asked"' idle && mv bin/ip "$tools"
sed "s/connectTimeout: ${PATIENCE}s/connectTimeout: 11s/" hactl.yaml >hasty.yaml
(await 'the script' test -e asked && skip_time 11) &
status=0
hactl status -c hasty.yaml >out 2>errors || status=$?
[ "$status" = 7 ] || die "a slow node: exit status $status: $(cat errors out)"
grep -Eq "^endpoint +127.0.0.1:$api answers in [0-9]+ ms" out || die "a slow node: $(cat out)"
grep -Eq '^  m1: does not report its state in time; its load is [0-9.]+ on [0-9]+ CPUs?; ' out || die "a slow node: $(cat out)"
! grep -q unreachable out || die "a slow node is unreachable: $(cat out)"
if [ "${FULL:-}" ]; then # it gets all of a raised ssh.connectTimeout
	printf '#!/bin/sh\nrm "$0"\nexec sleep 8\n' >"$tools/ip"
	"$HACTL" certs check --within 5d >out 2>&1 || die "with a long timeout: $(cat out)"
fi
