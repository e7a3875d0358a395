#!/usr/bin/python3
import time
import uuid

import tasks

try:
    for _ in range(30):
        job = uuid.uuid4().hex
        tasks.work.delay(job)
        with open("accepted", "a") as notes:
            print(job, file=notes)
        time.sleep(0.25)
except Exception as error:  # noqa: BLE001 - Only accepted jobs are checked.
    print(error)
