#!/usr/bin/env python3
"""A node for the workload `lin-kv`: Raft as in figure 2 of its paper, without stable storage. Reads go through the log."""

import json
import os
import random
import select
import time
from typing import Any

Body = dict[str, Any]

HEARTBEAT_SECONDS = 0.1
ELECTION_SECONDS = (0.4, 0.8)
ENTRIES_MAX = 50
NOT_EXECUTED, MISSING, MISMATCH = 11, 20, 22


class Node:
    def __init__(self) -> None:
        self.name, self.role, self.vote = "", "follower", ""
        self.peers: list[str] = []
        self.term = self.commit = 0
        self.log: list[Body] = [{"term": 0}]
        self.votes: set[str] = set()
        self.next: dict[str, int] = {}
        self.match: dict[str, int] = {}
        self.values: dict[Any, Any] = {}
        self.wait_for_leader()

    def wait_for_leader(self) -> None:
        self.deadline = time.monotonic() + random.uniform(*ELECTION_SECONDS)

    def send(self, dest: str, kind: str, **fields: Any) -> None:
        print(json.dumps({"src": self.name, "dest": dest, "body": {"type": kind, **fields}}), flush=True)

    def is_majority(self, others: int) -> bool:
        return 2 * (others + 1) > len(self.peers) + 1

    def time_out(self) -> None:
        self.wait_for_leader()
        if self.role == "leader":
            self.replicate()
        elif self.name:
            self.role, self.term, self.vote, self.votes = "candidate", self.term + 1, self.name, set()
            last = {"last_log_index": len(self.log) - 1, "last_log_term": self.log[-1]["term"]}
            for peer in self.peers:
                self.send(peer, "request_vote", term=self.term, **last)
            self.count_votes()

    def count_votes(self) -> None:
        if self.is_majority(len(self.votes)):
            self.role = "leader"
            self.next, self.match = dict.fromkeys(self.peers, len(self.log)), dict.fromkeys(self.peers, 0)
            self.log.append({"term": self.term, "op": {}})
            self.replicate()

    def replicate(self) -> None:
        self.deadline = time.monotonic() + HEARTBEAT_SECONDS
        for peer, first in self.next.items():
            prev = {"prev_log_index": first - 1, "prev_log_term": self.log[first - 1]["term"]}
            entries = self.log[first : first + ENTRIES_MAX]
            self.send(peer, "append_entries", term=self.term, entries=entries, leader_commit=self.commit, **prev)
            self.next[peer] += len(entries)
        self.count_copies(len(self.log) - 1)

    def count_copies(self, index: int) -> None:
        if self.log[index]["term"] == self.term and self.is_majority(sum(it >= index for it in self.match.values())):
            self.apply(index)

    def apply(self, commit: int) -> None:
        while self.commit < commit:
            self.commit += 1
            if op := self.log[self.commit]["op"]:
                kind, fields = self.execute(op)
                if op["node"] == self.name:
                    self.send(op["client"], kind, in_reply_to=op["msg_id"], **fields)

    def execute(self, op: Body) -> tuple[str, Body]:
        kind, key = op["type"], op["key"]
        if kind != "write" and key not in self.values:
            return "error", {"code": MISSING}
        if kind == "read":
            return "read_ok", {"value": self.values[key]}
        if kind == "cas" and self.values[key] != op["from"]:
            return "error", {"code": MISMATCH}
        self.values[key] = op["to" if kind == "cas" else "value"]
        return kind + "_ok", {}

    def request_vote(self, src: str, body: Body) -> None:
        is_ahead = (body["last_log_term"], body["last_log_index"]) >= (self.log[-1]["term"], len(self.log) - 1)
        is_granted = body["term"] == self.term and self.vote in ("", src) and is_ahead
        if is_granted:
            self.vote = src
            self.wait_for_leader()
        self.send(src, "voted", term=self.term, vote_granted=is_granted)

    def voted(self, src: str, body: Body) -> None:
        if (self.role, self.term) == ("candidate", body["term"]) and body["vote_granted"]:
            self.votes.add(src)
            self.count_votes()

    def append_entries(self, src: str, body: Body) -> None:
        index = body["prev_log_index"]
        if body["term"] == self.term:
            self.role = "follower"
            self.wait_for_leader()
        if body["term"] < self.term or index >= len(self.log) or self.log[index]["term"] != body["prev_log_term"]:
            self.send(src, "appended", term=self.term, success=False, resume_at=self.commit + 1)
            return
        for entry in body["entries"]:
            index += 1
            if index == len(self.log) or self.log[index]["term"] != entry["term"]:
                self.log[index:] = [entry]
        self.send(src, "appended", term=self.term, success=True, match_index=index)
        self.apply(min(body["leader_commit"], index))

    def appended(self, src: str, body: Body) -> None:
        if (self.role, self.term) != ("leader", body["term"]):
            return
        if body["success"]:
            self.match[src] = max(self.match[src], body["match_index"])
            self.count_copies(self.match[src])
        else:
            self.next[src] = max(body["resume_at"], self.match[src] + 1)

    def handle(self, src: str, body: Body) -> None:
        if body["type"] == "init":
            self.name = body["node_id"]
            self.peers = [name for name in body["node_ids"] if name != self.name]
            self.send(src, "init_ok", in_reply_to=body["msg_id"])
        elif "term" in body:
            if body["term"] > self.term:
                if self.role == "leader":
                    self.wait_for_leader()
                self.role, self.term, self.vote = "follower", body["term"], ""
            if self.name:
                getattr(self, body["type"])(src, body)
        elif self.role == "leader":
            self.log.append({"term": self.term, "op": {**body, "client": src, "node": self.name}})
            self.replicate()
        else:
            self.send(src, "error", in_reply_to=body["msg_id"], code=NOT_EXECUTED, text="not the leader")


node, begun = Node(), b""
while True:
    if select.select([0], [], [], max(0, node.deadline - time.monotonic()))[0]:
        if not (more := os.read(0, 1 << 16)):
            break
        *lines, begun = (begun + more).split(b"\n")
        for message in map(json.loads, lines):
            node.handle(message["src"], message["body"])
    if time.monotonic() >= node.deadline:
        node.time_out()
