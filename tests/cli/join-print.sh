# The printed join command does what hactl join would do.
. "$(dirname "$0")/lib.sh"

cluster_of_one
can_sign
mkdir "$etc/pki/etcd"
for ca in front-proxy-ca etcd/ca; do
	cp api.crt "$etc/pki/$ca.crt"
	cp api.key "$etc/pki/$ca.key"
done
cp api.key "$etc/pki/sa.key"
openssl pkey -in api.key -pubout -out "$etc/pki/sa.pub"
echo 'kubeadm: {ignorePreflightErrors: [Swap], config: kubeadm.yaml}' >>hactl.yaml
cat >kubeadm.yaml <<'END'
apiVersion: kubeadm.k8s.io/v1beta3
kind: JoinConfiguration
discovery: {bootstrapToken: {token: abcdef.0123456789abcdef, apiServerEndpoint: x, unsafeSkipCAVerification: true}}
nodeRegistration: {ignorePreflightErrors: [NumCPU, Swap]}
END
hactl join --print >out 2>errors || die "$(cat errors)"
grep -qE "^kubeadm join 127.0.0.1:$api --token [a-z0-9.]{23} --discovery-token-ca-cert-hash sha256:[0-9a-f]{64} --ignore-preflight-errors 'Swap,NumCPU'\$" out || die "$(cat out)"
grep -q -- --node-name errors || die "no word of the name: $(cat errors)"
grep -q '"command":"join --print".*"succeeded"' journal.hactl || die "the token is not recorded"
hactl join --print -o json >out 2>errors || die "$(cat errors)"
grep -q '"ignorePreflightErrors": *\["Swap", *"NumCPU"\]' out || die "$(cat out)"
