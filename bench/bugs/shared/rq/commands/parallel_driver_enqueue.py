#!/usr/bin/python3
import time

import redis
import rq

queue = rq.Queue(connection=redis.Redis("n1", socket_timeout=2))
try:
    for _ in range(5):
        job = queue.enqueue("time.sleep", 0.05, result_ttl=-1, job_timeout=5)
        with open("accepted", "a") as notes:
            print(job.id, file=notes)
        time.sleep(1)
except redis.RedisError as error:
    print(error)
