#!/usr/bin/env python3
"""inside.py DNS API [HTTP]: a client for a node's network namespace. Takes the addresses of kube-dns, kubernetes and another Service.

It asks each of them four times a second over a new connection, with a limit of 2 s, and prints each failure with its time.
At SIGTERM, it prints 'NAME: F of N failed, over S s' for each.
"""
import signal
import socket
import ssl
import sys
import threading
import time

LIMIT = 2
PUBLIC = b"/api/v1/namespaces/kube-public/configmaps/cluster-info"  # needs etcd, and no login
QUESTION = b"\0\7\1\0\0\1\0\0\0\0\0\0\12kubernetes\7default\3svc\7cluster\5local\0\0\1\0\1"
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE


def dns():
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
        s.settimeout(LIMIT)
        s.connect((sys.argv[1], 53))
        s.send(QUESTION)
        if socket.inet_aton(sys.argv[2]) not in s.recv(512):
            raise OSError("a wrong answer")


def api():
    with socket.create_connection((sys.argv[2], 443), LIMIT) as plain, tls.wrap_socket(plain) as s:
        s.sendall(b"GET %s HTTP/1.0\r\n\r\n" % PUBLIC)
        answer = s.recv(12)
        if not answer.endswith(b" 200"):
            raise OSError(answer)


def service():
    with socket.create_connection((sys.argv[3], 80), LIMIT) as s:
        s.sendall(b"GET /health HTTP/1.0\r\n\r\n")
        if not s.recv(12).endswith(b" 200"):
            raise OSError("a wrong answer")


def ask(question):
    begun = time.time()
    try:
        question()
    except OSError as why:
        failed[question].append(begun)
        print(f"{begun:.1f} {question.__name__} {why}\n", end="", flush=True)


failed, rounds = {one: [] for one in [dns, api, service][:len(sys.argv) - 1]}, 0
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
with open("/proc/self/comm", "w") as comm:
    comm.write("client")
while not signal.sigtimedwait([signal.SIGTERM], 0.25):
    rounds += 1
    for one in failed:
        threading.Thread(target=ask, args=[one]).start()
for thread in threading.enumerate()[1:]:
    thread.join()
for one, times in failed.items():
    print(f"{one.__name__}: {len(times)} of {rounds} failed, over {max(times, default=0) - min(times, default=0):.1f} s")
