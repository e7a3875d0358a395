"""Prints the licence notices of the crates that the program is linked with on this machine."""

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

SOURCE = Path(__file__).resolve().parent.parent
NOTICE = re.compile(r"(licen[cs]e|copying|copyright|notice|unlicense|authors)(?!.*\.rs$)", re.IGNORECASE)
RULE = "=" * 100
HEAD = """The program whitewater contains the crates below, and Rust's standard library, which is copyright
The Rust Project Contributors and has the licence Apache-2.0 or MIT. The text of the Apache License 2.0 is in
LICENSE-APACHE. The source of each crate is at https://crates.io/crates/NAME/VERSION."""


def output(*command: str) -> str:
    return subprocess.run(command, cwd=SOURCE, stdout=subprocess.PIPE, text=True, check=True).stdout


def linked() -> list[dict[str, Any]]:
    """Returns the packages of other authors that are in the program. Macros and build scripts only run in the build."""
    edges = ["--package=whitewater", "--edges=normal,no-proc-macro", "--prefix=none", "--color=never"]
    names = {tuple(line.split()[:2]) for line in output("cargo", "tree", "--locked", *edges).splitlines()}
    host = output("rustc", "--print=host-tuple").strip()
    metadata = json.loads(output("cargo", "metadata", "--locked", "--format-version=1", "--filter-platform", host))
    return [it for it in metadata["packages"] if it["source"] and (it["name"], "v" + it["version"]) in names]


def texts(package: dict[str, Any]) -> dict[str, str]:
    """Returns the notices of a package by the names of their files, also those of code that it has taken in."""
    folder = Path(package["manifest_path"]).parent
    files = {folder / package["license_file"]} if package["license_file"] else set()
    for path in folder.rglob("*"):
        parts = path.relative_to(folder).parts
        if path.is_file() and parts[0] not in ("tests", "examples", "benches") and any(map(NOTICE.match, parts)):
            files.add(path)
    return {str(file.relative_to(folder)): file.read_text("utf-8", "replace").strip() for file in sorted(files)}


def substitute(package: dict[str, Any]) -> str:
    """Returns the notice of a package that was published without one."""
    choices = re.split(r" OR |/", package["license"] or "")
    owners = ", ".join(package["authors"]) or f"the authors of {package['name']}"
    if "Apache-2.0" in choices:
        return f"Copyright {owners}. It is used under the Apache License 2.0."
    if "MIT" in choices:
        terms = (SOURCE / "LICENSE-MIT").read_text("utf-8")
        return f"Copyright {owners}\n\n{terms[terms.index('Permission') :].strip()}"
    sys.exit(f"{package['name']} {package['version']} has no licence file, and its licence is {package['license']}")


def main() -> None:
    parts = [HEAD]
    first_uses: dict[str, str] = {}
    for package in sorted(linked(), key=lambda it: (it["name"], it["version"])):
        name = f"{package['name']} {package['version']}"
        parts.append(f"{RULE}\n{name} ({package['license'] or 'see below'})\n{RULE}")
        for file, text in (texts(package) or {"Cargo.toml": substitute(package)}).items():
            here = f"{file} of {name}"
            first = first_uses.setdefault(" ".join(text.split()), here)
            parts.append(f"{file}:\n\n{text}" if first == here else f"{file}: the same text as {first}, above.")
    sys.stdout.buffer.write(("\n\n".join(parts) + "\n").encode())


main()
