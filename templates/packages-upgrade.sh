# Installs packages of a certain Kubernetes release with the system's package manager.
# In: names, version (such as v1.34.3). Comes after apt-update.sh, packages.sh and fetch.sh.
set -eu
version=${version#v}
release=${version%.*}
# Each minor release has a repository of its own.
for f in /etc/apt/sources.list.d/* /etc/yum.repos.d/* /etc/zypp/repos.d/*; do
	! grep -qs '/core:/stable:/v1\.' "$f" || { sed -i "s#\(/core:/stable:/v\)1\.[0-9]*/#\1$release/#" "$f" && sync "$f"; }
done
# The repository's signing key ends every few years, and is then published again with a later date. No package manager
# fetches it.
home=$(mktemp -d)
trap 'rm -rf "$home"' EXIT
show_key() { gpg --homedir "$home" --batch --quiet --with-colons --show-keys "$1" 2>/dev/null; }
has_ended() { show_key "$1" | awk -F: -v now="$(date +%s)" '$1 == "pub" { n++; ended += $7 && $7 < now } END { exit !n || ended < n }'; }
fingerprints() { show_key "$1" | grep '^fpr:'; }
# fetch_key FILE URL: gets the later one of this key as $home/new. Fails if there is none: rpm may accept the old one.
fetch_key() {
	fetch "$home/new" "$2" || return
	same=$(fingerprints "$1") && [ "$same" = "$(fingerprints "$home/new")" ] || {
		echo "$2 is not the key that signed Kubernetes' packages before" >&2
		exit 1
	}
	! has_ended "$home/new" || { echo "the signing key of Kubernetes' packages has expired, also at $2" >&2; return 1; }
	echo "hactl: the signing key of Kubernetes' packages had expired, and was fetched again"
}
renew_apt_key() {
	source=$(grep -ls '/core:/stable:/v1\.' /etc/apt/sources.list.d/* | head -n 1) || :
	key=$(grep -ios 'signed-by[=:] *[^] ]*' "$source" | head -n 1 | sed 's/.*[=: ]//')
	[ -f "$key" ] && has_ended "$key" || return 0
	fetch_key "$key" "$(grep -o 'https\{0,1\}://[^ ]*/core:/stable:/v1\.[0-9]*/deb' "$source" | head -n 1)/Release.key" || return 0
	case $key in
	*.asc) cat "$home/new" >"$key.new" ;; # apt goes by the name
	*) gpg --homedir "$home" --batch --dearmor <"$home/new" >"$key.new" ;;
	esac
	chmod 644 "$key.new" # apt reads it as another user
	sync "$key.new"
	mv "$key.new" "$key"
}
renew_rpm_key() {
	old=$(rpm -q gpg-pubkey --qf '%{name}-%{version}-%{release} %{summary}\n' | awk '/isv:kubernetes / { print $1; exit }')
	rpm -q "$old" --qf '%{description}\n' >"$home/old" 2>&1 && has_ended "$home/old" || return 0
	fetch_key "$home/old" "$(cat /etc/yum.repos.d/* /etc/zypp/repos.d/* 2>/dev/null | sed -n 's#^gpgkey=\(.*/core:/stable:/v1\..*\)#\1#p' | head -n 1)" || return 0
	rpm -e "$old"
	rpm --import "$home/new"
}
if has apt-get; then
	renew_apt_key
	apt_update || : # another source may have failed
elif has dnf || has zypper; then
	renew_rpm_key
else
	echo "hactl cannot install packages on this system; use --binaries" >&2
	exit 1
fi
finish_packages && install_packages "$version" $names
