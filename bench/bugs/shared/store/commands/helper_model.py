"""Notes what was tried and what was acknowledged, and compares a store with that. It knows of no bug."""
import os
import sys

sys.path.insert(0, f"{os.environ['WHITEWATER_SYSTEM']}/lib/{os.environ['VERSION']}")
NOTES = os.environ["WHITEWATER_NOTES"] + "/writes"


def note(*words: str) -> None:
    with open(NOTES, "a") as notes:
        notes.write(" ".join(words) + "\n")


def value(tag: str) -> str | None:
    """A tag is `-` for a deletion, or `NAME:COPIES`."""
    return None if tag == "-" else (tag + ",") * int(tag.split(":")[1])


def check(rows: dict[str, str]) -> None:
    allowed: dict[str, set[str]] = {}
    with open(NOTES) as notes:
        lines = notes.readlines()
    for state, *changes in map(str.split, lines):
        for key, tag in (change.split("=") for change in changes):
            if state == "done" and os.environ.get("DURABLE") != "no":
                allowed[key] = set()
            allowed.setdefault(key, {"-"}).add(tag)
    for key, tags in allowed.items():
        # Each transaction gives the same value to two keys that are far apart.
        if rows.get("a" + key) != rows.get("z" + key):
            sys.exit(f"half of a transaction is there: key {key}")
        if rows.get("a" + key) not in map(value, tags):
            sys.exit(f"an acknowledged write is lost: key {key}")
