#!/usr/bin/env python3
"""A node for the workload `broadcast`. It tells each neighbour its elements until that neighbour has confirmed them."""

import json
import sys
import threading
import time
from typing import Any

GOSSIP_SECONDS = 0.1

lock = threading.Lock()
own_name = ""
elements: set[int] = set()
# The elements that each neighbour is known to have.
confirmed: dict[str, set[int]] = {}


def send(dest: str, body: dict[str, Any]) -> None:
    print(json.dumps({"src": own_name, "dest": dest, "body": body}), flush=True)


def handle(src: str, body: dict[str, Any]) -> None:
    global own_name
    answer = {"type": body["type"] + "_ok", "in_reply_to": body.get("msg_id")}
    if body["type"] == "init":
        own_name = body["node_id"]
    elif body["type"] == "topology":
        confirmed.update({name: set() for name in body["topology"][own_name]})
    elif body["type"] == "broadcast":
        elements.add(body["message"])
    elif body["type"] == "read":
        answer["messages"] = sorted(elements)
    else:
        # Both `gossip` and its answer list elements that their sender has.
        elements.update(body["elements"])
        confirmed.setdefault(src, set()).update(body["elements"])
        if body["type"] == "gossip_ok":
            return
        answer["elements"] = body["elements"]
    send(src, answer)


def gossip() -> None:
    while True:
        time.sleep(GOSSIP_SECONDS)
        with lock:
            for name, known in confirmed.items():
                if elements - known:
                    send(name, {"type": "gossip", "elements": sorted(elements - known)})


threading.Thread(target=gossip, daemon=True).start()
for line in sys.stdin:
    message = json.loads(line)
    with lock:
        handle(message["src"], message["body"])
