"""Counts the POST requests for each path, and lists the paths as S3 lists its keys."""
import collections
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

counts = collections.Counter()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        counts[self.path] += 1
        self.answer(b"stored")

    def do_GET(self):
        if "continuation-token" in self.path:
            self.send_error(400)
        elif "list-type" in self.path:
            keys = "".join(f"<Contents><Key>{key}</Key></Contents>" for key in "abcde")
            self.answer(f"<ListBucketResult><IsTruncated>false</IsTruncated>{keys}</ListBucketResult>".encode())
        elif self.path == "/large":
            self.answer(bytes(range(256)) * 20000)
        elif self.path == "/slow":
            time.sleep(3)
            self.answer(b"")
        elif self.path == "/empty":
            self.answer(b"")
        elif self.path == "/most":
            self.answer(str(max(counts.values(), default=0)).encode())
        else:
            self.answer(str(counts[self.path]).encode())

    def answer(self, body):
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


ThreadingHTTPServer(("", 8080), Handler).serve_forever()
