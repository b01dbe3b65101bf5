# Finds the packages for nodes of another system, on the operator's machine. Comes after pm.sh. It keeps its own lists in
# $work, and assumes that a node has no package at all.
# In: url and key (of the distribution's packages) and other_arch, which may be empty, those of machine-install.sh, and how:
#   offered: prints the version of the distribution's containerd
#   list:    prints "FILE SIZE SHA256 URL" for each package; SIZE and SHA256 are 0 and - if only 'get' can download it
#   get:     downloads those into $top/packages
#   index:   writes $work/list, which makes a source of the packages $files in $top/packages
#   kubeadm: writes $work/kubeadm, for this machine; from $top/packages/$files unless that is empty
# shellcheck disable=SC2086,SC2046 # lists
set -ef
system
arch=${other_arch:-$arch}
work=$work/$ID-$VERSION_ID-$arch

needs() { has "$1" || fail "needs $1 on this machine for packages of $ID; install $2"; }
add_key() { printf '%s\n' "$2" >"$work/$1.asc"; }
add_sources() { # SUFFIX
	[ -z "$kubernetes_url" ] || { add_key kubernetes "$kubernetes_key" &&
		pm source kubernetes "$kubernetes_url" "$work/kubernetes.asc" >"$tmp/sources/kubernetes.$1"; }
	[ -z "$containerd_url" ] || { add_key containerd "$containerd_key" &&
		pm source containerd "$containerd_url" "$work/containerd.asc" >"$tmp/sources/containerd.$1"; }
}
specs() {
	for name in $names; do pm pin "$name" "$version"; done
	echo $extras
}

# ---- apt

apt_system_source() {
	parts=main ring=$work/system.asc
	[ "$ID" != ubuntu ] || parts='main universe'
	if [ -z "$key" ]; then
		ring=/usr/share/keyrings/$ID-archive-keyring.gpg
		[ -s "$ring" ] || fail "needs the keys of $ID on this machine; copy $ring from a node, and set download.key to the copy"
	fi
	stanza() { printf '%s\n' 'Types: deb' "URIs: $1" "Suites: $2" "Components: $parts" "Signed-By: $ring" ''; }
	case $url,$ID,$arch in
	,debian,*) stanza https://deb.debian.org/debian "$VERSION_CODENAME $VERSION_CODENAME-updates" &&
		stanza https://deb.debian.org/debian-security "$VERSION_CODENAME-security" ;;
	,ubuntu,amd64) stanza http://archive.ubuntu.com/ubuntu "$VERSION_CODENAME $VERSION_CODENAME-updates" ;;
	,ubuntu,*) stanza http://ports.ubuntu.com/ubuntu-ports "$VERSION_CODENAME $VERSION_CODENAME-updates" ;;
	*,ubuntu,*) stanza "$url" "$VERSION_CODENAME $VERSION_CODENAME-updates" ;;
	*) stanza "$url" "$VERSION_CODENAME" ;;
	esac
}
# Without this machine's settings, whose hooks would run.
apt_open() {
	needs apt-get apt
	mkdir -p "$work/lists/partial" "$work/none"
	apt_system_source >"$tmp/sources/system.sources"
	add_sources sources
	for option in Dir::Etc::parts Dir::Etc::preferencesparts; do apt_option $option "$work/none"; done
	for option in Dir::Etc::main Dir::Etc::sourcelist Dir::Etc::preferences Dir::State::status; do apt_option $option /dev/null; done
	apt_option Dir::Etc::sourceparts "$tmp/sources"
	apt_option Dir::State "$work"
	apt_option Dir::Cache "$work"
	apt_option APT::Architecture "$arch"
	apt_option APT::Architectures:: "$arch"
	apt_option APT::Sandbox::User root
	apt_option Acquire::Languages none
	apt_option Acquire::Retries 2
	apt_option Acquire::http::Timeout 20
	said=$(apt-get -q update --error-on=any 2>&1) || fail "cannot read the lists of packages: $(echo "$said" | sed -n 's/^[EW]: //p' | head -n 1)"
}
apt_list() {
	mkdir -p "$work/archives/partial"
	apt-get -qq -o Acquire::ForceHash=SHA256 install --print-uris --no-install-recommends $(specs) >"$work/uris"
	sed -n "s/^'\([^']*\)' \([^ ]*\) \([0-9]*\) SHA256:\([0-9a-f]*\)\$/\2 \3 \4 \1/p" "$work/uris" >"$work/wanted"
	[ "$(wc -l <"$work/uris")" = "$(wc -l <"$work/wanted")" ] || fail "a source has packages without a SHA-256; update that mirror"
	cat "$work/wanted"
}
apt_index() {
	for file in $files; do
		dpkg-deb -f "$top/packages/$file" Package Version Architecture Multi-Arch Essential Pre-Depends Depends Provides \
			Conflicts Breaks Replaces Installed-Size
		printf '%s\n' "Filename: ./$file" "Size: $(wc -c <"$top/packages/$file")" "SHA256: $(sha256sum <"$top/packages/$file" | cut -c -64)" ''
	done
}
apt_get_kubeadm() { (cd "$tmp" && apt-get -qq download "$(apt_pin kubeadm "$version")"); }
apt_unpack() { dpkg-deb --fsys-tarfile "$1" | tar -xO ./usr/bin/kubeadm; }

# ---- dnf

dnf_open() {
	needs /usr/bin/dnf 'dnf and dnf-plugins-core'
	needs createrepo_c createrepo_c
	add_sources repo
	sources=$tmp/sources
	if [ "$url" ]; then
		[ "$key" ] || fail "download.url needs download.key for packages of $ID"
		for part in BaseOS AppStream; do
			printf '%s\n' "[$part]" "name=$part" "baseurl=$url/$major/$part/\$basearch/os"
			dnf_login "$url/"
		done >"$sources/system.repo"
	else
		[ "$(. /etc/os-release && echo "$ID-${VERSION_ID%%.*}")" = "$ID-$major" ] ||
			fail "needs a source of packages for $ID; set download.url and download.key, or use a machine or container with $ID $major"
		sources=$sources,/etc/yum.repos.d
	fi
	case $arch in amd64) machine=x86_64 ;; *) machine=aarch64 ;; esac
	dnf() { # Debian enables the plugin local, which would copy the packages
		command dnf -q -y --disableplugin=local "$ALL" --setopt=reposdir="$sources" --setopt=cachedir="$work/cache" --setopt=logdir="$work" \
			--setopt=install_weak_deps=0 --setopt='*.skip_if_unavailable=0' --releasever="$major" --forcearch=$machine "$@"
	}
	dnf makecache >&2
}
dnf_download() { dnf download --arch $machine --arch noarch "$@"; }
dnf_list() {
	dnf_download --resolve --alldeps --url $(specs) >"$work/uris"
	sed -n 's#^[a-z]*://.*/\([^/]*\.rpm\)$#\1 0 - &#p' "$work/uris" | sed 's/%2[bB]/+/g' | sort
}
dnf_check() { # FILE...
	mkdir "$tmp/keys"
	for file in $(find "$work" -maxdepth 1 -name '*.asc') $([ "$url" ] || find /etc/pki/rpm-gpg -name 'RPM-GPG-KEY-*'); do
		rpmkeys --dbpath "$tmp/keys" --import "$file" 2>/dev/null || :
	done
	for file; do
		rpmkeys --dbpath "$tmp/keys" --checksig "$file" | grep -q ' signatures OK$' ||
			{ rm -f "$file" && fail "${file##*/} is not signed with its source's key"; }
	done
}
dnf_get() {
	dnf_download --resolve --alldeps --destdir "$top/packages" $(specs)
	cd "$top/packages" && dnf_check $files
}
dnf_index() {
	printf '%s\n' $files >"$tmp/files"
	createrepo_c -q --no-database --revision 0 --set-timestamp-to-revision --pkglist "$tmp/files" --outputdir "$tmp" "$top/packages" >&2
	tar -cC "$tmp" --sort=name --mtime=@0 repodata
}
dnf_get_kubeadm() { dnf_download --destdir "$tmp" "$(dnf_pin kubeadm "$version")" && dnf_check "$(find "$tmp" -name '*.rpm')"; }
dnf_unpack() { rpm2archive - <"$1" | tar -xzO ./usr/bin/kubeadm; }

mkdir -p "$work"
mkdir -m 700 "$tmp/sources" # those of dnf have the logins
rm -f "$work/system.asc"
[ -z "$key" ] || add_key system "$key"
case $how in
offered) pm open; pm offered containerd || : ;;
list | get) pm open; pm "$how" ;;
index) pm index >"${work%/*}/list" ;;
kubeadm)
	file=$top/packages/$files
	[ "$files" ] || { pm open; pm get_kubeadm; file=$(find "$tmp" -maxdepth 1 -name 'kubeadm[_-]*'); }
	pm unpack "$file" >"${work%/*}/kubeadm"
	chmod +x "${work%/*}/kubeadm"
	;;
*) echo "unknown word '$how'" >&2 && exit 2 ;;
esac
