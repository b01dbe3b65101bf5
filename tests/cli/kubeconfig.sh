# kubectl's file, with a node that is an sshd of this machine and an API server that only lists it.
. "$(dirname "$0")/lib.sh"

cluster_of_one
can_sign
hactl() { patiently "$HACTL" "$@"; }

# ---- kubectl merges; in a sample or without the real one, a small one that reads only files like these
[ "${FULL:-}" ] && command -v kubectl >/dev/null || {
	mkdir merge
	cat >merge/kubectl <<'EOF'
#!/bin/sh
case $* in 'config view --raw' | 'config view --flatten --raw') ;; *) exit 1 ;; esac
awk -v flatten="${4:-}" '
	function keep() { if (item != "" && !((key, name) in seen)) { seen[key, name] = 1; text[key] = text[key] item } item = "" }
	/^[^ -]/ { keep(); key = $1; if (!(key in text)) { keys[++n] = key; text[key] = $0 "\n" } next }
	/^- / { keep() }
	/^(- |  )name:/ { name = $NF }
	flatten && /certificate-authority: / { print "no such file" >"/dev/stderr"; exit failed = 1 }
	{ item = item $0 "\n" }
	END { keep(); for (i = 1; i <= n && !failed; i++) printf "%s", text[keys[i]]; exit failed }' \
	$(echo "${KUBECONFIG:-$HOME/.kube/config}" | tr : '\n' | while read -r f; do [ ! -e "$f" ] || echo "$f"; done)
EOF
	chmod +x merge/kubectl
	PATH=$work/merge:$PATH
}
key=$(base64 -w 0 api.key)
# gets STATUS MESSAGE COMMAND...: says so, and nothing of the key
gets() {
	want_status=$1 want=$2 status=0
	shift 2
	"$@" >out 2>errors || status=$?
	[ "$status" = "$want_status" ] && grep -qF -e "$want" errors || die "$*: exit $status: $(cat errors)"
	! grep -qF -e "$key" out errors || die "$*: the key is shown"
	[ -z "$(find .kube dotfiles -name '*hactl*')" ] || die "$*: left a file: $(ls -A .kube dotfiles)"
}
mkdir dotfiles
gets 0 "$work/.kube/config: switched to context 'prod'" hactl kubeconfig --admin
prints 600 stat -c %a .kube/config
[ "$(grep -c 'name: prod$' .kube/config)" = 3 ] && grep -q "$key" .kube/config || die "not merged: $(cat .kube/config)"
cp .kube/config once
gets 0 "switched to context 'prod'" hactl kubeconfig --admin
cmp .kube/config once || die "the second time it is another one"
prints "{\"file\":\"$work/.kube/config\",\"context\":\"prod\",\"contexts\":[\"prod\"]}" hactl kubeconfig --admin -o json

# ---- others' names, behind a symbolic link
cat >dotfiles/config <<'END'
apiVersion: v1
kind: Config
current-context: prod
clusters:
- cluster:
    server: https://203.0.113.5:6443
  name: prod
contexts:
- context:
    cluster: prod
    user: prod-2
  name: prod
users:
- name: prod-2
  user:
    token: abc
END
chmod 644 dotfiles/config
ln -sf ../dotfiles/config .kube/config
cp dotfiles/config before
gets 1 "'prod' is the name of another cluster; choose a name with --context" hactl kubeconfig --context prod
cmp dotfiles/config before || die "a failure changes the file"
for time in first second; do
	gets 0 "'prod' is the name of another cluster; this one is named 'prod-3'" hactl kubeconfig
	[ "$(grep -c 'name: prod-3$' dotfiles/config)" = 3 ] && grep -q '^current-context: prod-3$' dotfiles/config || die "$time: $(cat dotfiles/config)"
done
grep -q 203.0.113.5 dotfiles/config && grep -q 'token: abc' dotfiles/config && grep -q 'user: prod-2' dotfiles/config || die "others are gone"
[ -L .kube/config ] && [ "$(stat -c %a dotfiles/config)" = 600 ] || die "the link or the mode: $(ls -l .kube dotfiles)"

# ---- a second file in KUBECONFIG
gets 0 "'prod' is the name of another cluster; this one is named 'prod-3'" env KUBECONFIG="$work/first:$work/before" "$HACTL" kubeconfig
[ "$(grep -c 'name: prod-3$' first)" = 3 ] || die "not in the first file: $(cat first)"

# ---- the user's own settings of this cluster, and a login that another cluster uses, too
cat >own <<END
apiVersion: v1
kind: Config
clusters:
- cluster: {server: "https://127.0.0.1:$api/"}
  name: prod
- cluster: {server: "https://203.0.113.5:6443"}
  name: other
contexts:
- context: {cluster: prod, user: prod, namespace: mine}
  name: prod
users:
- name: prod
  user: {client-certificate-data: QQ==}
END
cp own shared
gets 0 "switched to context 'prod'" env KUBECONFIG="$work/own" "$HACTL" kubeconfig
grep -q 'namespace: mine' own || die "the namespace is gone: $(cat own)"
sed -i "s/^users:/- context: {cluster: other, user: prod}\n  name: other\n&/; s/client-cert.*/token: abc}/" shared
gets 0 "this one is named 'prod-2'" env KUBECONFIG="$work/shared" "$HACTL" kubeconfig
grep -q 'token: abc' shared || die "another cluster's login is gone: $(cat shared)"
! sampled 4 || gets 1 'is not a kubeconfig of this cluster' hactl kubeconfig --out shared
chmod 400 own
! sampled 4 || gets 1 "$work/own: read-only" env KUBECONFIG="$work/own" "$HACTL" kubeconfig
if [ "$(id -u)" = 0 ]; then
	chmod 600 own
	chown 65534 own
	gets 0 "switched to context 'prod'" env KUBECONFIG="$work/own" "$HACTL" kubeconfig
	prints 65534 stat -c %u own
fi

# ---- what cannot be merged stays as it is
# refuses STATUS SED: a file that this has changed
refuses() {
	sed "$2" before >dotfiles/config
	cp dotfiles/config bad
	gets "$1" "$work/.kube/config:" hactl kubeconfig
	cmp dotfiles/config bad || die "$2: the file was changed"
}
! sampled 4 || refuses 3 's/^clusters:/clusters: [/'
! sampled 4 || refuses 1 's/^    server:/    certificate-authority: missing.crt\n&/'

{ cat before; echo ---; cat before; } >two
cp two dotfiles/config
! sampled 4 || gets 1 'has several documents' hactl kubeconfig
cmp dotfiles/config two || die "the file was changed"
cp before dotfiles/config
runs=
for n in 1 2 3 4; do
	hactl kubeconfig --context "at-once-$n" 2>"errors.$n" &
	runs="$runs $!"
done
wait $runs
[ "$(grep -c '^  name: at-once-[1-4]$' dotfiles/config)" -ge 4 ] || die "runs at the same time: $(cat dotfiles/config errors.?)"
cp before dotfiles/config
mkdir broken
printf '#!/bin/sh\n' >broken/kubectl
chmod +x broken/kubectl
! sampled 4 || gets 1 "kubectl's output" env PATH="$work/broken:$PATH" "$HACTL" kubeconfig
cmp dotfiles/config before || die "a kubectl that prints nothing empties the file"
mkfifo pipe
! sampled 4 || gets 1 'not a regular file' env KUBECONFIG="$work/pipe" "$HACTL" kubeconfig
! sampled 4 || gets 1 'is not a kubeconfig of this cluster' hactl kubeconfig --out dotfiles/config
cmp dotfiles/config before || die "--out replaced other clusters"
gets 2 'is not a name' hactl kubeconfig --context ../x

# ---- without kubectl: a file beside the usual one, which is never another cluster's
alone() { env PATH=/nonexistent "$HACTL" kubeconfig --admin "$@"; }
gets 0 "run 'export KUBECONFIG=$work/.kube/prod.yaml'" alone
cmp .kube/prod.yaml once || die "not the same: $(cat .kube/prod.yaml)"
! sampled 4 || gets 0 "$work/.kube/prod.yaml written" alone
cp before .kube/prod.yaml
! sampled 4 || gets 1 "$work/.kube/prod.yaml: exists, and is not a kubeconfig of this cluster; choose another name with --context" alone
cmp .kube/prod.yaml before || die "another cluster's file was replaced"
gets 0 "$work/.kube/a.yaml written" alone --context a
[ "$(grep -c 'name: a$' .kube/a.yaml)" = 3 ] || die "not its names: $(cat .kube/a.yaml)"

# ---- a node that sends the operator elsewhere
sed -i.good "s#https://127.0.0.1:$api#https://203.0.113.6:6443#" "$etc/admin.conf"
! sampled 4 || gets 3 "m1 belongs to the cluster at '203.0.113.6:6443'" hactl kubeconfig --admin
mv "$etc/admin.conf.good" "$etc/admin.conf"

# ---- a certificate for each person
subject() { certificate_in "$1" | openssl x509 -noout -subject -nameopt oneline; }
gets 0 'mine written' env SUDO_USER=joe "$HACTL" kubeconfig --out mine
[ "$(subject mine)" = 'subject=CN = joe' ] && grep -q '^kind: ClusterConfiguration' user-config || die "another user: $(subject mine)"
gets 0 'jane.conf written' hactl kubeconfig --user "jane o'neil" --group devs,ops --valid 3d --out jane.conf --context lab
[ "$(subject jane.conf)" = "subject=O = devs, O = ops, CN = jane o'neil" ] && grep -q '^current-context: lab$' jane.conf || die "another user: $(subject jane.conf)"
certificate_in jane.conf | openssl x509 -noout -checkend $((4 * 86400)) >/dev/null && die "valid for longer than three days"
gets 0 "expires on $(certificate_in jane.conf | openssl x509 -noout -enddate -dateopt iso_8601 | cut -c 10-13)-" \
	hactl kubeconfig --user joe --group devs --group ops --valid 3d --out joe.conf
prints 'subject=O = devs, O = ops, CN = joe' subject joe.conf
gets 2 '--user needs --out FILE' hactl kubeconfig --user jane
gets 0 'jane.conf written' hactl kubeconfig --user jane --out jane.conf
prints 'subject=CN = jane' subject jane.conf
gets 0 'RBAC cannot limit or end the rights of system:masters' hactl kubeconfig --user joe --group devs,system:masters --out joe.conf
for valid in 8h=480m 2=2880m; do
	sampled 2 || continue
	gets 0 'short.conf written' hactl kubeconfig --valid "${valid%=*}" --out short.conf
	prints "${valid#*=}" cat period
done
gets 2 '--valid needs --out FILE' hactl kubeconfig --valid 3d
gets 2 "--valid: '3w' is not a time" hactl kubeconfig --valid 3w --out jane.conf
gets 2 'leave out --user' hactl kubeconfig --admin --valid 3d
rm "$etc/pki/ca.key"
! sampled 4 || gets 1 'use --admin' hactl kubeconfig

# ---- with proxies, admin.conf has an address that only nodes reach. Only m1 runs an API server.
openssl req -x509 -key api.key -days 30 -subj /CN=api -CA api.crt -CAkey api.key \
	-addext subjectAltName=IP:127.0.0.1,IP:198.18.0.1 -out served.crt 2>/dev/null
sed 's/b.{"items.*/open("nodes", "rb").read())/' api >api.py
rm api.port
/usr/bin/python3 api.py 2>/dev/null &
servers="$servers $!"
await 'the API server' test -s api.port
sed -i "s/127.0.0.1:$api/198.18.0.1:6445/" "$etc/admin.conf"
api=$(cat api.port)
cp api.key "$etc/pki/ca.key"
printf 'apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\nlocalAPIEndpoint: {bindPort: %s}\n' "$api" >kubeadm.yaml
serve host log "DisableForwarding yes
ForceCommand $work/node"
echo "[127.0.0.1]:$port $(key_of host)" >known
sed "s/port: [0-9]*/port: $port/; /^vip:/d; /^endpoint:/d; /^controlPlane:/,\$d" hactl.yaml >start
# members NUMBER...: m9 is only in hactl.yaml
members() {
	{ cat start && printf 'loadBalancer: local\nkubeadm: {config: kubeadm.yaml}\ncontrolPlane:\n'; } >hactl.yaml
	for n in "$@" 9; do echo "  - {name: m$n, address: 127.0.0.$n}"; done >>hactl.yaml
	echo "{\"items\": [$(printf '{"metadata": {"name": "m%s", "labels": {"node-role.kubernetes.io/control-plane": ""}}}\n' "$@" | paste -sd,)]}" >nodes
}
servers_in() { sed -n 's#^    server: https://\(.*\):.*#\1#p' "$1" | sort | xargs; }
members 4 1 5
rm .kube/config .kube/prod.yaml
gets 0 "if m1 is down, run 'kubectl config use-context prod-m5'" hactl kubeconfig -o json
prints "{\"file\":\"$work/.kube/config\",\"context\":\"prod-m1\",\"contexts\":[\"prod-m4\",\"prod-m1\",\"prod-m5\"]}" cat out
! grep 'healthy API server' errors || die "m1 is healthy"
prints '127.0.0.1 127.0.0.4 127.0.0.5' servers_in .kube/config
prints 1 grep -c client-key-data .kube/config
gets 0 "'kubectl --kubeconfig mine config use-context prod-m5'" hactl kubeconfig --admin --out mine

# ---- m6 replaces m4. The user has added a tunnel and a namespace.
members 6 1 5
sed -i "s#^contexts:#- cluster:\n    certificate-authority-data: $(base64 -w 0 api.crt)\n    server: https://localhost:1\n  name: prod-ssh\n&\n- context:\n    cluster: prod-ssh\n    user: prod\n  name: prod-ssh#
	s/^    cluster: prod-m5/&\n    namespace: mine/" .kube/config
gets 0 "removed context 'prod-m4'" hactl kubeconfig
prints '127.0.0.1 127.0.0.5 127.0.0.6 localhost' servers_in .kube/config
! grep -E 'prod-(m4|2)' .kube/config && grep -q 'namespace: mine' .kube/config || die "$(cat .kube/config)"
gets 0 'mine written' hactl kubeconfig --admin --out mine
prints '127.0.0.1 127.0.0.5 127.0.0.6' servers_in mine

# ---- another cluster has the same names
sed 's/127.0.0/203.0.113/; s/authority-data: .*/authority-data: QQ==/' mine >twin
! sampled 4 || gets 1 'is not a kubeconfig of this cluster' hactl kubeconfig --admin --out twin
gets 0 "switched to context 'prod-2-m1'" env KUBECONFIG="$work/twin" "$HACTL" kubeconfig --admin
prints 3 grep -c 203.0.113 twin

# ---- an endpoint replaces the contexts of the servers, and one from before the proxies
printf 'endpoint: 127.0.0.99\nvip: {provider: none}\n' >>hactl.yaml
for file in mine once; do
	sampled 2 || continue
	gets 0 "switched to context 'prod'" env KUBECONFIG="$work/$file" "$HACTL" kubeconfig --admin
	prints 127.0.0.99 servers_in $file
done
