# shellcheck shell=sh source-path=SCRIPTDIR
# An upgrade replaces kube-proxy only once CoreDNS has rolled out, and waits for neither if it has not changed.
. "$(dirname "$0")/lib.sh"

mkdir -p bin kubernetes/manifests state
touch kubernetes/manifests/kube-apiserver.yaml
printf '#!/bin/sh\n' >bin/systemctl
cat >bin/kubeadm <<END
#!/bin/sh
[ "\$3" != --help ] || exec echo "\$phases"
echo "\$3 \$4" >>$work/order
[ -z "\$changes" ] || echo new >$work/image
END
cat >bin/kubectl <<END
#!/bin/sh
case "\$*" in *rollout*) shift \$((\$# - 1)) && echo "\$1" >>$work/order && false ;; *) cat $work/image ;; esac
END
chmod +x bin/*
kubeadm_script >run
# shellcheck disable=SC2119 # it needs no lines
kubeadm_time

# upgrades PHASES CHANGES: prints what has happened. The rollouts never end.
upgrades() {
	echo old >image && rm -f order
	PATH=$work/bin:$PATH phases=$1 changes=$2 verb=upgrade part=node pki=$work/kubernetes/pki limit=60 sh run >told 2>&1 || die "$(cat told)"
	xargs <order
}
prints '--skip-phases addon/kube-proxy deployment/coredns phase addon daemonset/kube-proxy' upgrades '  /kube-proxy  ' yes
prints '--skip-phases addon/kube-proxy phase addon' upgrades '  /kube-proxy  ' ''
prints '--ignore-preflight-errors=' upgrades 'none before 1.32' yes
