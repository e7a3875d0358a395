#!/usr/bin/env python3
import os
import sys

import ledger

stored = [ledger.read(key) for key in ledger.list_keys()]
with open(os.environ["WHITEWATER_OUTCOMES"]) as outcomes:
    for outcome, entry in map(str.split, outcomes):
        allowed = {"success": [1], "refusal": [0], "unknown": [0, 1]}[outcome]
        if stored.count(entry) not in allowed:
            sys.exit(f"{entry} has the outcome {outcome}, but its count is {stored.count(entry)}")
