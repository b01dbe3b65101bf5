# While kubeadm waits, a pod that crashes is named, and a kubelet that crashes again and again ends the wait.
. "$(dirname "$0")/lib.sh"

mkdir bin
program() { printf '#!/bin/sh\n%s\n' "$2" >"bin/$1" && chmod +x "bin/$1"; }
program sleep 'echo >>rounds'
program kubeadm 'cat prints; until [ -e ended ] || [ "$(wc -l <rounds)" -gt "$patience" ]; do /bin/sleep 0.05; done; [ ! -e ended ]'
program pkill ': >ended'
program systemctl 'wc -l <rounds'
etcd=pods/kube-system_etcd-m1_1/etcd
mkdir -p $etcd
echo '2026-01-01T00:00:00Z stderr F {"level":"fatal","error":"no space left on device"}' >$etcd/1.log
touch -d '+1 hour' $etcd/2.log
kubeadm_script >run
init() { : >rounds && PATH=$work/bin:$PATH patience=$1 id=1 verb=init part=all config=init.yaml pki=$work/kubernetes/pki limit=30 sh run >out 2>&1; }

echo '[preflight] Pulling images' >prints
init 5 || die "a kubelet without a configuration ends kubeadm: $(cat out)"
[ "$(grep -c '^hactl: etcd ends again and again.*: {.*no space left' out)" = 1 ] || die "$(cat out)"
echo '[kubelet-start] Starting the kubelet' >prints
! init 1000 && grep -q '^error: the kubelet does not keep running' out || die "$(cat out)"
