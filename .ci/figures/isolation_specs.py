"""Runs PostgreSQL's own isolation specs with its isolationtester and with Whitewater, and compares the waits and the answers."""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

SESSIONS_MAX = 3
ROWS_SHOWN = 16
ITEM = re.compile(
    r'#[^\n]*|(?P<word>setup|teardown|step\s+"?(?P<step>\w+)"?)\s*\{(?P<sql>[^}]*)\}|(?P<session>session)\s+\S+'
    r"|permutation(?P<order>(?:\s+(?!permutation\b)[^\s#]+|\s*#[^\n]*)+)"
)


@dataclass(frozen=True)
class Answer:
    has_waited: bool
    error: str
    # Without NULL, which isolationtester prints as nothing.
    words: list[str]


@dataclass(frozen=True)
class Spec:
    setup: list[str]
    # The statements at the start of each session.
    starts: list[str]
    # The session and the statements of each step, by its name.
    steps: dict[str, tuple[int, str]]
    orders: list[list[str]]

    @staticmethod
    def parse(text: str) -> Spec:
        spec = Spec([], [], {}, [])
        for item in ITEM.finditer(text):
            if item["session"]:
                spec.starts.append("")
            elif item["order"]:
                spec.orders.append(re.sub(r'#.*|"', "", item["order"]).split())
            elif item["step"]:
                spec.steps[item["step"]] = (len(spec.starts) - 1, item["sql"].strip())
            elif item["word"] == "setup" and spec.starts:
                spec.starts[-1] = item["sql"]
            elif item["word"] == "setup":
                spec.setup.append(item["sql"])
        return spec

    def fits(self) -> bool:
        """Leaves out the markers that order answers, and steps that ask about the sessions or locks of isolationtester.

        A role would outlast its case, which has no teardown.
        """
        has_plain_orders = bool(self.orders) and all(name in self.steps for order in self.orders for name in order)
        text = " ".join([*self.setup, *self.starts, *(sql for _, sql in self.steps.values())])
        is_about_server = re.search(r"pg_stat|pg_locks|application_name|timeout|advisory|PREPARE|CREATE ROLE", text)
        return has_plain_orders and len(self.starts) <= SESSIONS_MAX and len(self.setup) == 1 and not is_about_server

    def case(self, order: list[str]) -> str:
        """Returns a stored case with two equal twins. Each session has two steps before those of the order, and one after."""
        sessions = range(len(self.starts))
        steps = [(session, "SET search_path = spec") for session in sessions]
        steps += [(session, self.starts[session].strip() or "SELECT") for session in sessions]
        steps += [self.steps[name] for name in order] + [(session, "ROLLBACK") for session in sessions]
        create = json.dumps(["DROP SCHEMA IF EXISTS spec CASCADE; CREATE SCHEMA spec; SET search_path = spec", *self.setup])
        twin = f'[[twins]]\ncreate = {create}\nclear = []\nfill = ["SELECT"]\nbegin = []\ndump = "SELECT"\n'
        return 2 * (twin + "".join(f"[[twins.steps]]\nsession = {it}\nsql = {json.dumps(sql)}\n" for it, sql in steps))


def words_of(text: str) -> list[str]:
    return sorted(word for word in re.findall(r"[\w.-]+", text) if word != "NULL")


def of_isolationtester(output: str) -> list[list[Answer]]:
    """Returns the answers of each permutation, in the order in which their steps began."""
    permutations = []
    for permutation in output.split("starting permutation:")[1:]:
        texts: list[str] = []
        waiting: dict[str, int] = {}
        for name, text in re.findall(r"^step (\w+): (.*?)(?=^step \w+: |\Z)", permutation, re.MULTILINE | re.DOTALL):
            if text.startswith("<... completed>"):
                texts[waiting[name]] += text
            else:
                waiting[name] = len(texts)
                texts.append(text)
        answers = []
        for text in texts:
            error = re.search(r"^ERROR: +(.*)", text, re.MULTILINE)
            tables = re.findall(r"^-[-+]*\n(.*?)^\(\d+ rows?\)", text, re.MULTILINE | re.DOTALL)
            rows = tables[-1] if tables and not error and tables[-1].count("\n") <= ROWS_SHOWN else ""
            answers.append(Answer("<waiting ...>" in text, error[1] if error else "", words_of(rows)))
        permutations.append(answers)
    return permutations


def of_whitewater(file: Path, spec: Spec, order: list[str]) -> list[Answer] | None:
    if not file.exists():
        return None
    lines = dict(re.findall(r"^([abc]\d+): .*; -- (.*)", file.read_text(), re.MULTILINE))
    counts, answers = [2] * len(spec.starts), []
    for session, _ in (spec.steps[name] for name in order):
        counts[session] += 1
        wait, _, text = lines[f"{'abc'[session]}{counts[session]}"].rpartition(", then ")
        error = re.match(r"ERROR \w+: (.*)", text)
        rows = text if text.startswith("(") and not text.endswith(" more") else ""
        answers.append(Answer(bool(wait), error[1] if error else "", words_of(rows)))
    return answers


def run_isolationtester(installation: Path, specs: list[Path], work: Path) -> list[str]:
    """PostgreSQL refuses to run as root. Its server gets only a Unix socket."""
    user = "nobody" if os.getuid() == 0 else None
    shutil.chown(work, user or os.getuid())
    control: list[str | Path] = [installation / "bin/pg_ctl", "--silent", "--pgdata", work / "db"]
    subprocess.run([*control, "init", "-o", "-N -A trust -U postgres --no-locale"], user=user, cwd=work, check=True)
    subprocess.run([*control, "start", "-l", work / "log", "-o", f"-F -h '' -k {work}"], user=user, cwd=work, check=True)
    tester: list[str | Path] = [installation / "lib/pgxs/src/test/isolation/isolationtester", f"host={work} user=postgres"]
    try:
        return [subprocess.check_output(tester, input=it.read_text(), stderr=subprocess.STDOUT, text=True) for it in specs]
    finally:
        subprocess.run([*control, "stop"], user=user, cwd=work, check=True)


def run_whitewater(program: Path, installation: Path, spec: Spec, work: Path) -> list[list[Answer] | None]:
    (work / "cases.toml").write_text(f"sql_cases = {json.dumps([spec.case(order) for order in spec.orders])}\n")
    options = "--system postgres --variant read-committed --features none --nemesis none --rate 20 --time-limit 1s"
    command = [str(program), "test", *options.split(), "--binary", f"postgres={installation}/bin/postgres"]
    subprocess.run([*command, "--config", "cases.toml"], cwd=work, capture_output=True, check=False)
    cases = work / "runs/latest/cases"
    return [of_whitewater(cases / f"answers-{number}.txt", spec, order) for number, order in enumerate(spec.orders, start=1)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", type=Path, required=True, help="a build of whitewater")
    parser.add_argument("--postgres", type=Path, required=True, help="the folder of conda-forge's package postgresql")
    parser.add_argument("--count", type=int, default=20, help="take so many specs, the first ones that fit (default: 20)")
    parser.add_argument("specs", type=Path, help="the folder src/test/isolation/specs of the same version")
    options = parser.parse_args()
    parsed = {file: Spec.parse(file.read_text()) for file in sorted(options.specs.glob("*.spec"))}
    files = [file for file, spec in parsed.items() if spec.fits()][: options.count]
    installation, has_difference = options.postgres.resolve(), False
    with tempfile.TemporaryDirectory() as server, tempfile.TemporaryDirectory() as work:
        for file, output in zip(files, run_isolationtester(installation, files, Path(server)), strict=True):
            expected = of_isolationtester(output)
            seen = run_whitewater(options.program.resolve(), installation, parsed[file], Path(work))
            different = [(one, other) for one, other in zip(expected, seen, strict=True) if one != other]
            waits = sum(answer.has_waited for answers in expected for answer in answers)
            print(f"{file.stem}: {len(expected)} permutations, {waits} waits, {len(different)} differ", flush=True)
            for one, other in different[:1]:
                has_difference = True
                print("  ", [pair for pair in zip(one, other, strict=True) if pair[0] != pair[1]] if other else "it has left no answers")
    sys.exit(has_difference)


if __name__ == "__main__":
    main()
