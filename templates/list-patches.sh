# Prints the patch releases of a minor one that the node's package source has, the newest first.
# In: release (such as 1.34). Comes after fetch.sh.
set -eu
hint="run 'hactl upgrade --install $release.N' with the number of a patch release"
url=$(cat /etc/apt/sources.list.d/* /etc/yum.repos.d/* /etc/zypp/repos.d/* 2>/dev/null | grep -v '^ *#' |
	grep -o 'https\{0,1\}://[^ ]*/core:/stable:/v1\.[0-9]*/[a-z]*' | head -n 1 | sed "s#/v1\.[0-9]*/#/v$release/#")
[ -n "$url" ] || { echo "the node has no package source of Kubernetes (.../core:/stable:/v$release/); $hint" >&2; exit 1; }
list=$(mktemp)
trap 'rm -f "$list"' EXIT
get() { fetch "$list" "$url/$1"; }
case $url in
*/deb)
	get Packages
	awk '$1 == "Package:" { name = $2 } $1 == "Version:" && name == "kubeadm" { print $2 }' "$list"
	;;
*)
	get repodata/repomd.xml
	get "$(grep -o 'repodata/[^"]*-primary.xml.gz' "$list")"
	gzip -dc <"$list" | tr '\n' ' ' | grep -o '<name>kubeadm</name>[^/]*</arch>[^/]*ver="[^"]*' | sed 's/.*"//'
	;;
esac | sed 's/-.*//' | sort -urV | grep . || { echo "cannot find kubeadm at $url; $hint" >&2; exit 1; }
