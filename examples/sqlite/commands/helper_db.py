import os
import sqlite3

# No fault touches this file. It lists the rows whose commits have returned.
COMMITTED = os.environ["WHITEWATER_NOTES"] + "/committed"
db = sqlite3.connect("test.db", timeout=60, isolation_level=None)
db.execute("PRAGMA synchronous = " + os.environ["SYNCHRONOUS"])
