# Nodes, the API, etcd and files that say escape sequences: no command lets one through to the terminal.
. "$(dirname "$0")/lib.sh"

cat >hostile.py <<'END'
"""words NAME: 40 hostile strings, in one line. facts ADDRESS, new ADDRESS: what a node says of itself, in a cluster and
before. check FILE...: says what of them got into one. api ADDRESS: an API server and an etcd."""
import http.server, json, os, re, ssl, sys, threading

raw = [b"\x1b[2J", b"\x1b]52;c;ZXZpbA==\x07", b"\x1b]8;;http://evil/\x1b\\", b"\x1b]0;title\x07", b"\x1b[6n", b"\x1bc", b"\x1bP+q\x1b\\",
    b"\x07", b"\x08", b"\r", b"\x0b", b"\x0c", b"\x0e", b"\x01", b"\x1f", b"\x7f", b"\x9b2J", b"\x9d0;x\x9c", b"\xff", b"\xc0\x9b",
    b"\xe0\x80\x9b", b"\xed\xa0\x80", b"\xf4\x90\x80\x80", b"\xe2\x80"] + [c.encode() for c in (
    "\x9b2J", "\x85", "\x9d0;x\x9c", "\u202a", "\u202e", "\u2066", "\u2069", "\u200e", "\u200f", "\u061c", "\u2028", "\u200b", "\u2060",
    "\ufeff", "\U000e0041", "\U000e0001")]
assert len(set(raw)) == 40, len(set(raw))

def words(name):
    """Starts with who says it. Columns are narrow, so each name has other strings in front."""
    n = sum(name.encode()) * 7 % 40
    return b"@" + name.encode() + b"@" + b"".join(b"<" + s + b">" for s in raw[n:] + raw[:n])

def bad(c):
    return (c < " " and c != "\t") or "\x7f" <= c < "\xa0" or c in "\u200b\u2028\u2029\u200e\u200f\u061c\u2060\ufeff" or \
        "\u202a" <= c <= "\u202e" or "\u2066" <= c <= "\u2069" or "\ud800" <= c <= "\udfff" or c >= "\U000e0000"

def check(names):
    for name in names:
        said = open(name, "rb").read().decode(errors="surrogateescape")
        for line in re.sub("\x1b\\[([0-9]*m|[0-9]+A\r\x1b\\[J)", "", said).split("\n"): # those are hactl's own
            found = [c for c in line if bad(c)]
            if found:
                sys.exit("%s: %r in %r" % (name, found[0], line[:300]))

TEXTS = "hostname locked_by keepalived haproxy kubelet cri_socket cri_others control_plane endpoint_addresses vip_mac " \
    "outdated status_last_words status_server".split()

def facts(address, new):
    out = [name.encode() + b"=" + words(name) for name in TEXTS]
    out += [b"addr=" + words("interface") + b" " + address.encode() + b"/24", b"kubeadm=v1.34.3", b"machine_id=1", b"systemd=yes"]
    out += [b"listen=%d " % port + words("listen") for port in (6443, 10250)] + [b"kubelet_active=active"]
    if new:
        out += [b"keepalived=1" + words("keepalived")]
    else:
        out += [b"has=" + f for f in (b"admin.conf", b"kubelet.conf", b"manifests/kube-apiserver.yaml", b"manifests/etcd.yaml")]
        out += [b"status_joined=yes", b"status_runtime=containerd " + words("runtime"), b"status_lost=/" + words("lost")]
        out += [b"cert=" + words("cert") + b" " + open("api.crt", "rb").read().replace(b"\n", b"|")]
    sys.stdout.buffer.write(b"\n".join(out) + b"\n")

def text(name):
    return words(name).decode(errors="ignore")

def node(name, address):
    return {"metadata": {"name": name, "resourceVersion": "1", "labels": {"node-role.kubernetes.io/control-plane": "", text("label"): text("label")}},
        "spec": {"taints": [{"key": text("taint"), "value": text("taint-value"), "effect": text("effect")}]},
        "status": {"nodeInfo": {"kubeletVersion": text("version")}, "addresses": [{"type": "InternalIP", "address": address}],
            "conditions": [{"type": "Ready", "status": "False", "reason": text("reason"), "message": text("message"), "lastHeartbeatTime": text("beat")}]}}

class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self):
        size = int(self.headers.get("Content-Length") or 0)
        self.rfile.read(size)
        path, status = self.path.split("?")[0], 200
        header = {"member_id": "1", "cluster_id": "7", "revision": "1"}
        said = {"/api/v1/nodes": {"items": [node("m1", sys.argv[2]), node(text("stranger"), text("address"))]},
            "/api/v1/nodes/m1": node("m1", sys.argv[2]),
            "/v3/maintenance/status": {"header": header, "version": text("etcd-version"), "leader": "1", "dbSize": "5", "raftIndex": "1", "errors": ["alarm"]},
            "/v3/cluster/member/list": {"members": [{"ID": "1", "name": text("member"), "peerURLs": ["https://%s:2380" % sys.argv[2]]},
                {"ID": "2", "peerURLs": [text("peer")]}]},
            "/api/v1/pods": {"items": [{"metadata": {"name": text("pod"), "namespace": text("space"), "uid": "1"}, "status": {"phase": "Running"}}]},
            "/api/v1/persistentvolumes": {"items": [{"metadata": {"name": text("volume")}, "status": {"phase": "Bound"}, "spec": {"claimRef": {"name": text("claim")},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["m1"]}]}]}}}}]},
            "/api/v1/namespaces/kube-system/configmaps/kubeadm-config": {"data": {"ClusterConfiguration":
                "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\nkubernetesVersion: v1.34.3 # \u202e\n"}},
            "/v3/maintenance/alarm": {"alarms": [{"memberID": "1", "alarm": text("alarm")}]}}.get(path)
        if path == "/readyz":
            said = "ok"
        elif path.startswith("/apis/admission"):
            said = {"items": []}
        if said is None:
            status, said = 422, {"message": text("refusal"), "reason": text("refusal")}
        body = said.encode() if said == "ok" else json.dumps(said).encode()
        if os.path.exists("api-fails"):
            status, body = 500, words("api-body")
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
    do_GET = do_POST = do_PATCH = do_PUT = do_DELETE = answer

def api(address):
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("api.crt", "api.key")
    servers = [http.server.ThreadingHTTPServer((address, port), Handler) for port in (6443, 2379)]
    for server in servers:
        server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever).start()
    open("listens", "w").close()

what, args = sys.argv[1], sys.argv[2:]
if what == "words":
    sys.stdout.buffer.write(words(*args) + b"\n")
elif what in ("facts", "new"):
    facts(args[0], what == "new")
else:
    {"check": check, "api": lambda a: api(a[0])}[what](args)
END
hostile() { /usr/bin/python3 hostile.py "$@"; }

cluster_of_one
address=127.$((port / 256)).$((port % 256)).1
openssl req -x509 -key api.key -days 30 -subj /CN=ca -addext "subjectAltName=IP:$address" -out api.crt 2>/dev/null
mkdir -p "$etc/pki/etcd"
for name in ca healthcheck-client; do cp api.crt "$etc/pki/etcd/$name.crt"; done
cp api.key "$etc/pki/etcd/healthcheck-client.key"
/usr/bin/python3 hostile.py api "$address" 2>api.log & # not by the function, whose shell alone would end
servers="$servers $!"
await 'the API server' test -e listens
admin_conf api.crt | sed "s#https://[^\"]*#https://$address:6443#" >"$etc/admin.conf"

# The node does what it is asked, and 'how' changes what it says of itself. Without 'how', it runs nothing, and says the words.
mv node real
cat >node <<END
#!/bin/sh
cd $work
[ -e how ] && ./real | stdbuf -oL sed -f how || { cat words; cat words >&2; exit 1; }
END
chmod +x node
serve host log "ForceCommand $work/node
AllowTcpForwarding no
ListenAddress $address"
for a in "$address" 127.0.0.2; do echo "[$a]:$port $(key_of host)"; done >known
hostile words node >words
hostile facts "$address" >facts
hostile new "$address" >new

# config ENDPOINT VIP [WORKER]
config() {
	cat <<-END
		apiVersion: hactl/v1
		kind: Cluster
		name: prod
		endpoint: $1
		vip: {$2}
		ssh: {user: '$user', port: $port, identityFile: id, knownHostsFile: known, connectTimeout: ${PATIENCE}s, config: none}
		controlPlane:
		  - {name: m1, address: $address}
		${3-}
	END
}
config "$address:6443" 'provider: none' >hactl.yaml
config api.example:6443 'address: 192.0.2.9, interface: eth9' 'workers: [{name: w1, address: 127.0.0.2}]' >new.yaml

mkdir said
# says COMMAND...: as text and as JSON. A sample has 'status', also as JSON, and some others. It lacks 'remove' on a
# member, which repeats its requests for a quarter of a minute.
says() {
	case ${FULL:+all}$n:$* in member:status) ;; member:remove*) return 0 ;; *) sampled 4 || return 0 ;; esac
	outputs="text json"
	case ${FULL:+all}$1 in all* | status | etcd) ;; *) outputs=text ;; esac
	for output in $outputs; do
		$([ "$1" != status ] || echo patiently) "$HACTL" "$@" -o $output </dev/null >"said/$n $* $output" 2>errors && status=0 || status=$?
		[ $status -lt 128 ] && [ $status != 2 ] || die "$*: exit $status: $(cat errors)"
		cat errors >>"said/$n $* $output"
	done
}
# No command here may change this machine: it is the node.
n=member
echo '/^end=1$/e cat facts' >how
for command in status 'status --log-file -' 'certs check' 'etcd status' taint 'apply --dry-run' 'join --dry-run' 'certs push --dry-run' \
	'certs renew --dry-run' 'upgrade --dry-run v1.34.4' 'etcd defrag --dry-run' 'etcd snapshot x.db' 'remove --yes m1' 'replace --yes m1' \
	'kubeconfig --out kubeconfig' 'bundle --out bundle.tar' 'config render --from-nodes'; do
	says $command
done
hactl status -o prometheus >said/metrics 2>&1 || :
touch api-fails
n=api-fails
for command in status 'etcd status'; do says $command; done
rm api-fails
n=new
printf '%s\n' '/^has=/d' '/^manifests=/d' '/^listen=/d' '/^end=1$/e cat new' >how
for command in preflight status; do says $command -c new.yaml; done
for n in clock_begin pki kubeadm; do
	{ printf '%s=' $n; hostile words $n; } >strict
	echo '/^end=1$/e cat strict' >how
	says status
done
n=locked
hostile words holder >"$run.holder"
exec 8>"$run.lock"
flock 8
stand_in flock '[ "$1" != -w ] || set -- -n "$3"' 'exec /usr/bin/flock "$@"' && mv bin/flock "$tools"
says lock
exec 8>&-
rm how
n=words
set -- apply 'ssh setup' 'lock -- true' 'drill --yes' 'exec -- true' 'etcd defrag' # the others fail in the same code as apply
[ -z "${FULL:-}" ] || set -- "$@" init join taint 'restart m1' 'upgrade v1.34.4' 'remove --yes m1' 'replace --yes m1' \
	'reset --yes-destroy prod' 'certs push' 'certs renew' 'etcd snapshot x.db' 'etcd restore --yes-destroy prod x.db'
for command; do
	says $command
done
hostile check said/* || die "a command let it through"
names='alarm cert cri_others effect endpoint_addresses etcd-version holder hostname keepalived kubeadm kubelet listen locked_by lost member
	message node outdated peer pki pod reason refusal runtime status_last_words status_server stranger taint taint-value volume claim'
[ "${FULL:-}" ] || names='alarm lost member message outdated reason runtime stranger' # those of 'status'
for name in $names; do
	grep -qa "@$name@" said/*text || die "no command says the words of '$name': $(grep -a 'in time\|timed out' said/*text)"
done

# ---- what files say: on a terminal harmless, elsewhere as it is
echo '' >how
marks=$(printf '\342\200\256\342\201\246\330\234')
printf 'apiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration # evil%s\nkubernetesVersion: v1.34.3\n' "$marks" >kubeadm.yaml
{ cat hactl.yaml; echo 'kubeadm: {config: kubeadm.yaml}'; } >file.yaml
migrate='config migrate --old-config kubeadm.yaml'
for command in "$migrate" "$migrate --diff" 'config render kubeadm -c file.yaml --kubeadm-version v1.34.3'; do
	sampled 3 || continue
	hactl $command >piped 2>errors || die "$command: $(cat errors)"
	grep -q "evil$marks" piped || die "$command changes what goes to a pipe: $(cat piped)"
	TERM=xterm "$tests/lab/typist.py" -- "$HACTL" $command >"said/$command"
	grep -q 'evil???' "said/$command" && hostile check "said/$command" || die "$command on a terminal: $(cat "said/$command")"
done
hactl $migrate --new-config new-kubeadm.yaml
grep -q "evil$marks" new-kubeadm.yaml || die "a file is changed"
# ---- and nodes, to a terminal that hactl itself steers
echo '/^end=1$/e cat facts' >how
for command in "exec -- cat $work/words" status 'apply --dry-run' ${FULL:+'certs check' taint}; do
	sampled 3 || continue
	TERM=xterm "$tests/lab/typist.py" -- "$HACTL" $command >said/shown || :
	grep -q '@[a-z-]*@' said/shown || die "$command on a terminal: $(cat said/shown)"
	hostile check said/shown || die "$command on a terminal"
done
