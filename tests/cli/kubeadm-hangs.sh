# A kubeadm that never ends is ended on its node, so that the next run finds the node free.
. "$(dirname "$0")/lib.sh"

stand_in kubeadm ': >started' idle
stand_in systemctl
kubeadm_time
kubeadm_script >run

status=0
PATH=$work/bin:$PATH verb=join part=etcd config=$work/join.yaml pki=$work/kubernetes/pki limit=77 sh run >told 2>&1 &
await kubeadm test -e started
expire ' 77 kubeadm join'
await 'the end of the script' is_gone $!
wait $! || status=$?
[ "$status" = 124 ] || die "exit $status, not 124: $(cat told)"
flock -n state/lock true || die "the lock is held still"

# Words that the script does not know start nothing.
! PATH=$work/bin:$PATH verb=join part=some limit=1 sh run >told && [ "$(cat told)" = "unknown verb and part 'join some'" ] || die "$(cat told)"
[ ! -e kubernetes ] || die "it left $(ls)"
