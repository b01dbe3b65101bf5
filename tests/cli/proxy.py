"""proxy.py [CASE]: runs a case of proxy.sh in an empty network namespace, or lists the cases.

HAProxy's clock has no stand-in. So only with FULL=1 does it keep its timeouts, and are the cases listed that reach one."""
import contextlib
import csv
import ctypes
import math
import os
import re
import signal
import socket
import ssl
import struct
import subprocess
import sys
import threading
import time

SO_ATTACH_FILTER, SO_DETACH_FILTER = 26, 27
DROP_ALL = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))  # BPF: return 0
PATIENCE_S = 300
ETCD_TIMEOUT_S = 2
CASES = {}
FULL = bool(os.environ.get("FULL"))
TIMED = re.compile("power_cut|.*one_dead|own_server|returns_|busy|frozen")


def spawn(work, *args):
    threading.Thread(target=work, args=args, daemon=True).start()


def wait(what, is_true):
    deadline = time.monotonic() + PATIENCE_S
    while not is_true():
        assert time.monotonic() < deadline, f"never seen: {what}"
        time.sleep(0.1)


class Server:
    """Answers /readyz over TLS. The proxy does not read its clients' bytes, so these only send '?' and get the name."""

    def __init__(self, name, address):
        self.name = name
        self.checks = self.handshakes = self.handshake_s = 0
        self.status, self.body = 200, "ok"
        self.stall = (math.inf, math.inf)  # etcd's, from and to
        self.caches = False
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain("api.crt", "api.key")
        self.sockets = [socket.create_server((address, 6443), family=socket.AF_INET6 if ":" in address else socket.AF_INET)]
        spawn(self.accept)

    def accept(self):
        while True:
            self.sockets.append(self.sockets[0].accept()[0])
            spawn(self.serve, self.sockets[-1])

    def serve(self, peer):
        with contextlib.suppress(OSError), peer:
            if peer.recv(1, socket.MSG_PEEK) == b"\x16":
                self.answer_check(peer)
                return
            while peer.recv(1):
                peer.sendall(self.name.encode())

    def answer_check(self, peer):
        time.sleep(self.handshake_s)
        with self.tls.wrap_socket(peer.dup(), server_side=True) as tls:
            self.handshakes += 1
            while request := tls.recv(4096):
                status, body = self.readyz() if request.startswith(b"GET /readyz") else (404, "")
                ends = "Connection: close\r\n" if self.handshake_s else ""
                tls.sendall(f"HTTP/1.1 {status} X\r\n{ends}Content-Length: {len(body)}\r\n\r\n{body}".encode())
                self.checks += 1

    def readyz(self):
        if not self.stall[0] <= time.monotonic() < self.stall[1]:
            return self.status, self.body
        # A result is cached only once a request to etcd has timed out.
        began = self.stall[0] if self.caches else time.monotonic()
        time.sleep(max(0, began + ETCD_TIMEOUT_S - time.monotonic()))
        return 500, "[+]ping ok\n[-]etcd failed: reason withheld\n[+]shutdown ok\nreadyz check failed\n"

    def lose_etcd(self, caches, at=None):
        self.caches, self.stall = caches, (at or time.monotonic(), math.inf)

    def regain_etcd(self, at=0):
        self.stall = (self.stall[0], at)

    def shut_down(self):
        self.status, self.body = 500, "[+]etcd ok\n[-]shutdown failed: reason withheld\nreadyz check failed\n"

    def forbid(self):
        self.status, self.body = 403, '{"kind":"Status","status":"Failure","reason":"Forbidden","code":403}'

    def power_off(self):
        for s in self.sockets:
            with contextlib.suppress(OSError):  # it is closed
                s.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, ctypes.addressof(DROP_ALL)))

    def power_on(self):
        self.sockets[0].setsockopt(socket.SOL_SOCKET, SO_DETACH_FILTER, 0)


def ask(connection):
    """Returns the server's name, or 'cut'."""
    try:
        connection.sendall(b"?")
        return connection.recv(2).decode() or "cut"
    except ConnectionError:
        return "cut"


class Proxy:
    def __init__(self, host, name, backend):
        self.backend = backend
        self.host, self.stats, self.log = host, name + ".sock", name + ".log"
        self.held = {}

    def connect(self):
        return socket.create_connection((self.host, 6445), PATIENCE_S)

    def hold_each(self):
        def has_all():
            connection = self.connect()
            self.held[ask(connection)] = connection
            return len(self.held) == 3
        wait("a connection to each server", has_all)

    def states(self):
        with socket.socket(socket.AF_UNIX) as s:
            s.connect(self.stats)
            s.sendall(f"show stat {self.backend} 4 -1\n".encode())
            return " ".join(row["status"].split()[0] for row in csv.DictReader(s.makefile()))

    def reach(self):
        names = {ask(self.connect()) for _ in range(60)}  # the turns are uneven after a server returns
        assert "cut" not in names, "a new connection failed"
        return " ".join(sorted(names))

    def becomes(self, states):
        """No new connection may fail meanwhile."""
        def is_there():
            assert ask(self.connect()) != "cut", "a new connection failed"
            return self.states() == states
        wait(states, is_there)

    def has(self, new, kept):
        reached = self.reach()
        assert reached == new, f"new connections reach {reached}"
        alive = " ".join(name for name in sorted(self.held) if ask(self.held[name]) == name)
        assert alive == kept, f"open connections are left to '{alive}'"


def await_checks(server, count):
    goal = server.checks + count
    wait(f"{count} checks of {server.name}", lambda: server.checks >= goal)


def stall_until(proxy, states, *plans):
    """A plan is a server, whether it caches, and the seconds from and to which it lacks etcd. The ends wait for the states."""
    began = time.monotonic()
    for server, caches, from_s, _ in plans:
        server.lose_etcd(caches, began + from_s)
    proxy.becomes(states)
    began = max(began, time.monotonic() - min(to_s for *_, to_s in plans))
    for server, _, _, to_s in plans:
        server.regain_etcd(began + to_s)


def case(variant="", conf="worker.conf", **options):
    def add(work):
        CASES[work.__name__ + variant] = (work, conf, options)
        return work
    return add


ALL = "m1 m2 m3"


@case()
@case("_ipv6", "six.conf")
def power_cut(proxy, m1, m2, m3):
    m1.power_off()
    before = m2.checks
    opened = []  # without waiting for each, so that some are under way at any moment
    wait("m1 down", lambda: opened.append(proxy.connect()) or proxy.states() == "DOWN UP UP")
    assert m2.checks - before <= 6, "the power cut was noticed late"
    with open(proxy.log) as log:
        since = log.read().rpartition("alive_0/m1 is DOWN")[2]
    assert "check_0/m1 failed, reason: Layer7 timeout" not in since, "a check kept waiting for the dead machine"
    assert "cut" not in map(ask, opened), "a new connection failed"
    proxy.has(new="m2 m3", kept="m2 m3")
    m1.power_on()
    proxy.becomes("UP UP UP")
    proxy.has(new=ALL, kept="m2 m3")


@case()
@case("_vip", "vip.conf")
def shutdown(proxy, m1, m2, m3):
    m1.shut_down()
    await_checks(m1, 10)
    proxy.has(new="m2 m3", kept=ALL)


@case("_slow", caches=(False, False, False))
@case("_cached", caches=(True, True, True))
@case("_mixed", caches=(True, False, True))
def stall(proxy, m1, m2, m3, caches):
    stall_until(proxy, "NOLB NOLB NOLB", *zip((m1, m2, m3), caches, (0, 2, 2), (12, 14, 14)))
    proxy.becomes("UP UP UP")
    proxy.has(new=ALL, kept=ALL)


@case()
def stall_with_one_dead(proxy, m1, m2, m3):
    m1.power_off()
    proxy.becomes("DOWN UP UP")
    stall_until(proxy, "DOWN NOLB NOLB", (m2, True, 0, 13), (m3, False, 2, 11))
    proxy.becomes("DOWN UP UP")
    proxy.has(new="m2 m3", kept="m2 m3")


@case("_slow", caches=False)
@case("_cached", caches=True)
def alone_without_etcd(proxy, m1, m2, m3, caches):
    m1.lose_etcd(caches)
    proxy.becomes("DOWN UP UP")
    proxy.has(new="m2 m3", kept="m2 m3")
    m1.regain_etcd()
    proxy.becomes("UP UP UP")
    proxy.has(new=ALL, kept="m2 m3")


@case(conf="m2.conf")
def own_server_is_last_resort(proxy, m1, m2, m3):
    for server in m1, m2, m3:
        server.lose_etcd(True)
    proxy.becomes("NOLB NOLB NOLB")
    proxy.has(new="m2", kept=ALL)
    m2.power_off()
    wait("m2 down", lambda: proxy.states() == "NOLB DOWN NOLB")
    with proxy.connect() as connection:  # client-go retries for 10 s if it only ends
        connection.sendall(b"\x16\x03\x01\x02\x00\x01")
        assert connection.recv(4) == b"HTTP"
    m3.regain_etcd()
    wait("m3 up", lambda: proxy.states().endswith("UP"))
    assert proxy.reach() == "m3"


@case()
@case("_vip", "vip.conf")
def anonymous_is_refused(proxy, m1, m2, m3):
    m1.status, m2.status = 401, 403
    await_checks(m1, 5)
    proxy.has(new=ALL, kept=ALL)


@case()
@case("_vip", "vip.conf")
def starts_without_its_roles(proxy, m1, m2, m3):
    m1.forbid()
    await_checks(m1, 15)
    proxy.has(new="m2 m3", kept=ALL)


@case(conf="vip.conf")
def returns_without_its_roles(proxy, m1, m2, m3):
    m1.power_off()
    wait("m1 down", lambda: proxy.states() == "DOWN UP UP")
    m1.forbid()
    m1.power_on()
    await_checks(m1, 6)
    proxy.has(new="m2 m3", kept="m2 m3")
    m1.status, m1.body = 200, "ok"
    proxy.becomes("UP UP UP")
    proxy.has(new=ALL, kept="m2 m3")


@case(conf="vip.conf")
def all_without_etcd(proxy, m1, m2, m3):
    for server in m1, m2, m3:
        server.lose_etcd(True)
    wait("all down", lambda: proxy.states() == "DOWN DOWN DOWN")
    assert proxy.reach() == ALL


@case()
@case("_vip", "vip.conf")
def anonymous_is_forbidden(proxy, m1, m2, m3):
    for server in m1, m2, m3:
        server.forbid()
    await_checks(m1, 3)
    proxy.becomes("UP UP UP")
    proxy.has(new=ALL, kept=ALL)


@case()
def checks_share_a_connection(proxy, m1, m2, m3):
    await_checks(m1, 10)
    assert m1.handshakes <= m1.checks / 2


@case()
def busy(proxy, m1, m2, m3):
    m1.handshake_s = 1.5
    await_checks(m2, 10)
    proxy.has(new=ALL, kept=ALL)


@case()
def frozen(proxy, m1, m2, m3):
    m1.handshake_s = 1000
    wait("m1 down", lambda: proxy.states() == "DOWN UP UP")
    proxy.has(new="m2 m3", kept="m2 m3")


def run(name):
    work, conf, options = CASES[name]
    host, prefix = ("fd68:6163:746c::1", "2001:db8::") if conf == "six.conf" else ("198.18.0.1", "192.0.2.")
    assert not subprocess.check_output(["ip", "-o", "address"]), "needs an empty network namespace"
    subprocess.check_call(["ip", "link", "set", "lo", "up"])
    for address in host, prefix + "1", prefix + "2", prefix + "3":
        subprocess.check_call(["ip", "address", "add", address, "dev", "lo"] + ["nodad"] * (":" in host))
    servers = [Server("m" + i, prefix + i) for i in "123"]
    with open(conf) as source, open(name + ".cfg", "w") as copy:
        text = source.read().replace("\ndefaults\n", "\ndefaults\n\toption log-health-checks\n")
        text = re.sub("/run/hactl-haproxy-(local|admin)", "unix@" + name, text.replace("/dev/log", "stderr"))
        if not FULL and not TIMED.match(name):
            text = re.sub(r"timeout (connect|check) \w+", rf"timeout \1 {PATIENCE_S}s", text)
        copy.write(text.replace("/run/hactl-haproxy", name + "-alive"))
    with open(name + ".log", "w") as log:
        haproxy = subprocess.Popen(["haproxy", "-db", "-f", name + ".cfg"], stderr=log)
    try:
        wait("the first checks", lambda: all(server.checks >= 3 for server in servers))
        proxy = Proxy(host, name, "api_servers" if conf == "vip.conf" else "api")
        proxy.hold_each()
        work(proxy, *servers, **options)
    except Exception:
        with open(name + ".log") as log:
            print(f"FAIL: {name}\n{log.read()}", file=sys.stderr)
        raise
    finally:
        haproxy.kill()
        haproxy.wait()


if __name__ == "__main__":
    if sys.argv[1:]:
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
        run(sys.argv[1])
    else:
        print(*(name for name in CASES if FULL or not TIMED.match(name)))
