# certs check and certs renew, on a node that is an sshd of this machine, with a small kubeadm.
. "$(dirname "$0")/lib.sh"

cluster_of_one
# sign DAYS [NAME]: a certificate of this cluster
sign() {
	printf 'subjectAltName=%s\n' "${2:-IP:127.0.0.1}" >san
	openssl req -new -key api.key -subj /CN=kube | openssl x509 -req -CA api.crt -CAkey api.key -days "$1" -extfile san 2>/dev/null
}
pki=$etc/pki
can_sign
sign 20 >"$pki/apiserver.crt"
cp "$pki/apiserver.crt" served.crt
sign 25 >"$pki/front-proxy-client.crt"
sign 400 >new
echo 'server: https://127.0.0.1' >"$etc/kubelet.conf"
mv "$tools/kubeadm" "$tools/sign"
cat >"$tools/kubeadm" <<END
#!/bin/sh
cd $work
case "\$*" in
version*) echo v1.20.2 ;;
kubeconfig*) exec $tools/sign "\$@" ;;
'certs renew all --config /dev/stdin') cat >config; cp new $pki/apiserver.crt; cp new $pki/front-proxy-client.crt; cp new served.crt; cp new-admin $etc/admin.conf ;;
esac
END
printf '#!/bin/sh\n' >"$tools/systemctl"
chmod +x "$tools"/*
admin_conf new >new-admin
cat >>hactl.yaml <<END
kubeadm: {config: kubeadm.yaml}
END
printf 'apiVersion: kubeadm.k8s.io/v1beta2\nkind: InitConfiguration\nlocalAPIEndpoint: {bindPort: %s}\n' "$api" >kubeadm.yaml

cp /bin/sh kube-scheduler # the name counts
mkdir -p "$run./proc" "$run./logs/kube-system_kube-scheduler-m1_$(printf %032d 1)"
echo "0::/kubepods/pod$(printf %032d 1)/1" >cgroup
while kill -0 $$; do ./kube-scheduler -c "cp cgroup $run./proc/\$\$; tail --pid=$$ -f /dev/null; :" || :; done 2>/dev/null &
servers="$servers $!"
is_older() { pid=$(ls "$run./proc") && [ "$pid" ] && [ "$(ps -o etimes= -p "$pid")" -ge "$1" ]; }

# ---- check
status=0
patiently "$HACTL" certs check --within 528h >out 2>errors || status=$?
[ $status = 7 ] || die "exit $status: $(cat out errors)"
grep -Eq '^m1 +apiserver.crt +[0-9-]+ +(19|20) days +ca$' out && grep -Eq '^m1 +admin.conf .* ca$' out || die "$(cat out errors)"
! sampled 4 || { patiently "$HACTL" certs check --within 5 >out 2>errors || die "$(cat out errors)"; }
status=0
patiently "$HACTL" certs check --within soon 2>errors || status=$?
[ $status = 2 ] && grep -q "'soon' is not a time; .* 30d" errors || die "exit $status: $(cat errors)"
sign 21 IP:127.0.0.9 >"$pki/apiserver.crt"
status=0
patiently "$HACTL" certs check --within 5d -o json >out 2>errors || status=$?
[ $status = 7 ] && grep -q '"notValidFor":\["127.0.0.1"\].*"outdated":\["kube-apiserver"\]' out || die "exit $status: $(cat out errors)"

# ---- renew; a scheduler that has started before its file changed starts again
await 'an old scheduler' is_older 2 # the time of its start is known to a second
sign 200 >scheduler
admin_conf scheduler >"$etc/scheduler.conf"
cp "$etc/scheduler.conf" "$etc/controller-manager.conf"
env PATH=/nonexistent "$HACTL" kubeconfig --context work --group ops,admins --valid 20d --out .kube/prod.yaml 2>errors || die "$(cat errors)"
{ echo '# mine'; cat .kube/prod.yaml; } >.kube/config
certificate_in .kube/prod.yaml >once
patiently "$HACTL" certs check --within 5d >out 2>errors && die "$(cat out)"
grep -q "^m1: kube-scheduler, kube-apiserver: still using an earlier certificate; run 'hactl restart m1'" out || die "$(cat out)"
cp served.crt "$pki/apiserver.crt"
# The smoke tests cannot pass here. hactl skips them itself, but only after it has tried for half a minute.
untried='--skip-proof kubelet-login,pod-token,new-token,roles,kubelet-settings'
hactl certs renew --within 10d $([ "${FULL:-}" ] || echo "$untried") >out 2>&1 && grep -q '^done' out && [ ! -e config ] || die "$(cat out)"
patiently "$HACTL" certs check --within 5d >out 2>errors || die "$(cat out)"
! sampled 4 || { hactl certs renew --within 10d >out 2>&1 && grep -q 'nothing to change' out && grep -q 'within 10 days; use --all' out || die "$(cat out)"; }
status=0
hactl certs renew --within 27d --dry-run >out 2>&1 || status=$?
[ $status = 6 ] && [ ! -e config ] || die "exit $status: $(cat out)"
# It renews what it can, but the CA is due, too.
renew() {
	status=0
	hactl certs renew $untried "$@" >out 2>&1 || status=$?
	[ $status = 7 ] && [ "$(grep -c '^problem' out)" = 1 ] && grep -q 'the CA ca.crt expires on' out &&
		grep -q 'certs renew --ca' out || die "exit $status: $(cat out)"
}
renew
grep -q 'm1: renewed certificates' out && grep -q '^kind: ClusterConfiguration' config || die "$(cat out)"
for f in prod.yaml config; do
	! certificate_in .kube/$f | cmp -s - once || die "$f has the earlier certificate: $(cat out)"
	certificate_in .kube/$f | openssl x509 -noout -subject -nameopt oneline -checkend $((360 * 86400)) | grep -q 'O = ops, O = admins' || die "$f: another user"
done
[ "$(head -n 1 .kube/config)" = '# mine' ] || die "$(cat .kube/config)"
patiently "$HACTL" certs check --within 100 >out 2>errors && die "the CA expires in 30 days: $(cat out errors)"
! sampled 4 || { renew && ! grep renewed.cert out || die "$(cat out)"; }
! sampled 4 || { hactl certs renew $untried --all --within 10d >out 2>&1 && grep -q 'm1: renewed certificates' out || die "$(cat out)"; }

# ---- those that a manifest or a kubeconfig names count, wherever they are; others do not
mkdir own
sign 3 >own/api.pem
sign 4 >own/kubelet.pem
sign 2 >"$pki/unused.crt"
echo "    client-certificate: $work/own/kubelet.pem" >>"$etc/kubelet.conf"
cat >"$etc/manifests/kube-apiserver.yaml" <<END
{kind: Pod, metadata: {name: kube-apiserver, namespace: kube-system}, spec: {
  containers: [{command: [--tls-sni-cert-key=/tls/api.pem, --secure-port=$api], volumeMounts: [{name: a, mountPath: /tls}]}],
  volumes: [{name: a, hostPath: {path: $work/own}}]}}
END
patiently "$HACTL" certs check --within 5d >out 2>errors && die "$(cat out)"
grep -Eq "^m1 +$work/own/api.pem .* [23] days" out && grep -Eq '^m1 +kubelet.conf .* [34] days' out && ! grep unused out || die "$(cat out errors)"
sign 400 >own/kubelet.pem
status=0
hactl certs renew --within 5d >out 2>&1 || status=$?
[ $status = 7 ] && grep -q "certificate $work/own/api.pem expires on .* kubeadm does not renew it" out || die "exit $status: $(cat out)"
