"""Lets `whitewater check` and Porcupine judge the histories of Porcupine's own tests, in turns."""

import json
import resource
import statistics
import subprocess
import time
from pathlib import Path

MODULE = "github.com/anishathalye/porcupine@v1.3.1"
PAIRS = 9


def install(cache: Path) -> tuple[Path, Path]:
    """Returns the folder of the module, and the program with its tests."""
    cache.mkdir(parents=True, exist_ok=True)
    answer = subprocess.run(["go", "mod", "download", "-json", MODULE], cwd=cache, capture_output=True, check=True)
    folder, program = Path(json.loads(answer.stdout)["Dir"]), cache / "porcupine.test"
    subprocess.run(["go", "test", "-c", "-o", program], cwd=folder, check=True)
    return folder, program


def cpu_s_so_far() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def times(command: list[str], folder: Path, exit_code: int) -> tuple[float, float]:
    """Returns the wall time and the CPU time of a command."""
    start, cpu_s = time.monotonic(), cpu_s_so_far()
    ended = subprocess.run(command, cwd=folder, capture_output=True, check=False)
    if ended.returncode != exit_code or b"no tests to run" in ended.stdout + ended.stderr:
        raise SystemExit(f"{command[0]} has ended with exit code {ended.returncode}:\n{ended.stdout.decode()[-2000:]}")
    return time.monotonic() - start, cpu_s_so_far() - cpu_s


def compare(check: list[str], files: str, exit_code: int, tests: str, cache: Path) -> dict[str, float]:
    """Returns the medians in ms. Each of Porcupine's tests fails unless it gets its known verdict."""
    folder, program = install(cache)
    # One of the logs is empty, and has no test.
    histories = sorted(str(path) for path in folder.glob(f"test_data/{files}") if path.stat().st_size > 0)
    commands = {"whitewater": ([*check, *histories], exit_code), "porcupine": ([str(program), "-test.run", tests], 0)}
    pairs = [{name: times(command, folder, code) for name, (command, code) in commands.items()} for _ in range(PAIRS)]
    medians = {}
    for name in commands:
        for position, kind in enumerate(["wall", "cpu"]):
            medians[f"{name}_{kind}_ms"] = round(1000 * statistics.median(pair[name][position] for pair in pairs), 1)
    return medians
