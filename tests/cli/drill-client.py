"""DNS, an API server and a Service on loopback. Prints their ports. A file 'silent' or 'refusing' breaks all three.
A file 'closing' ends one watch."""
import itertools
import os
import socket
import ssl
import threading

TOKEN = b"t" * 900
pods = itertools.cycle([b"kept\n", b"kept\n", b"lost\n"])
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("cert", "key")
tls.set_alpn_protocols(["h2"])
turns = itertools.cycle(range(4))  # the servers of a proxy
is_now = os.path.exists


def frame(kind, flags, stream, payload=b""):
    return len(payload).to_bytes(3, "big") + bytes([kind, flags, 0, 0, 0, stream]) + payload


def watch(c, stream):
    assert stream.read(24) == b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
    c.sendall(frame(4, 0, 0))
    while head := stream.read(9):
        payload = stream.read(int.from_bytes(head[:3], "big"))
        if is_now("silent"):
            continue
        if head[3] == 1:
            assert b"?watch=1" in payload and payload.endswith(b"\x0f\x08\x7f\x8c\x06Bearer " + TOKEN)
            c.sendall(frame(1, 4, 1, b"\x88") + frame(0, 0, 1, bytes(range(256)) * 2))
        if head[3] == 6 and is_now("closing"):
            return os.remove("closing")
        if head[3] == 6:
            c.sendall(frame(6, 1, 0, payload))
            print("ping", flush=True)


def api(plain):
    turn = next(turns)
    with tls.wrap_socket(plain, server_side=True) as c, c.makefile("rb") as stream:
        if c.selected_alpn_protocol():
            os.write(1, b"watch on %d\n" % turn)
            return watch(c, stream)
        request = b"".join(stream.readline() for _ in range(3))
        if is_now("silent"):
            return stream.read()
        c.sendall(b"HTTP/1.0 200 OK\r\n\r\n" if TOKEN in request and not is_now("refusing") else b"HTTP/1.0 500 No\r\n\r\n")


def service(c):
    with c:
        if is_now("silent"):
            c.recv(1)
        elif not is_now("refusing"):
            c.sendall(next(pods))


def listen(answer):
    def accept():
        while True:
            threading.Thread(target=answer, args=s.accept()[:1]).start()
    s = socket.create_server(("127.0.0.1", 0))
    threading.Thread(target=accept).start()
    return s.getsockname()[1]


dns = socket.socket(type=socket.SOCK_DGRAM)
dns.bind(("127.0.0.1", 0))
print(f"DNS_PORT={dns.getsockname()[1]} API_PORT={listen(api)} SERVICE_PORT={listen(service)}", flush=True)
late = []  # a client that has asked just before the end of the silence waits without a limit
while True:
    query, peer = dns.recvfrom(512)
    known = query[12:] == b"\12kubernetes\7default\3svc\3our\4test\0\0\1\0\1" and not is_now("refusing")
    late.append((query[:2] + (b"\x85\x80" if known else b"\x85\x82") + query[4:], peer))
    while late and not is_now("silent"):
        dns.sendto(*late.pop())
