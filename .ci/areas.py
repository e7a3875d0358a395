"""Turns areas.toml into filters for nextest, and compares it with the tests that exist.

usage: areas.py gate | area NAME | check <JSON_OF_NEXTEST_LIST
"""

import json
import sys
import tomllib
from collections import Counter
from pathlib import Path
from typing import Any

AREAS = tomllib.loads(Path(__file__).with_suffix(".toml").read_text())


def of_all_areas(key: str) -> list[str]:
    return [name for area in AREAS.values() for name in area[key]]


def filter_of_area(name: str) -> str:
    if name not in AREAS:
        sys.exit(f"`{name}` is no area; choose one of: {', '.join(AREAS)}")
    packages = [f"package(={package})" for package in AREAS[name]["packages"]]
    return " | ".join(packages + [f"test(/^{module}::/)" for module in AREAS[name]["modules"]])


def mistakes(listing: Any) -> list[str]:
    ignored: Counter[str] = Counter()
    existing: dict[str, set[str]] = {"packages": set(), "modules": set()}
    found = set()
    for suite in listing["rust-suites"].values():
        package = suite["package-name"]
        existing["packages"].add(package)
        for name, test in suite["testcases"].items():
            module = name.partition("::")[0]
            existing["modules"].add(module)
            ignored[name] += test["ignored"]
            if package not in of_all_areas("packages") and module not in of_all_areas("modules"):
                found.add(f"no area has the module {module} of {package}")
    for key, names in existing.items():
        found.update(f"{name} in `{key}` has no tests" for name in of_all_areas(key) if name not in names)
    for name in of_all_areas("gate"):
        if ignored[name] != 1:
            found.add(f"{ignored[name]} ignored tests are named {name}")
    return sorted(found)


match sys.argv[1:]:
    case ["gate"]:
        print(f"test(/^({'|'.join(of_all_areas('gate'))})$/)")
    case ["area", area]:
        print(filter_of_area(area))
    case ["check"]:
        if lines := mistakes(json.load(sys.stdin)):
            sys.exit("\n".join(f".ci/areas.toml: {line}" for line in lines))
    case _:
        sys.exit(__doc__)
