"""Small services, each with one flaw or one unusual habit that its argument names."""

import collections
import time

MISMATCH = {"type": "error", "code": 22, "text": "no"}


def deletions(flaw):
    stored, deleted = collections.defaultdict(list), []

    def answer(request):
        kind, values = request["type"], stored[request["key"]]
        if kind == "read":
            return {"value": values if request["kind"] == "set" else (values or [None])[0]}
        if kind == "write":
            values[:] = [request["value"]]
        elif kind == "add":
            values.append(request["element"])
        else:
            deleted.append((values, request.get("element", values[0])))
            values.remove(deleted[-1][1])
            if flaw == "returns" and len(deleted) > 1:
                earlier, value = deleted[-2]
                earlier.append(value)
        return {}

    return answer


def changes(flaw):
    log, late = [], []

    def watch(after):
        if flaw == "compacts" and len(log) > 5 and after < log[-6][0]:
            return [[log[-6][0], None, None]]
        if flaw == "renumbers" and after == 0 and len(log) > 20:
            return [[position + 10, key, value] for position, key, value in log]
        return [change for change in log if change[0] > after - (flaw == "repeats")]

    def answer(request):
        if request["type"] == "watch":
            return {"changes": watch(request["after"])}
        key, value = request["key"], request.get("value")
        if flaw == "skips" and value is None or flaw == "stops" and len(log) == 10:
            return {}
        if flaw == "reorders" and value == 3:
            late.append([key, value])
            return {}
        for change in [[key, -1 if flaw == "invents" and value == 3 else value], *late * (value == 9)]:
            log.append([10 * len(log) + 10, *change])
        return {}

    return answer


def leases(flaw):
    held = {}

    def answer(request):
        kind, key, now = request["type"], request["key"], time.monotonic()
        holder, end = held.get(key, (None, 0))
        holder = holder if now < end else None
        if kind == "read":
            return {"value": holder}
        if holder != (None if kind == "grant" else request["holder"]) and (kind, flaw) != ("grant", "shares"):
            return MISMATCH
        if kind == "grant" or flaw != "ignores renewals":
            longer = {"is late": 1.5, "never ends": 1000}.get(flaw, 0)
            held[key] = (request["holder"], now + request["ttl_ms"] / 1000 + longer)
        return {}

    return answer


def jobs(flaw):
    queues = collections.defaultdict(dict)

    def answer(request):
        kind, queue, now = request["type"], queues[request["key"]], time.monotonic()
        if kind == "submit":
            queue[request["value"]] = now
        elif kind == "ack":
            job = request["receipt"]["job"]
            for other in [other for other in queue if other == job or other < job and flaw == "acks earlier jobs"]:
                del queue[other]
        else:
            for job in list(queue)[: 1 if flaw == "delivers one at a time" else None]:
                if queue[job] <= now:
                    queue[job] = now + 0.5
                    return {"value": -1 if flaw == "invents" and job == 3 else job, "receipt": {"job": job}}
            return {"value": None}
        return {}

    return answer
