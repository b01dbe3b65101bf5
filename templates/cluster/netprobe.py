# Does the same as netprobe.pl, with the same arguments and output, on nodes without perl.
import errno
import select
import socket
import struct
import sys
import time

seconds, own, interface, ports, targets, peers, word = sys.argv[1:8]


def family_of(host):
    return socket.AF_INET6 if ":" in host else socket.AF_INET


family = family_of(own)
listeners, accepted = [], []
for port in filter(None, ports.split(",")):
    s = socket.socket(family, socket.SOCK_STREAM)
    s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    s.setblocking(False)
    try:
        s.bind((own, int(port)))
        s.listen(128)
        listeners.append(s)
    except OSError as e:
        print("net_listen=%s %s" % (port, e.strerror))

raw, sender, spoke, heard = None, None, set(), set()
try:
    raw = socket.socket(family, socket.SOCK_RAW, 112)
    raw.setblocking(False)
    if family == socket.AF_INET:
        group = socket.inet_aton("224.0.0.18") + socket.inet_aton(own)
        raw.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, group)
    else:
        group = socket.inet_pton(family, "ff02::12") + struct.pack("@I", socket.if_nametoindex(interface))
        raw.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_JOIN_GROUP, group)
    # A second socket for sending, because one bound to an address does not receive multicast.
    sender = socket.socket(family, socket.SOCK_RAW, 112)
    sender.bind((own, 0))
    if family == socket.AF_INET:
        sender.setsockopt(socket.IPPROTO_IP, socket.IP_TTL, 255)
    else:
        sender.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_UNICAST_HOPS, 255)
except OSError as e:
    print("net_error=%s: %s" % ("no VRRP group" if raw else "no socket of protocol 112", e.strerror))

# Virtual router 0 does not exist, so a running keepalived ignores these packets.
mark = b"hactl " + word.encode()
probe = bytes([0x31, 0, 0, 0, 0, 0, 0, 0]) + mark


def take_packets():
    while True:
        try:
            packet, source = raw.recvfrom(2048)
        except OSError:
            return
        if family == socket.AF_INET:
            packet = packet[(packet[0] & 15) * 4:]  # IPv4 includes the header
        if len(packet) < 8:
            continue
        if packet[1]:
            spoke.add("%s %d %d" % (source[0].split("%")[0], packet[1], packet[0] >> 4))
        elif packet[8:] == mark:
            heard.add(source[0].split("%")[0])


# From struct tcp_info: the state, the segment size, the path's MTU, and the bytes that were acknowledged, with the SYN.
def state_of(s):
    return struct.unpack("=B15xI40xI56xQ", s.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 128).ljust(128, b"\xff"))


class Goal:
    def __init__(self, text):
        self.host, self.port = text.split("/")
        self.result, self.again, self.socket = "timeout", 0, None
        self.full, self.sent = None, 0  # the socket, until its packet of full size is acknowledged

    def attempt(self, now):
        if self.result == "ok" or self.socket or now < self.again:
            return
        s = socket.socket(family_of(self.host), socket.SOCK_STREAM)
        s.setblocking(False)
        s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # no TIME_WAIT
        error = s.connect_ex((self.host, int(self.port)))
        self.socket = s
        if error != errno.EINPROGRESS:
            self.settle(error)

    def fill(self):
        self.full, self.sent = self.socket, time.monotonic()
        try:
            self.full.send(bytes(state_of(self.full)[1]))
        except OSError:
            pass

    def settle(self, error):
        if error:
            self.socket.close()
        else:
            self.fill()
        self.socket, self.again = None, time.monotonic() + 0.3
        self.result = "refused" if error == errno.ECONNREFUSED else "error " + errno.errorcode.get(error, str(error)) if error else "ok"


goals = [Goal(t) for t in targets.split(",") if t]
end, send_next = time.monotonic() + float(seconds), 0
while time.monotonic() < end:
    now = time.monotonic()
    for g in goals:
        g.attempt(now)
        if g.full and state_of(g.full)[3] > 1:
            g.full.close()
            g.full = None
    if sender and now >= send_next:
        for peer in filter(None, peers.split(",")):
            try:
                sender.sendto(probe, (peer, 0))
            except OSError:
                pass
        send_next = now + 0.3
    busy = {g.socket: g for g in goals if g.socket}
    readable, writable, _ = select.select(listeners + ([raw] if raw else []), list(busy), [], 0.1)
    for s in readable:
        if s is raw:
            take_packets()
        elif len(accepted) < 1000:
            try:
                accepted.append(s.accept()[0])  # kept open, so that the client closes first
            except OSError:
                pass
    for s in writable:
        busy[s].settle(s.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR))
for g in goals:
    print("net_open=%s %s %s" % (g.host, g.port, g.result))
    if g.full and time.monotonic() > g.sent + 1.5:
        state, _, mtu, acked = state_of(g.full)
        if acked <= 1 and state != 7:  # 7: it was reset
            print("net_large=%s %d" % (g.host, mtu))
for h in heard:
    print("net_heard=" + h)
for v in spoke:
    print("net_vrrp=" + v)
print("net_end=1")
