#!/usr/bin/python3
import sys
import time
import uuid

import redis

db, key, end, calls = redis.Redis("n1"), uuid.uuid4().hex, time.time() + 8, 0
while time.time() < end:
    calls += 1
    try:
        if (value := db.incr(key)) > calls:
            sys.exit(f"the counter is {value} after {calls} calls")
    except redis.RedisError:
        key, calls = uuid.uuid4().hex, 0
    time.sleep(0.05)
