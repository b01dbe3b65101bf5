# A node that leaves loses the CNI configurations that appeared in its cluster, and keeps those that it had before.
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

mkdir -p bin etc/cni/net.d
cat >bin/kubeadm <<'K'
#!/bin/sh
case $1 in
init) touch kubernetes/kubelet.conf ;;
reset) rm -rf kubernetes/kubelet.conf kubernetes/pki ;;
esac
K
for tool in systemctl ip iptables-save iptables-restore ip6tables-save ip6tables-restore; do printf '#!/bin/sh\n' >bin/$tool; done
chmod +x bin/*
here() { sed "s#/var/lib/hactl#$work/state#g;s#/run/#$work/run/#g;s#/etc/#$work/etc/#g;s#$work/etc/kubernetes#$work/kubernetes#g" "$@"; }
kubeadm_script >kubeadm-run
here "$templates/kubeadm-clean.sh" >clean
{ here "$templates/node-reset.sh" && echo 'before && (' && cat clean && echo ') && after'; } >leave
export PATH="$work/bin:$PATH" pki="$work/kubernetes/pki" verb=init part=all config="$work/init.yaml" limit=20 wait=0 member=gone how=reset

run() { timeout 60 sh "$1" </dev/null >told 2>&1 || die "$1: $(cat told)"; }
add() { touch -d "${2:-now}" "etc/cni/net.d/$1"; }
reset_for_restore() { echo rejoin >kubernetes/pki/.hactl-begun && run clean; }
leaves_with() {
	run leave
	[ "$(ls etc/cni/net.d)" = "$1" ] || die "$2: $(ls etc/cni/net.d)"
	rm -f etc/cni/net.d/*
}

run kubeadm-run
add plugin '1 hour ago'
leaves_with '' "after a rotation has rewritten kubelet.conf"

add own
run kubeadm-run
add own '1 hour'
add plugin
leaves_with own "after the user has edited a file"

add own
run kubeadm-run
add plugin '1 hour ago'
reset_for_restore
run kubeadm-run
leaves_with own "after a restore"

run kubeadm-run
kubeadm reset
add own
run kubeadm-run
leaves_with own "after a reset by hand"

# Adopted nodes, and those of earlier releases, have no list.
for restore in : 'reset_for_restore && run kubeadm-run'; do
	mkdir -p kubernetes/pki
	add own '2 hours ago'
	touch -d '1 hour ago' kubernetes/kubelet.conf
	add plugin '1 minute ago'
	eval "$restore"
	leaves_with own "without a list, after '$restore'"
done
