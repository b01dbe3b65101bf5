# hactl config init describes the cluster that the user meant.
. "$(dirname "$0")/lib.sh"

# roles ARGUMENT...: prints "controlPlane m1 workers w1"
roles() { hactl config init "$@" | grep -oE '^controlPlane|^workers|\<[mw][0-9]\>' | uniq | xargs; }
meant='controlPlane m1 m2 m3 workers w1 w2 w3'

prints "$meant" roles --vip 10.0.0.9 m1 m2 m3 --workers w1 w2 w3
prints "$meant" roles --vip 10.0.0.9 m1 m2 m3 --workers=w1,w2 w3
prints "$meant" roles --vip 10.0.0.9 m1 m2 m3 --workers w1 --workers w2,w3
prints "$meant" roles m1 m2 m3 --workers w1 --vip 10.0.0.9 w2 w3
prints "$meant" roles --vip 10.0.0.9 m1 m2 m3 --workers 'w1 w2 w3'
fails 2 'hactl: all hosts after --workers are workers; name the control-plane nodes first' \
	hactl config init --vip 10.0.0.9 --workers w1,w2 m1 m2 m3

# The pods' subnet cannot change later, so it gets the same checks as in a kubeadm file.
validate() { hactl config init --vip 10.0.0.9 --pod-subnet "$1" 10.0.0.11 10.0.0.12 10.0.0.13 2>warned | hactl config validate -; }
fix='set podSubnet in hactl.yaml to an unused range'
fails 3 "hactl: the address of m1, 10.0.0.11, is in the podSubnet 10.0.0.0/16; $fix" validate 10.0.0.0/16
fails 3 "hactl: serviceSubnet and podSubnet overlap; $fix" validate 10.100.0.0/16
grep -q 'warning: serviceSubnet and podSubnet overlap' warned || die 'config init does not warn'
validate 10.244.0.0/23 2>&1 | grep -q 'enough for 2 nodes, not for 3' || die 'a /23 has room for 3 nodes'
fails 0 'standard input: valid' validate 10.244.0.0/16
fails 0 'standard input: valid' validate 10.244.0.0/16,fd00:244::/56
fails 2 "hactl: --pod-subnet '10.244.0.0/16,10.245.0.0/16' is not valid; use a subnet such as 10.244.0.0/16, or one of each family with a comma between them" \
	hactl config init --vip 10.0.0.9 --pod-subnet 10.244.0.0/16,10.245.0.0/16 10.0.0.11
