"""Sends each request to one node of the small store, once."""

import json
import socket
import sys


def ask(request):
    try:
        node = socket.create_connection((sys.argv[1], 7000))
    except OSError as reason:
        return {"type": "error", "code": 11, "text": str(reason)}
    try:
        with node:
            node.sendall(json.dumps(request).encode() + b"\n")
            return json.loads(node.makefile().readline())
    except (OSError, ValueError) as reason:
        return {"type": "error", "code": 13, "text": str(reason)}


for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    body = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    if request["type"] != "init":
        body.update(ask(request))
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
