"""download-server.py PORT: serves www/ with ranges, and notes each request in 'requests'. Creates 'listens'.

A line "END FAULT" in the file 'faults' applies once to a path that ends so. If the file 'authorization' exists,
each request needs that header, and /elsewhere/PATH refuses it."""
import http.server
import pathlib
import sys
import urllib.parse

FAULTS = pathlib.Path("faults")


def take_fault(path):
    lines = FAULTS.read_text().splitlines() if FAULTS.exists() else []
    for line in lines:
        if path.endswith(line.split()[0]):
            lines.remove(line)
            FAULTS.write_text("".join(other + "\n" for other in lines))
            return line.split()[1]
    return ""


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def answer(self, status, body=b"", length=None, headers=()):
        self.send_response(status)
        for name, value in [("Content-Length", len(body) if length is None else length), *headers]:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)
        self.close_connection |= length not in (None, len(body))

    def do_GET(self):
        path = urllib.parse.unquote(self.path)
        start = int(self.headers.get("Range", "bytes=0-")[6:].split("-")[0])
        with open("requests", "a") as log:
            print(path, start, self.client_address[1], file=log)
        fault, file = take_fault(path), pathlib.Path("www" + path)
        wanted, given = pathlib.Path("authorization"), self.headers["Authorization"]
        if path.startswith("/elsewhere/"):
            fault, file = "400" if given else "", pathlib.Path(path.replace("/elsewhere", "www"))
        elif wanted.exists() and given != wanted.read_text().strip():
            return self.answer(401)
        if fault == "elsewhere":
            return self.answer(302, headers=[("Location", f"http://localhost:{sys.argv[1]}/elsewhere{self.path}")])
        if fault.isdigit():
            return self.answer(int(fault), headers=[("Retry-After", 1), ("Location", self.path)])
        if fault == "to-file":
            return self.answer(302, headers=[("Location", file.resolve().as_uri())])
        if not file.is_file():
            return self.answer(404)
        data = file.read_bytes()
        data = {"changed": data[::-1], "longer": data + data}.get(fault, data)
        if start and fault != "no-ranges":
            return self.answer(206, data[start:], headers=[("Content-Range", f"bytes {start}-{len(data) - 1}/{len(data)}")])
        return self.answer(200, data[:100] if fault == "cut" else data, len(data))

    def log_message(self, *args):
        pass


server = http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler)
pathlib.Path("listens").touch()
server.serve_forever()
