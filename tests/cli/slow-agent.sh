# The run's own ssh-agent has its socket before it answers there; on a busy machine, that takes a while.
. "$(dirname "$0")/lib.sh"

three_nodes
mkdir bin
cat >bin/ssh-agent <<END
#!/usr/bin/python3
import os, socket, sys, time
path = sys.argv[-1]
early = socket.socket(socket.AF_UNIX)
early.bind(path)
time.sleep(0.5)
os.unlink(path)
os.execv("$(command -v ssh-agent)", sys.argv)
END
chmod +x bin/ssh-agent
ssh-keygen -q -t rsa -b 2048 -N '' -f rsa
cat rsa.pub >>id.pub
sed -i 's/identityFile: id,/identityFile: rsa,/' hactl.yaml
PATH=$work/bin:$PATH hactl exec --no-sudo m1 -- echo in >out 2>&1 || die "$(cat out)"
