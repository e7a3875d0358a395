"""Measures the entries of figures.toml."""

import json
import re
import shutil
import subprocess
import tomllib
from pathlib import Path
from typing import Any

import pgbench
import porcupine
from bugs import findings_of, read_json
from packages import Package

Entry = dict[str, Any]

HERE = Path(__file__).resolve().parent
PROJECT = HERE.parent.parent
# A search gives consecutive seeds to its trials, so the seeds of two searches are far apart.
SEED_DISTANCE = 10_000


def load_all() -> dict[str, Entry]:
    groups = tomllib.loads((HERE / "figures.toml").read_text())
    return {f"{group}.{name}": entry for group, table in groups.items() for name, entry in table.items()}


def installed(package: str, cache: Path) -> Path:
    """Returns the directory with the programs of a conda-forge package, such as `postgresql=12.3`."""
    return Package.parse(f"conda-forge {package}", HERE).install(cache) / "bin"


def of_search(search: Path) -> Entry:
    state = read_json(search / "search.json")
    symptoms = [f"{it['failure'].splitlines()[0]} [{' '.join(it['features'].split())}]" for it in findings_of(search).values()]
    return {"trials": state["trials"], "undecided": state["account"]["undecided"], "symptoms": symptoms}


def of_test(run: Path) -> Entry:
    violations = read_json(run / "results.json")["checkers"]["transactions"].get("violations", [])
    return {"transactions": pgbench.transactions_of(run), "anomalies": sorted({it["property"] for it in violations})}


def measure(program: Path, entry: Entry, seed: int, folder: Path, cache: Path) -> Entry:
    words = [re.sub(r"\{(.*)\}", lambda it: str(installed(it[1], cache)), word) for word in entry["run"].split()]
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    if "porcupine" in entry:
        return porcupine.compare([str(program), *words], entry["files"], entry["exit_code"], entry["porcupine"], cache)
    if words[0] != "bench":
        words += ["--seed", str(seed), "--out", str(folder)]

    start = pgbench.machine_cpu_s()
    with (folder / "output.txt").open("w") as output:
        exit_code = subprocess.run([program, *words], cwd=PROJECT, stdout=output, stderr=output, check=False).returncode
    if exit_code < 0 or exit_code in (130, 254, 255):
        raise SystemExit(f"nothing was measured; see {folder}/output.txt")
    result: Entry = {"exit_code": exit_code, "cpu_s": round(pgbench.machine_cpu_s() - start, 1)}
    if words[0] == "search":
        result |= of_search(folder / "search")
    if words[0] == "test":
        result |= of_test(folder / "latest")
    if "pgbench" in entry:
        rate = pgbench.repeat(folder / "latest", installed(entry["pgbench"], cache))
        result["share_of_pgbench"] = result["transactions"] / result["cpu_s"] / rate
    return result


def measure_all(program: Path, entries: dict[str, Entry], first_seed: int, cache: Path) -> None:
    # The entries take turns, so that a slow hour of the machine does not hit all runs of one.
    runs = [(turn, name) for name, entry in entries.items() for turn in range(entry.get("times", 1))]
    for turn, name in sorted(runs, key=lambda run: run[0]):
        seed = first_seed + turn * SEED_DISTANCE
        folder = program.parent / f"{name}-{seed}"
        saved = folder / "result.json"
        if not saved.exists():
            saved.write_text(json.dumps(measure(program, entries[name], seed, folder, cache)))
        print(folder.name, saved.read_text(), flush=True)
