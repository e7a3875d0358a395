#!/usr/bin/env python3
import sys

import lance
from helper_s3 import exactly_once, told

rows = lance.dataset("s3://lake/t").to_table().to_pylist()
exactly_once([row["id"] for row in rows])
count, certain = sum(row["n"] for row in rows), len(told("success", "update-"))
if not certain <= count <= certain + len(told("unknown", "update-")):
    sys.exit(f"the counter is {count} after {certain} acknowledged updates")
