"""A key-value server on PySyncObj. Each line of a connection is a request of Whitewater in JSON, and gets one answer.

usage: server.py HOST HOST,HOST,... DATA SNAPSHOT_ENTRIES
"""

import json
import logging
import socketserver
import sys
from typing import Any

import pysyncobj  # type: ignore[import-not-found]

UNKNOWN, UNAVAILABLE, MISMATCH = 13, 11, 22
CLIENT_PORT, RAFT_PORT = 7000, 7001

Body = dict[str, Any]


class Store(pysyncobj.SyncObjConsumer):
    """The replicated state. A snapshot has the attributes that are set after `super().__init__`."""

    def __init__(self) -> None:
        super().__init__()
        self.values: dict[str, Any] = {}

    @pysyncobj.replicated
    def apply(self, request: Body) -> Body:
        """Runs on each node, in the order of the log. Reads are in the log too, since local ones can be stale."""
        key = request["key"]
        match request["type"]:
            case "read":
                return {"value": self.values.get(key)}
            case "write":
                self.values[key] = request["value"]
            case "add":
                # A new list, because another thread may still be sending the old one.
                self.values[key] = [*self.values.get(key, []), request["element"]]
            case "cas" if self.values.get(key) == request["from"]:
                self.values[key] = request["to"]
            case "cas":
                return {"type": "error", "code": MISMATCH, "text": "the key has another value"}
        return {}


def answer(request: Body) -> Body:
    leader = raft._getLeader()  # The library documents this method, despite its name.
    if request["type"] == "leader":
        return {"leader": leader and leader.host}
    if not leader:
        return {"type": "error", "code": UNAVAILABLE, "text": "no leader"}
    try:
        return store.apply(request, sync=True, timeout=10)
    except pysyncobj.SyncObjException as error:
        # The request may be in the log of another node.
        return {"type": "error", "code": UNKNOWN, "text": f"FAIL_REASON {error.errorCode}"}


class Connection(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        try:
            for line in self.rfile:
                self.wfile.write(f"{json.dumps(answer(json.loads(line)))}\n".encode())
        except ConnectionError:
            pass  # The client has given up. A traceback would look like a crash of the node.


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 100


host, hosts, data, snapshot_entries = sys.argv[1:]
logging.basicConfig(level=logging.INFO)
settings = pysyncobj.SyncObjConf(
    journalFile=f"{data}/journal", fullDumpFile=f"{data}/snapshot", logCompactionMinEntries=int(snapshot_entries)
)
others = [f"{other}:{RAFT_PORT}" for other in hosts.split(",") if other != host]
store = Store()
raft = pysyncobj.SyncObj(f"{host}:{RAFT_PORT}", others, settings, consumers=[store])
Server(("", CLIENT_PORT), Connection).serve_forever()
