"""Takes orders at POST /ORDER, and has each of them charged."""

import os
from http.client import HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import urlopen


def charge(order: str) -> bool:
    for _ in range(3):
        try:
            with urlopen(f"{os.environ['PAYMENTS']}/{order}", data=b"", timeout=1):
                return True
        except (OSError, HTTPException) as error:
            print(f"order {order}: {error}", flush=True)
    return False


class Shop(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.send_response(200 if charge(self.path[1:]) else 503)
        self.end_headers()


ThreadingHTTPServer(("", 80), Shop).serve_forever()
