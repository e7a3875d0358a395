import os

import turso


class Store:
    def __init__(self, create: bool = "ALWAYS_CREATE" in os.environ) -> None:
        self.db = turso.connect("test.db")
        if "SYNCHRONOUS" in os.environ:
            self.run("PRAGMA synchronous = " + os.environ["SYNCHRONOUS"])
        if create:
            self.run("CREATE TABLE IF NOT EXISTS t (k INTEGER PRIMARY KEY, name TEXT, v TEXT)")
            self.db.commit()

    def run(self, sql: str, *values: object) -> list[tuple[str, str]]:
        cursor = self.db.cursor()
        cursor.execute(sql, values)
        return cursor.fetchall() if sql.startswith(("SELECT", "PRAGMA")) else []

    def read(self) -> dict[str, str]:
        return dict(self.run("SELECT name, v FROM t"))

    def write(self, changes: dict[str, str | None]) -> None:
        try:
            for key, value in changes.items():
                number = ord(key[0]) * 1000 + int(key[1:])
                self.run("DELETE FROM t WHERE k = ?", number)
                if value:
                    self.run("INSERT INTO t VALUES (?, ?, ?)", number, key, value)
            self.db.commit()
        except Exception:
            self.db.rollback()
            raise

    def tidy(self) -> None:
        self.run("PRAGMA wal_checkpoint")

    def close(self) -> None:
        self.db.close()
