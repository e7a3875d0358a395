#!/usr/bin/env python3
from helper_db import COMMITTED, db

# With the default journal, only synchronous=EXTRA keeps the last commit after a power failure.
db.execute("PRAGMA journal_mode = WAL")
db.execute("CREATE TABLE rows (name TEXT PRIMARY KEY, filling BLOB)")
open(COMMITTED, "w").close()
