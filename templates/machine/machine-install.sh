# Installs packages, and first completes an installation that a power cut has ended. This is a job. Comes after pm.sh.
# In: names (packages of Kubernetes), version (theirs: 1.34.3, 1.34, or empty for any), holds (yes: hold them; otherwise,
# those that are held stay so), extras (other packages), for each source to add NAME_url and NAME_key, and kit (a
# directory that takes the place of all sources, and is then deleted; may be empty). last_minor is the last release to ask
# for an extended key: 41 for 1.41. idle is the unit of a new package that must not run; may be empty.
# shellcheck disable=SC2086,SC2046 # lists
# shellcheck disable=SC2015 # 'A && B || C' is meant
set -e
[ $manager != none ] || fail "hactl cannot install packages on this system"

# The key of a source that the user has added ends every few years, and is then published again with a later date. No
# package manager fetches it.
show_key() { gpg --homedir "$tmp" --batch --quiet --with-colons --show-keys "$1" 2>/dev/null; }
has_ended() { show_key "$1" | awk -F: -v now="$(date +%s)" '$1 == "pub" { n++; ended += $7 && $7 < now } END { exit !n || ended < n }'; }
fingerprints() { show_key "$1" | grep '^fpr:'; }
fetch_from_later_release() { # FINGERPRINTS URL
	rest=${2##*/core:/stable:/v1.}
	for minor in $(seq "${last_minor:-0}" -1 $((${rest%%/*} + 1))); do
		rm -f "$tmp/later"
		pm fetch "$tmp/later" "${2%"$rest"}$minor/${rest#*/}" 2>/dev/null || continue
		[ "$1" != "$(fingerprints "$tmp/later")" ] || has_ended "$tmp/later" || return 0
	done
	return 1
}
# fetch_later_key FILE URL: as $tmp/later, and the one at URL as $tmp/published. Fails if there is none: rpm may accept the old one.
fetch_later_key() {
	pm fetch "$tmp/later" "$2" || return
	same=$(fingerprints "$1") && [ "$same" = "$(fingerprints "$tmp/later")" ] ||
		fail "$2 is not the key that signed Kubernetes' packages before"
	cp "$tmp/later" "$tmp/published"
	! has_ended "$tmp/later" || fetch_from_later_release "$same" "$2" ||
		{ echo "the signing key of Kubernetes' packages has expired, also at $2 and in later releases" >&2; return 1; }
	echo "hactl: the signing key of Kubernetes' packages had expired, and was fetched again"
}
follow_own_sources() {
	for f in $(own_sources); do
		sed -i "s#\(/core:/stable:/v\)1\.[0-9]*/#\1$(echo "$version" | cut -d . -f 1,2)/#" "$f" && sync -d "$f"
	done
	[ -z "$(own_sources)" ] || pm renew_key
}

# Installs what the two files name.
install_noted() {
	specs=$(cat $preparing 2>/dev/null) || :
	if [ -e $installing ]; then
		read -r release list <$installing
		for name in $list; do
			if [ "$release" = - ]; then specs="$specs $name"; else specs="$specs $(pm pin "$name" "$release")"; fi
		done
	fi
	status=0
	(set -f && pm install $specs) || status=$?
	[ $status = 0 ] || [ "$holds" != yes ] || return $status
	held=$(tail -n +2 $installing 2>/dev/null) || :
	case " $specs " in *' containerd '*) held="$held containerd" ;; *' containerd.io '*) held="$held containerd.io" ;; esac
	[ -z "$held" ] || pm hold $held
	rm -f $installing $preparing
	return $status
}

[ -z "${kit:=}" ] || pm use_kit "$kit"
case "$manager $extras " in apt*' tar '*) has tar || { pm refresh || :; apt_restore_tar; } ;; esac
pm repair
downgrades=''
if [ -z "$names$extras" ]; then
	install_noted || [ ! -e $installing ] # the user may have installed newer ones since
	exit
fi
case " $extras " in *' ca-certificates '*) # for the sources that follow
	case $kubernetes_url$containerd_url in *https:*) pm refresh || :; pm install ca-certificates ;; esac
esac
[ -z "$containerd_url" ] || pm add_source containerd "$containerd_url" "$containerd_key"
if [ "$kubernetes_url" ]; then
	pm add_source kubernetes "$kubernetes_url" "$kubernetes_key"
elif [ "$version" ] && [ -z "$kit" ]; then
	follow_own_sources
fi
pm refresh || echo "cannot read all sources of packages; continuing with the others"
# A new containerd gets hactl's settings, and not those of its package.
case " $extras" in *' containerd'*) [ -e /etc/containerd/config.toml ] || write /etc/containerd/config.toml "$OURS
version = 2" ;; esac
if [ "$extras" ]; then write $preparing "$extras"; elif [ "$holds" = yes ]; then rm -f $preparing; fi
[ -z "$names" ] || write $installing "${version:--} $names
$(if [ "$holds" = yes ]; then printf '%s\n' $names; else pm held $names; tail -n +2 $installing 2>/dev/null; fi)"
# shellcheck disable=SC2034 # for apt_install
downgrades=yes
install_noted
[ -z "${idle:-}" ] || systemctl -q disable --now "$idle" || :
[ -z "$kit" ] || rm -rf "$kit"
