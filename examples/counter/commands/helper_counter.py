"""A counter in a file. It has a bug, which docs/guides/tutorial.md finds and repairs."""

import os


def load() -> int:
    with open("counter") as file:
        return int(file.read())


def save(value: int) -> None:
    with open("counter.new", "w") as file:
        file.write(str(value))
    os.replace("counter.new", "counter")
