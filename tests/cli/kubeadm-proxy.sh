# With a proxy in the node's environment, kubeadm gets a no_proxy that has the cluster's own addresses.
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

mkdir -p bin kubernetes state
printf '#!/bin/sh\n' >bin/systemctl
printf '#!/bin/sh\necho "$no_proxy $NO_PROXY"\n' >bin/kubeadm
chmod +x bin/*
kubeadm_script | cat "$templates/remote/no-proxy.sh" - >run
kubeadm_time
unset http_proxy https_proxy no_proxy HTTP_PROXY HTTPS_PROXY NO_PROXY

# says NO_PROXY [VARIABLE...]
says() {
	want=$1
	shift
	told=$(env PATH="$work/bin:$PATH" verb=init part=all config=x pki="$work/kubernetes/pki" limit=60 \
		hactl_direct=10.0.0.9,.svc "$@" sh run) || die "status $?: $told"
	[ "$told" = "$want" ] || die "with '$*': '$told'"
}
says ' '
says 'example.com example.com' no_proxy=example.com NO_PROXY=example.com
says '10.0.0.9,.svc 10.0.0.9,.svc' https_proxy=http://proxy:3128
says 'example.com,10.0.0.9,.svc example.com,10.0.0.9,.svc' HTTP_PROXY=http://proxy:3128 NO_PROXY=example.com
says 'a,b,10.0.0.9,.svc a,b,10.0.0.9,.svc' HTTP_PROXY=http://proxy:3128 no_proxy=a NO_PROXY=b
says '* *' HTTP_PROXY=http://proxy:3128 no_proxy='*'
