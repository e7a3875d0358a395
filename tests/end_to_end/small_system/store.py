"""The correct parts of a small store. A test adds one flaw or one unusual habit. A message is a line of JSON."""

import json
import os
import socket
import socketserver
import sys
import threading

NAME, DATA, HOSTS = sys.argv[1], sys.argv[2], sys.argv[3].split(",")
PORT = 7000


def error(code, text):
    return {"type": "error", "code": code, "text": text}


def execute(values, request):
    kind, key = request["type"], request["key"]
    if kind == "read":
        return {"value": values.get(key)}
    if kind == "add":
        values[key] = [*values.get(key, []), request["element"]]
    elif kind == "write":
        values[key] = request["value"]
    elif values.get(key) == request["from"]:
        values[key] = request["to"]
    else:
        return error(22, "the comparison failed")
    return {}


def in_memory():
    values = {}
    return lambda request: execute(values, request)


def on_disk(sync=os.fsync, folder=DATA):
    """Appends each change to a log, and calls `sync` with its descriptor before it answers."""
    values, path = {}, os.path.join(folder, "log")
    log = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    with open(path, "rb") as lines:
        for line in lines:
            try:
                execute(values, json.loads(line))
            except ValueError:
                continue  # A torn write, which was not acknowledged.
    # A kill may have left a change that is not synced. Clients must not read what a power failure can take.
    if values and sync is os.fsync:
        sync(log)

    def answer(request):
        if request["type"] != "read":
            # A power failure may leave a torn line before this one, and zeros after it.
            os.write(log, b"\n" + json.dumps(request).encode() + b"\n")
            sync(log)
        return execute(values, request)

    return answer


def ask(host, request):
    try:
        with socket.create_connection((host, PORT), timeout=0.5) as peer:
            peer.sendall(json.dumps(request).encode() + b"\n")
            return json.loads(peer.makefile().readline())
    except (OSError, ValueError) as reason:
        return error(13, str(reason))


def through_n1(answer):
    """Lets n1 answer all requests. The other nodes pass them on."""
    return answer if NAME == "n1" else lambda request: ask(HOSTS[0], request)


def is_restarted():
    """Returns whether an earlier process of this node has called this function."""
    # Each run has its own /tmp, so a control run does not see the marks of its test.
    mark = f"/tmp/{NAME}.started"
    exists = os.path.exists(mark)
    open(mark, "w").close()
    return exists


def serve(answer):
    """Answers one request at a time."""
    lock = threading.Lock()

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            for line in self.rfile:
                with lock:
                    reply = json.dumps(answer(json.loads(line)))
                self.wfile.write(reply.encode() + b"\n")

    class Server(socketserver.ThreadingTCPServer):
        allow_reuse_address = daemon_threads = True
        request_queue_size = 128

    Server(("", PORT), Handler).serve_forever()
