"""company.py ADDRESS DIR CERTIFICATE KEY: a company's servers, in front of the mirror on loopback.

Port 80 needs the login in DIR/packages, except for Debian's packages. Port 5000 is a registry that issues tokens for the
login in DIR/registry. Port 3128 is a proxy to these two, which notes all other requests in DIR/refused."""
import base64
import http.client
import http.server
import json
import pathlib
import select
import shutil
import socket
import ssl
import sys
import threading
import urllib.parse

ADDRESS, DIR = sys.argv[1], pathlib.Path(sys.argv[2])


def basic(name):
    return "Basic " + base64.b64encode((DIR / name).read_bytes().rstrip(b"\r\n")).decode()


class Server(http.server.BaseHTTPRequestHandler):
    def answer(self, status, challenge=None, body=b""):
        self.send_response(status)
        if challenge:
            self.send_header("WWW-Authenticate", challenge)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    def forward(self, connection, path):
        connection.request(self.command, path, headers={k: ", ".join(self.headers.get_all(k)) for k in self.headers})
        with connection.getresponse() as response:
            self.send_response_only(response.status)
            for name, value in response.getheaders():
                if name != "Transfer-Encoding":
                    self.send_header(name, value)
            self.end_headers()
            shutil.copyfileobj(response, self.wfile)

    def do_HEAD(self):
        self.do_GET()


class Packages(Server):
    def do_GET(self):
        if not self.path.startswith("/debian/") and self.headers["Authorization"] != basic("packages"):
            return self.answer(401, 'Basic realm="lab"')
        return self.forward(http.client.HTTPConnection("127.0.0.1"), self.path)


class Registry(Server):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.answer(404)

    def do_GET(self):
        token, given = str(hash(basic("registry"))), self.headers["Authorization"]
        if self.path.startswith("/token") and given == basic("registry"):
            return self.answer(200, body=json.dumps({"token": token}).encode())
        if given != "Bearer " + token:
            return self.answer(401, f'Bearer realm="https://{ADDRESS}:5000/token",service="lab"')
        trust = ssl.create_default_context(cafile=sys.argv[3])
        trust.check_hostname = False
        return self.forward(http.client.HTTPSConnection("127.0.0.1", 5000, context=trust), self.path)


class Proxy(Server):
    def refuse(self):
        with open(DIR / "refused", "a") as log:
            print(self.client_address[0], self.path, self.headers["User-Agent"], file=log)
        self.answer(403)

    def do_GET(self):
        url = urllib.parse.urlsplit(self.path)
        return self.forward(http.client.HTTPConnection(ADDRESS), url.path) if url.netloc == ADDRESS else self.refuse()

    def do_CONNECT(self):
        if self.path != ADDRESS + ":5000":
            return self.refuse()
        with socket.create_connection((ADDRESS, 5000)) as far:
            self.answer(200)
            other = {far: self.connection, self.connection: far}
            while data := (ready := select.select(other, [], [])[0][0]).recv(65536):
                other[ready].sendall(data)


for port, handler in (80, Packages), (5000, Registry), (3128, Proxy):
    server = http.server.ThreadingHTTPServer((ADDRESS, port), handler)
    if handler is Registry:
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(*sys.argv[3:])
        server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=server.serve_forever).start()
