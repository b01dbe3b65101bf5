# A kubeadm that never ends is ended on its node, so that the next run finds the node free.
. "$(dirname "$0")/lib.sh"

mkdir bin
printf '#!/bin/sh\necho started\nexec /bin/sleep 1000\n' >bin/kubeadm
printf '#!/bin/sh\n' >bin/systemctl
printf '#!/bin/sh\ncase $1 in 5) exec /bin/sleep 5 ;; esac\n' >bin/sleep
chmod +x bin/*
kubeadm_script >run

status=0
PATH=$work/bin:$PATH verb=join part=etcd config=$work/join.yaml pki=$work/kubernetes/pki limit=1 timeout 60 sh run >told 2>&1 || status=$?
[ "$status" = 124 ] || die "exit $status, not 124: $(cat told)"
flock -n state/lock true || die "the lock is held still"

# Words that the script does not know start nothing.
! PATH=$work/bin:$PATH verb=join part=some limit=1 sh run >told && [ "$(cat told)" = "unknown verb and part 'join some'" ] || die "$(cat told)"
[ ! -e kubernetes ] || die "it left $(ls)"
