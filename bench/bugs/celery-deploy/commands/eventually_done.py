#!/usr/bin/python3
"""Every accepted job is done."""
import sys
import time

import redis

db = redis.Redis("n1", decode_responses=True)
open("accepted", "a").close()
for _ in range(75):
    with open("accepted") as notes:
        missing = set(notes.read().split()) - db.smembers("done")
    if not missing:
        sys.exit()
    time.sleep(2)
where = "the queue is not consumed" if db.llen("celery") else "some stay reserved" if db.hlen("unacked") else "the broker is empty"
sys.exit(f"accepted job {min(missing)} is not done, and {where}")
