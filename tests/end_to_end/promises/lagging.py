"""A store in which n1 executes all updates. The other nodes answer reads from a copy that may be half a second old."""

import time

from store import HOSTS, NAME, ask, execute


def replica(reads_own_writes):
    values, copied = {}, 0

    def primary(request):
        return values if request["type"] == "copy" else execute(values, request)

    def secondary(request):
        nonlocal values, copied
        if request["type"] != "read":
            copied = 0 if reads_own_writes else copied
            return ask(HOSTS[0], request)
        if time.monotonic() > copied + 0.5:
            copy = ask(HOSTS[0], {"type": "copy"})
            if copy.get("type") == "error":
                return copy
            values, copied = copy, time.monotonic()
        return execute(values, request)

    return primary if NAME == "n1" else secondary
