"""Runs each nemesis, or some tests with violations, and validates the results against docs/results.schema.json."""

import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from jsonschema import Draft202012Validator

SCHEMA = json.loads((Path(__file__).resolve().parent.parent / "docs/results.schema.json").read_bytes())
COMMON = "--deterministic --seed 1 --nodes 3 --rate 30"
# The options that a nemesis needs besides.
NEEDS = {
    "action": "--system etcd",
    # Many of these faults wait for a step that does not come, and each build gives a seed another run.
    "crash": "--time-limit 20s",
    "file-crash": "--system raft-black-box --time-limit 20s --skip-faults before-rename",
    "file-damage": "--system raft-black-box",
    "message": "--network sandbox",
    "upgrade": "--upgrade-to whitewater=./upgraded",
}
# These names only select other nemeses.
SELECTIONS = {"none", "all", "swarm"}
# Only a run with a violation has witnesses.
VIOLATIONS = [
    "--nemesis partition --bug ack-before-quorum --leave-broken",
    "--nemesis partition --reads stale",
    "--nemesis partition --reads stale --workload append",
]


def nemeses(program: Path) -> list[str]:
    listing = subprocess.check_output([program, "list", "nemeses", "--format", "json"])
    return [entry["name"] for entry in json.loads(listing)]


def validated(program: Path, options: str) -> Any:
    """Returns the results of a test, and exits if the schema refuses them."""
    arguments = f"test {COMMON} {options}"
    if "--time-limit" not in options:
        arguments += " --time-limit 4s"
    with TemporaryDirectory() as folder:
        (Path(folder) / "upgraded").symlink_to(program)
        command = [str(program), *arguments.split()]
        run = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=300, check=False)
        file = Path(folder) / "runs/latest/results.json"
        if not file.exists():
            sys.exit(f"{run.stderr}`whitewater {arguments}` has no results")
        results = json.loads(file.read_bytes())
    errors = [f"{error.json_path}: {error.message}" for error in Draft202012Validator(SCHEMA).iter_errors(results)]
    if errors:
        sys.exit("\n".join([*errors, f"the schema refuses the results of `whitewater {arguments}`"]))
    return results


def check_nemesis(program: Path, nemesis: str) -> None:
    results = validated(program, f"--nemesis {nemesis} {NEEDS.get(nemesis, '')}")
    injected = {fault["nemesis"] for fault in results["faults"] if fault["evidence"]["effect"] != "skipped"}
    if nemesis not in injected | SELECTIONS:
        sys.exit(f"the run of {nemesis} has injected no such fault: {results['reason']}")


def check_violation(program: Path, options: str) -> None:
    if validated(program, f"{options} --time-limit 10s")["verdict"] != "invalid":
        sys.exit(f"the run with `{options}` has no violation")


def main() -> None:
    if len(sys.argv) != 3 or sys.argv[2] not in ("nemeses", "violations"):
        sys.exit("usage: schema.py PROGRAM nemeses|violations")
    program = Path(sys.argv[1]).resolve()
    Draft202012Validator.check_schema(SCHEMA)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        if sys.argv[2] == "nemeses":
            checks = [pool.submit(check_nemesis, program, name) for name in nemeses(program)]
        else:
            checks = [pool.submit(check_violation, program, options) for options in VIOLATIONS]
    if failures := [str(check.exception()) for check in checks if check.exception()]:
        sys.exit("\n".join(failures))
    print(f"the schema allows the results of {len(checks)} runs")


main()
