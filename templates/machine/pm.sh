# The node's package manager. 'pm VERB' calls MANAGER_VERB of pm-MANAGER.sh, which follow:
#   fetch FILE URL          downloads a file
#   key_url NAME URL        prints where a source has its key
#   offers NAME URL KEY     prints "PACKAGE VERSION" for all that a source has; checks its signature, and changes nothing
#   add_source NAME URL KEY, add_key NAME KEY
#   is_gone PACKAGE         succeeds if the node's sources can be read, and lack it; changes nothing
#   kernel_advice PACKAGE   prints how to get the newest kernel, with the modules of that package
#   offered PACKAGE         prints the version that the node's sources had when they were last read
#   owns FILE               succeeds if it is from a package
#   refresh                 reads the sources again
#   pin PACKAGE VERSION     prints how to ask for a release, or for the newest one of a minor release
#   install SPEC...
#   held PACKAGE..., hold PACKAGE...
#   use_kit DIR             takes packages only from there; DIR/Packages lists them
#   lacks FILES SPEC...     prints those of its files that an installation needs
#   repair                  after a power cut
# NAME is kubernetes or containerd. URL is like .../core:/stable:/v1.34, or .../linux.
# shellcheck disable=SC2015,SC2034 # 'A && B || C' is meant; other files use these variables
export DEBIAN_FRONTEND=noninteractive ZYPP_LOCK_TIMEOUT=600
export NEEDRESTART_SUSPEND=1 # it would restart services on several nodes at once
[ -z "$proxy" ] || export http_proxy="$proxy" https_proxy="$proxy" no_proxy="$no_proxy"
if [ "${imagined:-}" ]; then
	:
elif has apt-get; then
	manager=apt
elif has dnf || has yum; then
	manager=dnf
elif has zypper; then
	manager=zypper
else
	manager=none
fi
pm() { verb=$1 && shift && "${manager}_$verb" "$@"; }
tmp=$(mktemp -d) && chmod 755 "$tmp" || fail "cannot create a temporary directory; free some space"
trap 'rm -rf "$tmp"' EXIT

# These exist while packages are installed. The first has "VERSION PACKAGE..." of Kubernetes in its first line, and then
# the packages to hold. The second has the other packages.
installing=/var/lib/hactl/installing preparing=/var/lib/hactl/preparing

# Sources of Kubernetes' packages that the user has added. Each minor release has its own.
own_sources() { grep -ls '^[^#]*/core:/stable:/v1\.' /etc/apt/sources.list.d/* /etc/yum.repos.d/* /etc/zypp/repos.d/* | grep -v /hactl-; }
own_url() { own_sources | xargs -r grep -hv '^ *#' | grep -o 'https\{0,1\}://[^ ]*/core:/stable:/v1\.[0-9]*' | head -n 1; }

# Gets a file through the package manager's proxy. Passwords are not for the command line.
curl_fetch() {
	via=$(sed -n 's/^proxy *= *//p' /etc/dnf/dnf.conf 2>/dev/null | grep -m 1 '^http') || :
	{ [ -z "$via" ] || printf 'proxy = "%s"\n' "$via"; login_for "$2" | sed 's/["\\]/\\&/g; s/.*/user = "&"/'; } |
		curl -q -K - -gfsSL --retry 2 --max-time 60 -o "$1" "$2"
}
