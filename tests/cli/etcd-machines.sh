# Each command has a row in pkg/front/kinds/machines.c, and those that cannot use etcd machines refuse before they connect.
# shellcheck disable=SC2015,SC2016 # die follows any failure; another shell expands it
top=$(cd "$(dirname "$0")/../.." && pwd)
. "$(dirname "$0")/lib.sh"

# ---- the table

cat >without-session <<'END'
completion
config explain
config migrate
config schema
config validate
document
quorum
version
END

# commands [WORD...]: all that run, from that one down
commands() {
	hactl "$@" --help | grep '^Usage: .* COMMAND \[OPTION' >/dev/null || { echo "$*" && return; }
	for word in $(hactl complete -- "$@" '' | cut -f 1 | grep -vx help); do commands "$@" "$word"; done
}
commands | sort >all
grep -qx 'keys rotate ca' all && grep -qx status all || die "cannot list the commands: $(cat all)"
sed -nE 's/^\t\{ "([^"]*)", KINDS_([A-Z_]*) \},.*/\2 \1/p' "$top/pkg/front/kinds/machines.c" >table
grep -v '^UNKNOWN ' table | cut -d ' ' -f 2- | sort >rows

grep -v ' --' rows | sort - without-session >listed
! comm -23 all listed | grep . || die "these commands need a row in pkg/front/kinds/machines.c"
! comm -13 all listed | grep . || die "these are no commands, or are listed twice"
grep ' --' rows | while read -r row; do
	# shellcheck disable=SC2086 # words
	grep -qx "${row% --*}" all && hactl complete -- ${row% --*} -- | cut -f 1 | grep -qx -- "${row##* }" || die "'$row' is no option of a command"
done
# A session finds its row by this text.
grep -ohE '\.(command|row) = "[^"]*"' "$top"/cmd/*.c | cut -d '"' -f 2 | sort -u >sessions
! comm -23 sessions rows | grep . || die "these sessions have no row"

# ---- refusals

stand_in ssh '[ "$1" = -G ] || : >"$work/connected"' 'exit 255'
PATH=$work/bin:$PATH HOME=$work
cat >hactl.yaml <<'END'
apiVersion: hactl/v1
kind: Cluster
name: prod
endpoint: 127.0.1.9:6443
vip: {provider: none}
ssh: {transport: openssh, config: none}
controlPlane: [{name: m1, address: 127.0.1.11}, {name: m2, address: 127.0.1.12}]
etcd: [{name: e1, address: 127.0.1.21}, {name: e2, address: 127.0.1.22}, {name: e3, address: 127.0.1.23}]
END
# refuses STATUS MESSAGE ARGUMENT...
refuses() {
	code=$1 message=$2 && shift 2
	status=0 && hactl "$@" >out 2>errors || status=$?
	[ "$status" = "$code" ] && [ "$(grep '^hactl: ' errors)" = "hactl: $message" ] || die "$*: exit $status: $(cat out errors)"
	[ ! -e connected ] || die "$*: has connected"
}

! hactl status >out 2>&1 && rm connected || die "the stand-in does not see connections: $(cat out)"
prints 'e1 127.0.1.21 e2 127.0.1.22 e3 127.0.1.23' sh -c '"$HACTL" complete -- restart e | xargs'
refuses 2 "'e1' is an etcd machine; here, name a node" remove e1 --yes
refuses 2 "'e1' is an etcd machine; here, name a node" remove --dead e1 --yes
refuses 2 "--skip: 'e1' is an etcd machine; here, name a node" restart --all --skip e1
refuses 2 "--from-member: 'm1' is not an etcd machine in hactl.yaml" etcd restore --from-member m1 --yes-destroy prod

cat >kubeadm.yaml <<'END'
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
etcd: {external: {endpoints: ['https://127.0.1.31:2379']}}
END
echo 'kubeadm: {config: kubeadm.yaml}' | cat hactl.yaml - >both.yaml
BOTH='both.yaml has etcd machines, and kubeadm.yaml has etcd.external; remove one of the two'
refuses 3 "$BOTH" apply -c both.yaml
refuses 3 "$BOTH" config validate -c both.yaml

printf '%s\n' 'apiVersion: hactl/v1' 'kind: Cluster' 'name: guest' 'endpoint: 127.0.1.9:7443' 'hostedBy: hactl.yaml' >guest.yaml
refuses 3 'hactl.yaml has etcd machines, and such a cluster cannot host others; choose other hosts' apply -c guest.yaml

# docs/etcd-machines.md names these.
prints 'certs renew --ca,drill,keys rotate all,keys rotate ca,upgrade' sh -c 'sed -n "s/^REFUSED //p" table | sort | paste -sd ,'
unsupported() { echo "'hactl $1' does not support etcd machines yet; see docs/etcd-machines.md"; }
refuses 3 "$(unsupported upgrade)" upgrade v1.34.3
refuses 3 "$(unsupported drill)" drill
refuses 3 "$(unsupported 'keys rotate ca')" keys rotate ca --yes-destroy prod
refuses 3 "$(unsupported 'keys rotate all')" keys rotate all --yes-destroy prod
refuses 3 "$(unsupported 'certs renew --ca')" certs renew --ca
