"""Reads the bugs of bench/bugs, and recognises their symptoms in the findings of a search."""

import hashlib
import json
import re
import shutil
import tomllib
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from packages import Package

FOLDER = Path(__file__).resolve().parents[2] / "bench/bugs"
AFFECTED, FIXED = "affected", "fixed"
# What is known of a failure. The README of the bugs describes each of these texts.
FACTS = ("failure", "faults", "features", "log")

Facts = dict[str, str]
Patterns = tuple[tuple[str, re.Pattern[str]], ...]


def check_keys(table: dict[str, Any], required: set[str], optional: set[str]) -> None:
    if missing := required - table.keys():
        raise ValueError(f"`{min(missing)}` is missing")
    if unknown := table.keys() - required - optional:
        raise ValueError(f"`{min(unknown)}` is unknown")


def patterns_of(table: dict[str, Any]) -> Patterns:
    lists = {fact: [value] if isinstance(value, str) else value for fact, value in table.items() if fact in FACTS}
    return tuple((fact, re.compile(text, re.MULTILINE)) for fact, texts in lists.items() for text in texts)


@dataclass(frozen=True)
class Symptom:
    required: Patterns
    # Each of these is a sign of another bug.
    excluded: Patterns

    @staticmethod
    def parse(table: dict[str, Any]) -> Symptom:
        check_keys(table, {"failure"}, {*FACTS, "unless"})
        check_keys(table.get("unless", {}), set(), set(FACTS))
        return Symptom(patterns_of(table), patterns_of(table.get("unless", {})))

    def matches(self, facts: Facts) -> bool:
        has_all = all(pattern.search(facts[fact]) for fact, pattern in self.required)
        return has_all and not any(pattern.search(facts[fact]) for fact, pattern in self.excluded)

    def needs_log(self) -> bool:
        return any(fact == "log" for fact, _ in self.required + self.excluded)


@dataclass(frozen=True)
class Version:
    """The affected or the fixed version of a bug's system."""

    name: str
    arguments: tuple[str, ...]
    # By the name of their folder in `lib`.
    packages: dict[str, Package]
    # Lines for a shell, which complete the folder of the test.
    preparation: tuple[str, ...]


@dataclass(frozen=True)
class Bug:
    folder: Path
    shared: tuple[Path, ...]
    needs: tuple[str, ...]
    versions: dict[str, Version]
    symptom: Symptom
    is_known: bool

    @property
    def name(self) -> str:
        return self.folder.name

    @staticmethod
    def parse(folder: Path, text: str) -> Bug:
        table = tomllib.loads(text)
        required = {"title", "report", "credit", "known_during_development", "search", AFFECTED, "symptom"}
        check_keys(table, required, {"shared", "needs", "install", "prepare", FIXED})
        versions = {}
        for side in (side for side in (AFFECTED, FIXED) if side in table):
            own = table[side]
            check_keys(own, {"version"}, {"search", "install", "prepare"})
            lines = table.get("install", {}) | ({side: own["install"]} if "install" in own else {})
            packages = {name: Package.parse(line, folder) for name, line in lines.items()}
            arguments = (*table["search"].split(), *own.get("search", "").split())
            preparation = tuple(part["prepare"] for part in (table, own) if "prepare" in part)
            versions[side] = Version(own["version"], arguments, packages, preparation)
        shared = tuple(folder.parent / "shared" / name for name in table.get("shared", []))
        symptom = Symptom.parse(table["symptom"])
        return Bug(folder, shared, tuple(table.get("needs", [])), versions, symptom, table["known_during_development"])

    def files(self, side: str) -> dict[Path, Path]:
        """Returns the source of each file of the test. A later folder replaces the files of an earlier one."""
        files = {}
        for folder in (*self.shared, self.folder, *([self.folder / FIXED] if side == FIXED else [])):
            for path in sorted(folder.rglob("*")):
                name = path.relative_to(folder)
                if path.is_file() and name.parts[0] not in ("bug.toml", FIXED) and "__pycache__" not in name.parts:
                    files[name] = path
        return files

    def copy_test(self, side: str, target: Path) -> None:
        for name, source in self.files(side).items():
            (target / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source, target / name)

    def test_digest(self, side: str) -> str:
        """Changes with all that a search gets."""
        version = self.versions[side]
        packages = {name: package.key() for name, package in version.packages.items()}
        files = {str(name): source.read_text() for name, source in self.files(side).items()}
        return digest_of([version.arguments, packages, files, *version.preparation])

    def digest(self, side: str) -> str:
        """Changes with all that decides the result of a search."""
        symptom = [[(fact, it.pattern) for fact, it in patterns] for patterns in (self.symptom.required, self.symptom.excluded)]
        return digest_of([self.test_digest(side), symptom])


def digest_of(value: Any) -> str:
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()[:12]


def by_test(bugs: list[Bug], side: str) -> list[tuple[Bug, ...]]:
    """Groups the bugs that have this side. Those of a group have the same test of the same version."""
    groups: dict[str, list[Bug]] = {}
    for bug in bugs:
        if side in bug.versions:
            groups.setdefault(bug.test_digest(side), []).append(bug)
    return [tuple(group) for group in groups.values()]


def load_all() -> list[Bug]:
    bugs = []
    for folder in sorted(it for it in FOLDER.iterdir() if it.is_dir() and it.name != "shared"):
        try:
            bugs.append(Bug.parse(folder, (folder / "bug.toml").read_text()))
        except (OSError, ValueError, re.error) as error:
            raise SystemExit(f"{folder}/bug.toml: {error}") from error
    return bugs


def read_json(path: Path) -> Any:
    return json.loads(path.read_bytes())


def failure_of(case: dict[str, Any], accusations: list[dict[str, Any]]) -> str:
    """Returns the text of one failure. Its run may have others, whose words must stay out."""
    identity, symptom = case["identity"], case["symptom"]
    lines = [f"{symptom['checker']}: {symptom['property']}: {case['summary']}"]
    lines += [identity.get("message", ""), *identity.get("frames", [])]
    lines += [it.get("said") or "" for it in accusations if it["identity"] == identity]
    return "\n".join(line for line in lines if line)


def faults_of(results: dict[str, Any]) -> str:
    began = [fault for fault in results.get("faults", []) if fault.get("started") is not None]
    return "\n".join(f"{fault['nemesis']} {fault['kind']}: {fault['summary']}" for fault in began)


def facts_of(case: dict[str, Any], run: Path, with_log: bool) -> Facts:
    logs = sorted(run.glob("nodes/*/std*")) if with_log else []
    return {
        "failure": failure_of(case, read_json(run / "evidence.json")["accusations"]),
        "faults": faults_of(read_json(run / "results.json")),
        "features": "\n".join(read_json(run / "test.json").get("features", [])),
        "log": "\n".join(log.read_text(errors="replace") for log in logs),
    }


def findings_of(search: Path, with_log: bool = False) -> dict[str, Facts]:
    """Returns the facts of each failure that a search has reported, by the folder of its run."""
    found = {}
    for finding in read_json(search / "search.json")["findings"]:
        for number, case in enumerate(finding["cases"], start=1):
            run = f"findings/{finding['number']}/run" if number == 1 else f"findings/{finding['number']}/symptoms/{number}/run"
            found[run] = facts_of(case, search / run, with_log)
    return found
