#!/usr/bin/env python3
import os

from helper_counter import load, save

value = load() + 1
save(value)
# No fault touches the notes, so they tell the check which values were acknowledged.
with open(os.environ["WHITEWATER_NOTES"] + "/saved", "a") as notes:
    notes.write(f"{value}\n")
