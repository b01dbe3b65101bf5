#!/usr/bin/env python3
"""Watches on which nodes a virtual IP is.

    holders.py watch LOG VIP NETNS...     one line per change in LOG, until it is ended
    holders.py report LOG FROM            what happened since then (seconds, as in date +%s.%N)

report prints the longest time that several nodes had it, in ms.
"""
import datetime
import os
import re
import select
import subprocess
import sys
import threading
import time


def ip(netns, *args):
    command = ["setpriv", "--pdeathsig", "TERM", "ip", "-n", netns, "-o", "-tshort", *args]
    return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)


def inode(netns):
    try:
        return os.stat(f"/run/netns/{netns}").st_ino
    except FileNotFoundError:
        return None


def follow(log, vip, netns):
    """A node that boots has a new network namespace."""
    while True:
        is_vip, seen = f" {vip}/".encode(), inode(netns)
        monitor = ip(netns, "monitor", "address")
        has = is_vip in ip(netns, "addr").communicate()[0]
        log.write(f"{time.time():.3f} {netns} {int(has)}\n")
        while seen == inode(netns):
            if not select.select([monitor.stdout], [], [], 0.1)[0]:
                continue
            lines = os.read(monitor.stdout.fileno(), 65536).splitlines()
            if not lines:  # the namespace is gone
                break
            for line in lines:
                if is_vip in line:
                    at = datetime.datetime.fromisoformat(re.match(rb"\[(.*?)\]", line)[1].decode()).timestamp()
                    log.write(f"{at:.3f} {netns} {int(b'Deleted' not in line)}\n")
        monitor.kill()
        monitor.wait()
        time.sleep(0.1)


def report(path, since):
    with open(path) as f:
        changes = [(float(at), netns, has == "1") for at, netns, has in map(str.split, f)]
    changes.sort(key=lambda change: change[0])  # stable: a node may take and leave the VIP within a millisecond
    holders, several, longest = set(), None, 0
    for at, netns, has in changes + [(time.time(), None, False)]:
        if several and at >= since:
            longest = max(longest, at - max(several, since))
        (holders.add if has else holders.discard)(netns)
        several = (several or at) if len(holders) > 1 else None
    print(int(longest * 1000))


if len(sys.argv) > 4 and sys.argv[1] == "watch":
    with open(sys.argv[2], "w", buffering=1) as changes_log:
        threads = [threading.Thread(target=follow, args=(changes_log, sys.argv[3], n)) for n in sys.argv[4:]]
        for t in threads:
            t.start()
        for t in threads:
            t.join()
elif len(sys.argv) == 4 and sys.argv[1] == "report":
    report(sys.argv[2], float(sys.argv[3]))
else:
    sys.exit(__doc__)
