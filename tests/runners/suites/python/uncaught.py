import asyncio
import sys
from collections.abc import Callable
from importlib import import_module

ADDRESS = "127.0.0.1:7000"


async def together(*steps: Callable[[], object]) -> None:
    async def run(step: Callable[[], object]) -> None:
        step()

    async with asyncio.TaskGroup() as group:
        for step in steps:
            group.create_task(run(step))


def connect() -> None:
    import_module("socket").socket().connect(("127.0.0.1", 7000))


match sys.argv[1].split("-"):
    case [_, "redis"]:
        import_module("redis").from_url(f"redis://{ADDRESS}").ping()
    case [_, "psycopg" | "psycopg2" as name]:
        import_module(name).connect(f"postgresql://{ADDRESS}")
    case [_, "requests" | "httpx" as name]:
        import_module(name).get(f"http://{ADDRESS}")
    case [_, "sqlalchemy"]:
        import_module("sqlalchemy").create_engine(f"postgresql+psycopg2://{ADDRESS}").connect()
    case ["down", "group"]:
        asyncio.run(together(connect, connect))
    case ["wrong", "group"]:
        asyncio.run(together(connect, lambda: int("paid")))
    case ["wrong", "handler"]:
        try:
            connect()
        except OSError as refused:
            print(refused.args[7])
