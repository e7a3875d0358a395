"""Passes the requests of Whitewater to the clients of a library. The messages are in docs/reference/kafka-adapters.md."""

import json
import os
import sys
import threading
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

Fields = dict[str, Any]

# Each client makes one call at a time, and a call that hangs keeps its thread.
THREADS_MAX = 1000


class Client:
    """A producer, a consumer, or both. A subclass has a method for each request, which returns the fields of its answer."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.lock = threading.Lock()
        self.steps: list[list[Any]] = []

    def then(self, request: str, error: BaseException) -> str:
        """Returns what the library's manual tells an application to do after an error."""
        raise NotImplementedError

    def failure(self, request: str, error: BaseException) -> Fields:
        return {"text": f"{type(error).__name__}: {error}", "then": self.then(request, error)}

    def note(self, change: str, partitions: Iterable[Any]) -> None:
        self.steps.append([change, [each.partition for each in partitions]])

    def take_steps(self) -> Fields:
        steps, self.steps = self.steps, []
        return {"steps": steps}


def serve(new_client: Callable[[str], Client], library: Fields) -> None:
    """`library` is the answer to `init`."""
    clients: dict[str, Client] = {}
    output = threading.Lock()

    def answer(message: Fields, body: Fields) -> None:
        body["in_reply_to"] = message["body"]["msg_id"]
        with output:
            print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)

    def perform(client: Client, message: Fields) -> None:
        request = message["body"]["type"]
        try:
            with client.lock:
                body = {"type": f"{request}_ok", **(getattr(client, request)(message["body"]) or {})}
        except BaseException as error:  # noqa: BLE001
            body = {"type": "error", **client.failure(request, error)}
        answer(message, body)

    threads = ThreadPoolExecutor(THREADS_MAX)
    for line in sys.stdin:
        message = json.loads(line)
        name, request = message["src"], message["body"]["type"]
        if request == "init":
            answer(message, {"type": "init_ok", **library})
            continue
        if name not in clients:
            clients[name] = new_client(name)
        threads.submit(perform, clients.pop(name) if request == "close" else clients[name], message)
    # A normal exit would wait for the calls that hang.
    os._exit(0)
