#!/usr/bin/env python3
import datetime

import lance
import pyarrow
from helper_s3 import rounds, step

TABLE = "s3://lake/t"
for name in rounds():
    with step(f"row-{name}"):
        lance.write_dataset(pyarrow.table({"id": [f"row-{name}"], "n": [0]}), TABLE, mode="append")
    with step(f"compaction-{name}"):
        lance.dataset(TABLE).optimize.compact_files()
    with step(f"update-{name}"):
        lance.dataset(TABLE).update({"n": "n + 1"}, where="id = 'first'")
    with step(f"cleanup-{name}"):
        lance.dataset(TABLE).cleanup_old_versions(older_than=datetime.timedelta(0))
