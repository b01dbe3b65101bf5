# Comes before each script of pkg/parts/machine.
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
		sync -d "$1.new" && mv -f "$1.new" "$1" || fail "cannot write $1"
}
# updates FILE TEXT [MODE]: succeeds if it has written the file.
updates() { [ "$2" != "$(cat "$1" 2>/dev/null)" ] && change "write $1" && write "$@"; }

# $logins has a line "START USER:PASSWORD" for each server. Only the shell's own commands may get one as an argument.
login_line() { # ADDRESS
	printf '%s\n' "${logins:-}" | while IFS= read -r line; do
		case $1 in "${line%% *}"*) printf %s "$line" && break ;; esac
	done
}
login_for() { line=$(login_line "$1") && printf %s "${line#* }"; }
# Turns such lines into those of auth.conf. apt compares hosts without brackets, and paths in its own encoding.
apt_logins() { sed -n 's/^\([^ +~]*\)[^ ]* \([^:]*\):/machine \1 login \2 password /; s#^\(machine [a-z]*://\)\[\([^]]*\)]#\1\2#; /./p'; }
apt_keep_login() { # NAME URL
	set -- "/etc/apt/auth.conf.d/hactl-$1.conf" "$(login_line "$2" | apt_logins)"
	if [ "$2" ]; then
		updates "$1" "$OURS
$2" 600 || :
	elif is_ours "$1" && change "remove $1"; then
		rm "$1"
	fi
}
dnf_login() { login_for "$1" | sed 's/^\([^:]*\):\(.*\)/username="\1"\npassword="\2"\n/'; }

# shellcheck disable=SC2034 # for the scripts
system() {
	if [ "${imagined:-}" ]; then eval "$imagined"; else . /etc/os-release; fi && major=${VERSION_ID:-} && major=${major%%.*}
}
