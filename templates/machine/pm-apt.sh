# pm.sh for Debian and Ubuntu.
# shellcheck disable=SC2086 # lists and plain words

# apt_option NAME VALUE: for the rest of the script.
apt_option() { export APT_CONFIG="$tmp/apt.conf" && printf '%s "%s";\n' "$1" "$2" >>"$APT_CONFIG"; }
if [ "$manager" = apt ] && [ "${logins:-}" ]; then
	! printf %s "$logins" | grep -q ' .* ' || fail "apt cannot use a login with a space; use another one in the mirror's loginFile"
	(umask 077 && { printf %s "$logins" | apt_logins && cat /etc/apt/auth.conf 2>/dev/null; } >"$tmp/auth.conf") || :
	apt_option Dir::Etc::netrc "$tmp/auth.conf"
fi
# A new machine may have no curl.
apt_fetch() {
	said=$(/usr/lib/apt/apt-helper -qq -o APT::Sandbox::User=root -o Acquire::Retries=1 -o Acquire::http::Timeout=20 \
		download-file "$2" "$1" 2>&1) || { echo "$said" | sed -n 's/^E: Failed to fetch [^ ]* *//p' | head -n 1 >&2 && false; }
}
apt_key_url() { if [ "$1" = kubernetes ]; then echo "$2/deb/Release.key"; else system && echo "$2/$ID/gpg"; fi; }
apt_source() { # NAME URL KEY_FILE
	# shellcheck disable=SC2153 # the library sets it
	printf '%s\n' "$OURS" 'Types: deb' "Signed-By: $3"
	if [ "$1" = kubernetes ]; then
		printf '%s\n' "URIs: $2/deb/" 'Suites: /'
	else
		system && printf '%s\n' "URIs: $2/$ID" "Suites: $VERSION_CODENAME" 'Components: stable'
	fi
}
apt_offers() {
	mkdir -p "$tmp/sources" "$tmp/lists/partial" && printf '%s\n' "$3" >"$tmp/key.asc" &&
		apt_source "$1" "$2" "$tmp/key.asc" >"$tmp/sources/only.sources" || return
	set -- -o Dir::Etc::sourcelist=/dev/null -o Dir::Etc::sourceparts="$tmp/sources" -o Dir::State::Lists="$tmp/lists" \
		-o Dir::State::status=/dev/null -o Dir::Cache="$tmp" ${imagined:+-o "APT::Architecture=$arch" -o "APT::Architectures=$arch"}
	said=$(LC_ALL=C apt-get -q "$@" -o APT::Sandbox::User=root -o Acquire::Retries=1 -o Acquire::http::Timeout=20 update --error-on=any 2>&1) ||
		{ echo "$said" | sed -n '/^Err:/{n; s/^ *//p}; s/^[EW]: //p' | head -n 1 | tr -s ' ' >&2 && return 1; }
	apt-cache "$@" madison kubeadm containerd.io 2>/dev/null | awk '{ print $1, $3 }'
}
apt_is_gone() {
	mkdir -p "$tmp/lists/partial" && apt_option Dir::State::Lists "$tmp/lists" && apt_option Dir::Cache "$tmp" &&
		apt-get -q -o Acquire::Languages=none update --error-on=any >/dev/null 2>&1 && [ -z "$(apt_offered "$1")" ]
}
apt_kernel_advice() { echo "run 'apt-get update && apt-get dist-upgrade' for a newer kernel"; }
apt_add_key() { write "/etc/apt/keyrings/hactl-$1.asc" "$2"; }
# Prints "URL SUITE" for each source, and fails if apt cannot read its list of them.
# shellcheck disable=SC2016 # apt's variables
apt_list_sources() { apt-get indextargets --no-release-info --format '$(REPO_URI) $(RELEASE)' 2>"$tmp/unread"; }
# apt refuses all work if two entries for one source have different keys.
apt_add_source() {
	ours=/etc/apt/sources.list.d/hactl-$1.sources
	how=apply apt_keep_login "$1" "$2"
	! is_ours "$ours" || rm "$ours"
	known=$(apt_list_sources) || fail "apt cannot read its sources: $(head -n 1 "$tmp/unread")"
	if [ "$1" = containerd ] && system && printf '%s\n' "$known" | sed 's#/ # #' | grep -qxF "$2/$ID $VERSION_CODENAME"; then
		return # the node has its own entry
	fi
	apt_add_key "$1" "$3"
	write "$ours" "$(apt_source "$1" "$2" "/etc/apt/keyrings/hactl-$1.asc")"
	apt_list_sources >/dev/null ||
		{ rm "$ours" && fail "apt refuses hactl's source beside the node's own, so hactl has removed it: $(head -n 1 "$tmp/unread")"; }
}
apt_offered() { apt-cache policy "$1" 2>/dev/null | awk '$1 == "Candidate:" && $2 ~ /^[0-9]/ { print $2 }'; }
apt_owns() { dpkg-query -S "$1" >/dev/null 2>&1; }

# A machine that has just booted reads the lists itself and locks them, and DPkg::Lock::Timeout is not for that lock.
apt_refresh() {
	tries=0
	until said=$(apt-get update -q 2>&1); do
		case $said in *'Could not get lock'*) tries=$((tries + 1)) ;; *) tries=120 ;; esac
		[ $tries -lt 120 ] || { echo "$said" >&2; return 1; }
		[ $tries != 1 ] || echo "$said" | grep 'Could not get lock'
		sleep 5
	done
}
# Debian has a cri-tools, too.
apt_pin() {
	case $1,$2 in
	cri-tools,*) echo "$1$(apt-cache madison "$1" | awk '/core:\/stable:/ { print "=" $3; exit }')" ;;
	*,*.*.*) echo "$1=$2-*" ;;
	*) echo "$1=$2.*" ;;
	esac
}
apt_install() {
	apt-get install -y -q -o DPkg::Lock::Timeout=600 -o DPkg::Options::=--force-confold -o Dpkg::Use-Pty=0 \
		--no-install-recommends --allow-change-held-packages ${downgrades:+--allow-downgrades} "$@"
}
# dpkg needs tar, also to install tar. So Perl, which every Debian has, first takes the program out of its package.
# shellcheck disable=SC2016 # Perl's variables
apt_restore_tar() {
	spec=tar=$(apt-cache madison tar | awk '/Packages$/ { print $3; exit }')
	(cd "$tmp" && apt-get -qq -o APT::Sandbox::User=root download "$spec") || fail "dpkg needs tar, and apt cannot download it; install tar yourself"
	dpkg-deb --fsys-tarfile "$tmp"/tar_*.deb | perl -e 'while (read STDIN, $head, 512) {
		($name, $size) = unpack "Z100 x24 Z12", $head;
		read STDIN, $data, (oct($size) + 511) & ~511;
		print substr $data, 0, oct $size if $name =~ m{^\./(usr/)?bin/tar$} }' >"$tmp/tar"
	[ -s "$tmp/tar" ] || fail "dpkg needs tar, and its package has none; install tar yourself"
	install "$tmp/tar" /usr/bin/tar.new
	sync -d /usr/bin/tar.new
	mv /usr/bin/tar.new /usr/bin/tar
	apt_install --reinstall --allow-downgrades "$spec"
}
# hactl has compared each file with its checksum.
apt_use_kit() {
	mkdir -p "$tmp/lists/partial" && echo "deb [trusted=yes] file:$1 ./" >"$tmp/kit.list" || return
	apt_option Dir::Etc::sourcelist "$tmp/kit.list"
	apt_option Dir::Etc::sourceparts /dev/null
	apt_option Dir::State::Lists "$tmp/lists"
	apt_option Dir::Cache "$tmp"
	apt_option APT::Sandbox::User root
	apt_option APT::Get::Remove false # a package of the user that the kit cannot upgrade along
	said=$(apt-get -q update 2>&1) || fail "$said"
}
apt_lacks() {
	all=$1 && shift
	said=$(apt-get -s install --fix-broken --no-install-recommends --allow-change-held-packages --allow-downgrades "$@" 2>&1) ||
		fail "its packages do not fit those of the download ($(echo "$said" | sed -n '/be REMOVED/{N; s/\n//p}; /Depends:/p; s/^E: //p' |
			head -n 2 | tr -s ' \n' ' ' | sed 's/^ //; s/ $//')); run 'hactl download' again, or update the node"
	for name in $(echo "$said" | sed -n 's/^Inst \([^ :]*\).*/\1/p') $(has tar || echo tar); do
		for file in $all; do [ "${file%%_*}" != "$name" ] || echo "$file"; done
	done
}
apt_held() { apt-mark showhold "$@"; }
apt_hold() { apt-mark hold "$@"; }
# dpkg fails if another one runs, and the next installation repairs the rest.
apt_repair() {
	[ -z "$(ls /var/lib/dpkg/updates 2>/dev/null)" ] && [ ! -e $installing ] && [ ! -e $preparing ] && return
	dpkg --force-confold --configure -a || apt_install --fix-broken || :
}

keyring() { gpg --homedir "$tmp" --batch --quiet --no-autostart --no-permission-warning "$@"; }
apt_renew_key() {
	source=$(own_sources | head -n 1)
	key=$(grep -ios 'signed-by[=:] *[^] ]*' "$source" | head -n 1 | sed 's/.*[=: ]//')
	[ -f "$key" ] && has_ended "$key" && fetch_later_key "$key" "$(own_url)/deb/Release.key" || return 0
	case $key in *.asc) form=--armor ;; *) form=--no-armor ;; esac # apt goes by the name
	# gpg merges them. sqv needs a self-signature that is older than the repository's signature.
	for copy in "$tmp/later" "$tmp/published" "$key"; do
		said=$(keyring --import-options no-import-clean --import <"$copy" 2>&1) || fail "cannot renew the key in $key: $said"
	done
	keyring $form --export >"$key.new" && [ -s "$key.new" ] && sync -d "$key.new" && mv "$key.new" "$key"
}
apt_list_own() {
	apt_fetch "$tmp/list" "$1/deb/Packages" && awk '$1 == "Package:" { name = $2 } $1 == "Version:" { print name, $2 }' "$tmp/list"
}
