# shellcheck shell=sh disable=SC2034 # the scripts that follow read own_pid
# Finds the node's own programs. A name proves nothing: pods run kubelets and container runtimes, too, such as with kind.

# Matches once for each pod in a cgroup's path, with both cgroup drivers. It is a shell pattern and a regular expression.
pod_in_cgroup='[-/]pod[0-9a-f][0-9a-f][0-9a-f][0-9a-f]'

# count_pods PID: sets pods_around to the number of pods that enclose the process. With cgroup v1, only some lines have them.
count_pods() {
	pods_around=0
	while read -r own_path; do
		set -- "$1" 0
		# shellcheck disable=SC2295 # a pattern
		while [ "${own_path#*$pod_in_cgroup}" != "$own_path" ]; do
			own_path=${own_path#*$pod_in_cgroup} && set -- "$1" $(($2 + 1))
		done
		[ "$2" -le "$pods_around" ] || pods_around=$2
	done 2>/dev/null <"/proc/$1/cgroup" || :
}

# find_own NAMES [PODS [EXCEPT]]: sets own_pid to the oldest process that has one of the names (a|b), and is within at most
# that many of this node's pods (default: 0). Fails if there is none. Pods around PID 1 do not count: the node runs in them.
find_own() {
	count_pods 1
	own_pid='' own_limit=$((pods_around + ${2:-0})) own_since=''
	for own_next in $(pgrep -x "$1" 2>/dev/null); do
		count_pods "$own_next"
		if [ "$pods_around" -gt $own_limit ] || [ "$own_next" = "${3:-}" ]; then continue; fi
		read -r _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ own_start _ 2>/dev/null <"/proc/$own_next/stat" || continue
		[ "$own_pid" ] && [ "$own_since" -le "$own_start" ] || own_pid=$own_next own_since=$own_start
	done
	[ "$own_pid" ]
}

# shellcheck disable=SC3013 # dash and BusyBox have it
is_kubelet() {
	read -r own_name 2>/dev/null <"/proc/$1/comm" && [ "$own_name" = kubelet ] &&
		! [ "/proc/$1/exe" -ef /bin/sh ] && ! [ "/proc/$1/exe" -ef /bin/bash ]
}

# find_kubelet [MAINPID]: sets own_pid to the kubelet. Fails if it is not running. Its unit may start a wrapper, and systemd
# may not answer.
find_kubelet() {
	own_pid=${1:-$(exec systemctl show -p MainPID --value kubelet 2>/dev/null)} || :
	[ "$own_pid" != 0 ] || { own_pid= && return 1; }
	is_kubelet "$own_pid" || find_own kubelet 0 "$own_pid"
}

# Prints the arguments of own_pid, one on each line.
own_arguments() { [ -z "$own_pid" ] || tr '\0' '\n' 2>/dev/null <"/proc/$own_pid/cmdline"; }
