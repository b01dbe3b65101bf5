# Passwords in URLs, and the files in which nodes and helm get a login. download.sh has servers that need one.
# shellcheck disable=SC2015,SC2016 # 'A && B || die' is meant; a password
. "$(dirname "$0")/lib.sh"

hactl config init --vip 192.0.2.9 --network-plugin none 192.0.2.11 >base
refuses() { # WORDS LINE
	{ cat base && printf '%s\n' "$2"; } >hactl.yaml
	for format in '' --output=json; do
		! hactl config validate $format >said 2>&1 && grep -q "$1" said && ! grep -q cret said || die "$2: $(cat said)"
	done
}
for login in u:s3cret u:s3/cret 'u:s3 cret' 'u:s?#"cret' u:s@cret a@b.org:s3cret :s3cret u:12/cret s3cret; do
	sampled 4 || continue
	refuses 'set loginFile' "mirrors: {kubernetes: {url: 'https://$login@m'}}"
	refuses 'set loginFile' "addons: [{name: a, chart: 'oci://$login@m/a', version: 1.0.0}]"
	refuses 'set urlFile' "proxy: {url: '$login@m:3128'}"
done
for login in u:s3cret u:s3/cret 'u:s3 cret' u:s@cret; do
	sampled 4 || continue
	refuses urk "download: {urk: 'https://$login@m'}"
	refuses 'not valid' "kubernetesVersion: 'ftp://$login@m'"
	! hactl status --config "https://$login@m" >out 2>&1 || die "an address counts as a file"
	grep -q @m out || die "the error lacks the argument: $(cat out)"
	! grep cret out || die "an argument's password is shown"
done
refuses 'set etcdLoginFile' "download: {etcd: 'https://u:s3cret@m'}"
refuses 'set url beside it' 'mirrors: {containerd: {loginFile: login}}'
refuses 'loginFile is for a server' 'addons: [{name: a, manifest: a.yaml, loginFile: login}]'

# ---- nodes
password='a"'\''\n&$(id):@' templates=$tests/../templates PATH=$work/bin:$PATH
auth=$(printf %s "me:$password" | base64)
mkdir -p bin etc/containerd etc/apt/sources.list.d etc/yum.repos.d run/containerd
program() { printf '#!/bin/sh\n%s\n' "$2" | install /dev/stdin "bin/$1"; }
program containerd 'echo "containerd containerd.io $release abc"'
program systemctl 'echo "$*" >>restarts && touch run/containerd/containerd.sock'
node() { # HOW SCRIPT
	cat "$templates/machine/machine-lib.sh" "$templates/machine/machine-$2.sh" | sed "s#/etc/\|/run/#$work&#g" | how=$1 sh
}
settles() { [ "$(node check "$1")" ] && node apply "$1" >said && prints '' node check "$1" || die "$1 with '$logins' does not settle"; }
hides() { [ "$(stat -c %a "$1")" = 600 ] && [ "$(grep -cxF "$2" "$1")" = 1 ] || die "$(ls -l "$1" && cat "$1")"; }
ours() { printf '%s\n' '# Written by hactl.' "$2" >"etc/$1"; }
ours containerd/config.toml 'version = 2'
ours apt/sources.list.d/hactl-kubernetes.sources 'URIs: http://m/core:/stable:/v1.34/deb/'
ours yum.repos.d/hactl-kubernetes.repo 'baseurl=http://m/core:/stable:/v1.34/rpm/'
ours yum.repos.d/hactl-containerd.repo 'baseurl=http://other/linux/rhel'
export logins release=1.7.28 mirrors='a.io https://m:5000
b.io https://m:5000/v2/b
a.io.org https://other'
for secret in earlier "$password"; do
	logins=$(printf '%s me:%s\n' a.io/ "$secret" b.io/ "$secret" http://m/core "$secret" http://m/linux "$secret")
	settles logins
	settles registries
done
hides etc/apt/auth.conf.d/hactl-kubernetes.conf "machine http://m/core login me password $password"
hides etc/yum.repos.d/hactl-kubernetes.repo "password=\"$password\""
hides etc/containerd/certs.d/a.io/hosts.toml "Authorization = \"Basic $auth\""
grep -qxF '[host]' etc/containerd/certs.d/a.io.org/hosts.toml || die "containerd 1.6 would ignore the mirror"
hides etc/containerd/config.toml "auth = \"$auth\""
[ "$(wc -l <restarts)" = 2 ] || die "restarts: $(cat restarts)"
! grep -r earlier etc && ! grep 'password\|Basic' etc/yum.repos.d/hactl-containerd.repo etc/containerd/certs.d/a.io.org/* ||
	die "a login is where it does not belong"
logins=''
settles logins
settles registries
! grep -rF -e "$password" -e "$auth" etc || die "a login is left"
logins='a.io/ me:x' release=v2.1.0
settles registries
[ "$(wc -l <restarts)" = 3 ] || die "containerd 2.1 is restarted for a login"

# ---- a helm that prints what it pulls, as from 4.2.1 on
program helm 'echo "$*" >>arguments
case $* in *oci://*) echo "Pulled: a" && cat "$HELM_REGISTRY_CONFIG" >given ;; esac
case $1 in
repo) cp "$HELM_REPOSITORY_CONFIG" given && install -D given "$HELM_REPOSITORY_CACHE/hactl-index.yaml" ;;
pull) echo "kind: A" >"${2#*=}/a.tgz" ;;
esac'
mkdir tmp
pulls() { # CHART REPOSITORY LOGIN_AS_GIVEN
	cat "$templates/addons/helm-lib.sh" "$templates/addons/helm-pull.sh" >script
	[ "$(cat "$(XDG_RUNTIME_DIR=$PWD/tmp work=$PWD chart=$1 repository=$2 login=me:$password sh script 2>said)")" = 'kind: A' ] && grep -qF "$3" given ||
		die "$1: $(cat said given)"
}
pulls oci://m:5000/a '' "\"m:5000\": {\"auth\": \"$auth\"}"
pulls a https://m "password: 'a\"''\\n&\$(id):@'"
! grep -F '(id)' arguments && rmdir tmp || die "helm's login is in an argument, or is left in a file"
