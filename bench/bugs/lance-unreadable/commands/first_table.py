#!/usr/bin/env python3
import helper_s3  # noqa: F401 - It sets the keys.
import lance
import pyarrow

lance.write_dataset(pyarrow.table({"id": ["first"], "n": [0]}), "s3://lake/t")
