# shellcheck shell=sh
# No option swallows the next one, as after an empty variable, and -o json never waits for an answer.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

sed -n 's/^option hactl \(.*\)=$/\1/p' "$tests/cli/interface.txt" | grep '^[a-z]' >options
[ "$(wc -l <options)" -gt 100 ] || die "too few options: $(cat options)"
while read -r words; do
	sampled 7 || continue
	if [ "${words##* }" = --yes ]; then # its value is optional
		# shellcheck disable=SC2086 # a command and its option
		fails 2 "hactl: --dry-run takes no value" hactl $words --dry-run=x
		continue
	fi
	status=0
	# shellcheck disable=SC2086 # a command and its option
	hactl $words --dry-run 2>errors </dev/null || status=$?
	read -r first <errors
	[ "$status ${first%%,*}" = "2 hactl: ${words##* } needs a value" ] || die "$words: exit $status: $first"
done <options
fails 2 "hactl: --config needs a value, but '-n' is an option; add the value, as in --config=VALUE" hactl restart --all -c -n
fails 2 "hactl: --config needs a value, but '--dryrun' is an option; add the value, as in --config=VALUE" hactl -c --dryrun apply

printf 'apiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration\n' >old.yaml
hactl config migrate --old-config - --new-config=--check <old.yaml 2>errors || die "$(cat errors)"
grep -q v1beta4 ./--check || die "the attached value was not taken"

cat >hactl.yaml <<END
apiVersion: hactl/v1
kind: Cluster
endpoint: 127.0.1.9:6443
ssh: {port: 1}
controlPlane: [{name: m1, address: 127.0.1.1}, {name: m2, address: 127.0.1.2}, {name: m3, address: 127.0.1.3}]
END
for command in reset 'keys rotate all' 'etcd restore --from-member m1' 'remove m2' 'replace m2' drill; do
	sampled 2 || continue
	status=0
	# shellcheck disable=SC2086 # words
	TERM=dumb "$tests/lab/typist.py" -a 'continue: ' kubernetes -- "$HACTL" $command -o json >typed 2>&1 || status=$?
	[ "$status" = 2 ] || die "$command -o json: exit $status: $(cat typed)"
	grep -q -e --yes typed || die "$command -o json names no option: $(cat typed)"
done
