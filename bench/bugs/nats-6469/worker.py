"""A work queue on NATS JetStream, and its operator: worker.py TASK HOST."""
import json
import os
import random
import socket
import sys
import time
from typing import Any

HOST = "".join(sys.argv[2:3])
CONSUMERS: set[str] = set()


class Link:
    def __init__(self, timeout: float = 1.0) -> None:
        self.socket = socket.create_connection((HOST.encode(), 4222), timeout)  # type: ignore[arg-type]  # Bytes need no codec.
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.lines, self.inbox, self.count = self.socket.makefile("rb"), "in." + os.urandom(8).hex(), 0
        self.write('CONNECT {"verbose":false,"headers":true,"no_responders":true}\r\n' + f"SUB {self.inbox}.* 1")

    def write(self, text: str) -> None:
        self.socket.sendall(text.encode() + b"\r\n")

    def publish(self, subject: str, body: str = "", reply: str = "") -> None:
        self.write(f"PUB {subject} {reply} {len(body)}\r\n{body}")

    def message(self) -> tuple[str, str, bytes]:
        """Returns the subject, the subject for a reply, and the body."""
        while True:
            words = self.lines.readline().decode().split()
            if not words:
                raise OSError("closed")
            if words[0] == "PING":
                self.write("PONG")
            if words[0] in ("MSG", "HMSG"):
                data = self.lines.read(int(words.pop()) + 2)
                if not data.endswith(b"\r\n"):
                    raise OSError("cut")
                head = int(words.pop()) if words[0] == "HMSG" else 0
                return words[1], "".join(words[3:]), data[head:-2]

    def request(self, subject: str, body: str = "", also: str | None = None) -> tuple[str, bytes]:
        self.count += 1
        inbox = f"{self.inbox}.{self.count}"
        self.publish(subject, body, inbox)
        while True:
            got, reply, data = self.message()
            if got in (inbox, also):
                return reply, data

    def ask(self, subject: str, body: object = None) -> Any:
        answer = json.loads(self.request(subject, "" if body is None else json.dumps(body))[1] or '{"error": "nobody"}')
        if "error" in answer:
            raise ValueError(answer["error"])
        return answer


def stream_at(host: str) -> Any:
    with socket.create_connection((host.encode(), 8222), 1) as link:  # type: ignore[arg-type]
        link.sendall(b"GET /jsz?streams=true HTTP/1.0\r\n\r\n")
        report = json.loads(link.makefile("rb").read().split(b"\r\n\r\n", 1)[1])
    return report["account_details"][0]["stream_detail"][0]


def dequeue(link: Link, key: str) -> Any:
    if key not in CONSUMERS:
        config = {"durable_name": key, "filter_subject": "jobs." + key, "ack_policy": "explicit", "ack_wait": 10**9}
        link.ask("$JS.API.CONSUMER.DURABLE.CREATE.JOBS." + key, {"stream_name": "JOBS", "config": config})
        CONSUMERS.add(key)
    reply, data = link.request("$JS.API.CONSUMER.MSG.NEXT.JOBS." + key, '{"batch":1,"expires":50000000}', "jobs." + key)
    if data and random.random() < 0.1:
        raise ValueError("the worker gave the job up, so it must come again")
    if data:
        link.publish(reply, "+ACK")
        return json.loads(data)
    info = link.ask("$JS.API.CONSUMER.INFO.JOBS." + key)
    if info["num_pending"] or info["num_ack_pending"]:
        raise ValueError("jobs are still under way")
    return None


def client() -> None:
    link: Link | None = None
    for line in sys.stdin:
        message = json.loads(line)
        body = message["body"]
        kind, code = body["type"], 11
        answer = {"type": kind + "_ok"}
        try:
            if kind == "leader":
                answer["leader"] = stream_at(HOST)["cluster"].get("leader")
            elif kind != "init":
                link = link or Link()
                if kind == "enqueue":
                    code = 13
                    link.ask("jobs." + body["key"], body["value"])
                else:
                    answer["value"] = dequeue(link, body["key"])
        except (OSError, ValueError, LookupError) as error:
            link = None if isinstance(error, OSError) else link
            answer = {"type": "error", "code": code, "text": str(error)}
        answer["in_reply_to"] = body["msg_id"]
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": answer}), flush=True)


def setup() -> None:
    while True:
        try:
            link = Link()
            link.ask("$JS.API.STREAM.CREATE.JOBS", {"name": "JOBS", "subjects": ["jobs.*"], "retention": "workqueue", "num_replicas": 3})
            return
        except (OSError, ValueError):
            time.sleep(0.3)


def move_stream() -> None:
    Link(3).ask("$JS.API.STREAM.LEADER.STEPDOWN.JOBS")


def move_consumer() -> None:
    link = Link(3)
    for name in link.ask("$JS.API.CONSUMER.NAMES.JOBS")["consumers"]:
        link.ask("$JS.API.CONSUMER.LEADER.STEPDOWN.JOBS." + name)


def backup() -> None:
    """Copies the stream to a slow place."""
    link = Link(3)
    link.ask("$JS.API.STREAM.SNAPSHOT.JOBS", {"deliver_subject": link.inbox + ".copy", "chunk_size": 1024})
    while True:
        _, reply, data = link.message()
        if not data:
            return
        time.sleep(0.05)
        if reply:
            link.publish(reply)


def compare() -> None:
    """HOST is a list here. All copies must come to the same number of messages, and the same last one."""
    for _ in range(20):
        try:
            states = [(state["messages"], state["last_seq"]) for state in (stream_at(host)["state"] for host in HOST.split(","))]
            verdict = "valid" if len(set(states)) == 1 else f"invalid: the copies differ in (messages, last sequence): {states}"
        except (OSError, ValueError, LookupError):
            verdict = "unknown: a server does not report the stream"
        if verdict == "valid":
            break
        time.sleep(1)
    print(verdict)


if __name__ == "__main__":
    globals()[sys.argv[1]]()
