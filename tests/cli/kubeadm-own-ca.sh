# A CA that was on the first node before its cluster is there after the cluster was deleted.
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

mkdir -p bin kubernetes/pki
echo own >kubernetes/pki/ca.crt
cat >bin/kubeadm <<'K'
#!/bin/sh
case $1 in
init) mkdir -p kubernetes/manifests && touch kubernetes/kubelet.conf kubernetes/pki/apiserver.crt ;;
reset) rm -rf kubernetes/kubelet.conf kubernetes/manifests/* kubernetes/pki ;;
esac
K
for tool in systemctl remove_first clean_network; do printf '#!/bin/sh\n' >bin/$tool; done
chmod +x bin/*
for t in kubeadm-clean node-reset; do
	sed "s#/var/lib/hactl#$work/state#g;s#/etc/#$work/etc/#g;s#$work/etc/kubernetes#$work/kubernetes#g" "$templates"/*/"$t.sh" >$t
done
kubeadm_script >kubeadm-run
kubeadm_time
export PATH="$work/bin:$PATH" pki="$work/kubernetes/pki" verb=init part=all config="$work/init.yaml" limit=20 wait=0 member=gone
timeout "$PATIENCE" sh kubeadm-run >told 2>&1 || die "init: $(cat told)"
[ ! -e kubernetes/pki/.hactl-begun ] || die "a mark is left"
(cat node-reset && echo before && cat kubeadm-clean) >reset
how=reset timeout "$PATIENCE" sh reset >told 2>&1 || die "reset: $(cat told)"
[ "$(ls kubernetes/pki)" = ca.crt ] && grep -qx own kubernetes/pki/ca.crt || die "after the reset: $(ls kubernetes/pki)"
[ ! -e state/pki-before ] || die "a copy of the keys is left"
