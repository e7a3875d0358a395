#!/usr/bin/env python3
import os

from helper_db import COMMITTED, db

for number in range(10):
    name = f"{os.environ['WHITEWATER_SEED']}-{number}"
    db.execute("INSERT INTO rows VALUES (?, zeroblob(500))", [name])
    with open(COMMITTED, "a") as notes:
        notes.write(name + "\n")
