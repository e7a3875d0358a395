#!/usr/bin/env python3
import os

from helper_counter import save

save(0)
with open(os.environ["WHITEWATER_NOTES"] + "/saved", "w") as notes:
    notes.write("0\n")
