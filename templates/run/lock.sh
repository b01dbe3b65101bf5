# Holds the lock of this node as long as a line arrives on stdin at least every 15 seconds.
# In: who (one line, shown to other runs). Commands that run meanwhile, such as kubeadm, do not
# inherit the lock.
umask 077 # read access is enough to take the lock
exec 9>>/run/hactl.lock || exit 2
# A lost session of the same run still holds the lock until its lines stop. End it and take over.
take_over() {
	{ read -r holder && read -r pid; } </run/hactl.holder
	[ "$holder" = "$who" ] && [ "$pid" -gt 1 ] && kill "$pid" && flock -w 2 9
}
# A run that is ending, or a look at who holds the lock, keeps it for a moment.
if ! flock -n 9 && ! take_over 2>/dev/null && ! flock -w 1 9; then
	printf '\n%s busy\n' "$hactl_nonce"
	head -c 500 /run/hactl.holder 2>/dev/null
	exit 0
fi
# The timer begins nothing more while this lock is held.
if [ -e /run/hactl-maintenance.lock ] && ! flock -w 3 /run/hactl-maintenance.lock true; then
	printf '\n%s busy\nmaintenance\n' "$hactl_nonce"
	exit 0
fi
printf '%s\n' "$who" "$(exec sh -c 'echo $PPID')" >/run/hactl.holder || exit 2
printf '\n%s held\n' "$hactl_nonce"
while timeout 15 sh -c 'read -r x' 9>&-; do
	:
done
rm -f /run/hactl.holder
