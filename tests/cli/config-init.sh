# hactl config init describes the cluster that the user meant.
. "$(dirname "$0")/lib.sh"

# roles ARGUMENT...: prints "controlPlane m1 workers w1"
roles() { hactl config init "$@" | grep -oE '^controlPlane|^workers|^etcd|\<[mwe][0-9]\>' | uniq | xargs; }
meant='controlPlane m1 m2 m3 workers w1 w2 w3'

prints "$meant" roles --vip 10.0.0.9 m1 m2 m3 --workers w1 w2 w3
prints "$meant" roles --vip 10.0.0.9 m1 m2 m3 --workers=w1,w2 w3
prints "$meant" roles --vip 10.0.0.9 m1 m2 m3 --workers w1 --workers w2,w3
prints "$meant" roles m1 m2 m3 --workers w1 --vip 10.0.0.9 w2 w3
prints "$meant" roles --vip 10.0.0.9 m1 m2 m3 --workers 'w1 w2 w3'
fails 2 'hactl: all hosts after --workers are workers; name the control-plane nodes first' \
	hactl config init --vip 10.0.0.9 --workers w1,w2 m1 m2 m3
prints "$meant etcd e1 e2 e3" roles --vip 10.0.0.9 m1 m2 m3 --etcd e1,e2 e3 --workers w1 w2 w3
prints "$meant etcd e1 e2 e3" roles --vip 10.0.0.9 m1 m2 m3 --etcd e1 --workers w1 w2 w3 --etcd e2 e3
prints "$meant etcd e1 e2 e3" roles --vip 10.0.0.9 10.0.0.11-13 --workers 10.0.0.21-23 --etcd 10.0.0.31-33
fails 2 'hactl: all hosts after --etcd are etcd machines; name the control-plane nodes first' \
	hactl config init --vip 10.0.0.9 --etcd e1,e2,e3 m1 m2
for full in '' --full; do
	hactl config init $full --vip 10.0.0.9 root@10.0.0.11-12 --etcd ops@10.0.0.31-33 >hactl.yaml 2>said
	[ ! -s said ] || die "two control-plane nodes with etcd machines: $(cat said)"
	fails 0 'standard input: valid' hactl config validate - <hactl.yaml
	prints 3 grep -c '^ *[^ #].*user: ops' hactl.yaml
done

# The pods' subnet cannot change later, so it gets the same checks as in a kubeadm file.
validate() { hactl config init --vip 10.0.0.9 10.0.0.11-13 | sed "s|^podSubnet:.*|podSubnet: $1|" | hactl config validate -; }
fix='set podSubnet in hactl.yaml to an unused range'
fails 3 "hactl: the address of m1, 10.0.0.11, is in the podSubnet 10.0.0.0/16; $fix" validate 10.0.0.0/16
fails 3 "hactl: serviceSubnet and podSubnet overlap; $fix" validate 10.100.0.0/16
fails 3 "hactl: cannot write a valid hactl.yaml; change the options
the address of m1, 10.0.0.11, is in the podSubnet 10.0.0.0/16; $fix" hactl config init --pod-subnet 10.0.0.0/16 10.0.0.11-13
validate 10.244.0.0/23 2>&1 | grep -q 'enough for 2 nodes, not for 3' || die 'a /23 has room for 3 nodes'
fails 0 'standard input: valid' validate 10.244.0.0/16
fails 0 'standard input: valid' validate 10.244.0.0/16,fd00:244::/56
fails 2 "hactl: --pod-subnet '10.244.0.0/16,10.245.0.0/16' is not valid; use a subnet such as 10.244.0.0/16 for pods or 10.96.0.0/12 for Services, or one of each family with a comma between them" \
	hactl config init --vip 10.0.0.9 --pod-subnet 10.244.0.0/16,10.245.0.0/16 10.0.0.11

# ---- ranges, an external load balancer, and the release
same() { prints "$(hactl config init --load-balancer lb $2 2>/dev/null)" hactl config init --load-balancer lb $1 2>said; }
set -f
same 'a-b@10.0.0.9-11:2222' 'a-b@10.0.0.9:2222 a-b@10.0.0.10:2222 a-b@10.0.0.11:2222'
same 'm1 --workers 10.0.0.255-10.0.1.0,10.0.2.1-1' 'm1 --workers 10.0.0.255 10.0.1.0 10.0.2.1'
same '[fd00::9-b]:22' '[fd00::9]:22 [fd00::a]:22 [fd00::b]:22'
set +f
hactl config init --vip 10.0.0.9 m1-3 10.0.0.1-3.example.org 2>said | prints 2 grep -c 'address: .*1-3'
for range in 10.0.0.11- 10.0.0.11-256 10.0.0.11-13-15 10.0.0.11-x 10.0.1-3.5 10.0.0.300-301 fd00::1-; do
	fails 2 "hactl: the range '$range' is not valid; use one such as 10.0.0.11-13" hactl config init --vip 10.0.0.9 $range
done
stops() { words=$1 && shift && ! hactl config init "$@" >out 2>said && [ ! -s out ] && grep -q -- "$words" said || die "$*: $(cat said)"; }
stops 'ends before it starts' --vip 10.0.0.9 10.0.0.13-11
stops 'more than 256 addresses' --vip 10.0.0.9 m1 --workers 10.0.0.11-11.0.0.13
stops 'more than 1000 nodes' --vip 10.0.0.9 m1 --workers 10.0.1.1-254 10.0.2.1-254 10.0.3.1-254 10.0.4.1-254
stops 'is the VIP' --vip 10.0.0.9 10.0.0.8-10
stops 'listed twice' --vip 10.0.0.9 10.0.0.11-13 --workers 10.0.0.13-15
stops 'listed twice' --vip 10.0.0.9 10.0.0.11-13 --etcd 10.0.0.13-15
stops 'is the VIP' --vip 10.0.0.9 10.0.0.11-13 --etcd 10.0.0.7-9
stops 'not both' --vip 10.0.0.9 --load-balancer lb m1
stops 'is not valid' --load-balancer lb:99999 m1
stops 'remove --load-balancer' --load-balancer lb --hosted-by x.yaml
stops 'is not valid' --vip 10.0.0.9 --kubernetes-version new m1
hactl config init --load-balancer 192.0.2.5:443 --kubernetes-version v1.34.3 10.244.0.11-13 >hactl.yaml 2>said
[ ! -s said ] && hactl config validate >said 2>&1 || die "$(cat said)"
prints 4 grep -cxE 'endpoint: 192.0.2.5:443|  provider: none|kubernetesVersion: v1.34.3|podSubnet: 10.245.0.0/16' hactl.yaml
hactl config init --load-balancer fd00::5 fd00::11-13 | prints 2 grep -cE 'endpoint: .\[fd00::5]:6443|podSubnet: .fd00:'

# ---- a proxy on every node
# fields ARGUMENT...: of a file that is valid and can be rendered
fields() {
	hactl config init "$@" 10.0.0.11-13 >hactl.yaml 2>said
	hactl config validate 2>errors && hactl config render --kubeadm-version "${release:-v1.34.3}" >out 2>errors || die "$*: $(cat errors)"
	grep -E '^ *(endpoint|provider|loadBalancer|local[A-Za-z]*|nodeTimeout|evictAfter):' hactl.yaml | xargs
}
timers='nodeTimeout: 16s evictAfter: 30s'
fast="localAPI: true $timers"
for full in '' --full; do
	prints 'loadBalancer: local' fields $full
	grep -q 'a context for each API server' said || die "no note: $(cat said)"
	prints "loadBalancer: local $fast" fields --fast-failover $full
	prints "endpoint: 10.0.0.9:6443 loadBalancer: local $fast" fields --fast-failover --vip 10.0.0.9 $full
	prints "endpoint: lb:6443 loadBalancer: local provider: none $fast" fields --fast-failover --load-balancer lb $full
	prints 'hactl: note: with these timers, a node that only stalls loses its traffic, and then its pods' cat said
done
for option in --network-plugin=cilium --kubernetes-version=1.20; do
	[ ${option#*=} = cilium ] || release=v1.20.2
	prints "loadBalancer: local $timers" fields --fast-failover $option
	grep -q 'skipped failover.localAPI' said || die "$option: $(cat said)"
done
hactl config init 127.0.0.11-13:1 >hosts.yaml 2>said
stops 'remove --fast-failover' --fast-failover --hosted-by hosts.yaml --name a
stops 'hosts.yaml has no endpoint' --hosted-by hosts.yaml --name a
