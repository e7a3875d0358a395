"""A client for Whitewater that passes each request on to server.py.

usage: client.py HOST
"""

import json
import socket
import sys
from typing import Any, TextIO

UNAVAILABLE, UNKNOWN = 11, 13

Body = dict[str, Any]
stream: TextIO | None = None


def perform(request: Body) -> Body:
    """Makes one attempt to execute a request, and returns the fields of the answer or of the error."""
    global stream
    if request["type"] == "init":
        return {}
    code = UNAVAILABLE
    try:
        stream = stream or socket.create_connection((sys.argv[1], 7000)).makefile("rw")
        # Only from here on can the request take effect.
        code = UNKNOWN
        print(json.dumps(request), file=stream, flush=True)
        return json.loads(stream.readline())
    except (OSError, json.JSONDecodeError) as error:
        stream = None
        return {"type": "error", "code": code, "text": f"no answer: {error}"}


for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    body = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"], **perform(request)}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
