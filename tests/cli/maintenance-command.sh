# 'hactl maintenance' and its dry run print what the node's script has found, and 'status' has what a task waits for.
. "$(dirname "$0")/lib.sh"

cluster_of_one
echo 'maintenance: {renewCertificates: true}' >>hactl.yaml
cp "$etc/admin.conf" "$etc/kubelet.conf"
sed -i "s|s#/run/hactl#|s#/etc/hactl#$run#g; &|" node
trap 'end_servers; rm -rf "$work" "$etc" "$tools" "$run" "$run"[.-]*' EXIT
mkdir "$run" && ln -s "$run" own
stand_in sha256sum "/usr/bin/sha256sum \"\$@\" | sed s#$run#/etc/hactl#" && mv bin/sha256sum "$tools"
# shellcheck disable=SC2016 # the script expands it
echo 'cat "${0%/*}/$1"' >own/maintenance

# ends STATUS OUTPUT [OPTION]
ends() {
	hactl maintenance ${3:+"$3"} >said 2>&1 && status=0 || status=$?
	{ [ "$status" = "$1" ] && grep -q "$2" said; } || die "exit $status: $(cat said)"
}
printf '%s\n' 'due: renew apiserver' 'failed: etcd: no leader' >own/dry
echo 'did: renewed apiserver' >own/now
ends 1 'm1: .*etcd: no leader' --dry-run
ends 0 'm1: renewed apiserver'
echo 'failed: etcd: no room' >own/now
ends 1 'm1: .*etcd: no room'
echo 'due: renew apiserver' >own/dry
ends 6 'm1: would renew apiserver' --dry-run

mkdir "$run-maintenance" && echo 'a run of hactl; end that run' >"$run-maintenance/certificates.waits"
hactl status -o json >said || :
jq -e '.nodes[0].maintenance.certificates.waitsFor == "a run of hactl; end that run"' said >/dev/null || die "$(cat said)"
