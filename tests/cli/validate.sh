#!/bin/sh
# `config validate` agrees with kubeadm, asks one if it can, and takes files as people bring them.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

says() { # says STATUS REGEX... -- ARGUMENT...
	want=$1 status=0
	shift
	: >patterns
	while [ "$1" != -- ]; do printf '%s\n' "$1" >>patterns && shift; done
	shift
	hactl config validate "$@" 2>said || status=$?
	[ $status = "$want" ] || die "$*: exit $status: $(cat said)"
	while read -r pattern; do grep -Eq -- "$pattern" said || die "$*: no '$pattern' in: $(cat said)"; done <patterns
}

# ---- the recorded verdicts
unpack() { # MINOR: writes the documents for that release to cases/, and their verdicts to 'sorted'
	rm -rf cases verdicts && mkdir cases
	for list in "$tests"/validate/*.txt; do
		group=${list##*/}
		sed "/^=== /!{s/v1\.35\./v1.$(($1 + 1))./; t
			s/v1\.33\./v1.$(($1 - 1))./; t
			s/1\.34/1.$1/g; }" "$list" | while IFS= read -r line; do
			case $line in
			'=== '*)
				name=${line#=== } && file=cases/${group%.txt}-${name%:*} verdict=${name#*: }
				case $verdict in *since*) [ "$1" -lt "${verdict##*.}" ] || verdict=${verdict#*, } ;; esac
				echo "$file ${verdict%%[, ]*}" >>verdicts
				;;
			*) printf '%b\n' "$line" >>"$file" ;;
			esac
		done
	done
	[ "$(wc -l <verdicts)" -ge 400 ] || die "only $(wc -l <verdicts) documents"
	sort verdicts >sorted
}
differing() {
	hactl config validate -o json "$@" cases/* >all.json || :
	jq -r '.files[] | "\(.file) \(if .valid then "taken" else "refused" end)"' all.json | sort | comm -13 - sorted
}
# hactl only warns of what another kubeadm may take: a field of a later release, or a file that names no release.
only_doubted() { # MINOR
	{
		echo components-kubelet-unknown components-proxy-removed
		[ "$1" -ge 35 ] || echo cluster-etcd-http cluster-etcd-http-alone
		[ "$1" -ge 36 ] || echo components-kubelet-curves components-kubelet-curves-by-name components-kubelet-curves-no-list \
			components-kubelet-reservation components-kubelet-reservation-bool
		[ "$1" -ge 36 ] || echo other-upgrade-before-cluster # these check its fields only beside another document
		[ "$1" -ge 37 ] || echo components-kubelet-sysctls components-kubelet-sysctls-number
		[ "$1" -lt 36 ] || echo other-upgrade-typo other-upgrade-relative-patches other-upgrade-odd-policy
		[ "$1" -lt 37 ] || echo cluster-earlier-api-no-version
	} | xargs printf 'cases/%s refused\n' | sort
}
for minor in 37 36 35 34; do
	unpack $minor
	prints "$(only_doubted $minor)" differing --kubeadm none
	jq -r '.findings[].file' all.json >found
	! only_doubted $minor | cut -d ' ' -f 1 | grep -vxFf found || die "1.$minor: no warning"
	jq -e '.findings | map(select(.file != "cases/files-only-comment")) | all(.line > 0 and .column > 0 and .fix != "")' all.json >/dev/null || die 'a finding has no place'
	! grep -i -e 0123456789abcdef -e abc.def all.json || die 'a token is shown'
	case $("${KUBEADM:-true}" version -o short) in
	v1.37.*) [ $minor != 37 ] || prints 'cases/cluster-earlier-api-no-version refused' differing --kubeadm "$KUBEADM" ;; # it is not asked
	"v1.$minor."*) prints '' differing --kubeadm "$KUBEADM" ;;
	esac
done

says 3 "many:4:23: controlPlaneEndpoint 'https://api.example' is not valid; use " "many:5:25: podSubnet '10.244.0.0'" \
	"many:5:37: .*did you mean 'dnsDomain'" "many:6:18: .*absolute path" -- --kubeadm none cases/cluster-many
[ "$(tail -n 1 said)" = "checked by hactl, not by kubeadm: --kubeadm is 'none'" ] || die "the last line: $(cat said)"
says 0 '^warning: .*unknown:7:1: ' ': valid$' -- --kubeadm none cases/components-kubelet-unknown
says 3 ':1:1: .*fence' ':4:13: .*no-break' ':3:30: .*remove the quotes' -- --kubeadm none cases/files-fence cases/files-no-break-after-colon cases/init-port-quoted
{ cat cases/cluster-plain && echo 'apiServer: {certSANs: [' && seq -f 'a_%g,' 5000 && echo ']}'; } >flood
says 3 'there may be more' -- --kubeadm none flood
[ "$(grep -c 'is not valid' said)" = 100 ] || die 'more than 100 errors'

hactl config migrate --old-config cases/cluster-earlier-api-subnet >new 2>said || die "migrate: $(cat said)"
{ grep -q v1beta4 new && grep -q ":4:29: serviceSubnet '10.96.0.0' is not valid" said; } || die "migrate: $(cat said)"

# ---- a kubeadm's verdict
mkdir bin
cat >bin/kubeadm <<'END'
#!/bin/sh
[ "$1" != version ] || exec cat "${0%/*}/release"
cat >"${0%/*}/got" && echo "$https_proxy,$no_proxy" >"${0%/*}/proxy"
[ ! -s "${0%/*}/error" ] || { cat "${0%/*}/error" >&2 && exit 3; }
END
chmod +x bin/kubeadm
PATH=$work/bin:$PATH
echo v1.34.3 >bin/release
no_proxy='*' says 0 '^checked by hactl and by kubeadm v1.34.3$' -- cases/cluster-plain
cmp bin/got cases/cluster-plain
prints 'http://127.0.0.1:99999,' cat bin/proxy
says 0 '^warning: .*RSA-1024' ': valid$' -- cases/cluster-algorithm-1024
cat >bin/error <<'END'
W0101 09:49:26.214194   28858 common.go:198] a warning
error: [networking.podSubnet: Invalid value: "x": not today, bootstrapTokens.0.token: Invalid value: "abcdef.012": the bootstrap token is invalid]
To see the stack trace of this error execute with --v=5 or higher
END
{ cat cases/cluster-pod-subnet && echo --- && cat cases/init-token; } >two
says 3 'two:4:25: kubeadm v1.34.3: networking.podSubnet: .* not today; ' 'two:8:27: kubeadm v1.34.3: bootstrapTokens' -- two
! grep -e abcdef -e 'a warning' -e 'stack trace' said || die 'too much of what kubeadm has said'
echo v1.30.1 >bin/release
says 0 'not by kubeadm: v1.30.1 does not read v1beta4$' -- two
says 0 'not by kubeadm: v1.30.1 does not install v1.34.3$' -- cases/cluster-earlier-api
says 3 'not today' -- --kubeadm bin/kubeadm cases/cluster-earlier-api
echo v1.27.0 >bin/release
says 0 'older than 1.28$' -- cases/cluster-earlier-api
says 2 "'nowhere' does not run" -- --kubeadm nowhere two

# ---- hactl.yaml
ours() { printf 'apiVersion: hactl/v1\nkind: Cluster\nendpoint: 192.0.2.9:6443\ncontrolPlane: [{name: m1, address: 192.0.2.11}]\n%s\n' "${1:-}"; }
echo v1.34.3 >bin/release && : >bin/error
ours 'kubeadm: {config: cases/join-no-token}' >hactl.yaml
says 0 '^hactl.yaml: valid' '^cases/join-no-token: valid' 'and by kubeadm' -- cases/join-no-token hactl.yaml
grep -q 'controlPlaneEndpoint: .*192.0.2.9' bin/got || die "not completed: $(cat bin/got)"
ours 'kubeadm: {config: cases/components-kubelet-alone-typo}' >hactl.yaml
says 3 "did you mean 'maxPods'" --

ours 'ssh: {port: "22"}
schedulable: "true"' >quoted
ours | sed "s/: /:$(printf '\302\240')/" >no-break
ours | tr '\n' '\r' >old-ends
{ echo '```yaml' && ours && echo '```'; } >fence
for file in quoted no-break old-ends fence; do says 0 "^$file: valid" -- $file; done
sed s/endpoint/endpiont/ fence >typo
says 3 "^hactl: typo:4:1: unknown field 'endpiont'" -- typo

printf '[kube_control_plane]\nm1\n' >hosts.ini
printf 'all:\n  hosts:\n    m1:\n' >hosts.yaml
printf 'apiVersion: k0sctl.k0sproject.io/v1beta1\nkind: Cluster\n' >k0sctl.yaml
printf 'apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster\n' >kind.yaml
for pair in 'hosts.ini=an Ansible inventory' 'hosts.yaml=an Ansible inventory' 'k0sctl.yaml=a file of k0sctl' 'kind.yaml=a file of kind'; do
	fails 3 "hactl: ${pair%=*}: this is ${pair#*=}, not a hactl.yaml; 'hactl config init' prints one" hactl config validate "${pair%=*}"
done
fails 2 "hactl: 'hosts.ini' is a file; name the hosts themselves" hactl config init --vip 192.0.2.9 hosts.ini
