# shellcheck shell=sh source-path=SCRIPTDIR disable=SC2015 # 'A && B || C' is meant
# An upgrade replaces kube-proxy only once CoreDNS has rolled out, and waits for neither if it has not changed.
. "$(dirname "$0")/lib.sh"

mkdir -p bin kubernetes/manifests state
echo '    image: r.io:5000/kube-apiserver:v1.37.0' >kubernetes/manifests/kube-apiserver.yaml
printf '#!/bin/sh\n' >bin/systemctl
cat >bin/kubeadm <<END
#!/bin/sh
[ "\$3" != --help ] || exec echo "\$phases"
[ "\$6" != --help ] || exec echo "\${options:-}"
[ "\$(wc -l <$work/looks)" -gt 3 ] || echo early >>$work/order
echo "\$3 \$4" >>$work/order
[ "\$3" != phase ] || echo "\${6:-}" >>$work/order
[ -z "\$changes" ] || echo new >$work/image
END
# The mirror pod has the earlier release for the first three looks.
cat >bin/kubectl <<END
#!/bin/sh
case "\$*" in *pod/kube-apiserver-m1*)
	echo >>$work/looks
	[ "\$(wc -l <$work/looks)" -gt "\${lag:-3}" ] || exec echo r.io:5000/kube-apiserver:v1.36.4
	exec echo r.io:5000/kube-apiserver:v1.37.0
esac
case "\$*" in *rollout*) shift \$((\$# - 1)) && echo "\$1" >>$work/order && false ;; *) cat $work/image ;; esac
END
chmod +x bin/*
kubeadm_script >run
# shellcheck disable=SC2119 # it needs no lines
kubeadm_time

# upgrades PHASES CHANGES: prints what has happened. The rollouts never end.
upgrades() {
	echo old >image && rm -f order looks
	PATH=$work/bin:$PATH phases=$1 changes=$2 verb=upgrade part=node pki=$work/kubernetes/pki limit=60 sh run >told 2>&1 || die "$(cat told)"
	xargs <order
}
prints '--skip-phases addon/kube-proxy deployment/coredns phase addon daemonset/kube-proxy' upgrades '  /kube-proxy  ' yes
prints '--skip-phases addon/kube-proxy phase addon' upgrades '  /kube-proxy  ' ''
prints '--ignore-preflight-errors= --etcd-upgrade=false' upgrades 'none before 1.32' yes

# Only the phase of 1.37 takes patches.
mkdir patches
export patches=patches
prints '--skip-phases addon/kube-proxy phase addon' upgrades '  /kube-proxy  ' ''
export options='      --patches string'
prints '--skip-phases addon/kube-proxy phase addon --patches=patches' upgrades '  /kube-proxy  ' ''

# A certificate that had to wait for kubeadm gets its place.
mkdir -p "state/upgrade/plane/later$work"
echo new | tee "state/upgrade/plane/later$work/client.crt" >"state/upgrade/plane/later$work/client.key"
echo 'plane v1.37.0' >state/upgrading
! (export lag=999 && upgrades none '') 2>/dev/null && grep -q "does not list the node's new API server" told || die "$(cat told)"
[ ! -e order ] && [ ! -e client.crt ] || die "kubeadm has run beside an old mirror pod"
prints 'plane v1.37.0' cat state/upgrading
upgrades none '' >/dev/null
prints 'new new' eval 'cat client.crt client.key | xargs'
[ ! -e state/upgrade/plane ] && [ ! -e state/upgrading ] || die "$(find state)"
