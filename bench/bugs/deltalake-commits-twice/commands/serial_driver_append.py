#!/usr/bin/env python3
import deltalake
import pyarrow
from deltalake.exceptions import CommitFailedError
from helper_s3 import rounds, step

for name in rounds():
    with step(f"row-{name}", CommitFailedError):
        deltalake.write_deltalake("s3://lake/t", pyarrow.table({"id": [f"row-{name}"]}), mode="append")
