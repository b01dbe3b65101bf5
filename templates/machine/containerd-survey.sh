# Prints lines of key=value about the node's containerd. Changes nothing. Comes after containerd-lib.sh.
# In: how. Each but the first prints "newer=PACKAGE VERSION", the oldest first:
#   installed
#   own:    from the node's sources; without Docker's package if hactl has added its source
#   docker: from url, with key
#   kit:    from files, which has names of packages' files
# shellcheck disable=SC2086 # lists
put() { printf '%s=%s\n' "$1" "$2"; }
has_our_source() { is_ours /etc/apt/sources.list.d/hactl-containerd.sources || is_ours /etc/yum.repos.d/hactl-containerd.repo; }
# hactl writes the first settings before it installs the package, and holds it.
is_from_hactl() {
	[ "$package" = containerd.io ] && has_our_source && return
	is_ours "$config" && [ ! -e "$config.before-hactl" ] && { [ $manager != apt ] || [ "$(pm held "$package")" ]; }
}

case $how in
installed)
	put runtime "$(program_version)"
	case $manager in apt | dnf) package=$(pm owner "$program") ;; *) exit 0 ;; esac
	case $package in containerd | containerd.io) put runtime_package "$package" ;; *) exit 0 ;; esac
	put runc "$(pm installed runc)"
	! is_from_hactl || put runtime_is_ours yes
	exit 0
	;;
own)
	! has_our_source || PACKAGES='containerd runc'
	pm versions $PACKAGES >"$tmp/offers" 2>"$tmp/why" || put unread "$(grep -m 1 . "$tmp/why" | sed 's#://[^/ ]*@#://#g' | cut -c -300)"
	;;
docker) pm offers containerd "$url" "$key" >"$tmp/offers" || exit ;;
kit) printf '%s\n' $files | sed -nE 's/_([0-9]+)\+3a/_\1:/; s/_(.*)_.*\.deb$/ \1/p; s/-([^-]*-[^-]*)\.[^.]*\.rpm$/ \1/p' >"$tmp/offers" ;;
*) echo "unknown word '$how'" >&2 && exit 2 ;;
esac
for name in $PACKAGES; do
	grep -q "^$name " "$tmp/offers" || continue
	put "offers_$name" yes
	now=$(pm installed $name | tail -n 1)
	{ echo "${now:-0}" && sed -n "s/^$name //p" "$tmp/offers"; } | sort -uV |
		awk -v name=$name -v now="${now:-0}" 'is_newer { print "newer=" name, $0 } $0 "" == now { is_newer = 1 }'
done
