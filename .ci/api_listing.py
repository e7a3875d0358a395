"""Reads and writes listings. A block has the paths of an item, and below them, indented, what it promises."""

import re
from collections import defaultdict
from pathlib import Path
from typing import NamedTuple

# Such promises share a line, as in `impl Clone + Debug`.
PLAIN_IMPLS = re.compile(r"impl [\w:]+( \+ [\w:]+)*")
DECLARATION = re.compile(r"(struct|enum|trait|unsafe trait)\b")


class Promise(NamedTuple):
    path: str
    line: str

    def __str__(self) -> str:
        return f"{self.path}: {self.line}"


def read(file: Path) -> set[Promise]:
    promises: set[Promise] = set()
    paths: list[str] = []
    for row in file.read_text().splitlines():
        text = row.strip()
        if not text or text.startswith("#"):
            continue
        if not row.startswith(" "):
            paths = text.split(", ")
            continue
        lines = [text]
        if PLAIN_IMPLS.fullmatch(text):
            lines = [f"impl {name}" for name in text.removeprefix("impl ").split(" + ")]
        promises.update(Promise(path, line) for path in paths for line in lines)
    return promises


def by_path(promises: set[Promise]) -> dict[str, list[str]]:
    lines = defaultdict(list)
    for path, line in sorted(promises):
        lines[path].append(line)
    return lines


def render(promises: set[Promise]) -> str:
    blocks = defaultdict(list)
    for path, lines in by_path(promises).items():
        rows = [line for line in lines if not PLAIN_IMPLS.fullmatch(line)]
        rows.sort(key=lambda row: not DECLARATION.match(row))
        if traits := [line.removeprefix("impl ") for line in lines if PLAIN_IMPLS.fullmatch(line)]:
            rows.append(f"impl {' + '.join(traits)}")
        name = path.rpartition("::")[2]
        blocks[name, "".join(f"  {row}\n" for row in rows)].append(path)
    return "".join(f"{', '.join(paths)}\n{body}" for (_, body), paths in blocks.items())
