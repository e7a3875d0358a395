import duckdb

OFFLINE = {"autoinstall_known_extensions": "false", "autoload_known_extensions": "false"}


class Store:
    def __init__(self, create: bool = False) -> None:
        self.db = duckdb.connect("test.db", config=OFFLINE)
        if create:
            self.db.execute("CREATE TABLE t (k TEXT, v TEXT); CREATE INDEX by_key ON t (k)")

    def read(self) -> dict[str, str]:
        rows = self.db.execute("SELECT k, v FROM t").fetchall()
        assert len(rows) == len(dict(rows)), "a key is there twice"
        return dict(rows)

    def write(self, changes: dict[str, str | None]) -> None:
        with self.db.cursor() as cursor:
            cursor.execute("BEGIN")
            for key, value in changes.items():
                cursor.execute(f"DELETE FROM t WHERE k = '{key}'")
                if value:
                    cursor.execute(f"INSERT INTO t VALUES ('{key}', '{value}')")
            cursor.execute("COMMIT")

    def tidy(self) -> None:
        self.db.execute("CHECKPOINT")

    def close(self) -> None:
        self.db.close()
