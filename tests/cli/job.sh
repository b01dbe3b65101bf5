# A job whose connection was lost is found again: the rest of its output, and how it ended.
. "$(dirname "$0")/lib.sh"

virtual_time
mkfifo pace
{
	# The job prints the words that it reads, and ends with a number.
	cat <<-'END'
		job() {
			while read -r word; do
				case $word in
				[0-9]*) exit "$word" ;;
				daemon) /bin/sleep 1h & echo $! >daemon ;;
				umask) umask ;;
				*) echo "$word" ;;
				esac
			done <pace
		}
	END
	sed "s#/var/lib/hactl#$work/state#g" "$tests/../templates/run/job.sh"
} >job
export job_files="$work/state/test" job_appends='' PATH="$work/bin:$PATH"

# begin ID: a job that has printed two lines when what follows it is killed, as sshd's end would.
begin() {
	: >told
	job_id=$1 setsid sh job >told 2>&1 &
	runner=$!
	exec 7>pace
	printf 'one\ntwo\n' >&7
	await 'two lines' grep -qx two told
	[ "$(cat told)" = "$(printf 'one\ntwo')" ] || die "it printed: $(cat told)"
	pkill -P $runner -x tail
	kill $runner
}
# follow ID HEARD STATUS WHAT
follow() {
	status=0
	job_id=$1 heard=$2 sh job >told 2>&1 || status=$?
	[ $status = "$3" ] || die "$4: status $status: $(cat told)"
}
ends() { exec 7>&-; wait; flock state/lock true; }

begin first
: >told
(await 'the rest of the output' grep -qx two told && printf 'three\n0\n' >&7) &
follow first 4 0 'a job that succeeds'
[ "$(cat told)" = "$(printf 'two\nthree')" ] || die "after 'one' it printed: $(cat told)"
ends
follow first 14 0 'once more'
[ ! -s told ] || die "nothing is left to print, but: $(cat told)"
[ "$(stat -c %a state state/* | xargs)" = '700 600 600 600' ] || die "$(ls -la state)"
follow other 0 74 'a job that never began'

job_appends=yes begin second
printf '3\n' >&7
follow second 8 3 'a job that fails'
ends
[ "$(xargs <state/test.log)" = 'one two three one two' ] || die "its log: $(cat state/test.log)"

begin third
FLOCK_WAIT=0 follow third 8 77 'a job that prints nothing'
FLOCK_WAIT=0 follow other '' 75 'a second job'
printf 'umask\ndaemon\n77\n' >&7
follow third 8 1 'a job that leaves a process behind, and ends with a status of job.sh'
kill "$(cat daemon)"
[ "$(cat told)" = "$(umask)" ] || die "its umask is $(cat told)"
ends

begin fourth
pkill -KILL -s $runner # as in a power cut
ends
follow fourth 8 76 'a job that was cut short'
