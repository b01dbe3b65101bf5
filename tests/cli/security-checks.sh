# shellcheck shell=sh
# verify --security, on a node that is an sshd of this machine. Its programs only have the right names and options.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

cluster_of_one
kill "${servers%% *}" # the API is not needed
umask 077
mkfifo never
mkdir certs data more
printf '#!/bin/sh\nexec cat "%s/$%s.pid"\n' "$work" 2 >"$tools/pgrep"
printf '#!/bin/sh\ncase $* in *FragmentPath*) echo FragmentPath=%s/unit; echo DropInPaths=%s/drop-in ;; esac\n' "$work" "$work" >"$tools/systemctl"
printf '#!/bin/bash\nset -o pipefail\n/usr/bin/stat "$@" | sed "s/ %s / root:root /"\n' "$(stat -c %U:%G data)" >"$tools/stat"
chmod +x "$tools/stat"

# start PROGRAM OPTION...: in the place of the last one
start() {
	name=$1 file=$1.pid
	shift
	[ ! -e "$file" ] || rm "$run./proc/$(cat "$file")"
	case $name in kubelet | kube-proxy) name=idle ;; esac # other tests must not find these
	ln -sf /bin/sh "$name"
	"./$name" -c 'read -r _ <never' "$name" "$@" &
	servers="$servers $!"
	await "$name" grep -qaF "./$name" /proc/$!/cmdline
	echo $! >"$file"
	uid=$(printf %032d $!)
	mkdir -p "$run./proc" "$run./logs/kube-system_$name-m1_$uid"
	echo "0::/kubepods/pod$uid/x" >"$run./proc/$!"
}
# manifest PROGRAM OPTIONS
manifest() {
	cat >"$etc/manifests/$1.yaml" <<-END
		kind: Pod
		metadata: {name: $1, namespace: kube-system}
		spec:
		  containers: [{name: $1, command: [$1, $2], volumeMounts: [{name: v, mountPath: /in}]}]
		  volumes: [{name: v, hostPath: {path: $work}}]
	END
}
# report STATUS OPTION...
report() {
	want=$1 status=0
	shift
	hactl verify --security "$@" >out 2>errors || status=$?
	[ "$status" = "$want" ] || die "exit $status: $(cat out errors)"
}
are() { [ "$(awk "/^[0-9.]+ +$1/ { print \$1 }" out | xargs)" = "$2" ] || die "$1 is not '$2': $(cat out errors)"; }
has() { grep -qF -- "$1" out || die "no '$1': $(cat out errors)"; }
api() {
	start kube-apiserver --kubelet-client-certificate=f --kubelet-client-key=f --service-account-key-file=f --etcd-certfile=f \
		--etcd-keyfile=f --etcd-cafile=f --tls-cert-file=f --tls-private-key-file=f --client-ca-file f \
		--enable-admission-plugins=NodeRestriction "$@"
}
controllers() {
	start kube-controller-manager --use-service-account-credentials --service-account-private-key-file=f --root-ca-file=f "$@"
	start kube-scheduler "$@"
}
kubelet() { start kubelet --config "$work/config" --config-dir="$work/more" --kubeconfig="$work/login" "$@"; }

# ---- kubeadm's defaults, at other paths. An option that is only in a manifest does not count.
manifest kube-apiserver "--secure-port=$api, --profiling=false, --client-ca-file=/in/certs/ca.crt, --service-account-key-file=/in/certs/sa.pub, '--etcd-servers=https://127.0.0.9:1'"
manifest kube-controller-manager --kubeconfig=/in/login
manifest kube-scheduler --kubeconfig=/in/login
manifest etcd --data-dir=/in/data
echo '{authentication: {x509: {clientCAFile: f}}, rotateCertificates: true, staticPodURLHeader: {a: [HIDDEN]}}' >config
echo 'metricsBindAddress: ""' >proxy
touch unit drop-in login
chmod 644 config drop-in
chmod 400 "$etc/admin.conf" "$etc/manifests/kube-apiserver.yaml"
api --authorization-mode=Node,RBAC
controllers --bind-address=127.0.0.1
export ETCD_CLIENT_CERT_AUTH=true
start etcd --cert-file=f --key-file=f --peer-cert-file=f --peer-key-file=f --peer-client-cert-auth=true
kubelet
start kube-proxy --config=proxy
report 7
are FAILED '1.1.12 1.2.5 1.2.15 1.2.16 1.2.17 1.2.18 1.2.19 1.2.27 1.2.28 1.2.29 1.3.1 1.3.2 1.4.1 3.2.1 4.1.1 4.1.9'
has ', scored checks: 53 passed, 11 failed, 1 left out, 0 not checked'
has "m1: $work/drop-in has mode 644"
has "chmod 600 '$work/drop-in'"

# From 1.36 on, the defaults keep enough audit logs.
for name in apiserver controller-manager scheduler; do
	printf '%s\n' 'status:' '  image: k8s:v1.36.2' | cat "$etc/manifests/kube-$name.yaml" - >next && mv -f next "$etc/manifests/kube-$name.yaml"
done
report 7
are FAILED '1.1.12 1.2.5 1.2.15 1.2.16 1.2.27 1.2.28 1.2.29 1.3.1 1.3.2 1.4.1 3.2.1 4.1.1 4.1.9'

# ---- the profile, with external etcd and without kube-proxy
hardened() {
	api --profiling=False --kubelet-certificate-authority=f --audit-log-path=- --audit-log-maxage=30 --audit-log-maxbackup 11 \
		--audit-log-maxsize=100 --audit-policy-file=f --tls-cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 \
		--encryption-provider-config="$work/keys" --authorization-config=authorizers "$@"
}
cat >keys <<END
# providers: identity: HIDDEN
resources:
  - resources: [secrets]
    providers:
      - secretbox:
          keys:
            - {name: a, secret: HIDDEN}
      - identity: {}
# retired: HIDDEN
END
echo 'authorizers: [{type: Node}, {type: RBAC}]' >authorizers
printf 'podPidsLimit: 4096\ntlsCipherSuites: [TLS_AES_128_GCM_SHA256]' >more/1.conf
chmod 600 config drop-in
rm "$etc/manifests/etcd.yaml" kube-proxy.pid
hardened
controllers --bind-address=::1 --profiling=0 --terminated-pod-gc-threshold=1000
kubelet
report 0
are left '1.1.7 1.1.8 1.1.11 1.1.12 1.2.1 1.2.3 1.2.9 1.2.11 1.2.30 2.1 2.2 2.3 2.4 2.5 2.6 4.2.9 4.2.14 4.3.1'
has 'why: etcd is external'
! grep -ri 'HIDDEN\|compliant' out errors .state || die "that must not be printed"

# ---- later options and files undo it, and a worker is off
echo '{"resources":[{"providers":[{"kms":{}}],"resources":["pods"]},{"providers":[{"identity":{}},{"kms":{}}],"resources":["*.*"]}]}' >keys
echo 'rotateCertificates: false' >more/2.conf
chmod 404 unit
hardened --profiling --audit_log_maxage=7 --enable-admission-plugins=AlwaysAdmit --tls-cipher-suites=TLS_RSA_WITH_RC4_128_SHA \
	--token-auth-file=f --etcd-keyfile=
controllers --profiling=false --terminated-pod-gc-threshold=1
kubelet --anonymous-auth
cp hactl.yaml hosts.yaml
echo 'workers: [{name: w1, address: 127.0.0.4}]' >>hactl.yaml
report 7
are FAILED '1.2.2 1.2.10 1.2.15 1.2.17 1.2.23 1.2.28 1.2.29 1.3.7 1.4.2 4.1.1 4.2.1 4.2.10'
are NOT '4.1.2 4.1.5 4.1.6 4.1.9 4.1.10 4.2.2 4.2.3 4.2.6 4.3.1'
has 'w1: cannot read the node'

# ---- a hosted cluster, whose kubelet has not read its file
sed -i "s/127.0.0.1}/127.0.0.4}/; s/^endpoint: .*/endpoint: 127.0.0.9:6443/" hosts.yaml
cat >hactl.yaml <<END
apiVersion: hactl/v1
kind: Cluster
name: guest
hostedBy: hosts.yaml
endpoint: 127.0.0.9:7443
$(grep ^ssh: hosts.yaml)
workers: [{name: w1, address: 127.0.0.1}]
END
touch -d tomorrow config
report 7 -o json
/usr/bin/python3 - <<'END' || die "$(cat out)"
import json
report = json.load(open("out"))
checks = {c["id"]: c for c in report["checks"]}
assert report["scored"] == {"passed": 5, "failed": 1, "notChecked": 5, "leftOut": 54}
assert all("hosted" in c["reason"] for number, c in checks.items() if number < "4")
assert checks["4.1.1"]["result"] == "failed" and checks["4.1.1"]["findings"][0]["nodes"] == ["w1"]
assert "has changed since kubelet started" in checks["4.2.2"]["findings"][0]["seen"]
END

# ---- no node is reachable
report 7 -c hosts.yaml
[ ! -s out ] || die "$(head out)"
grep -q '^hactl: cannot read any node' errors || die "$(cat errors)"
report 7 -c hosts.yaml -o json
jq -e '.scored.notChecked > 50' out >said || die "$(cat out)"
