import os
import sys

sys.path.insert(0, f"{os.environ['WHITEWATER_SYSTEM']}/lib/{os.environ['VERSION']}")
import apsw

__all__ = ["COMMITTED", "apsw", "db"]

COMMITTED = os.environ["WHITEWATER_NOTES"] + "/committed"
db = apsw.Connection("test.db")
db.set_busy_timeout(60000)
