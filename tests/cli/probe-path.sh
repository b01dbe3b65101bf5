# shellcheck shell=sh source-path=SCRIPTDIR
# The network test sees a path that loses packets of full size, and the node's own rules that refuse all.
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

mkdir bin
printf '#!/bin/sh\ncat rules\n' >bin/iptables
chmod +x bin/iptables
filter() {
	printf '%s\n' "$@" >rules
	PATH=$work/bin:$PATH etcd='' seconds=0 perl='' python='' own='' interface='' ports='' targets='' peers='' word=w sh "$templates/cluster/probe.sh" | grep ^net_ | xargs
}
prints 'net_forward=-A FORWARD -j REJECT net_input=-A INPUT -j REJECT' filter '-A INPUT -j REJECT' '-A FORWARD -j DOCKER-USER' '-A FORWARD -j REJECT'
prints '' filter '-P FORWARD DROP' '-A FORWARD -s 10.244.0.0/16 -j ACCEPT' '-A FORWARD -j REJECT'

# The kubelet and the pods of an earlier run's kubeadm need their ports.
sed "s#/var/lib/hactl#$work#g" "$templates/cluster/probe.sh" >probe
# shellcheck disable=SC2016 # Perl's variable
listens() { etcd='' seconds=0 perl='print "net_ports=$ARGV[3]\n"' python='' own='' interface='' ports=1,2 targets='' peers='' word=w "$@" sh probe | grep '^net_[lp]' | xargs; }
prints net_ports=1,2 listens env
prints 'net_listen=1 a job runs net_listen=2 a job runs net_ports=' listens flock lock
prints net_ports=1,2 listens env

needs_root "packets of full size"
# Two hosts with an MTU of 9000, and a switch between them. All of it ends with the namespaces.
cat >path <<'S'
set -e
mount -t tmpfs none /run
ip link add switch type bridge
for host in 1 2; do
	ip netns add h$host
	ip link add p$host mtu "$1" type veth peer name eth0 mtu 9000 netns h$host
	ip link set p$host master switch up
	ip -n h$host address add 192.0.2.$host/24 dev eth0
	ip -n h$host link set eth0 up
done
ip link set switch up
for host in 1 2; do ip netns exec h$host "$2" "$3" "$4" 192.0.2.$host eth0 6443 192.0.2.$((3 - host))/6443 '' word & done
wait
S
# probe SECONDS: a verdict needs both hosts to meet, and 1.5 s after that.
probe() {
	for mtu in 1500 9000; do
		unshare -nm sh path $mtu perl "$templates/cluster/netprobe.pl" "$1" >perl.$mtu &
		unshare -nm sh path $mtu /usr/bin/python3 "$templates/cluster/netprobe.py" "$1" >python.$mtu &
	done
	wait
	grep -q net_large perl.1500 && grep -q net_large python.1500 && grep -q ' ok$' perl.9000 && grep -q ' ok$' python.9000
}
long_enough 3 probe
for program in perl python; do
	grep -qx 'net_large=192.0.2.[12] 9000' $program.1500 || die "$program: $(cat $program.1500)"
	grep -q 'net_open=.* ok' $program.9000 || die "$program: $(cat $program.9000)"
	! grep net_large $program.9000 || die "$program: these packets pass"
done
