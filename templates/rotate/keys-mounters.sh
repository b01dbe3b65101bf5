# shellcheck shell=sh disable=SC2154
# Ends the containers of the user's static pods that mount a replaced file. The kubelet starts them again, with the new one.
# In: mounters (the UIDs of these pods).
mounter_pids() {
	for uid in $mounters; do grep -ls "[-/]pod${uid}[./]" /proc/[0-9]*/cgroup || :; done | while read -r file; do
		process=${file%/cgroup}
		grep -qsx pause "$process/comm" || echo "${process##*/}"
	done
}
for try in $(seq 60); do
	pids=$(mounter_pids)
	[ "$pids" ] || break
	# shellcheck disable=SC2086 # a list
	case $try in 1) kill -s TERM $pids ;; 50) kill -s KILL $pids ;; esac 2>/dev/null || :
	sleep 0.2
done
