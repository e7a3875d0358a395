#!/usr/bin/python3
"""Every accepted job has ended, or is in a list that rq's maintenance looks after."""
import sys
import time

import redis

db = redis.Redis("n1", decode_responses=True)

def is_safe(job: str) -> bool:
    watched = db.zrange("rq:wip:default", 0, -1) + db.lrange("rq:queue:default:intermediate", 0, -1)
    return db.hget("rq:job:" + job, "status") in ("finished", "failed") or job in " ".join(watched)

open("accepted", "a").close()
with open("accepted") as notes:
    waiting = notes.read().split()
for _ in range(18):
    waiting = [job for job in waiting if not is_safe(job)]
    if not waiting:
        sys.exit()
    time.sleep(3)
queued = waiting[0] in db.lrange("rq:queue:default", 0, -1)
sys.exit(f"accepted job {waiting[0]} " + ("waits, and no worker takes it" if queued else "is in no list"))
