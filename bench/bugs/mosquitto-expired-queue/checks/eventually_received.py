#!/usr/bin/python3
"""Each accepted message arrives."""
import os
import sys
import time

notes = os.environ["WHITEWATER_NOTES"] + "/accepted"
accepted = []
if os.path.exists(notes):
    with open(notes) as file:
        accepted = file.read().split()
for attempt in range(15):
    with open("received") as file:
        received = file.read().split()
    missing = sorted(set(accepted) - set(received))
    if not missing:
        break
    time.sleep(1)
else:
    sys.exit(f"message {missing[0]} is missing, with {len(missing) - 1} others")
