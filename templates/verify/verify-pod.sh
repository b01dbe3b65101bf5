# Uses the network of a pod that runs only the pause image, with the node's own programs. Runs after lib/pod-network.sh.
# In: how, and all but 'image' need uid (the pod's):
#   image:   prints the name of the node's pause image, unless it lacks a program for the other words
#   serve:   answers on the port $port until the pod ends; the first line is its UID. If $addresses is 'lasting', a
#            shutdown ends it with the pod, and not with the SSH session
#   connect: prints "ADDRESS ok", or "ADDRESS large" if only large packets are lost, for each of $addresses that answers
#   drops:   prints "drops RULE" if the node drops the pod's packets to $addresses
#   api:     prints "ADDRESS ok" if an API server answers at $addresses, which is one HOST:PORT
#   resolve: prints the pod's name server, and the address that it gives for the Service kubernetes
#   run:     runs the bash script $program, with the pod's root directory and $arguments
SIZE=20000 # of an answer: more than any packet has

if [ "$how" = image ]; then
	for tool in bash nsenter systemd-socket-activate; do command -v $tool >/dev/null || exit 0; done
	{ ctr -n k8s.io images ls -q || crictl images | awk '{ print $1 ":" $2 }' || :; crio config | sed -n 's/^[# ]*pause_image = "\(.*\)"/\1/p'; } 2>/dev/null |
		grep '/pause[^/@]*:[^@]*$' | sort -V | tail -n 1 | grep . ||
		containerd config dump 2>/dev/null | sed -En "s/^ *sandbox(_image)? = [\"'](.+)[\"']\$/\\2/p" | head -n 1
	exit 0
fi
enter_pod "$uid" || { echo "cannot find the processes of its pod" >&2; exit 1; }

ask() {
	# shellcheck disable=SC2016 # the inner shell expands it
	got=$(nsenter -t "$pid" -n timeout 2 bash -c 'exec <"/dev/tcp/$0/$1" && dd bs=1 count=1 status=none && cat' "$1" "$port" 2>/dev/null | wc -c)
	if [ "$got" -gt $SIZE ]; then echo "$1 ok"; elif [ "$got" != 0 ]; then echo "$1 large"; fi
}
case $how in
serve) # among the pod's processes, so that it ends with them
	read -r self _ </proc/self/stat # $$ is the parent of this subshell
	[ "$addresses" != lasting ] || sed -En 's/^[0-9]+:(name=systemd)?://p' "/proc/$pid/cgroup" | while read -r group; do
		for top in /sys/fs/cgroup /sys/fs/cgroup/systemd /sys/fs/cgroup/unified; do
			[ ! -e "$top$group/cgroup.procs" ] || echo "$self" >"$top$group/cgroup.procs"
		done
	done 2>/dev/null
	setsid -f nsenter -t "$pid" -n -p systemd-socket-activate --listen "$port" --accept --inetd \
		sh -c "echo \"\$0\"; sleep 0.05; head -c $SIZE /dev/zero" "$uid" </dev/null >/dev/null 2>&1
	;;
connect)
	for address in $addresses; do ask "$address" & done
	wait
	;;
drops) # shellcheck disable=SC2046 # a list
	tell_drops $(for address in $addresses; do echo "$address/$port"; done) ;;
api)
	command -v curl >/dev/null || { echo "curl is not installed" >&2; exit 1; }
	! nsenter -t "$pid" -n curl -q -gsk --noproxy '*' --max-time 3 -o /dev/null "https://$addresses/livez" || echo "$addresses ok"
	;;
resolve)
	settings=$(cat "/proc/$pid/root/etc/resolv.conf") || exit
	echo "$settings" | awk '$1 == "nameserver" { print $2; exit }'
	# shellcheck disable=SC2016 # the inner shell expands it
	nsenter -t "$pid" -n unshare -m sh -c 'mount -n -t tmpfs none /etc && printf "%s\noptions timeout:1 attempts:2\n" "$0" >/etc/resolv.conf &&
		timeout 8 getent -s dns hosts kubernetes.default' "$settings" | cut -d ' ' -f 1
	;;
run)
	# shellcheck disable=SC2086 # words
	nsenter -t "$pid" -n bash -c "$program" hactl-client "/proc/$pid/root" $arguments
	;;
*) echo "unknown word '$how'" >&2 && exit 2 ;;
esac
