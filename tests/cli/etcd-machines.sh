# Each command has a row in pkg/front/kinds/machines.c, and what does not fit etcd machines is refused before it connects.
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
refuses 2 "'e1' is an etcd machine; here, name a node" certs renew e1
refuses 2 "'etcd' is not a node in hactl.yaml" remove etcd --yes
refuses 2 "'etcd' is not a node in hactl.yaml" remove --dead etcd --yes
refuses 2 'm1 cannot replace e1: only one of them is an etcd machine' replace e1 m1 --yes
refuses 2 'e1 cannot replace m1: only one of them is an etcd machine' replace --dead m1 e1 --yes
refuses 2 'e1 is an etcd machine, and has no pods; omit --workloads' drill --node e1 --workloads --yes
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

# ---- commands that change the machines log in to them

# asks MACHINES ARGUMENT...
asks() {
	machines=$1 && shift
	status=0 && hactl "$@" >out 2>&1 || status=$?
	[ "$status" = 4 ] && [ "$(sed -n 's/.*\(e[1-3]\): .*cannot connect: .*/\1/p' out | sort -u | xargs)" = "$machines" ] ||
		die "$*: exit $status: $(cat out)"
}
asks 'e1 e2 e3' remove e1 --yes
asks 'e1 e2 e3' repair e1
asks 'e1 e2 e3' upgrade v1.34.3
asks 'e1 e2 e3' drill --node e1 --yes
asks 'e1 e2 e3' keys rotate ca --yes-destroy prod
asks 'e1 e2 e3' keys rotate all --yes-destroy prod
asks 'e1 e2 e3' certs renew --ca
asks 'e2 e3' remove --dead e1 --yes

# ---- two control-plane nodes are enough

hactl config init --vip 10.0.0.9 10.0.0.11-12 --etcd 10.0.0.21-23 >two.yaml 2>errors
{ hactl quorum -c two.yaml && hactl config explain vip -c two.yaml && hactl config explain failover -c two.yaml; } >out
grep -q '^3 etcd machines survive 1 failure' out || die "quorum does not count the machines: $(cat out)"
! grep -E 'worse than|leads etcd|etcd (stops|hangs)|until it returns' out || die "this assumes stacked etcd"
