#!/usr/bin/env python3
import deltalake
import pyarrow
from helper_s3 import exactly_once

table = deltalake.DeltaTable("s3://lake/t")
rows = deltalake.QueryBuilder().register("t", table).execute("SELECT id FROM t").read_all()
exactly_once(pyarrow.table(rows)["id"].to_pylist())
exactly_once(pyarrow.table(table.load_cdf(starting_version=0).read_all())["id"].to_pylist())
