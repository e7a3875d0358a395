"""Takes orders at POST /ORDER, and sends them to Kafka."""

from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from queue import Queue
from threading import Thread

from confluent_kafka import Producer

producer = Producer(
    {
        "bootstrap.servers": "kafka",
        "enable.idempotence": True,
        "message.timeout.ms": 4000,
        "reconnect.backoff.max.ms": 1000,
    }
)


class Shop(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        errors: Queue[object] = Queue()
        producer.produce("orders", self.path[1:], on_delivery=lambda error, _: errors.put(error))
        with suppress(ConnectionError):
            self.send_response(503 if errors.get() else 200)
            self.end_headers()


# The first request for a topic creates it.
producer.list_topics("orders")
Thread(target=ThreadingHTTPServer(("", 80), Shop).serve_forever, daemon=True).start()
while True:
    producer.poll(1)
