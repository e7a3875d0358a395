"""Compares rustdoc's JSON of the workspace with the listings of the releases. `.ci/api` runs it.

cargo-semver-checks 0.51 does not do this job. It allows new public fields in a struct that has a hidden one, as `Test`
does. It also compares no types, and follows no re-export into another crate.

This comparison does not see behaviour, the values of constants, the rules of macros, Cargo's features, the versions
of dependencies, or whether a returned future or a type with its own `#[doc(hidden)]` is `Send`. It refuses each change
of a signature, even one that only makes it more general.
"""

import argparse
import gc
import re
import sys
from collections.abc import Iterator
from pathlib import Path

from api_listing import Promise, by_path, read, render
from api_rustdoc import Workspace

TYPE_PATH = re.compile(r"(\w+(?:::\w+)+)")
# The beginning of a line, which says what it is about, such as `fn new`.
SUBJECT = re.compile(r"(?:async |unsafe )*(impl.*|const fn.*|\w+(?: [\w.]+)?)")

LATEST = "# The documented API of this release. See README.md.\n"
EARLIER = "# What this release documented, and no later one. See README.md.\n"
UNRELEASED = "# Additions since the latest release. `.ci/api --update` writes this file.\n"
# rustdoc omits the implementation of another crate's trait for a `dyn`. An assertion beside it checks this promise.
UNSEEN = Promise(
    "harness::workload::Workload", "impl harness::client::resp::RespMapping for Arc<dyn harness::workload::Workload>"
)


def subject(line: str) -> str:
    found = SUBJECT.match(line)
    return found[1] if found else line


class Api:
    def __init__(self, workspace: Workspace, *, with_hidden: bool) -> None:
        self.promises = workspace.promises(with_hidden=with_hidden)
        self.lines = by_path(self.promises)
        self.type_names = workspace.type_names()
        self.crates = {"_", *workspace.crates}

    def find(self, old: Promise) -> Promise | None:
        """Returns the present promise that keeps an old one."""
        if old in self.promises:
            return old
        for line in self.lines.get(old.path, []):
            if self.keeps(old.line, line):
                return Promise(old.path, line)
        return None

    def keeps(self, old: str, new: str) -> bool:
        if subject(old) == subject(new) == "requires":
            # A required item of a trait may get a default.
            return set(re.findall(r"\w+", new)) <= set(re.findall(r"\w+", old))
        old_parts, new_parts = TYPE_PATH.split(old), TYPE_PATH.split(new)
        return old_parts[::2] == new_parts[::2] and all(map(self.is_same_type, old_parts[1::2], new_parts[1::2]))

    def is_same_type(self, old: str, new: str) -> bool:
        if old in self.type_names:
            return self.type_names[old] == new
        old_parts, new_parts = old.split("::"), new.split("::")
        if old_parts[0] in self.crates and new_parts[0] in self.crates:
            # The type has moved. If its old path was promised, that is reported for the path.
            return old_parts[-1] == new_parts[-1]
        return old == new

    def instead_of(self, old: Promise) -> list[str]:
        return [line for line in self.lines.get(old.path, []) if subject(line) == subject(old.line)]


class Comparison:
    def __init__(self, workspace: Workspace, listings: Path) -> None:
        self.documented = Api(workspace, with_hidden=False)
        self.public = Api(workspace, with_hidden=True)
        self.listings = listings
        self.unreleased = listings / "unreleased.txt"
        self.exceptions = listings / "exceptions.txt"
        self.releases = {file: read(file) - {UNSEEN} for file in sorted(listings.glob("[0-9]*.txt"))}

    def breaks(self) -> Iterator[str]:
        *earlier, latest = self.releases
        for promise in sorted(self.releases[latest]):
            if not self.documented.find(promise):
                yield self.describe(promise, latest)
        exceptions = read(self.exceptions)
        broken = {promise: file for file in earlier for promise in self.releases[file] if not self.public.find(promise)}
        for promise in sorted(broken.keys() - exceptions):
            yield self.describe(promise, broken[promise])
        for promise in sorted(exceptions - broken.keys()):
            yield f"{promise}\n  is in {self.exceptions.name}, but is no broken promise of an earlier release"

    def describe(self, promise: Promise, release: Path) -> str:
        if self.public.find(promise):
            state = "hidden"
        else:
            state = " or ".join(f"`{line}`" for line in self.public.instead_of(promise)) or "missing or private"
        return f"{promise}\n  is in {release.name}, but is now {state}"

    def additions(self) -> set[Promise]:
        *_, latest = self.releases.values()
        # A new default is an addition, although it keeps the old promise.
        kept = {old if subject(old.line) == "requires" else self.documented.find(old) for old in latest}
        return self.documented.promises - kept

    def unlisted(self) -> Iterator[str]:
        additions, listed = self.additions(), read(self.unreleased)
        yield from (f"+ {promise}" for promise in sorted(additions - listed))
        yield from (f"- {promise}" for promise in sorted(listed - additions))

    def update(self) -> None:
        self.unreleased.write_text(UNRELEASED + render(self.additions()))

    def release(self, name: str) -> None:
        """Lists the whole documented API, and leaves in the earlier listings only what the new one lacks."""
        latest = self.listings / f"{len(self.releases) + 1:02}-{name}.txt"
        latest.write_text(LATEST + render(self.documented.promises))
        for file, promises in self.releases.items():
            file.write_text(EARLIER + render({promise for promise in promises if not self.documented.find(promise)}))
        self.unreleased.write_text(UNRELEASED)


def run(comparison: Comparison, *, update: bool = False, release: str | None = None) -> list[str]:
    """Returns the lines of the error message, or none."""
    if breaks := list(comparison.breaks()):
        return [*breaks, "These changes can break programs. See .ci/api-listings/README.md."]
    if update:
        comparison.update()
    if unlisted := list(comparison.unlisted()):
        advice = "Make new items private or #[doc(hidden)], or promise them with `.ci/api --update`."
        return [*unlisted, f"The documented API differs from its listings. {advice}"]
    if release:
        comparison.release(release)
    return []


def main() -> None:
    parser = argparse.ArgumentParser(prog=".ci/api")
    parser.add_argument("--json", type=Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--update", action="store_true", help="list the additions since the latest release")
    parser.add_argument("--release", metavar="NAME", help="list the documented API as that of a new release")
    arguments = parser.parse_args()
    # The JSON has millions of objects that live until the end, so the collector would only cost time.
    gc.disable()
    comparison = Comparison(Workspace(arguments.json), Path(__file__).with_name("api-listings"))
    if errors := run(comparison, update=arguments.update, release=arguments.release):
        sys.exit("\n".join(errors))
    print(f"the API agrees with the listings of {len(comparison.releases)} releases")


if __name__ == "__main__":
    main()
