#!/usr/bin/env python3
from helper_db import COMMITTED, db

with open(COMMITTED) as notes:
    lost = set(notes.read().split()) - {name for (name,) in db.execute("SELECT name FROM rows")}
assert not lost, f"{len(lost)} committed rows are lost"
assert db.execute("PRAGMA integrity_check").fetchall() == [("ok",)], "the database is damaged"
