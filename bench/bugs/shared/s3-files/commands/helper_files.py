"""One workload for all programs that move files. A driver passes the calls that its program has."""
import random
import sys
from collections.abc import Callable

from helper_s3 import rounds, step

SMALL = random.Random(1).randbytes(3000)
# It needs an upload in several parts.
BIG = SMALL * 1800
SOURCES = ["a", "b", "c"]


def drive(
    write: Callable[[str, bytes], object],
    read: Callable[[str], bytes],
    names: Callable[[str], list[str]],
    copy: Callable[[str, str], object],
    remove: Callable[[str], object],
) -> None:
    for number, folder in enumerate(rounds()):
        for name, data in {"small": SMALL, "big": BIG}.items():
            if name == "small" or number % 3 == 0:
                with step(f"{folder}/{name}"):
                    write(f"{folder}/{name}", data)
        with step(f"read-{folder}"):
            if (data := read("in/a")) != SMALL:
                sys.exit(f"a read succeeded with {len(data)} of {len(SMALL)} bytes")
        with step(f"list-{folder}"):
            if (listed := sorted(name.split("/")[-1] for name in names("in/"))) != SOURCES:
                sys.exit(f"a listing succeeded with {listed}")
        with step(f"{folder}/copy"):
            copy("in/c", f"{folder}/copy")
        with step(f"removal-{folder}"):
            write(f"{folder}/old/a", SMALL)
            write(f"{folder}/old/b", SMALL)
            remove(f"{folder}/old/")
