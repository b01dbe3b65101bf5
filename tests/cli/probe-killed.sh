# What tries etcd's disk leaves no file there, however it ends: kubeadm joins no node whose /var/lib/etcd has one.
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

mkdir lib tmp
touch lib/.hactl-disk-before

TMPDIR=$work/tmp etcd=$work/lib/etcd seconds=$PATIENCE perl="sleep $PATIENCE;" python='' own='' interface='' ports='' targets='' peers='' word=w \
	setsid sh "$templates/cluster/probe.sh" >told 2>&1 &
probe=$!
await 'a write' grep -rqs copied tmp
kill -KILL -"$probe"
wait "$probe" 2>/dev/null || :
left=$(ls -A lib)
[ -z "$left" ] || die "left behind: $left"
