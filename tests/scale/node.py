"""sshd's forced command for tests/scale/growth: prints a prepared answer to hactl's script, and runs nothing."""
import os
import sys
import time

home, address = sys.argv[1], os.environ["SSH_CONNECTION"].split()[2]


def read(name):
    with open(f"{home}/{name}") as f:
        return f.read()


def get_file(path):
    name = "files/" + os.path.basename(path.strip("'\\"))
    return read(name) if os.path.exists(f"{home}/{name}") else "none\n"


def answer(script):
    if "put end 1" in script:
        facts = read(f"{address}.facts").replace("NOW", f"{time.time():.3f}")
        return facts + read(f"{address}.status") if "status_%s" in script else facts
    if "journal missing" in script:
        return f"now {time.time()}\nbegins 1\n" + "".join(f"event {time.time() - 3600 * i} boot booted\n" for i in range(20))
    if "section disk" in script:
        return "== kubelet\n" + "".join(f'I0101 10:00:00.000000 {i} kubelet.go:1] "SyncLoop" pod="a/p{i}" uid="{i:032}"\n' for i in range(2000))
    if "cache=/run/hactl-manifests" in script:
        return read(f"{address}.settings")
    if "is not a regular file" in script:
        return "".join(map(get_file, script.split("set --")[1].split("\n")[0].split()))
    return ""


nonce = sys.stdin.readline().strip().partition("=")[2]
lines = []
for line in sys.stdin:
    lines.append(line)
    if lines[-2:] == ["exit 0\n", "}\n"]:
        break
print(f"\n{nonce}\n\n{nonce} 0", file=sys.stderr)
print(f"\n{nonce}\n{answer(''.join(lines))}\n{nonce} 0")
