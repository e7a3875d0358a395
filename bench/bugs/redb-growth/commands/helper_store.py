"""Talks to the small program store.rs, one line for each request."""
import os
import subprocess
import sys


class Store:
    def __init__(self, create: bool = False) -> None:
        program = f"{os.environ['WHITEWATER_SYSTEM']}/lib/{os.environ['VERSION']}/store"
        self.child = subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.answer()
        if create:
            self.write({})

    def answer(self) -> list[str]:
        assert self.child.stdout
        line = self.child.stdout.readline()
        if not line:
            sys.exit(self.child.wait() or 1)
        if not line.startswith("ok"):
            raise OSError(line.strip())
        return line.split()[1:]

    def ask(self, *words: str) -> list[str]:
        print(" ".join(words), file=self.child.stdin, flush=True)
        return self.answer()

    def read(self) -> dict[str, str]:
        return dict(pair.split("=") for pair in self.ask("read"))

    def write(self, changes: dict[str, str | None]) -> None:
        self.ask("write", *(f"{key}={value or ''}" for key, value in changes.items()))

    def tidy(self) -> None:
        pass

    def close(self) -> None:
        self.child.communicate()
