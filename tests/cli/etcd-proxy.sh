# shellcheck shell=sh source-path=SCRIPTDIR disable=SC2015,SC2016 # die follows any failure; another shell expands it
# A running HAProxy gets another list of etcd machines: templates/members/etcd-proxy.sh and etcd-proxy.conf.
. "$(dirname "$0")/lib.sh"

PATH=$work/bin:$PATH:/usr/sbin
command -v haproxy >/dev/null || die "haproxy is missing: run make deps"
members=$tests/../templates/members
stand_in systemctl '[ "$*" = "-q is-active hactl-etcd-proxy" ] && [ ! -e "$work/stopped" ]'
sed "s/ -m 5 / -m $PATIENCE /" "$members/etcd-proxy.sh" >script

# The machines are 127.0.0.1 to .6. The same HAProxy plays them, and each answers with its address.
{
	for n in 1 2 3; do echo "	server e$n 127.0.0.$n:$port"; done
	echo "	server-template unused_ 2 127.0.0.6:$port disabled"
} >servers
{
	sed -E "/^\t(user|group) /d; s/^(\ttimeout (connect|check)) .*/\1 ${PATIENCE}s/; s/inter 500ms/inter ${PATIENCE}s/; s/maxconn .*/maxconn 100/
		s#\{\{socket}}(.*)#$work/admin\1\n\tstats timeout ${PATIENCE}s#; s#\{\{bind}}#$work/etcd#; s/\{\{health}}/$port/
		/\{\{servers}}/{r servers
		d}" "$members/etcd-proxy.conf"
	printf '%s\n' 'frontend machines' 'mode http' 'http-request return status 200 content-type text/plain lf-string "%[dst]\n"'
	for n in 1 2 3 4 5 6; do echo "bind 127.0.0.$n:$port"; done
} >conf
haproxy -db -f conf >log 2>&1 &
proxy=$! servers=$!

tell() { echo "$1" | curl -q -sS --unix-socket admin telnet://haproxy; }
has_started() { tell 'show info' 2>/dev/null | grep -q ^Pid || is_gone $proxy; }
await HAProxy has_started
! is_gone $proxy || die "$(cat log)"

# list N...: gives it these machines.
list() { addresses=$(printf '127.0.0.%s ' "$@") socket=$work/admin sh script; }
# in_use BACKEND: the machines that are not in maintenance.
in_use() { tell 'show stat' | awk -F , -v backend="$1" '$1 == backend && $2 != "BACKEND" && $18 !~ /^MAINT/ { print $74 }' | sed 's/.*\.//; s/:.*//' | sort | xargs; }
answering() { curl -q -sS --noproxy '*' --unix-socket etcd -H 'Connection: close' 'http://etcd/[1-20]' | sed 's/.*\.//' | sort -u | xargs; }
has() { prints "$*" in_use healthy && prints "$*" in_use any && prints "$*" answering; }
becomes() { prints '' list "$@" && has "$@"; }

has 1 2 3
tell 'show servers state healthy' | cut -d ' ' -f 4,5,7 >before
becomes 1 2 3
tell 'show servers state healthy' | cut -d ' ' -f 4,5,7 | diff before - || die "the same list has changed a server"

# A connection to a machine that stays is kept, and one to a machine that goes is closed.
/usr/bin/python3 - <<'END' >said 2>&1 || die "$(cat said)"
import http.client, os, socket, subprocess

def ask(connection):
    connection.request("GET", "/")
    return connection.getresponse().read().decode().strip()

connections = {}
for _ in range(9):
    connection = http.client.HTTPConnection("etcd")
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.connect("etcd")
    connections[ask(connection)] = connection
subprocess.run(["sh", "script"], env=os.environ | {"addresses": "127.0.0.2 127.0.0.3 127.0.0.4", "socket": "admin"}, check=True)
assert connections.pop("127.0.0.1").sock.recv(1) == b""
assert [ask(connections[address]) for address in sorted(connections)] == ["127.0.0.2", "127.0.0.3"]
END
has 2 3 4

# The places of machines that have gone are used again.
becomes 1 2 3 4 5
becomes 3
becomes 1 2 6

NO_ORDERS="the proxy takes no orders; run 'systemctl restart hactl-etcd-proxy' on the node"
fails 1 "$NO_ORDERS" list 1 2 3 4 5 6 && has 1 2 6

# One that has stopped reads the list from its file.
kill $proxy && await "HAProxy's end" is_gone $proxy
! list 1 2 3 2>errors && [ "$(tail -n 1 errors)" = "$NO_ORDERS" ] || die "without its socket: $(cat errors)"
: >stopped && prints '' list 1 2 3
