# Finds a way to become root, and passes the rest of stdin to a root shell.
# In: hactl_how (auto, sudo, doas), hactl_password (length of the line with sudo's password, which
# comes next on stdin, twice, before a line of spaces; 0: none), hactl_script (bytes of a script to
# eval, which reads the rest of stdin; 0: sh -s).
# Prints the way on a separate line. 'password' means that sudo needs one.
PATH=$PATH:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
LC_ALL=C
export PATH LC_ALL

have() { command -v "$1" >/dev/null 2>&1; }

tell() { printf '\n%s:%s\n' "$hactl_nonce" "$1"; }

become() {
	tell "$1"
	shift
	[ "$hactl_script" != 0 ] || exec "$@" sh -s
	[ "$hactl_password" = 0 ] && skip= || skip='read -r hactl; '
	exec "$@" sh -c "${skip}eval \"\$(dd bs=1 count=$hactl_script 2>/dev/null)\""
}

try() { said=$("$@" sh -c : 2>&1 </dev/null); }

[ "$(id -u)" != 0 ] || become root
if [ "$hactl_password" != 0 ]; then
	# After a wrong password, sudo asks again. It must find the end of its input then.
	said=$(dd bs=1 count="$hactl_password" 2>/dev/null | sudo -k -S -p '' sh -c : 2>&1) &&
		become password sudo -k -S -p ''
elif [ "$hactl_how" != doas ] && have sudo; then
	try sudo -n && become sudo sudo -n
	case $said in
	*'password is required'*) tell password ;;
	*'authentication is required'* | *'authentication attempts'*) tell password ;; # sudo-rs
	esac
elif [ "$hactl_how" != sudo ] && have doas; then
	try doas -n && become doas doas -n
elif [ "$hactl_how" = auto ]; then
	said='neither sudo nor doas is installed'
else
	said="$hactl_how: not found"
fi
printf '%s\n' "$said" >&2
exit 1
