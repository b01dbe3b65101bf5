# hactl ssh setup shows the host key of each bastion, and records only what the user trusts.
. "$(dirname "$0")/lib.sh"

three_nodes
serve near log.near
near=$port
serve far log.far
far=$port
sed -i "s/^ssh: {/&config: none, bastion: [$user@127.0.0.1:$near, $user@127.0.0.1:$far], /" hactl.yaml
: >known

print_of() { ssh-keygen -lf "$1.pub" | cut -d' ' -f2; }
once() { [ "$(grep -cF -- "$1" said)" = 1 ] || die "not once: '$1': $(cat said)"; }
# setup STATUS KEYS COMMAND...: KEYS are in known_hosts afterward
setup() {
	want="$1 $2" status=0
	shift 2
	setsid -w "$@" </dev/null >said 2>&1 || status=$?
	[ "$status $(wc -l <known)" = "$want" ] || die "$*: exit $status: $(cat said known)"
}
cat >answer.py <<'END'
import os, pty, sys
answers, seen = sys.argv[1:], bytearray()

def read(fd):
    part = os.read(fd, 4096)
    seen.extend(part)
    if b"[y/N] " in seen:
        seen.clear()
        os.write(fd, answers.pop(0).encode() + b"\n")
    return part

sys.exit(os.waitstatus_to_exitcode(pty.spawn([os.environ["HACTL"], "ssh", "setup"], read)))
END

setup 4 1 /usr/bin/python3 answer.py y n
once "bastion $user@127.0.0.1:$near  ssh-ed25519 $(print_of near)"
once "bastion $user@127.0.0.1:$far  ssh-ed25519 $(print_of far)"
! grep 'nothing was changed' said || die "a key was added"
! grep Accepted log.far || die "logged in to a bastion that is not trusted"

setup 4 1 "$HACTL" ssh setup
once "unknown host key ssh-ed25519 $(print_of far) of the bastion $user@127.0.0.1:$far"

setup 0 5 "$HACTL" ssh setup --accept-new-host-keys
once "added host key ssh-ed25519 $(print_of far) of the bastion $user@127.0.0.1:$far"

echo "[127.0.0.1]:$near $(key_of far)" >known
setup 4 1 "$HACTL" ssh setup --accept-new-host-keys m1
once 'that the bastion was reinstalled'

echo "@cert-authority [127.0.0.1]:$near $(key_of far)" >known
setup 4 1 "$HACTL" ssh setup --accept-new-host-keys m1
once "' on the bastion"

sed -i "s/:$near,/:1,/" hactl.yaml
setup 4 1 "$HACTL" ssh setup m1
once 'check that the bastion is up'
! grep 'its bastion.*its bastion' said || die "said for each hop"
