"""Transactions on lists. A transaction that only appends may be applied late, or never."""

import time


def lists(delay):
    values, waiting = {}, []

    def apply(steps):
        answer = []
        for function, key, value in steps:
            if function == "append":
                values[key] = [*values.get(key, []), value]
            answer.append([function, key, values.get(key) if function == "r" else value])
        return {"txn": answer}

    def answer(request):
        while waiting and waiting[0][0] < time.monotonic():
            apply(waiting.pop(0)[1])
        if any(function == "r" for function, _, _ in request["txn"]):
            return apply(request["txn"])
        waiting.append((time.monotonic() + delay, request["txn"]))
        return {"txn": request["txn"]}

    return answer
