# Runs $hactl_script. On stdout and stderr, a line with $hactl_nonce comes before and after its
# output. The last line also has its exit status.
# In: hactl_limit (seconds; 0: none; empty: the script keeps running without its connection), hactl_nice (lower the
# priority; not on the operator's machine, where the session is the terminal's).
# The braces make this one command, so that only a closed connection is left to read from stdin.
{
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/bin # Flatcar has kubeadm in /opt/bin
LC_ALL=C
export PATH LC_ALL
# On a small or busy machine, the cluster goes first. Where each session is a group for the scheduler, only the
# group's priority matters.
if [ "$hactl_nice" ]; then
	renice -n 10 $$ >/dev/null 2>&1
	{ echo 10 >/proc/$$/autogroup; } 2>/dev/null
fi
printf '\n%s\n' "$hactl_nonce"
printf '\n%s\n' "$hactl_nonce" >&2

# Ends the script and its child processes when stdin ends or the time is up. The process group is
# hactl's if its leader is this shell or the parent: a login, which has a separate session, or sudo.
hactl_watch() {
	trap '' HUP INT TERM PIPE
	if [ "$hactl_limit" != 0 ] && command -v timeout; then
		timeout -s ALRM "$hactl_limit" cat # uutils leaves TERM ignored, and 0.0.30 sends no KILL
	else
		cat
	fi
	trap '' USR1 # too late to cancel
	read -r hactl_x hactl_x hactl_x hactl_x hactl_group hactl_x </proc/$$/stat
	case $hactl_group in
	$$ | $PPID) set -- "-$hactl_group" ;;
	*) set -- $(cat /proc/$$/task/$$/children) ;;
	esac
	kill -TERM "$@"
	sleep 3
	kill -KILL "$@"
}

exec 3<&0 </dev/null
trap : HUP INT TERM
hactl_watcher=
if [ -n "$hactl_limit" ]; then
	# exec, because the shell would otherwise save its old output and keep it open
	(exec <&3 3<&- >/dev/null 2>&1; hactl_watch) &
	hactl_watcher=$!
fi
(trap - HUP INT TERM; eval "$hactl_script") 3<&-
hactl_status=$?
[ -z "$hactl_watcher" ] || kill -USR1 "$hactl_watcher" 2>/dev/null
printf '\n%s %d\n' "$hactl_nonce" "$hactl_status" >&2
printf '\n%s %d\n' "$hactl_nonce" "$hactl_status"
exit 0
}
