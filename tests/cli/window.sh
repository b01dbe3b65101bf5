# shellcheck shell=sh source-path=SCRIPTDIR
# Bad values of --max-unavailable, --skip and --skip-proof are refused before any connection.
. "$(dirname "$0")/lib.sh"

hactl config init --vip 127.0.0.9 127.0.0.11-13 --workers 127.0.0.51 >hactl.yaml 2>out || die "$(cat out)"
first=$(sed -n 's/.*{name: \([^,]*\), address: 127.0.0.11.*/\1/p' hactl.yaml)

# refused STATUS TEXT ARGUMENT...
refused() {
	want=$1 text=$2 status=0
	shift 2
	hactl "$@" >out 2>&1 || status=$?
	{ [ "$status" = "$want" ] && grep -qF -- "$text" out; } || die "$*: status $status: $(cat out)"
}
for bad in 0 0% 101% -1 2x 1.5 99999999999999999999; do
	refused 2 'use a number from 1 to 1000' restart --all "--max-unavailable=$bad"
done
refused 2 'needs --reconfigure' apply --max-unavailable 2
refused 2 'name only workers' restart --all --skip "$first"
refused 2 'pod-token' apply --reconfigure --skip-proof tokens
refused 2 'pod-token' apply --reconfigure --skip tokens
refused 2 'only workers' apply --reconfigure "$first"
echo 'ssh: {port: 1}' >>hactl.yaml
refused 4 "run 'hactl apply --reconfigure workers'" apply --reconfigure workers
echo 'maxUnavailable: half' >>hactl.yaml
refused 3 'use a number from 1 to 1000' config validate
