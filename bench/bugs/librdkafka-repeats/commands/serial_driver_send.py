#!/usr/bin/python3
import os
import time

from helper_log import SERVERS, Producer

producer = Producer({**SERVERS, "enable.idempotence": True})
for number in range(40):
    producer.produce("events", f"{os.environ['WHITEWATER_SEED']} {number}", partition=number % 4)
    time.sleep(0.1)
producer.flush(10)
