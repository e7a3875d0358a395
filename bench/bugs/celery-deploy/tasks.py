import socket

import celery
import redis

app = celery.Celery("tasks", broker="redis://n1")
# Without keep-alive, the worker hangs after a power failure of Redis.
options = {"visibility_timeout": 10, "socket_keepalive": True, "socket_keepalive_options": {socket.TCP_KEEPIDLE: 10}}
app.conf.update(task_acks_late=True, broker_transport_options=options)

@app.task(autoretry_for=(redis.RedisError,), max_retries=None, default_retry_delay=1)  # type: ignore[untyped-decorator]
def work(job: str) -> None:
    redis.Redis("n1", socket_timeout=2).sadd("done", job)
