# shellcheck shell=sh disable=SC2013,SC3013 # paths without spaces; dash and BusyBox have -ef
# enter_pod UIDS: sets pid to a process of one of these pods (a|b) that has its own network. Fails if there is none.
# A process's cgroup has the UID of its pod. A runtime's own processes may be in there, too.
enter_pod() {
	pid=''
	[ "$1" ] || return
	for file in $(grep -lsE "pod($(echo "$1" | sed 's/-/[-_]/g'))" /proc/[0-9]*/cgroup); do
		process=${file%/cgroup}
		if [ ! -e "$process/ns/net" ] || [ "$process/ns/net" -ef /proc/self/ns/net ]; then continue; fi
		pid=${process##*/}
		[ ! -d "$process/root/var/run/secrets" ] || break # the sandbox has no token
	done
	[ "$pid" ]
}
