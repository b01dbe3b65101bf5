# templates/round/pods-end.sh ends only the processes of the given pods, and fails while one is left.
. "$(dirname "$0")/lib.sh"

sed "s#/proc/#$work/proc/#" "$tests/../templates/round/pods-end.sh" >end.sh
# Process 1 ends at SIGTERM, 2 at SIGKILL, and 3 never.
cat >fakes.sh <<'END'
sleep() { :; }
kill() {
	echo "$2 $3" >>signals
	case "$2 $3" in 'TERM 1' | 'KILL 2') rm -r "proc/$3" ;; esac
}
END
end() { uids=$1 sh -c '. ./fakes.sh && . ./end.sh'; }

in_pod 1 db db a-1
in_pod 2 db db b-2
in_pod 3 db db c-3
echo 1:pids:/kubepods/besteffort/podb-2/7 >proc/2/cgroup

end ''
end 'a-1 b-2'
prints 'TERM 1,TERM 2,KILL 2' paste -sd, signals
fails 1 'cannot stop process 3 of a pod; reboot the machine, and run the command again' end c-3
