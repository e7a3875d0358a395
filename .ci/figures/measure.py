"""Measures the figures of docs/figures.md, one after the other. The machine should be idle."""

import argparse
import json
import re
import shutil
import signal
import subprocess
import time
import tomllib
from fnmatch import fnmatch
from pathlib import Path
from typing import Any

import pgbench

Entry = dict[str, Any]

HERE = Path(__file__).resolve().parent
PROJECT = HERE.parent.parent
# A search gives consecutive seeds to its trials, so the seeds of two searches are far apart.
SEED_DISTANCE = 10_000


def installed(package: str, out: Path) -> str:
    """Returns the directory with the programs of a conda-forge package, such as `postgresql=12.3`."""
    prefix = out / "packages" / package.replace("=", "-")
    if not (prefix / "bin").exists():
        options = ["-q", "-y", "--override-channels", "-c", "conda-forge"]
        subprocess.run(["micromamba", "create", *options, "-p", prefix, package], check=True)
    return str(prefix / "bin")


def symptoms(search: Path, other_bug: str = "") -> list[str]:
    """Returns a line for each symptom so far, as `CHECKER: PROPERTY: SUMMARY [FEATURES] <NEMESES>`."""
    lines = []
    try:
        for finding in json.loads((search / "search.json").read_bytes())["findings"]:
            for number, case in enumerate(finding["cases"], start=1):
                folder = search / "findings" / str(finding["number"])
                if number > 1:
                    folder /= f"symptoms/{number}"
                logs = folder.glob("run/nodes/*/stderr")
                if other_bug and any(other_bug in log.read_text(errors="replace") for log in logs):
                    continue
                features = " ".join(json.loads((folder / "run/test.json").read_bytes()).get("features", []))
                symptom = case["symptom"]
                nemeses = " ".join(case["signature"]["nemeses"])
                lines.append(f"{symptom['checker']}: {symptom['property']}: {case['summary']} [{features}] <{nemeses}>")
    except (FileNotFoundError, json.JSONDecodeError):
        pass  # The search is writing these files, and the next call reads them.
    return lines


def wait_for_symptom(search: subprocess.Popen[bytes], folder: Path, entry: Entry) -> float | None:
    """Interrupts the search at the symptom, and returns the seconds until then."""
    start = time.monotonic()
    while True:
        has_ended = search.poll() is not None
        if any(re.search(entry["symptom"], line) for line in symptoms(folder, entry.get("other_bug", ""))):
            search.send_signal(signal.SIGINT)
            return round(time.monotonic() - start, 1)
        if has_ended:
            return None
        time.sleep(0.5)


def of_search(search: Path) -> Entry:
    state = json.loads((search / "search.json").read_bytes())
    return {"trials": state["trials"], "undecided": state["account"]["undecided"], "symptoms": symptoms(search)}


def of_test(run: Path) -> Entry:
    violations = json.loads((run / "results.json").read_bytes())["checkers"]["transactions"].get("violations", [])
    return {"transactions": pgbench.transactions_of(run), "anomalies": sorted({it["property"] for it in violations})}


def measure(program: Path, entry: Entry, seed: int, folder: Path) -> Entry:
    words = [re.sub(r"\{(.*)\}", lambda it: installed(it[1], folder.parent), word) for word in entry["run"].split()]
    if words[0] != "bench":
        words += ["--seed", str(seed), "--out", str(folder)]
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)

    result: Entry = {}
    start = pgbench.machine_cpu_s()
    with (folder / "output.txt").open("w") as output:
        process = subprocess.Popen([program, *words], cwd=PROJECT, stdout=output, stderr=output)
        if "symptom" in entry:
            result["found_after_s"] = wait_for_symptom(process, folder / "search", entry)
        result["exit_code"] = process.wait()
    is_cut_short = process.returncode < 0 or process.returncode == 130
    if process.returncode in (254, 255) or (is_cut_short and not result.get("found_after_s")):
        raise SystemExit(f"nothing was measured; see {folder}/output.txt")
    result["cpu_s"] = round(pgbench.machine_cpu_s() - start, 1)
    if words[0] == "search":
        result |= of_search(folder / "search")
    if words[0] == "test":
        result |= of_test(folder / "latest")
    if "pgbench" in entry:
        rate = pgbench.repeat(folder / "latest", Path(installed(entry["pgbench"], folder.parent)))
        result["share_of_pgbench"] = result["transactions"] / result["cpu_s"] / rate
    return result


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="a release build of whitewater")
    parser.add_argument("out", type=Path, help="the folder for the results; those that it has are not measured again")
    parser.add_argument("names", nargs="*", default=["*"], help="entries of figures.toml, such as 'bug.*'")
    parser.add_argument("--seed", type=int, required=True, help="choose one that no tuning has used")
    options = parser.parse_intermixed_args()

    groups = tomllib.loads((HERE / "figures.toml").read_text())
    entries = {f"{group}.{name}": entry for group, table in groups.items() for name, entry in table.items()}
    for pattern in options.names:
        if not any(fnmatch(name, pattern) for name in entries):
            parser.error(f"figures.toml has no entry {pattern}")
    chosen = [name for pattern in options.names for name in entries if fnmatch(name, pattern)]

    # The entries take turns, so that a slow hour of the machine does not hit all runs of one.
    runs = [(turn, name) for name in chosen for turn in range(entries[name].get("times", 1))]
    for turn, name in sorted(runs, key=lambda run: run[0]):
        seed = options.seed + turn * SEED_DISTANCE
        folder = options.out.resolve() / f"{name}-{seed}"
        saved = folder / "result.json"
        if not saved.exists():
            saved.write_text(json.dumps(measure(options.program.resolve(), entries[name], seed, folder)))
        print(folder.name, saved.read_text(), flush=True)


if __name__ == "__main__":
    main()
