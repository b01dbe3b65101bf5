# Comes before each script of pkg/machine.
# In: how (check or apply, for scripts that have both), proxy and no_proxy (may be empty). On the operator's machine,
# imagined has what /etc/os-release would say, and manager and arch are set.
# shellcheck disable=SC2015 # 'A && B || C' is meant
set -u
umask 022
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
OURS='# Written by hactl.'
has() { command -v "$1" >/dev/null; }
fail() { printf '%s\n' "$*" >&2 && exit 1; }
is_ours() { [ "$(head -n 1 "$1" 2>/dev/null)" = "$OURS" ]; }
in_container() { [ -e /run/systemd/container ]; }
# change WORDS: a check prints them, and fails. So what follows '&&' happens only when the script applies.
change() { [ "$how" = apply ] || { echo "$*" && false; }; }

# write FILE TEXT [MODE]: replaces it in one step, also across a power cut. Keeps a copy of a file that is not from hactl.
write() {
	{ [ ! -s "$1" ] || is_ours "$1" || [ "${2#"$OURS"}" = "$2" ] || cp -p "$1" "$1.before-hactl"; } &&
		mkdir -p "${1%/*}" && (umask 077 && printf '%s\n' "$2" >"$1.new") && chmod "${3:-644}" "$1.new" &&
		sync "$1.new" && mv -f "$1.new" "$1" || fail "cannot write $1"
}
# updates FILE TEXT [MODE]: succeeds if it has written the file.
updates() { [ "$2" != "$(cat "$1" 2>/dev/null)" ] && change "write $1" && write "$@"; }
# shellcheck disable=SC2034 # for the scripts
system() {
	if [ "${imagined:-}" ]; then eval "$imagined"; else . /etc/os-release; fi && major=${VERSION_ID:-} && major=${major%%.*}
}
