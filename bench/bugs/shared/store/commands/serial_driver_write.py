#!/usr/bin/python3 -S
"""Opens the store, checks it, and commits 20 small transactions. It goes on after an error, as a server would."""
import os
import random
import time

from helper_model import check, note, value
from helper_store import Store

random.seed(os.environ["WHITEWATER_SEED"])
store = Store()
error: Exception | None = None
check(store.read())
for _ in range(20):
    tags = {}
    for key in random.sample(range(300), random.randint(1, 4)):
        tags[str(key)] = "-" if random.random() < 0.2 else f"{random.getrandbits(24)}:{random.choice([1, 10, 100, 1000])}"
    changes = [f"{key}={tag}" for key, tag in tags.items()]
    try:
        note("tried", *changes)
        store.write({side + key: value(tag) for key, tag in tags.items() for side in "az"})
        note("done", *changes)
        if random.random() < 0.05:
            store.tidy()
    except Exception as caught:  # noqa: BLE001 - It is raised at the end.
        error = error or caught
    time.sleep(0.02)
store.close()
if error:
    raise error
