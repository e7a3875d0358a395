"""A client of RabbitMQ's quorum queues for Whitewater, with publisher confirms and manual acknowledgements.

usage: client.py HOST [create-anchor]
"""

import contextlib
import json
import re
import subprocess
import sys
from typing import Any

import pika  # type: ignore[import-not-found]

# These errors say that a request was not executed.
NOT_SUPPORTED, UNAVAILABLE = 10, 11
# This error says that the outcome is unknown.
UNKNOWN = 13
ERRORS = (pika.exceptions.AMQPError, OSError)

Body = dict[str, Any]
host = sys.argv[1]
channel: Any = None
known_queues: set[str] = set()


class Failure(Exception):
    def __init__(self, code: int, text: str) -> None:
        self.code, self.text = code, text[:120]


def leader() -> str | None:
    """Returns the node that leads the queue `anchor`, as this node knows it."""
    # `rabbitmq-queues quorum_status` needs a second to start. erl_call comes with Erlang, and needs milliseconds.
    call = ["erl_call", "-address", f"{host}:25672", "-c", "whitewater", "-R", "-timeout", "2"]
    question = ["-a", "ra_leaderboard lookup_leader ['%2F_anchor']"]
    answer = subprocess.run(call + question, capture_output=True, text=True, check=False)
    found = re.search(r"rabbit@(\w+)", answer.stdout)
    return found[1] if found else None


def create(queue: str, node: str) -> None:
    """Creates a queue unless it exists. Its first leader is the node that is asked."""
    with pika.BlockingConnection(pika.ConnectionParameters(node)) as connection:
        connection.channel().queue_declare(queue, durable=True, arguments={"x-queue-type": "quorum"})


def prepare(queue: str) -> None:
    """Opens the channel, and makes sure that the queue exists."""
    global channel
    if not channel:
        channel = pika.BlockingConnection(pika.ConnectionParameters(host)).channel()
        channel.confirm_delivery()
    if queue not in known_queues:
        try:
            # The server closes the channel if the queue is missing, so this check has its own.
            with channel.connection.channel() as check:
                check.queue_declare(queue, passive=True)
        except pika.exceptions.ChannelClosedByBroker:
            create(queue, leader() or host)
        known_queues.add(queue)


def perform(request: Body) -> Body:
    """Makes one attempt to execute a request, and returns the fields of the answer."""
    global channel
    kind = request["type"]
    if kind == "init":
        return {}
    if kind == "leader":
        return {"leader": leader()}
    if kind not in ("enqueue", "dequeue"):
        raise Failure(NOT_SUPPORTED, kind)
    queue, code = request["key"], UNAVAILABLE
    try:
        prepare(queue)
        if kind == "dequeue":
            # The server puts a message back if it gets no acknowledgement, so an error here has removed nothing.
            delivery, _, text = channel.basic_get(queue)
            if not delivery:
                return {"value": None}
            code = UNKNOWN
            channel.basic_ack(delivery.delivery_tag)
            return {"value": int(text)}
        # Only from here on can the request take effect. Even a message that the server rejects may be in the queue.
        code = UNKNOWN
        # This waits for the confirmation. Without `mandatory`, a message that reaches no queue would get one too.
        channel.basic_publish("", queue, str(request["value"]), pika.BasicProperties(delivery_mode=2), mandatory=True)
        return {}
    except ERRORS as error:
        if channel:
            with contextlib.suppress(*ERRORS):
                channel.connection.close()
        channel = None
        raise Failure(code, repr(error)) from error


if sys.argv[2:] == ["create-anchor"]:
    create("anchor", host)
    sys.exit()

for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    try:
        body = {"type": request["type"] + "_ok", **perform(request)}
    except Failure as failure:
        body = {"type": "error", "code": failure.code, "text": failure.text}
    body["in_reply_to"] = request["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
