# shellcheck shell=sh
# One hactl.yaml for several people, and the name of a cluster whose file has none.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

# says STATUS TEXT ARGUMENT...
says() {
	want=$1 text=$2 status=0
	shift 2
	hactl "$@" >out 2>&1 </dev/null || status=$?
	{ [ $status = "$want" ] && grep -qF -e "$text" out; } || die "$*: exit $status, and not '$text': $(cat out)"
}
cluster_of_one
cp hactl.yaml named.yaml

# ---- the user and the key

mkdir repo
sed "s/user: '$user'/user: ci, passwordEnv: UNSET/; s/identityFile: id/identityFile: ci-key/" hactl.yaml >repo/hactl.yaml
says 4 --ssh-key exec -c repo/hactl.yaml --ssh-user "$user" --accept-new-host-keys -- true
grep -qF 'changed repo/known: added 1 host key; commit' out || die "$(cat out)"
says 0 'm1: in' exec -c repo/hactl.yaml --ssh-user "$user" -i id --accept-new-host-keys -- echo in
! grep changed out || die "known_hosts has not changed"
(
	export HACTL_SSH_USER="$user" HACTL_SSH_KEY=gone
	says 0 'm1: in' exec -c repo/hactl.yaml -i id -- echo in
	HACTL_SSH_KEY=$(cat id) && says 2 'HACTL_SSH_KEY is not a path' exec -- true
	! grep PRIVATE out || die "the key is shown"
)
says 2 '--ssh-user is not valid' exec --ssh-user=-oProxyCommand=x -- true

# ---- taint

hactl taint --remove -o json >events 2>out || die "$(cat out)"
jq -se 'map(.event) == ["taint", "note", "result"] and .[0].revertedByApply and (.[1].text | test("schedulable: true"))
	and .[2].exitStatus == 0 and (.[2].changed | not)' events >out || die "$(cat events)"

# ---- the name

printf '%s\n' 'apiVersion: kubeadm.k8s.io/v1beta4' 'kind: ClusterConfiguration' 'clusterName: prod' >kubeadm.yaml
sed 's/^name: prod/kubeadm: {config: kubeadm.yaml}/' named.yaml >hactl.yaml
is_named() {
	hactl status -o prometheus --cluster-label >metrics 2>out || :
	grep -q "^hactl_cluster_info{.*cluster=\"$1\"" metrics || die "not $1: $(cat metrics out)"
	says 2 "is '$1', not '$2'" reset --dry-run --yes-destroy "$2"
}
is_named kubernetes prod
mkdir "$etc/pki"
echo '{"name": "prod", "serial": 1}' >"$etc/pki/hactl-choices.yaml"
is_named prod kubernetes
echo '[' >kubeadm.yaml
is_named prod other
