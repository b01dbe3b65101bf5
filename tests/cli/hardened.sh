# The program is built so that a fault in it is hard to make use of, and leaves no core dump with secrets.
. "$(dirname "$0")/lib.sh"

if ! nm -D "$HACTL" | grep -q __asan_init; then
	readelf -hlWd "$HACTL" >elf
	grep -q 'Type: *DYN' elf || die "it is no position-independent executable"
	grep -q GNU_RELRO elf && grep -Eq 'BIND_NOW|FLAGS.*NOW' elf || die "its tables can be written to"
	nm -D "$HACTL" >names
	grep -q __stack_chk_fail names || die "it has no stack protector"
	grep -q '_chk' names && grep -q '__[a-z]*printf_chk' names || die "it is built without _FORTIFY_SOURCE"
fi

# It waits for its configuration; then it crashes.
mkfifo never
exec 7<>never
cat >crash <<'END'
import os, resource, signal, subprocess, sys, time
hard = resource.getrlimit(resource.RLIMIT_CORE)[1]
resource.setrlimit(resource.RLIMIT_CORE, (hard, hard))
p = subprocess.Popen(sys.argv[1:], stdin=open("never"), stderr=subprocess.DEVNULL)
while open(f"/proc/{p.pid}/stat").read().split(") ")[1][0] != "S":
    time.sleep(0.01)
os.kill(p.pid, signal.SIGABRT)
status = os.waitpid(p.pid, 0)[1]
sys.exit(os.WTERMSIG(status) != signal.SIGABRT or os.WCOREDUMP(status))
END
/usr/bin/python3 crash "$HACTL" status --config - || die "there is a core dump, or another end"
