#!/usr/bin/python3
"""A node for all workloads of Maelstrom. Its arguments are the workload and, if it is to be wrong, its flaw."""

import itertools
import json
import os
import sys
import threading
import time

WORKLOAD, FLAW = sys.argv[1], "".join(sys.argv[2:3])
output, numbers, waiting = threading.Lock(), itertools.count(1), {}
me, peers, elements, registers, commits, hung = None, [], set(), {}, {}, threading.Event()
sums, refused = [0], []


def send(dest, body):
    line = json.dumps({"src": me, "dest": dest, "body": body})
    with output:
        if FLAW == "unflushed":
            buffered.write(line.encode() + b"\n")
        else:
            print(line, flush=True)


def ask(dest, **body):
    number, done = next(numbers), threading.Event()
    waiting[number] = [done]
    send(dest, {**body, "msg_id": number})
    done.wait()
    return waiting.pop(number)[1]


def change(key, first, function):
    """Changes a value in lin-kv, and returns what the function has returned beside the new value."""
    while True:
        old = ask("lin-kv", type="read", key=key).get("value", first)
        new, result = function(json.loads(json.dumps(old)))
        if FLAW == "blind":
            time.sleep(0.02)
            ask("lin-kv", type="write", key=key, value=new)
            return result
        if ask("lin-kv", type="cas", key=key, to=new, create_if_not_exists=True, **{"from": old})["type"] == "cas_ok":
            return result


def gossip():
    while FLAW != "no-retries":
        time.sleep(0.2)
        for peer in peers:
            send(peer, {"type": "gossip", "elements": list(elements)})


def add(element):
    elements.add(element)
    for peer in peers if FLAW == "no-retries" else []:
        send(peer, {"type": "gossip", "elements": [element]})
    return {}


def transact(steps, state):
    for step in steps:
        function, key, value = step[0], str(step[1]), step[2]
        if function == "r":
            step[2] = json.loads(json.dumps(state.get(key, 0 if FLAW == "zero" else None)))
        else:
            state[key] = state.get(key, []) + [value] if function == "append" else value
            step[2] = state[key] if FLAW == "whole-list" else value
        time.sleep(0.02 if FLAW == "unlocked" else 0)
    return state, {"txn": steps}


def answer(body):
    kind = body["type"]
    if kind == "echo" and FLAW == "refusing" and body["msg_id"] == 2:
        return {"type": "error", "code": 11}
    may_refuse = kind == "cas" and FLAW == "conflicts" and not refused
    if may_refuse and ask("lin-kv", type="read", key=body["key"]).get("value") == body["from"]:
        refused.append(body)
        return {"type": "error", "code": 22}
    if kind == "read" and FLAW == "constant":
        return {"value": 7}
    if kind == "generate" and FLAW == "numbered":
        return {"id": f"{me}-{body['msg_id']}"}
    if kind == "echo":
        return {"echo": body["echo"].upper() if FLAW == "loud" else body["echo"]}
    if kind == "generate":
        return {"id": body["msg_id"] if FLAW == "local" else ask("lin-tso", type="ts")["ts"]}
    if WORKLOAD == "lin-kv" and kind != "init":
        fields = {name: value for name, value in body.items() if name != "msg_id"}
        return ask("seq-kv" if FLAW == "sequential" else "lin-kv", **fields)
    if kind == "txn" and FLAW == "unlocked":
        return transact(body["txn"], registers)[1]
    if kind == "txn":
        return change("all", {}, lambda state: transact([list(step) for step in body["txn"]], state))
    if kind == "send":
        return change(body["key"], [], lambda log: (log + [body["msg"]], {"offset": 10 * len(log)}))
    if kind == "poll":
        logs = {key: ask("lin-kv", type="read", key=key).get("value", []) for key in body["offsets"]}
        entries = {key: [[10 * at, message] for at, message in enumerate(log)] for key, log in logs.items()}
        if FLAW == "exact":
            return {"msgs": {key: [it for it in entries[key] if it[0] == start] for key, start in body["offsets"].items()}}
        return {"msgs": {key: [it for it in entries[key] if it[0] >= start][:2] for key, start in body["offsets"].items()}}
    if kind == "commit_offsets":
        commits.update({key: offset + (25 if FLAW == "ahead" else 0) for key, offset in body["offsets"].items()})
        return {}
    if kind == "list_committed_offsets":
        return {"offsets": {key: commits[key] for key in body["keys"] if key in commits}}
    if kind == "broadcast" and FLAW == "wordy":
        return {**add(body["message"]), "message": body["message"]}
    if kind == "broadcast":
        return add(str(body["message"]) if FLAW == "texts" else body["message"])
    if kind == "add" and WORKLOAD == "g-set":
        return add(body["element"])
    if kind == "add":
        return add(f"{me} {next(numbers)} {abs(body['delta']) if FLAW == 'unsigned' else body['delta']}")
    if kind == "read" and WORKLOAD.endswith("counter"):
        sums.append(sum(int(element.split()[2]) for element in list(elements)))
        return {"value": sums[-2 if FLAW == "behind" else -1]}
    if kind == "read":
        return {"messages" if WORKLOAD == "broadcast" else "value": list(elements) * (2 if FLAW == "twice" else 1)}
    return {}


def handle(src, body):
    reply = {"type": body["type"] + "_ok", **answer(body), "in_reply_to": body["msg_id"]}
    if body["type"] == "echo":
        if FLAW == "debug":
            print("got a request", flush=True)
        if FLAW == "no-reply-to":
            del reply["in_reply_to"]
        src = "n9" if FLAW == "wrong-dest" else src
    send(src, reply)
    while FLAW == "flood" and peers:
        send(peers[0], {"type": "noise", "text": "x" * 500_000})


buffered = os.fdopen(os.dup(1), "wb")
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    if body["type"] == "init":
        me, peers = body["node_id"], [name for name in body["node_ids"] if name != body["node_id"]]
        print("this is", me, file=sys.stderr, flush=True)
        if WORKLOAD in ("broadcast", "g-set", "g-counter", "pn-counter"):
            threading.Thread(target=gossip, daemon=True).start()
    if "in_reply_to" in body:
        waiting[body["in_reply_to"]].append(body)
        waiting[body["in_reply_to"]][0].set()
    elif body["type"] == "gossip":
        elements.update(body["elements"])
    else:
        threading.Thread(target=handle, args=(message["src"], body), daemon=True).start()
    if FLAW == "flood":
        hung.wait()
buffered.flush()
