# pm.sh for the family of Red Hat.
# shellcheck disable=SC2086,SC2317,SC2329 # lists and plain words; called by name

has dnf || dnf() { yum --disableexcludes=all "$@"; }
dnf_fetch() { curl_fetch "$@"; }
dnf_key_url() { if [ "$1" = kubernetes ]; then echo "$2/rpm/repodata/repomd.xml.key"; else echo "$2/rhel/gpg"; fi; }
# An update of the system leaves out what is excluded. That is how dnf holds a package without a plugin.
dnf_source() { # NAME URL KEY_FILE
	printf '%s\n' "$OURS" "[hactl-$1]" "name=$1" gpgcheck=1 "gpgkey=file://$3" skip_if_unavailable=0
	if [ "$1" = kubernetes ]; then
		printf '%s\n' "baseurl=$2/rpm/" 'exclude=kubeadm kubelet kubectl cri-tools kubernetes-cni'
	else
		system && printf '%s\n' "baseurl=$2/rhel/$major/\$basearch/stable" includepkgs=containerd.io exclude=containerd.io
	fi
	dnf_login "$2"
}
# dnf 4 reads 'all', and dnf 5 '*'.
ALL="--setopt=disable_excludes=all,*"
dnf_offers() {
	install -d -m 700 "$tmp/sources" && printf '%s\n' "$3" >"$tmp/key.asc" && dnf_source "$1" "$2" "$tmp/key.asc" >"$tmp/sources/only.repo" || return
	machine=$(uname -m)
	[ -z "${imagined:-}" ] || { system && machine=$(echo "$arch" | sed 's/amd64/x86_64/; s/arm64/aarch64/'); }
	for signed in 1 0; do # a mirror may have only the packages' own signatures
		! dnf -q -y "$ALL" --setopt=reposdir="$tmp/sources" --setopt=cachedir="$tmp/cache" --setopt=logdir="$tmp" \
			--setopt="hactl-$1.repo_gpgcheck=$signed" --setopt=timeout=20 --setopt=retries=1 \
			${imagined:+--releasever="$major" --forcearch="$machine"} repoquery --arch "$machine,noarch" --qf '%{name} %{version}-%{release}\n' kubeadm containerd.io 2>"$tmp/said" || return 0
		grep -q 'repomd.xml.asc' "$tmp/said" || break
	done
	{ grep -m 1 -o 'Status code: [0-9]*' "$tmp/said" || grep . "$tmp/said" | tail -n 1; } >&2
	return 1
}
dnf_is_gone() {
	found=$(dnf -q -y "$ALL" --setopt=cachedir="$tmp/cache" --setopt=logdir="$tmp" --setopt='*.skip_if_unavailable=0' repoquery "$1" 2>/dev/null) &&
		[ -z "$found" ]
}
dnf_kernel_advice() { echo "run 'dnf install --best ${1%%-modules-*} ${1%%-modules-*}-modules-extra'"; }
# rpm keeps a key that it has, also if that has expired.
dnf_add_key() {
	key=/etc/pki/rpm-gpg/hactl-$1.asc
	[ ! -e "$key" ] || [ "$2" = "$(cat "$key")" ] || [ "$1" != kubernetes ] || rpm_key | xargs -r rpm -e
	write "$key" "$2"
}
dnf_add_source() {
	dnf_add_key "$1" "$3"
	write "/etc/yum.repos.d/hactl-$1.repo" "$(dnf_source "$1" "$2" "$key")" "$([ -z "$(login_for "$2")" ] || echo 600)"
	# A source that dnf cannot read would stop every later installation.
	said=$(dnf -q -y --disablerepo='*' --enablerepo="hactl-$1" makecache 2>&1) ||
		{ rm "/etc/yum.repos.d/hactl-$1.repo" && fail "dnf cannot read hactl's source, so hactl has removed it: $(echo "$said" | tail -n 1)"; }
}
dnf_offered() { dnf -q -C "$ALL" repoquery --latest-limit 1 --qf '%{version}\n' "$1" 2>/dev/null | grep '^[0-9]' | tail -n 1; }
dnf_owns() { rpm -qf "$1" >/dev/null 2>&1; }
dnf_refresh() { :; } # see dnf_install
dnf_pin() { case $1,$2 in cri-tools,*) echo "$1" ;; *,*.*.*) echo "$1-$2" ;; *) echo "$1-$2.*" ;; esac; }
dnf_install() {
	locked= # by a plugin, as apt-mark does with 'hold'
	! grep -qsv '^ *#' /etc/dnf/plugins/versionlock.list || locked=--disableplugin=versionlock
	set -- $locked install -y "$ALL" "$@"
	for _ in $(seq 120); do # dnf 5 does not wait for another one
		{ ! dnf "$@" 2>&1 || : >"$tmp/done"; } | while IFS= read -r line; do
			case $line in *'transaction lock'* | *'Waiting for process'*) echo "$line" && echo "$line" >&3 ;; esac
		done 3>"$tmp/locks"
		! rm "$tmp/done" 2>/dev/null || return 0
		case $(cat "$tmp/locks") in *'transaction lock'*) sleep 5 ;; *) break ;; esac
	done
	dnf --refresh "$@" # its lists may be two days old
}
# A minimal installation has no tar, but dnf's Python.
untar() { if has tar; then tar -xf "$1" -C "$2"; else python3 -m tarfile -e "$1" "$2"; fi; }
dnf_use_kit() {
	rm -rf "$1/repodata" && untar "$1/Packages" "$1" && mkdir "$tmp/kit" || return
	printf '%s\n' '[hactl-kit]' name=hactl "baseurl=file://$1" gpgcheck=0 >"$tmp/kit/kit.repo"
	dnf() { command dnf --setopt=reposdir="$tmp/kit" --setopt=cachedir="$tmp/cache" --setopt=install_weak_deps=0 "$@"; }
}
# Names the packages that rpm lists, although hactl has put the files of earlier ones back.
replaced=/var/lib/hactl/runtime-replaced
# dnf has no form of its plan for scripts, so these are all that the node does not have in this version.
dnf_lacks() {
	rpm -qa --qf '%{name}-%{version}-%{release}.%{arch}.rpm\n' >"$tmp/has"
	# shellcheck disable=SC2086 # a list
	printf '%s\n' $1 | grep -vxFf "$tmp/has" || :
	cat $replaced 2>/dev/null || :
}
dnf_held() { :; }
dnf_hold() { :; }
# rpm registers the new package before it removes the earlier one.
dnf_repair() {
	[ -e $installing ] || return 0
	for name in $(head -n 1 $installing | cut -s -d ' ' -f 2-); do rpm -q "$name" | sort -V | head -n -1; done | xargs -r rpm -e --nodeps || :
}

rpm_key() { rpm -q gpg-pubkey --qf '%{name}-%{version}-%{release} %{summary}\n' | awk '/isv:kubernetes / { print $1; exit }'; }
dnf_renew_key() {
	old=$(rpm_key)
	rpm -q "$old" --qf '%{description}\n' >"$tmp/old" 2>&1 && has_ended "$tmp/old" &&
		fetch_later_key "$tmp/old" "$(own_sources | xargs sed -n 's#^gpgkey=\(.*/core:/stable:/v1\..*\)#\1#p' | head -n 1)" || return 0
	rpm -e "$old" && rpm --import "$tmp/later"
}
dnf_list_own() {
	curl_fetch "$tmp/list" "$1/rpm/repodata/repomd.xml" &&
		curl_fetch "$tmp/list" "$1/rpm/$(grep -o 'repodata/[^"]*-primary.xml.gz' "$tmp/list")" &&
		gzip -dc <"$tmp/list" | tr '\n' ' ' | grep -o '<name>kubeadm</name>[^/]*</arch>[^/]*ver="[^"]*' | sed 's/.*"/kubeadm /'
}
