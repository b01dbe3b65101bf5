# Installs programs of another release, which hactl has copied to the node.
# In: names, version, file (the copy; for prepare), and how:
#   missing: prints the names that have not been prepared
#   prepare: puts a program beside the installed one, and checks its version
#   install: replaces the programs, and keeps the earlier ones as NAME.old
case $how in missing | prepare | install) ;; *) echo "unknown word '$how'" >&2; exit 2 ;; esac
set -eu
version_of() {
	case $name in
	kubeadm) "$1" version -o short ;;
	kubelet) "$1" --version | sed 's/.* //' ;;
	kubectl) "$1" version --client -o yaml | sed -n 's/^ *gitVersion: //p' ;;
	esac
}
prepare() {
	trap 'rm -f "$new.part"' EXIT
	cat "$file" >"$new.part"
	chmod 755 "$new.part"
	has=$(version_of "$new.part")
	[ "${has%%+*}" = "$version" ] || { echo "the new $name is ${has:-not a program}, not $version" >&2; exit 1; }
	sync -d "$new.part" 2>/dev/null || :
	mv -f "$new.part" "$new"
	rm -f "$file"
}
install() {
	[ -x "$new" ] || return 0
	[ ! -e "$old" ] || { rm -f "$old.old" && ln "$old" "$old.old" 2>/dev/null; } || cp -p "$old" "$old.old"
	mv -f "$new" "$old"
}
for name in $names; do
	old=$(readlink -f "$(command -v "$name" || echo "/usr/bin/$name")")
	new=${old%/*}/.$name-$version
	case $how in
	missing) [ -x "$new" ] || echo "$name" ;;
	prepare) prepare ;;
	install) install ;;
	esac
done
