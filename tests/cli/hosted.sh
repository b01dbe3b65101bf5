#!/bin/sh
# What is wrong with a hosted cluster's file is refused before hactl connects to anything, and hosts that do not answer are named.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

head='apiVersion: hactl/v1\nkind: Cluster\n'
printf '%b' "${head}endpoint: 127.0.0.9:6443\nssh: {port: $port}\ncontrolPlane: [{name: m1, address: 127.0.0.1}]\n" >hosts.yaml
guest() { printf '%b' "${head}name: a\nendpoint: 127.0.0.9:7443\nhostedBy: hosts.yaml\n${1:-}\n" >hactl.yaml; }
refuses() { # refuses STATUS REGEX COMMAND...
	status=0
	(shift 2 && hactl "$@") >said 2>&1 </dev/null || status=$?
	{ [ $status = "$1" ] && grep -Eq -- "$2" said; } || die "$*: exit $status: $(cat said)"
}

guest
fails 0 'hactl.yaml: valid' hactl config validate
for command in 'drill --yes' init 'config explain vip'; do
	# shellcheck disable=SC2086 # words
	refuses 2 "a is a hosted cluster; use it with '-c .*hosts.yaml'" $command
done
refuses 4 'm1: .*cannot connect' preflight
cp hactl.yaml other.yaml
sed -i s/hosts.yaml/other.yaml/ hactl.yaml
refuses 3 'other.yaml is a hosted cluster' apply

guest 'workers: [{name: w1, address: 127.0.0.1}]'
refuses 3 'w1 in hactl.yaml is also the node m1' apply
guest 'controlPlane: [{name: m1, address: 127.0.0.2}]'
refuses 3 'remove controlPlane or hostedBy' config validate
guest 'vip: {provider: keepalived}'
refuses 3 'uses the VIP of its hosts' config validate
guest 'podSubnet: 192.0.0.0/16\nworkers: [{name: w1, address: 192.0.2.21}]'
refuses 3 'the address of w1, 192.0.2.21, is in the podSubnet' config validate
guest && sed -i s/7443/6443/ hactl.yaml
refuses 3 'has the port of the management cluster' config validate
guest && sed -i 's/name: a/name: a.b/' hactl.yaml
refuses 3 'without dots' config validate
refuses 2 'missing --name' config init --hosted-by hosts.yaml
