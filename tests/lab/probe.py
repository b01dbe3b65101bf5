#!/usr/bin/env python3
"""Asks an API server 25 times a second whether it is there, and says for how long it was gone.

    probe.py watch LOG VIP ADDRESS...     probes until it is ended, one line per answer in LOG; the port is 6443,
                                          or ADDRESS/PORT names another
    probe.py report LOG FROM [TO]         what happened between the two times (seconds, as in date +%s.%N)

A probe is GET /healthz, or with the client certificate PROBE_CLIENT a read of the ConfigMap default/probe-0, over a new
TLS connection with a limit of 2 s, or PROBE_LIMIT. (TCP sends a packet that nobody took again after 1 s: a lower limit
sees shorter outages, a busy machine needs the longer one.) Every 200 ms, one of 20 ConfigMaps is also written. The VIP is
asked every 40 ms, whether earlier probes were answered or not, and the nodes' own addresses every 200 ms. The API
server is *gone* while a probe of the VIP fails though one of a node's own address, started within 200 ms,
succeeds: so a machine that is too slow for all of them is not counted.

With PROBE_EVERY (0.04 seconds), all these intervals grow alike.

report prints five numbers of milliseconds, and how many probes and writes through the VIP failed, as 1/250:
    gone     the longest time from the start of a probe that found it gone to the next answer of the VIP
    total    all such times together
    back     from FROM to the first answer of the VIP after which it was not gone any more
    silent   the longest time in which neither the VIP nor a node's own address answered
    alone    total without the pauses of over 0.5 s between any two answers at the nodes' own addresses
It lists the first outages on standard error, with their times, to compare them with the nodes' journals.
"""
import asyncio
import bisect
import contextlib
import itertools
import os
import ssl
import sys
import time

EVERY = float(os.environ.get("PROBE_EVERY", "0.04"))
OTHERS = 5  # every how many rounds the nodes are asked, too
NEAR = EVERY * OTHERS
LIMIT = float(os.environ.get("PROBE_LIMIT", "2"))
CLIENT = os.environ.get("PROBE_CLIENT")
OBJECTS = 20  # writes of the same one could meet, and the API server repeats the later one
OBJECT = "/api/v1/namespaces/default/configmaps/probe-%d HTTP/1.0\r\nHost: lab\r\n"
PATCH = '{"data":{"turn":"%09d"}}'


READ = f"GET {OBJECT % 0}\r\n" if CLIENT else "GET /healthz HTTP/1.0\r\nHost: lab\r\n\r\n"


def write(turn):
    return f"PATCH {OBJECT % (turn // OTHERS % OBJECTS)}Content-Type: application/merge-patch+json\r\nContent-Length: {len(PATCH % turn)}\r\n\r\n{PATCH % turn}"


class Context(ssl.SSLContext):
    """Resumes TLS sessions. Full handshakes take a third of a processor, which all hosts of the lab share."""
    sessions = {}

    def wrap_bio(self, incoming, outgoing, server_side=False, server_hostname=None, session=None):
        return super().wrap_bio(incoming, outgoing, server_side, server_hostname, self.sessions.get(server_hostname))


async def ask(address, context, text):
    host, _, port = address.partition("/")
    reader, writer = await asyncio.open_connection(host, port or 6443, ssl=context)
    tls = writer.get_extra_info("ssl_object")
    try:
        writer.write(text.encode())
        line = await reader.readline()
        if line and not tls.session_reused:
            context.sessions[host] = tls.session
        status = line[9:12].decode()
        if status.startswith("5"):
            status += ":" + "_".join((await reader.read()).partition(b"\r\n\r\n")[2].decode(errors="replace").split())[:300]
        return status
    finally:
        writer.transport.abort()


async def probe(log, start, address, context, text):
    try:
        status = await asyncio.wait_for(ask(address, context, text), LIMIT)
    except (OSError, asyncio.TimeoutError, ssl.SSLError) as e:
        status = type(e).__name__
    log.write(f"{start:.3f} {time.time():.3f} {address} {status or 'closed'} {text.split()[0]}\n")


async def watch(path, addresses):
    context = Context(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    if CLIENT:
        context.load_cert_chain(CLIENT)
    tasks = set()
    with open(path, "w", buffering=1) as log:
        due = time.time()
        for turn in itertools.count():
            start = time.time()
            due = max(due + EVERY, start)  # a late round does not delay the next one
            now = [(a, READ) for a in (addresses[:1] if turn % OTHERS else addresses)]
            if CLIENT and not turn % OTHERS:
                now.append((addresses[0], write(turn)))
            for address, text in now:
                task = asyncio.ensure_future(probe(log, start, address, context, text))
                tasks.add(task)
                task.add_done_callback(tasks.discard)
            await asyncio.sleep(max(0, due - time.time()))


def length(times):
    """Of sorted times, which can overlap: a probe may be answered before an earlier one has failed."""
    total, reached = 0, 0
    for begin, end in times:
        total += max(0, end - max(begin, reached))
        reached = max(reached, end)
    return total


def report(path, since, until):
    rounds, vip, writes, errors = {}, None, [], []
    with open(path) as log:
        for line in log:
            start, end, address, status, method = line.split()
            if method == "PATCH":
                writes += [status == "200"] if since <= float(start) <= until else []
            else:
                rounds.setdefault(float(start), {})[address] = (float(end), status == "200")
                errors += [(float(start), address, status)] if status != "200" else []
    with open(path + ".vip") as f:
        vip = f.read().strip()
    answered = sorted(start for start, probes in rounds.items() if any(ok for a, (_, ok) in probes.items() if a != vip))
    ends = sorted(end for probes in rounds.values() for a, (end, ok) in probes.items() if ok and a != vip)
    pauses = [(last + NEAR, end) for last, end in zip(ends, ends[1:]) if end - last > 2.5 * NEAR]
    outages, begun, back, seen = [], None, None, 0
    silent, since_silent, total, lost = 0, None, 0, 0
    # A probe that was sent to the old holder may succeed late, after TCP has sent it again.
    next_answer, soonest = {}, float("inf")
    for start in sorted(rounds, reverse=True):
        end, ok = rounds[start].get(vip, (0, False))
        next_answer[start] = soonest = min(soonest, end) if ok else soonest
    for start in sorted(rounds):
        if not since <= start <= until or vip not in rounds[start]:
            continue
        end, ok = rounds[start].pop(vip)
        total, lost = total + 1, lost + (not ok)
        if ok:
            if begun is not None:
                outages.append((begun, next_answer[start]))
                begun = back = None
            if since_silent is not None:
                silent = max(silent, end - since_silent)
                since_silent = None
            back = back or end
            seen += 1
        elif any(at <= start + NEAR for at in answered[bisect.bisect_left(answered, start - NEAR):][:1]):
            begun = begun or start
        else:
            since_silent = since_silent or start
    if since_silent is not None:
        silent = max(silent, until - since_silent)
    if begun is not None:
        outages.append((begun, until))
        back = None
    if not seen and not outages:
        sys.exit("probe.py: no probe between the two times")
    for begin, end in outages[:10]:
        how = {status for start, address, status in errors if address == vip and begin <= start <= end}
        print(f"      gone at {time.strftime('%T', time.localtime(begin))} for {int((end - begin) * 1000)} ms: {' '.join(sorted(how))}", file=sys.stderr)
    alone = length(sorted(outages + pauses)) - length(pauses)
    longest = max((end - begin for begin, end in outages), default=0)
    print(int(longest * 1000), int(length(outages) * 1000), int((back - since) * 1000) if back else "never", int(silent * 1000), int(alone * 1000), f"{lost}/{total} {writes.count(False)}/{len(writes)}")


def hurry():
    """A probe that waits for a processor measures itself. The scheduler may treat each session as a group."""
    with contextlib.suppress(OSError):
        os.nice(-10)
        os.setsid()
        with open("/proc/self/autogroup", "w") as f:
            f.write("-10")


def main(argv):
    if len(argv) >= 4 and argv[1] == "watch":
        with open(argv[2] + ".vip", "w") as f:
            f.write(argv[3])
        hurry()
        asyncio.run(watch(argv[2], argv[3:]))
    elif len(argv) in (4, 5) and argv[1] == "report":
        report(argv[2], float(argv[3]), float(argv[4]) if len(argv) == 5 else time.time() - LIMIT)
    else:
        sys.exit(__doc__)


main(sys.argv)
