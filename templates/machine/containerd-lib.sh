# Comes between pm.sh and the scripts that upgrade containerd. Adds these verbs:
#   owner FILE            prints its package
#   installed PACKAGE     prints its version, if the node has it
#   versions PACKAGE...   prints "PACKAGE VERSION" for all that the sources have now; fails if one cannot be read
#   save PACKAGE DIR      keeps what restore needs, which then works without any source
#   restore DIR
#   prepare SPEC...       downloads them, and refuses to remove other packages
#   replace SPEC...
# shellcheck disable=SC2016,SC2046,SC2034 # dpkg expands it; lists; for the scripts
PACKAGES='containerd containerd.io runc'
export LC_ALL=C
command=$(systemctl show -p ExecStart --value containerd 2>/dev/null)
program=$(echo "$command" | sed -n 's/^{ path=\([^ ]*\).*/\1/p')
config=$(echo "$command" | sed -nE 's/.* (-c|--config)[ =]([^ ]*).*/\2/p')
config=$(readlink -m "${config:-/etc/containerd/config.toml}")

program_version() { "$program" --version 2>/dev/null | awk '{ sub(/^v/, "", $3); sub(/[^0-9.].*/, "", $3); print $3 }'; }
copy_files() { # DIR: those on standard input
	while IFS= read -r file; do
		[ ! -f "$file" ] || { mkdir -p "$1/${file%/*}" && cp -a --remove-destination "$file" "$1/$file"; } || return
	done
}

apt_owner() { dpkg-query -S "$1" 2>/dev/null | sed -n '$s/:.*//p'; }
apt_installed() { dpkg-query -Wf '${db:Status-Status} ${Version}\n' "$1" 2>/dev/null | sed -n 's/^installed //p'; }
# What is newer than the candidate is from backports, or pinned away.
apt_versions() {
	mkdir -p "$tmp/own/partial" && apt_option Dir::State::Lists "$tmp/own" && apt_option Dir::Cache "$tmp/own"
	apt-get -q -o Acquire::Languages=none -o Acquire::Retries=1 -o Acquire::http::Timeout=20 update --error-on=any >/dev/null
	status=$?
	for name; do
		most=$(apt_offered "$name")
		for one in $(apt-cache madison "$name" 2>/dev/null | awk '/Packages$/ { print $3 }'); do
			dpkg --compare-versions "$one" gt "$most" || echo "$name $one"
		done
	done
	return $status
}
# Makes a package of the installed files.
apt_save() {
	tree=$2/tree
	dpkg-query -L "$1" | copy_files "$tree" && mkdir "$tree/DEBIAN" || return
	dpkg-query -s "$1" | awk '/^[^ ]/ { skips = /^(Status|Conffiles|Config-Version):/ } !skips' >"$tree/DEBIAN/control"
	for part in $(dpkg-query --control-list "$1" | grep -vx conffiles); do
		dpkg-query --control-show "$1" "$part" >"$tree/DEBIAN/$part" && chmod 755 "$tree/DEBIAN/$part" || return
	done
	# Without a difference, dpkg would take the user's settings for the package's, and a later update would replace them.
	for file in $(dpkg-query -Wf '${Conffiles}\n' "$1" | awk '{ print $1 }'); do
		[ ! -f "$file" ] || { rm -f "$tree$file" && echo | cat "$file" - >"$tree$file" && echo "$file" >>"$tree/DEBIAN/conffiles"; } || return
	done
	TMPDIR=$2 dpkg-deb -Znone --build "$tree" "$2/$1.deb" >/dev/null && rm -r "$tree"
}
patient_dpkg() {
	for _ in $(seq 120); do
		said=$(dpkg --force-confold,depends,hold,remove-reinstreq "$@" 2>&1) && return
		case $said in *'locked by another'*) sleep 5 ;; *) break ;; esac
	done
	echo "$said" && false
}
apt_restore() {
	for name in $PACKAGES; do [ -e "$1/$name.deb" ] || patient_dpkg --remove "$name" || return; done
	patient_dpkg --install "$1"/*.deb
}
apt_prepare() {
	apt_option APT::Get::Remove true
	lost=$(apt_install -s "$@" | awk -v own=" $PACKAGES " '$1 == "Remv" && !index(own, " " $2 " ") { printf " %s", $2 }')
	[ -z "$lost" ] || fail "apt would remove$lost; remove that first, or upgrade containerd yourself"
	apt_install --download-only "$@"
}
apt_replace() { apt_install "$@"; }

dnf_owner() { ! dnf_owns "$1" || rpm -qf --qf '%{name}\n' "$1" | head -n 1; }
dnf_file() { rpm -q --qf '%{name}-%{version}-%{release}.%{arch}.rpm\n' "$@" | grep '\.rpm$'; }
dnf_is_replaced() { dnf_file "$1" | grep -qsxFf "$replaced" 2>/dev/null; }
dnf_installed() { if dnf_is_replaced "$1"; then echo 0; else rpm -q --qf '%{version}-%{release}\n' "$1" | grep '^[0-9]'; fi; }
dnf_versions() {
	set -- -q -y "$ALL" --disableplugin=versionlock --setopt=cachedir="$tmp/own" --setopt=logdir="$tmp" \
		repoquery --arch "$(uname -m)" --qf '%{name} %{version}-%{release}\n' "$@"
	dnf --setopt='*.skip_if_unavailable=0' "$@" || { dnf --setopt='*.skip_if_unavailable=1' "$@" && false; }
}
dnf_save() { rpm -ql "$1" | copy_files "$2/files" && rpm -q "$1" >>"$2/rpms"; }
# rpm cannot make a package of installed files. After a power cut, it may list both versions.
dnf_restore() {
	for name in $PACKAGES; do rpm -q "$name" | sort -V | tail -n +2; done | xargs -r rpm -e --justdb --nodeps --noscripts
	if ! dnf_install $(cat "$1/rpms") >/dev/null 2>&1 || ! rpm -q $(cat "$1/rpms") >/dev/null; then
		for name in $PACKAGES; do dnf_file "$name"; done | grep -vFf "$1/rpms" >"$replaced"
		echo "hactl: dnf cannot install the earlier containerd, so only its files are put back, and rpm still lists the new one"
	fi
	(cd "$1/files" && find . ! -type d | copy_files '')
}
dnf_prepare() { dnf_install --downloadonly "$@"; }
dnf_replace() {
	dnf_install "$@" || return
	for name in $PACKAGES; do ! dnf_is_replaced "$name" || dnf reinstall -y "$ALL" --disableplugin=versionlock "$name" || return; done
}
