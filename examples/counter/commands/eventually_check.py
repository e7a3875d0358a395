#!/usr/bin/env python3
import os
import sys

from helper_counter import load

with open(os.environ["WHITEWATER_NOTES"] + "/saved") as notes:
    saved = max(int(line) for line in notes)
if load() < saved:
    sys.exit(f"the counter is {load()}, but {saved} was saved")
