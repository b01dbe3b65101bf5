# Every command and field in README.md, docs/, the manual and the help is one that hactl accepts.
top=$(cd "$(dirname "$0")/../.." && pwd)
. "$(dirname "$0")/lib.sh"

awk -f "$tests/cli/commands.awk" "$top/README.md" "$top"/docs/*.md | sed -n "/ -- '/!s/ [>|].*//; /^hactl /p" | sort -u >commands
[ "$(wc -l <commands)" -gt 15 ] || die "no commands in the documents"
while read -r command; do
	sampled 4 || continue
	status=0
	case $command in 'hactl adopt '*) : >hactl.yaml ;; *) rm -f hactl.yaml ;; esac # or it would contact its host
	eval "$command" >out 2>&1 </dev/null || status=$? # there is no hactl.yaml here
	case $status:$(tail -n 1 out) in
	0:* | [13]:'hactl: '*[Nn]'o such file'* | 1:"hactl: 'hactl.yaml' exists"* | 2:'hactl: '*'confirm with --yes'*) ;;
	*) die "$command: exit $status: $(cat out)" ;;
	esac
done <commands

hactl document man >commands.man
every_nth 4 /usr/bin/python3 "$tests/cli/docs.py" "$top/README.md" "$top"/docs/*.md "$top"/docs/reference/*.md "$top"/docs/examples/*.sh "$top"/man/*.in commands.man >out 2>&1 || die "$(cat out)"

cat >wrong.md <<'END'
`kubernetesVersion: new`, `vip.prempt`, `schedulabel: true`, `provider: mine` and `hactl apply --instal-all`.
```yaml
proxy: {noProxy: [a]}
```
```yaml
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
apiserver: {}
```
```sh
true | hactl etcd save
```
```sh
for n in m1; do
```
END
printf '%s\n' '.BR "vip.provider: mine" ,' .nf 'hactl status \-\-bad' .fi >wrong.man
! /usr/bin/python3 "$tests/cli/docs.py" wrong.md wrong.man >out && [ "$(grep -c '^wrong\.' out)" = 11 ] || die "wrong examples pass: $(cat out)"
