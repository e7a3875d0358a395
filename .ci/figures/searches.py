"""Runs the searches of the benchmark, and keeps their results."""

import hashlib
import json
import os
import queue
import shutil
import signal
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import closing, suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import cpu
from bugs import Bug, Facts, Symptom, findings_of, read_json
from packages import NotInstalled
from summary import FOUND, MISSED, NOT_INSTALLED, NOT_SEARCHED, Result

# Only the distribution's programs, so that a user's own `python3` or `docker` changes no result.
PATH = "/usr/bin:/bin:/usr/sbin:/sbin"
LOOK_S = 0.1
STOP_S = 30


def prepare(bug: Bug, side: str, cache: Path, test: Path, program: Path) -> None:
    """Installs what a version needs, and puts its test into a folder."""
    if missing := [program for program in bug.needs if not shutil.which(program, path=PATH)]:
        raise NotInstalled(f"this machine lacks {', '.join(missing)}")
    folders = {name: package.install(cache) for name, package in bug.versions[side].packages.items()}
    (test / "lib").mkdir(parents=True)
    bug.copy_test(side, test)
    for name, folder in folders.items():
        (test / "lib" / name).symlink_to(folder)
    variables = os.environ | {"WHITEWATER": str(program), "SIDE": side}
    for line in bug.versions[side].preparation:
        done = subprocess.run(["sh", "-ec", line], cwd=test, env=variables, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise NotInstalled(f"`prepare` has failed: {done.stderr.strip()}")


def environment(test: Path, cache: Path) -> dict[str, str]:
    kept = {name: os.environ[name] for name in ("HOME", "TMPDIR") if name in os.environ}
    return kept | {"PATH": PATH, "WHITEWATER_IMAGES": str(test / "lib/images"), "WHITEWATER_CACHE": str(cache / "whitewater")}


def keep_program(program: Path, out: Path) -> Path:
    """Returns a copy in a folder of its own, so that a new build neither disturbs a measurement nor inherits results."""
    copy = out / hashlib.sha256(program.read_bytes()).hexdigest()[:12] / "whitewater"
    if not copy.exists():
        copy.parent.mkdir(parents=True, exist_ok=True)
        Path(shutil.copy(program, copy.with_suffix(".part"))).replace(copy)
    return copy


def why_not_searched(exit_code: int | None, trials: list[dict[str, Any]]) -> str | None:
    """Judges a search without the symptom. It has no exit code if it was stopped at the end of its budget."""
    if exit_code not in (None, 0, 1, 2, 3, 4):
        return f"exit code {exit_code}"
    if not any(trial["exit_code"] == 0 for trial in trials):
        return "no trial passed, so the test may be broken"
    return None


def trials_of(search: Path) -> list[dict[str, Any]]:
    file = search / "trials.jsonl"
    return [json.loads(line) for line in file.read_text().splitlines()] if file.exists() else []


def stop(process: subprocess.Popen[bytes]) -> None:
    process.send_signal(signal.SIGINT)
    try:
        process.wait(STOP_S)
    except subprocess.TimeoutExpired:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def load_result(folder: Path) -> Result | None:
    file = folder / "result.json"
    if not file.exists():
        return None
    fields = read_json(file)
    return Result(**fields | {"others": tuple(fields["others"])})


def save_result(folder: Path, result: Result) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "result.part").write_text(json.dumps(asdict(result), indent=2))
    (folder / "result.part").replace(folder / "result.json")


@dataclass(frozen=True)
class Progress:
    """What a search has used and reported so far."""

    search: Path
    cpu_s: float
    wall_s: float
    trials: int
    # By the folder of their run.
    findings: dict[str, Facts]

    def result(self, symptom: Symptom) -> Result:
        shown = [run for run, facts in self.findings.items() if symptom.matches(facts)]
        others = tuple(" | ".join(facts["failure"].splitlines()[:2]) for run, facts in self.findings.items() if run not in shown)
        note = str(self.search / shown[0]) if shown else ""
        return Result(FOUND if shown else MISSED, round(self.cpu_s, 2), round(self.wall_s, 2), self.trials, note, others)


class Tally:
    """The results of the bugs that share a search. Each is fixed when its symptom first shows."""

    def __init__(self, bugs: list[Bug]) -> None:
        self.waiting = list(bugs)
        self.results: dict[str, Result] = {}

    def look_at(self, progress: Progress) -> None:
        for bug in self.waiting:
            if (result := progress.result(bug.symptom)).outcome == FOUND:
                self.results[bug.name] = result
        self.waiting = [bug for bug in self.waiting if bug.name not in self.results]

    def miss_the_rest(self, progress: Progress) -> None:
        self.results |= {bug.name: progress.result(bug.symptom) for bug in self.waiting}
        self.waiting = []

    def give_up(self, result: Result) -> None:
        assert not result.is_measured
        self.results |= {bug.name: result for bug in self.waiting}
        self.waiting = []


@dataclass(frozen=True)
class Search:
    """One search for all bugs that have the same test of the same version."""

    bugs: tuple[Bug, ...]
    side: str
    seed: int
    program: Path
    budget_s: int
    cpus: int
    cache: Path

    def folder(self, bug: Bug) -> Path:
        name = f"{self.side}-{self.seed}-{self.budget_s}s-{self.cpus}cpu-{bug.digest(self.side)}"
        return self.program.parent / bug.name / name

    def results(self) -> dict[str, Result]:
        """Measures each bug, unless an earlier call has done so. What could not be measured is tried again."""
        saved = {bug.name: result for bug in self.bugs if (result := load_result(self.folder(bug)))}
        unmeasured = [bug for bug in self.bugs if bug.name not in saved]
        if not unmeasured:
            return saved
        tally = Tally(unmeasured)
        self.measure(unmeasured[0], tally)
        for bug in unmeasured:
            if tally.results[bug.name].is_measured:
                save_result(self.folder(bug), tally.results[bug.name])
        return saved | tally.results

    def measure(self, bug: Bug, tally: Tally) -> None:
        """Searches in the folder of this bug."""
        folder = self.folder(bug)
        wall_s, test, output = self.budget_s // self.cpus, folder / "test", folder / "output.txt"
        shutil.rmtree(folder, ignore_errors=True)
        try:
            prepare(bug, self.side, self.cache, test, self.program)
        except NotInstalled as error:
            tally.give_up(Result(NOT_INSTALLED, note=str(error)))
            return

        # The search must not outlive this script, whose next start deletes its folder.
        command = ["setpriv", "--pdeathsig", "KILL", str(self.program), "search", *bug.versions[self.side].arguments]
        command += ["--budget", f"{wall_s}s", "--seed", str(self.seed), "--out", str(folder)]
        with closing(cpu.Counter()) as counter, output.open("w") as file:
            variables = environment(test, self.cache)
            process = subprocess.Popen(
                command, cwd=test, env=variables, stdin=subprocess.DEVNULL, stdout=file, stderr=file, start_new_session=True
            )
            try:
                self.watch(process, counter, folder / "search", 2 * wall_s + 120, tally)
            except (OSError, ValueError, KeyError) as error:
                tally.give_up(Result(NOT_SEARCHED, note=f"{error}; see {output}"))
            finally:
                stop(process)

    def watch(self, process: subprocess.Popen[bytes], counter: cpu.Counter, search: Path, limit_s: float, tally: Tally) -> None:
        start, file = time.monotonic(), search / "search.json"
        needs_log = any(bug.symptom.needs_log() for bug in tally.waiting)
        read_version = None
        findings: dict[str, Facts] = {}
        state: dict[str, Any] = {}
        while True:
            exit_code, cpu_s, wall_s = process.poll(), counter.seconds(), time.monotonic() - start
            is_spent = cpu_s >= self.budget_s
            if is_spent:
                # An interrupted search writes its state, but what it finds from now on is too late.
                stop(process)
                state = read_json(file) if file.exists() else {}
            elif exit_code is not None and file.exists():
                findings, state = findings_of(search, needs_log), read_json(file)
            else:
                # The search may be writing these files. The next turn then reads them.
                with suppress(FileNotFoundError, json.JSONDecodeError):
                    if (version := file.stat().st_mtime_ns) != read_version:
                        findings, state = findings_of(search, needs_log), read_json(file)
                        read_version = version

            progress = Progress(search, cpu_s, wall_s, state.get("trials", 0), findings)
            tally.look_at(progress)
            if not tally.waiting:
                return
            if is_spent or exit_code is not None:
                break
            if wall_s > limit_s:
                raise TimeoutError(f"the search had not ended after {wall_s:.0f} s")
            time.sleep(LOOK_S)

        if reason := why_not_searched(exit_code, trials_of(search)):
            raise ValueError(reason)
        tally.miss_the_rest(progress)


def run_all(searches: list[Search], cpus: int) -> Iterator[tuple[Search, dict[str, Result]]]:
    """Gives each search so many CPUs of its own, and runs as many at a time as the CPUs of this process allow."""
    waiting = iter(searches)
    ended: queue.Queue[tuple[Search, dict[str, Result] | Exception]] = queue.Queue()

    def work(own: list[int]) -> None:
        os.sched_setaffinity(0, own)
        for search in waiting:
            try:
                ended.put((search, search.results()))
            except Exception as error:  # noqa: BLE001 - The main thread raises it.
                ended.put((search, error))

    allowed = sorted(os.sched_getaffinity(0))
    for first in range(0, len(allowed) - cpus + 1, cpus):
        threading.Thread(target=work, args=[allowed[first : first + cpus]], daemon=True).start()
    for _ in searches:
        search, results = ended.get()
        if isinstance(results, Exception):
            raise results
        yield search, results
