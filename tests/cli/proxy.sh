# shellcheck shell=sh source-path=SCRIPTDIR
# The proxy of loadBalancer: local and the load balancer behind the VIP, in a real HAProxy. proxy.py has the cases; CASES selects some.
. "$(dirname "$0")/lib.sh"

PATH=$PATH:/usr/sbin
command -v haproxy >/dev/null || die "haproxy is missing: run make deps"

# render FILE PREFIX [NODE]
render() {
	cat >hactl.yaml <<-END
		apiVersion: hactl/v1
		kind: Cluster
		loadBalancer: local
		controlPlane: [{name: m1, address: '${2}1'}, {name: m2, address: '${2}2'}, {name: m3, address: '${2}3'}]
	END
	hactl config render proxy ${3:+"$3"} >script
	# shellcheck disable=SC2016 # only the script's first variables run
	sed '/^unit=/{s/.*/printf %s "$conf"/;q}' script | sh >"$1"
	haproxy -c -dW -f "$1" >said 2>&1 || die "$1: $(cat said)"
}
render worker.conf 192.0.2.
render m2.conf 192.0.2. m2
render six.conf 2001:db8::
sed -i 's/^loadBalancer: .*/loadBalancer: haproxy\nendpoint: 192.0.2.9:6445/; s/2001:db8::/192.0.2./g' hactl.yaml
# On a busy machine, the TLS handshakes of a few checks in a row are late.
hactl config render haproxy m1 | sed 's/timeout connect 500ms/timeout connect 1s/; s/fall 2/fall 6/' >vip.conf

# What hactl reads back from the file.
reader=$(sed -n '/awk.*proxy_endpoint=/,/hactl-proxy.conf/{s#/etc/haproxy/hactl-proxy#worker#;p}' "$tests/../templates/run/facts.sh")
prints "proxy_endpoint=198.18.0.1:6445
proxy_servers= 192.0.2.1 192.0.2.2 192.0.2.3 " sh -c "$reader | tail -n 2"

needs_root "HAProxy gets no network namespace"
unshare -n true 2>/dev/null || { echo "NOT TESTED: this machine has no network namespaces" && exit 0; }
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=api -keyout api.key -out api.crt 2>/dev/null

# They mostly wait, so all run at once.
cases=${CASES:-}
[ "$cases" ] || for name in $(/usr/bin/python3 "$tests/cli/proxy.py"); do ! sampled 4 || cases="$cases $name"; done
echo "$cases" | xargs -n 1 -P 0 unshare -n /usr/bin/python3 "$tests/cli/proxy.py"
