# A script ends at its limit, also if its connection stays open and hactl sends nothing more.
. "$(dirname "$0")/lib.sh"

# Unlike GNU's timeout, that of uutils leaves a signal ignored that was ignored before.
stand_in timeout 'signal=TERM' '[ "$1" != -s ] || { signal=$2 && shift 2; }' 'exec 3<&0' '"$2" <&3 &' \
	"await 'the script' test -s started" 'kill -s "$signal" $!' wait
# The time until SIGKILL.
stand_in sleep 'read -r pid <started && await "the end of the script" is_gone "$pid"'

mkfifo connection
exec 4<>connection
{
	echo "hactl_nonce=end hactl_limit=1 hactl_script='echo \$\$ >started; /bin/sleep $PATIENCE'"
	sed "s#^PATH=#&$work/bin:#" "$tests/../templates/remote/remote-run.sh"
} >&4
setsid -w sh -s <connection >out 2>errors 4>&-
grep -qx 'end 143' out || die "$(cat out errors)"
