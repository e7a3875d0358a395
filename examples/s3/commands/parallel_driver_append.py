#!/usr/bin/env python3
import os
import time

import ledger


def report(outcome: str, entry: str) -> None:
    with open(os.environ["WHITEWATER_OUTCOMES"], "a") as outcomes:
        print(outcome, entry, file=outcomes)


for number in range(10):
    entry = f"entry-{os.environ['WHITEWATER_SEED']}-{number}"
    report("unknown", entry)
    try:
        ledger.append(entry)
        report("success", entry)
    except ledger.Conflict:
        report("refusal", entry)
    except Exception as error:  # noqa: BLE001 - Any other error leaves the outcome unknown.
        print(error)
    time.sleep(0.2)
