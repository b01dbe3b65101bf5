# The run's own ssh-agent has its socket before it answers there; on a busy machine, that takes a while.
. "$(dirname "$0")/lib.sh"

three_nodes
/usr/bin/python3 -c 'import socket; socket.socket(socket.AF_UNIX).bind("deaf")'
stand_in ssh-agent 'mv "$work/deaf" "$3" && : >"$work/early"' 'await "a request" test -e "$work/refused"' 'rm "$3"' \
	"exec $(command -v ssh-agent) \"\$@\""
stand_in ssh-add 'await "the socket" test -e "$work/early"' "$(command -v ssh-add) \"\$@\"" 'status=$?' ': >"$work/refused"' 'exit $status'
ssh-keygen -q -t rsa -b 2048 -N '' -f rsa
cat rsa.pub >>id.pub
sed -i 's/identityFile: id,/identityFile: rsa,/' hactl.yaml
PATH=$work/bin:$PATH
patiently "$HACTL" exec --no-sudo m1 -- echo in >out 2>&1 || die "$(cat out)"
[ -e refused ] || die "it has not used its own agent"
