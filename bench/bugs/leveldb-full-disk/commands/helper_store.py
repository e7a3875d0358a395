import plyvel


class Store:
    def __init__(self, create: bool = False) -> None:
        self.db = plyvel.DB("db", create_if_missing=True)

    def read(self) -> dict[str, str]:
        return {key.decode(): value.decode() for key, value in self.db}

    def write(self, changes: dict[str, str | None]) -> None:
        batch = self.db.write_batch(sync=True)
        for key, value in changes.items():
            batch.put(key.encode(), value.encode()) if value else batch.delete(key.encode())
        batch.write()

    def tidy(self) -> None:
        self.db.compact_range(start=b"a", stop=b"zz")

    def close(self) -> None:
        self.db.close()
