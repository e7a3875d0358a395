#!/usr/bin/env python3
import deltalake
import helper_s3  # noqa: F401 - It sets the keys.
import pyarrow

deltalake.write_deltalake("s3://lake/t", pyarrow.table({"id": ["first"]}), configuration={"delta.enableChangeDataFeed": "true"})
