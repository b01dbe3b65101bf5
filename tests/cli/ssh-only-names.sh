# shellcheck shell=sh
# Nodes under names that only SSH can use: commands that need nothing else work, and the others name sshAddress.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

isolate
serve host log
printf '#!/bin/sh\nexec /usr/sbin/sshd -i -f "%s"\n' "$work/sshd_config.$port" >way
chmod +x way
cat >config <<END
Host alias
  HostName i-1.invalid
Host i-* alias
  ProxyCommand $work/way
Host forwarded*
  HostName 127.0.0.1
END
for name in i-1.invalid 127.0.0.1; do echo "[$name]:$port $(key_of host)"; done >known

# nodes NODE...: writes hactl.yaml
nodes() {
	cat >hactl.yaml <<-END
		apiVersion: hactl/v1
		kind: Cluster
		endpoint: 127.0.0.1:$port
		vip: {provider: none}
		kubernetesVersion: v1.34.0
		ssh: {user: '$user', port: $port, identityFile: id, knownHostsFile: known, config: config, connectTimeout: ${PATIENCE}s}
		controlPlane:
	END
	printf '  - {%s}\n' "$@" >>hactl.yaml
}
# advises PATTERN COMMAND...
advises() {
	pattern=$1
	shift
	! "$@" >out 2>&1 || die "$* succeeds"
	grep -q "$pattern" out || die "$*: $(cat out)"
}

nodes 'name: m1, address: m1.invalid, sshAddress: 127.0.0.1'
prints 'm1: in' hactl exec --no-sudo m1 -- echo in
for address in alias i-1.invalid; do
	nodes "name: m1, address: $address"
	prints 'm1: in' hactl exec --no-sudo m1 -- echo in
	advises "cannot resolve 'i-1.invalid'.*'sshAddress: $address'" hactl config render kubeadm --out files
done
needs_root "bundle cannot read this machine"
prints b.tar hactl bundle --out b.tar
tar tf b.tar | grep -q '^m1/report.txt$' || die "no report: $(tar tf b.tar)"
hactl ssh setup >out 2>&1 || die "ssh setup: $(cat out)"
for command in status preflight 'apply --dry-run'; do
	# shellcheck disable=SC2086 # a command and its option
	advises "'sshAddress: i-1.invalid'" hactl $command
done

nodes 'name: m1, address: typo.invalid'
advises "cannot resolve 'typo.invalid'.*check the name" hactl exec m1 -- true

# as 'vagrant ssh-config' writes it
nodes 'name: m1, address: forwarded1' 'name: m2, address: forwarded2'
advises "m1 and m2 both have the address 127.0.0.1; .*sshAddress" hactl config render kubeadm
