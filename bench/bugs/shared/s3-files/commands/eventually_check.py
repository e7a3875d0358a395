#!/usr/bin/env python3
import sys

from helper_files import BIG, SMALL
from helper_s3 import sizes, told

stored = sizes()
for key, size in stored.items():
    if size != len(BIG if key.endswith("/big") else SMALL):
        sys.exit(f"{key} has only {size} bytes")
for name in sorted(told("success")):
    if "/" in name and name not in stored:
        sys.exit(f"{name} was acknowledged, and the object is missing")
    if name.startswith("removal-") and any(key.startswith(name.removeprefix("removal-") + "/old/") for key in stored):
        sys.exit(f"{name} was acknowledged, and an object is still there")
