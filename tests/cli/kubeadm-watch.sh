# While kubeadm waits, a pod that crashes is named, and a kubelet that crashes again and again ends the wait.
. "$(dirname "$0")/lib.sh"

virtual_time 'await kubeadm test -e printed' '[ "$(wc -l <slept)" -le "$rounds" ] || { : >enough && idle; }'
stand_in kubeadm 'cat prints && : >printed' 'await "the last round" test -e ended -o -e enough' '[ ! -e ended ]'
stand_in pkill ': >ended'
stand_in systemctl 'wc -l <slept'
etcd=pods/kube-system_etcd-m1_1/etcd
mkdir -p $etcd
# crashed NUMBER WHEN ERROR
crashed() { echo "2026-01-01T00:00:00Z stderr F {\"level\":\"fatal\",\"error\":\"$3\"}" >"$etcd/$1.log" && touch -d "$2" "$etcd/$1.log"; }
kubeadm_script >run
init() { : >slept && rm -f printed enough && PATH=$work/bin:$PATH rounds=$1 verb=init part=all config=init.yaml pki=$work/kubernetes/pki limit=30 sh run >out 2>&1; }

echo '[preflight] Pulling images' >prints
crashed 7 '-1 hour' 'before the reset'
touch -d '+1 hour' $etcd/8.log
init 5 || die "a kubelet without a configuration ends kubeadm: $(cat out)"
! grep '^hactl: ' out || die "a crash before this run is named"
crashed 9 '+1 hour' 'the first time'
init 5
! grep '^hactl: ' out || die "a single crash is named"
crashed 10 '+2 hours' 'no space left on device'
init 5
[ "$(grep -c '^hactl: etcd ends again and again.*: {.*no space left' out)" = 1 ] || die "$(cat out)"
echo '[kubelet-start] Starting the kubelet' >prints
! init 1000 && grep -q '^error: the kubelet does not keep running' out || die "$(cat out)"
