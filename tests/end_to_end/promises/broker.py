"""Queues that deliver every second message four times. Message 5 waits before it can be delivered."""

import collections
import time


def broker(wait):
    queues = collections.defaultdict(list)

    def answer(request):
        queue, now = queues[request["key"]], time.monotonic()
        if request["type"] == "enqueue":
            value = request["value"]
            queue.extend([(now + wait * (value == 5), value)] * (1 if value % 2 else 4))
            return {}
        ready = [index for index, (since, _) in enumerate(queue) if since <= now]
        return {"value": queue.pop(ready[0])[1] if ready else None}

    return answer
