# The check before an upgrade reads the API server's metrics as the administrator, and keeps that key secret.
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

mkdir -p kubernetes/manifests pki bin
{ pods_library && sed "s#/etc/kubernetes#$PWD/kubernetes#g" "$templates/upgrade/upgrade-check.sh"; } >upgrade-check
certificate() {
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=${1#*/}" \
		-addext subjectAltName=IP:127.0.0.1 -keyout "$1.key" -out "$1.crt" 2>errors || die "$(cat errors)"
}
certificate pki/ca
certificate pki/apiserver-kubelet-client
certificate admin
echo 'apiserver_requested_deprecated_apis{group="policy",removed_release="1.25",resource="podsecuritypolicies",subresource="",version="v1beta1"} 1' >metrics

# It accepts only the administrator, and ends after the three requests below.
timeout "$PATIENCE" openssl s_server -accept 127.0.0.1:0 -naccept 3 -WWW -cert pki/ca.crt -key pki/ca.key \
	-CAfile admin.crt -Verify 1 -verify_return_error >server 2>&1 </dev/null &
await 'the server' grep -qs '^ACCEPT .*:' server
port=$(sed -n 's/^ACCEPT .*://p' server)
printf '    - --%s\n' advertise-address=127.0.0.1 "secure-port=$port" >kubernetes/manifests/kube-apiserver.yaml
printf '#!/bin/sh\n{ echo "$*"; env; } >>called\nexec %s "$@" --max-time %s\n' "$(command -v curl)" "$PATIENCE" >bin/curl
chmod +x bin/curl
check() { PATH=$PWD/bin:$PATH version='' patches='' pki=$PWD/pki sh upgrade-check >out 2>&1; }

printf '    client-%s-data: %s\n' certificate "$(base64 -w 0 admin.crt)" key "$(base64 -w 0 admin.key)" >kubernetes/admin.conf
check
grep -q '^api 1.25 .* podsecuritypolicies' out || die "with the key in admin.conf: $(cat out)"
! grep -F -e "$(sed -n 2p admin.key)" -e "$(base64 -w 0 admin.key)" called out || die "the key is not secret"

printf '    client-%s: %s\n' certificate "$PWD/admin.crt" key ../admin.key >kubernetes/admin.conf
check
grep -q '^api 1.25 ' out || die "with the key in a file: $(cat out)"

rm kubernetes/admin.conf
check
grep -qx uncounted out || die "a refusal is silent: $(cat out)"

# ---- requests that Kubernetes' own controllers make
cat >bin/curl <<'END'
#!/bin/sh
for url; do :; done
cat "$(echo "${url#https://*/}" | tr / _)"
END
echo '{"versions":[{"groupVersion":"policy/v1","version":"v1"},{"groupVersion":"policy/v1beta1","version":"v1beta1"}]}' >apis_policy
echo '{"resources":[{"name":"poddisruptionbudgets"}]}' >apis_policy_v1
requested() {
	echo "apiserver_request_total{code=\"200\",group=\"policy\",resource=\"podsecuritypolicies\",scope=\"$2\",subresource=\"\",verb=\"$1\",version=\"$3\"} 4" >>metrics
}
expect() { check; [ "$(grep policies out | cut -d ' ' -f 1,2,4)" = "$1 1.25 podsecuritypolicies.v1beta1.policy" ] || die "$2: $(cat out)"; }
requested WATCH cluster v1beta1
requested DELETE namespace v1beta1
requested POST resource v1
expect watched 'the garbage collector'
echo '{"resources":[{"name": "podsecuritypolicies"}]}' >apis_policy_v1
expect api 'the garbage collector takes the newer version'
: >apis_policy_v1
requested POST resource v1beta1
expect api 'a write'
