"""Measures the figures of docs/figures.md. The machine should be idle. See bench/bugs/README.md."""

import argparse
import os
import shutil
import sys
from collections.abc import Iterable
from fnmatch import fnmatch
from pathlib import Path

import bugs
import cpu
import others
import searches
import summary
from packages import NotInstalled


def chosen(names: Iterable[str], patterns: list[str]) -> list[str]:
    names = list(names)
    for pattern in patterns:
        if not any(fnmatch(name, pattern) for name in names):
            raise SystemExit(f"nothing matches {pattern}; the names are: {' '.join(names)}")
    return [name for name in names if any(fnmatch(name, pattern) for pattern in patterns)]


def chosen_bugs(patterns: list[str]) -> list[bugs.Bug]:
    by_name = {bug.name: bug for bug in bugs.load_all()}
    return [by_name[name] for name in chosen(by_name, patterns)]


def install(options: argparse.Namespace) -> bool:
    is_complete = True
    for bug in chosen_bugs(options.names):
        for side, version in bug.versions.items():
            test = options.cache / "tests" / bug.name / side
            shutil.rmtree(test, ignore_errors=True)
            try:
                searches.prepare(bug, side, options.cache, test, options.program.resolve())
                print(f"{bug.name}, {version.name}: cd {test} && whitewater search {' '.join(version.arguments)}", flush=True)
            except NotInstalled as error:
                print(f"{bug.name}, {version.name}: NOT INSTALLED: {error}", flush=True)
                is_complete = False
    return is_complete


def search(options: argparse.Namespace) -> bool:
    is_control = options.command == "controls"
    side = bugs.FIXED if is_control else bugs.AFFECTED
    named = chosen_bugs(options.names)
    paths = [options.against, options.program] if options.against else [options.program]
    programs = {searches.keep_program(path, options.out): str(path) for path in paths}
    if len(programs) < len(paths):
        raise SystemExit("the two programs are the same")
    if not 1 <= options.cpus <= min(len(os.sched_getaffinity(0)), options.budget):
        raise SystemExit("--cpus must be at least 1, and at most the number of CPUs and the budget")
    cpu.Counter().close()

    # The programs take turns, so that a slow hour of the machine hits both.
    planned = [
        searches.Search(group, side, seed, program, options.budget, options.cpus, options.cache)
        for seed in dict.fromkeys(options.seeds)
        for group in bugs.by_test(named, side)
        for program in programs
    ]
    # An installation would disturb the searches beside it. The search that needs it reports a failure.
    for package in {it.key(): it for one in planned for it in one.bugs[0].versions[side].packages.values()}.values():
        try:
            package.install(options.cache)
        except NotInstalled as error:
            print(error, file=sys.stderr)

    results: summary.Results = {}
    keys = [(bug.name, one.seed, programs[one.program]) for one in planned for bug in one.bugs]
    for one, by_bug in searches.run_all(planned, options.cpus):
        for name, result in by_bug.items():
            results[name, one.seed, programs[one.program]] = result
            what = f"{name}, {programs[one.program]}, seed {one.seed}"
            print(f"{len(results)}/{len(keys)} {what}: {result.cell(is_control)} {result.note}", file=sys.stderr)
    results = {key: results[key] for key in sorted(keys, key=lambda key: key[0])}

    if results:
        print(*summary.table(results, is_control), "", sep="\n")
        print(*summary.totals(results, list(programs.values()), options.budget, is_control), sep="\n")
    if without := [bug.name for bug in named if side not in bug.versions]:
        print("no fixed version:", ", ".join(without))
    if not is_control:
        print("not known during development:", ", ".join(bug.name for bug in named if not bug.is_known) or "none")
    return all(it.is_measured and not (is_control and it.outcome == summary.FOUND) for it in results.values())


def measure_others(options: argparse.Namespace) -> bool:
    entries = others.load_all()
    entries = {name: entries[name] for name in chosen(entries, options.names)}
    others.measure_all(searches.keep_program(options.program, options.out), entries, options.seed, options.cache)
    return True


def absolute(text: str) -> Path:
    return Path(text).resolve()


def seeds(text: str) -> list[int]:
    return [int(word) for word in text.split(",")]


def main() -> None:
    target = others.PROJECT / "target/figures"
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    for name, function, text in [
        ("bugs", search, "print the CPU seconds that default searches need for the bugs of bench/bugs"),
        ("controls", search, "search the fixed versions, which must not show their bugs"),
        ("install", install, "only install the bugs, and print the commands that search them"),
        ("others", measure_others, "measure the entries of figures.toml"),
    ]:
        command = commands.add_parser(name, help=text, description=text)
        command.set_defaults(function=function)
        command.add_argument("names", nargs="*", default=["*"], help="patterns of names, such as 'etcd-*' (default: all)")
        command.add_argument("--cache", type=absolute, default=target / "cache", help="the folder for installations")
        if function is install:
            command.add_argument("--program", type=Path, default=target.parent / "release/whitewater", help="writes some tests")
        else:
            command.add_argument("--program", type=Path, required=True, help="a release build of whitewater")
            command.add_argument("--out", type=absolute, default=target, help="the folder for results; none is measured twice")
        if function is measure_others:
            command.add_argument("--seed", type=int, required=True, help="choose one that no tuning has used")
        if function is search:
            command.add_argument("--against", type=Path, metavar="PROGRAM", help="an earlier build, to compare with")
            command.add_argument("--seeds", type=seeds, required=True, help="such as 10000,20000: far apart, and not used in tuning")
            command.add_argument("--budget", type=int, default=300, help="the CPU seconds of each search (default: 300)")
            command.add_argument("--cpus", type=int, default=1, help="the CPUs of each search (default: 1)")
    options = parser.parse_args()
    try:
        sys.exit(0 if options.function(options) else 1)
    except (OSError, NotInstalled) as error:
        sys.exit(str(error))
    except KeyboardInterrupt:
        sys.exit(130)


if __name__ == "__main__":
    main()
