# shellcheck shell=sh
# Fields of earlier releases are accepted, and their options refused, each with one line on what applies now.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

# with_vip FIELDS: writes hactl.yaml
with_vip() {
	cat >hactl.yaml <<-END
		apiVersion: hactl/v1
		kind: Cluster
		endpoint: 192.0.2.9
		vip: {$1}
		controlPlane:
		  - {name: m1, address: 192.0.2.11}
		  - {name: m2, address: 192.0.2.12}
		  - {name: m3, address: 192.0.2.13}
	END
}
# notes PATTERN COMMAND...: the command succeeds, and exactly one line of its standard error matches.
notes() {
	pattern=$1
	shift
	"$@" >out 2>errors || die "$*: exit $?: $(cat errors)"
	[ "$(grep -c -- "$pattern" errors)" = 1 ] || die "$*: not one line with '$pattern': $(cat errors)"
}

# ---- fields
with_vip ''
hactl config render keepalived >plain 2>/dev/null
for field in 'checkInterval: 1s' 'fall: 3' 'rise: 5' 'password: s3cret' 'image: example.com/kube-vip:v1'; do
	with_vip "$field"
	line="hactl.yaml:4:7: vip.${field%%:*} has no effect; ."
	notes "$line" hactl config validate
	! grep -q s3cret errors || die "the password is shown"
	notes "$line" hactl config explain vip
	notes "$line" hactl config render keepalived
	cmp out plain || die "$field changes keepalived.conf"
	hactl config init --full >full
	! grep -q "# ${field%%:*}:" full || die "new files offer $field"
done
echo 'vip: {fall: 3}' >shared.yaml
with_vip '' && echo 'include: shared.yaml' >>hactl.yaml
notes 'shared.yaml:1:7: vip.fall has no effect' hactl config validate
with_vip '' && echo 'ssh: {fall: 3}' >>hactl.yaml
! hactl config validate 2>errors || die "a retired field is accepted in another map"
with_vip 'fal: 3'
! hactl config validate 2>errors || die "a typo is accepted"
! grep -q fall errors || die "a field without effect is suggested: $(cat errors)"

with_vip 'provider: kube-vip'
notes 'hactl.yaml:4:7: hactl does not manage kube-vip' hactl config validate
hactl config schema | jq -e '.properties.vip.properties.provider.enum | index("kube-vip")' >out || die "schema: kube-vip"
! hactl config explain vip 2>errors || die "kube-vip's failover is predicted"
grep -q '^hactl: hactl.yaml has vip.provider: kube-vip; ' errors || die "explain: $(cat errors)"

# ---- options and topics
with_vip ''
hactl config explain vip --all >out
grep -Eq '^api of m1, node of m2 +m3 +m3 +m3 *$' out || die "--all: $(cat out)"
[ "$(grep -Ec '^(etcd|api|node) of ' out)" = 36 ] || die "--all: not all combinations"
hactl config explain vip --all -o json >out
jq -e 'all(.nodes[]; .holding == 254 and .failed == 1 and .failedAndHolding == 2)' out >/dev/null || die "JSON: $(cat out)"

notes '^hactl: note: .*man hactl.yaml' hactl document config-markdown
grep -q '^| .controlPlane\[\]\.address. | string | .* Required\. |$' out || die "config-markdown: $(cat out)"
notes '^hactl: note: .*man hactl-causes' hactl document causes
grep -q '^| name-unknown | ' out || die "causes: $(cat out)"
cp hactl.yaml prod.yaml
prints "$(printf 'm1\nm2\nm3')" hactl document nodes -c prod.yaml
hactl document --help >out
! grep -E 'bash|schema|nodes|--config' out || die "document lists a duplicate"

# former WORDS NEW: the hint names NEW, and the command takes it.
former() {
	status=0
	# shellcheck disable=SC2086 # words
	hactl $1 2>errors || status=$?
	[ "$status" = 2 ] || die "$1: exit $status"
	grep -q -e "use .*$2" errors || die "$1: $(cat errors)"
	# shellcheck disable=SC2086
	hactl ${1% *} $2 --help >out || die "$1: the hint is wrong"
}
for command in apply init join; do
	former "$command --force" --overwrite-files
	former "$command --yes=m1" '--rejoin NODE'
done
for command in remove replace restart upgrade; do former "$command --force" --allow-pod-loss; done

# ---- variables
three_nodes
run() { env "$1" "$HACTL" exec --no-sudo m1 -- echo in; }
run HACTL_TRACE=1 >out 2>errors
grep -q 'Z m1: exec: status 0' errors || die "no trace: $(cat errors)"
notes 'Z m1: exec: status 0' env HACTL_TRACE=1 "$HACTL" exec --no-sudo --log-file - m1 -- true
run "HACTL_TRACE=$work/trace" >out
grep -q 'Z m1: exec: status 0' trace || die "no trace in the file"
[ "$(grep -l 'm1: exec: status 0' "$XDG_STATE_HOME"/hactl/*/log/* | wc -l)" = 2 ] || die "the trace replaces the log"
notes "HACTL_TRACE is 'yes'; use 1 .* or an absolute path" run HACTL_TRACE=yes
notes "HACTL_TRACE: $work/no/trace: No such file" run "HACTL_TRACE=$work/no/trace"
prints 'm1: in' run HACTL_TRACE=0 2>errors
[ ! -s errors ] || die "HACTL_TRACE=0: $(cat errors)"
