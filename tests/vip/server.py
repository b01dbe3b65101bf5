#!/usr/bin/env python3
"""server.py PORT NUMBER...: an API server on each 127.0.0.NUMBER, with its files in the current directory.

does.NUMBER says what it does: serves, hangs or unready. cert.NUMBER has its certificate and key, ca.crt signs those of
clients. It adds a line to log.NUMBER for each connection and each request for an object.
The file 'listening' appears when all servers listen.
"""
import http.server
import ssl
import sys
import threading
import time
from pathlib import Path


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def setup(self):
        self.number = self.server.server_address[0].split(".")[-1]
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile="ca.crt")
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # Go, unlike Python 3.13, accepts a CA without keyUsage
        context.verify_mode = ssl.CERT_OPTIONAL
        context.load_cert_chain(f"cert.{self.number}")
        self.request = context.wrap_socket(self.request, server_side=True)
        self.note("connection")
        super().setup()

    def note(self, text):
        with open(f"log.{self.number}", "a") as log:
            print(text, file=log)

    def do_GET(self):
        while (does := Path(f"does.{self.number}").read_text().strip()) == "hangs":
            time.sleep(0.05)
        if self.path.startswith("/readyz"):
            status = 500 if does == "unready" else 200
        else:
            status = 200 if self.request.getpeercert() else 403
            self.note(f"object {status}")
        self.wfile.write(b"HTTP/1.1 %d -\r\nContent-Length: 2\r\n\r\nok" % status)


class Server(http.server.ThreadingHTTPServer):
    def handle_error(self, request, client_address):
        pass  # clients hang up


for number in sys.argv[2:]:
    threading.Thread(target=Server((f"127.0.0.{number}", int(sys.argv[1])), Handler).serve_forever).start()
Path("listening").touch()
