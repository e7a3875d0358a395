import itertools
import sys
import time
import uuid

sys.path.insert(0, "lib/" + sys.argv[1])
import rules
from confluent_kafka import Consumer, Producer

common = {"bootstrap.servers": sys.argv[2], "socket.timeout.ms": 3000, "reconnect.backoff.max.ms": 1000}
producer = Producer({**common, "enable.idempotence": True})
consumer = Consumer({**common, "group.id": "app", "auto.offset.reset": "earliest", "session.timeout.ms": 6000,
                     "heartbeat.interval.ms": 1000, "auto.commit.interval.ms": 500})
consumer.subscribe(["events"], on_assign=rules.assigned)
name = uuid.uuid4().hex[:8]
for number in itertools.count():
    producer.produce("events", f"{name} {number}", partition=number % 4)
    producer.poll(0)
    while message := consumer.poll(0):
        if not message.error():
            rules.consumed(message.partition(), message.offset())
    time.sleep(0.05)
