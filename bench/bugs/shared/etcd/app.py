"""A small application of etcd, and its operator. It uses the JSON gateway: app.py TASK [HOST]."""
import binascii
import json
import os
import random
import socket
import sys
import time
from typing import Any

NODES = os.environ.get("WHITEWATER_NODES", "n1,n2,n3").split(",")
SEED = os.environ.get("WHITEWATER_SEED", "0")
random.seed(SEED)
now = time.monotonic


def b64(text: str) -> str:
    return binascii.b2a_base64(text.encode(), newline=False).decode()


def prefix(text: str) -> dict[str, str]:
    return {"key": b64(text), "range_end": b64(text + "~")}


def send(host: str, path: str, body: object, timeout: float) -> socket.socket:
    data = json.dumps(body)
    link = socket.create_connection((host.encode(), 2379), timeout)  # type: ignore[arg-type]  # Bytes need no codec.
    link.sendall(f"POST /v3/{path} HTTP/1.0\r\nContent-Length: {len(data)}\r\n\r\n{data}".encode())
    return link


def call(host: str, path: str, body: object, timeout: float = 0.5) -> Any:
    """Returns the answer, or None after any error."""
    try:
        with send(host, path, body, timeout) as link:
            answer = json.loads(link.makefile("rb").read().split(b"\r\n\r\n", 1)[1])
        return None if "error" in answer or "code" in answer else answer.get("result", answer)
    except (OSError, ValueError, IndexError):
        return None


def anywhere(path: str, body: object) -> Any:
    """Uses one node until it fails, and then the next."""
    answer = call(NODES[0], path, body)
    if answer is None:
        NODES.append(NODES.pop(0))
    return answer


def revision(answer: Any) -> int:
    return int(answer["header"]["revision"])


def change(key: str) -> Any:
    """Writes or deletes a key, and returns the revision and the kind of an acknowledged change."""
    if random.random() < 0.5:
        answer = anywhere("kv/put", {"key": b64(key), "value": b64(str(random.randrange(10**6)))})
        return answer and (revision(answer), "put")
    answer = anywhere("kv/deleterange", {"key": b64(key)})
    return answer and answer.get("deleted") and (revision(answer), "delete")


def lease() -> None:
    """Registers a service. Its key must exist for the TTL after each renewal that succeeded."""
    key, began = b64("service/" + SEED), now()
    granted = anywhere("lease/grant", {"TTL": 3})
    if not granted or not anywhere("kv/put", {"key": key, "lease": granted["ID"]}):
        return time.sleep(0.5)
    safe_until = began + 3
    while now() < began + 9:
        change(f"k{random.randrange(100)}")
        asked = now()
        renewed = anywhere("lease/keepalive", {"ID": granted["ID"]})
        if renewed and int(renewed.get("TTL", 0)) > 0:
            safe_until = asked + int(renewed["TTL"])
        found = anywhere("kv/range", {"key": key})
        if found and not found.get("kvs"):
            if now() < safe_until - 0.5:
                sys.exit(f"a renewed lease ended {safe_until - now():.1f} s early")
            return
        time.sleep(0.4)
    anywhere("lease/revoke", {"ID": granted["ID"]})


def watch() -> None:
    """Changes keys and watches them. After a broken connection, it resumes behind the last event."""
    home, space = random.choice(NODES), f"w/{SEED}/"
    first = anywhere("kv/range", prefix(space))
    if not first:
        return time.sleep(0.5)
    made: dict[int, str] = {}
    seen: set[int] = set()
    link: socket.socket | None = None
    last, rest, end = revision(first), b"", now() + 9
    while now() < end:
        done = change(space + str(random.randrange(3)))
        if done:
            made[done[0]] = done[1]
        time.sleep(0.15)
        try:
            if not link:
                link, rest = send(home, "watch", {"create_request": {**prefix(space), "start_revision": last + 1}}, 0.5), b""
                link.setblocking(False)
            data = link.recv(1 << 20)
        except BlockingIOError:
            continue
        except OSError:
            data = b""
        if not data:
            home, link = random.choice(NODES), None
        *lines, rest = (rest + data).split(b"\n")
        for line in lines:
            result = json.loads(line).get("result", {}) if line.startswith(b"{") else {}
            if result.get("canceled"):
                return  # An application would list the keys again.
            for event in result.get("events", []):
                at = int(event["kv"]["mod_revision"])
                if at <= last:
                    sys.exit(f"the watch at {home} went back from revision {last} to {at}")
                last = at
                seen.add(at)
        for at, kind in made.items():
            if at < last and at not in seen:
                sys.exit(f"the watch at {home} skipped the {kind} of revision {at}")


def compare() -> None:
    """All members must come to the same revision and the same keys."""
    for _ in range(8):
        answers = [call(node, "kv/range", prefix("!") | {"range_end": b64("~")}, 3) for node in sorted(NODES)]
        states = [(revision(answer), answer.get("kvs", [])) for answer in answers if answer]
        if len(states) == len(NODES) and all(state == states[0] for state in states):
            return
        time.sleep(1)
    if any(state != states[0] for state in states):
        sys.exit(f"members differ; revisions and numbers of keys: {[(at, len(found)) for at, found in states]}")


def compact(host: str) -> None:
    found = call(host, "kv/range", {"key": b64("x")}, 2)
    sys.exit(not (found and call(host, "kv/compaction", {"revision": revision(found), "physical": True}, 5)))


def defragment(host: str) -> None:
    sys.exit(call(host, "maintenance/defragment", {}, 10) is None)


def fill(host: str) -> None:
    """Writes more entries than a leader keeps for a member that is away."""
    body = json.dumps({"key": b64("fill")})
    request = f"POST /v3/kv/put HTTP/1.1\r\nHost: etcd\r\n%sContent-Length: {len(body)}\r\n\r\n{body}"
    links = [socket.create_connection((host, 2379), 20) for _ in range(140)]
    for link in links:
        link.sendall((request % "" * 39 + request % "Connection: close\r\n").encode())
    for link in links:
        link.makefile("rb").read()


random.shuffle(NODES)
globals()[sys.argv[1]](*sys.argv[2:])
