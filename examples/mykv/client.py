#!/usr/bin/env python3
"""The client of mykv for Whitewater, which starts one for each of its clients.

Each line of standard input is a request in JSON, and each line of standard output the answer. To test another server,
change `ask` and `perform`. Make one attempt for each request, and never repeat it: Whitewater must know what happened.

usage: client.py HOST PORT
"""

import json
import socket
import sys

# These errors say that a request was not executed.
NOT_SUPPORTED, UNAVAILABLE, MISMATCH = 10, 11, 22
# This one says that nobody knows.
UNKNOWN = 13


class Failure(Exception):
    def __init__(self, code, text):
        self.code, self.text = code, str(text)


stream = None


def ask(request):
    """Sends a request to the server and returns the answer."""
    global stream
    if not stream:
        try:
            stream = socket.create_connection(sys.argv[1:3]).makefile("rw")
        except OSError as error:
            raise Failure(UNAVAILABLE, error)
    try:
        print(request, file=stream, flush=True)
        answer = stream.readline()
    except OSError as error:
        raise Failure(UNKNOWN, error)
    if not answer:
        raise Failure(UNKNOWN, "the server has closed the connection")
    return answer.strip()


def perform(request):
    """Performs a request and returns the fields of the answer."""
    kind, key = request["type"], request.get("key")
    if kind == "init":
        return {}
    if kind == "read":
        value = ask(f"get {key}")
        return {"value": None if value == "nil" else value}  # Whitewater accepts a number as a string, too.
    if kind == "write":
        ask(f"set {key} {request['value']}")
        return {}
    if kind == "cas":
        if ask(f"cas {key} {request['from']} {request['to']}") == "mismatch":
            raise Failure(MISMATCH, "the key has another value")
        return {}
    raise Failure(NOT_SUPPORTED, kind)


for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    try:
        body = {"type": request["type"] + "_ok", **perform(request)}
    except Failure as failure:
        body = {"type": "error", "code": failure.code, "text": failure.text}
    body["in_reply_to"] = request["msg_id"]
    body["node"] = message["dest"]  # The node that answered. This client always asks the same one.
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
