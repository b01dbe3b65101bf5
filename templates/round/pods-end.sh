# Ends the processes of pods: containers outlive a dead runtime, and then kubeadm reset only warns.
# In: uids (of the pods, between spaces).

# systemd writes a UID with underscores in the name of a cgroup.
processes() {
	# shellcheck disable=SC2062 # these are files
	for uid in $uids; do echo "pod$uid"; done | sed 'p; y/-/_/' | grep -lsF -f - /proc/[0-9]*/cgroup |
		sed 's#/cgroup$##; s#.*/##'
}

for try in $(seq 60); do
	pids=$(processes)
	[ "$pids" ] || exit 0
	for pid in $pids; do
		if [ "$try" = 1 ]; then kill -s TERM "$pid"; elif [ "$try" -gt 30 ]; then kill -s KILL "$pid"; fi
	done 2>/dev/null
	sleep 1
done
echo "cannot stop process $pid of a pod; reboot the machine, and run the command again" >&2
exit 1
