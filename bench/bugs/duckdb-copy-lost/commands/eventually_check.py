#!/usr/bin/env python3
import sys

from helper_s3 import sizes, told

for key in sorted(told("success") - set(sizes())):
    sys.exit(f"{key} was acknowledged, and the object is missing")
