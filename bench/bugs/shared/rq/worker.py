import redis
import rq

# The default of 420 s would make each check wait for minutes.
rq.Worker(["default"], connection=redis.Redis("n1"), default_worker_ttl=20).work()
