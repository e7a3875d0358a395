"""Ships each order that it gets from Kafka, and lists all shipments at GET /."""

import sqlite3
from contextlib import closing, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

from confluent_kafka import Consumer, KafkaException


def execute(statement: str, *values: str) -> list[tuple[str]]:
    with closing(sqlite3.connect("/data/shipments.db", isolation_level=None, timeout=60)) as database:
        database.execute("PRAGMA synchronous = EXTRA")
        return database.execute(statement, values).fetchall()


class Shipments(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        orders = execute("SELECT order_id FROM shipments")
        with suppress(ConnectionError):
            self.send_response(200)
            self.end_headers()
            self.wfile.write("".join(f"{order}\n" for (order,) in orders).encode())


# The bug: if a commit is lost, Kafka delivers the order again, and it is shipped twice.
# To repair it, make the column a PRIMARY KEY.
execute("CREATE TABLE IF NOT EXISTS shipments (order_id TEXT)")
Thread(target=ThreadingHTTPServer(("", 80), Shipments).serve_forever, daemon=True).start()

consumer = Consumer(
    {
        "bootstrap.servers": "kafka",
        "group.id": "warehouse",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "allow.auto.create.topics": True,
        "session.timeout.ms": 6000,
        "heartbeat.interval.ms": 1000,
        "reconnect.backoff.max.ms": 1000,
    }
)
consumer.subscribe(["orders"])
while True:
    message = consumer.poll(1)
    if message is None or message.error():
        continue
    execute("INSERT OR IGNORE INTO shipments VALUES (?)", (message.value() or b"").decode())
    try:
        consumer.commit(message=message, asynchronous=False)
    except KafkaException as error:
        print(f"the commit has failed: {error}", flush=True)
