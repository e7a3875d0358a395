#!/usr/bin/python3 -S
from helper_db import COMMITTED, db

with open(COMMITTED) as notes:
    committed = set(notes.read().split())
lost = committed - {name for (name,) in db.execute("SELECT name FROM t")}
assert not lost, f"{len(lost)} committed rows are lost"
assert db.execute("PRAGMA integrity_check").fetchall() == [("ok",)], "the database is damaged"
