#!/usr/bin/env python3
import sys

import duckdb
from helper_s3 import HOST, KEY, REGION, rounds, step

database = duckdb.connect(config={"autoinstall_known_extensions": False, "allow_unsigned_extensions": True, "threads": 1})
database.sql(f"LOAD '{sys.base_prefix}/duckdb/extensions/v{duckdb.__version__}/linux_amd64/httpfs.duckdb_extension'")
secret = f"key_id '{KEY}', secret '{KEY}', region '{REGION}', endpoint '{HOST}', url_style 'path', use_ssl false"
database.sql(f"CREATE SECRET (TYPE s3, {secret})")
for name in rounds():
    for key in [f"{name}.csv", f"{name}.csv.gz", f"{name}.parquet"]:
        with step(key):
            database.sql(f"COPY (FROM range(100)) TO 's3://lake/{key}'")
