"""Charges an order at POST /ORDER, and lists all charges at GET /."""

import sqlite3
from contextlib import closing, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


def execute(statement: str, *values: str) -> list[tuple[str]]:
    with closing(sqlite3.connect("/data/ledger.db", isolation_level=None)) as ledger:
        ledger.execute("PRAGMA synchronous = EXTRA")
        return ledger.execute(statement, values).fetchall()


class Payments(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        execute("INSERT OR IGNORE INTO charges VALUES (?)", self.path[1:])
        self.answer("")

    def do_GET(self) -> None:
        self.answer("".join(f"{order}\n" for (order,) in execute("SELECT order_id FROM charges")))

    def answer(self, text: str) -> None:
        with suppress(ConnectionError):
            self.send_response(200)
            self.end_headers()
            self.wfile.write(text.encode())


# The bug: if an answer is late or lost, the shop asks again, and the order is charged twice.
# To repair it, make the column a PRIMARY KEY.
execute("CREATE TABLE IF NOT EXISTS charges (order_id TEXT)")
ThreadingHTTPServer(("", 80), Payments).serve_forever()
