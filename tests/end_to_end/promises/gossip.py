"""A store in which each node accepts updates, and sends all that it has to the others once a second."""

import threading
import time

from store import HOSTS, NAME, ask

updates = {}


def gossip(host):
    while True:
        time.sleep(1)
        ask(host, {"type": "gossip", "updates": dict(updates)})


def state(key):
    """The latest write wins."""
    value = None
    for _, update in sorted(item for item in updates.items() if item[1]["key"] == key):
        if update["type"] == "add":
            value = [*(value or []), update["element"]]
        elif update["type"] == "add-and-get":
            value = (value or 0) + update["delta"]
        else:
            value = update["value"]
    return value


def replica(misses_one=False):
    """With `misses_one`, the node never accepts the first update that it hears of."""
    missed = set()

    def answer(request):
        if request["type"] == "gossip":
            if misses_one and not missed:
                news = [name for name, update in request["updates"].items() if update["key"].startswith("k")]
                missed.update([name for name in news if name not in updates][:1])
            updates.update({name: update for name, update in request["updates"].items() if name not in missed})
            return {}
        if request["type"] != "read":
            updates[f"{time.time_ns()} {NAME}"] = request
        return {"value": state(request["key"])}

    for host in HOSTS:
        threading.Thread(target=gossip, args=[host], daemon=True).start()
    return answer
