"""Tests the parts of measure.py that install and search nothing, and that the files of the benchmark load."""

import json
import os
import re
import tempfile
import tomllib
import unittest
from pathlib import Path
from typing import Any

import bugs
import others
from bugs import AFFECTED, FIXED, Bug, Symptom
from measure import chosen
from packages import NotInstalled, Package
from searches import Progress, Tally, prepare, why_not_searched
from summary import (
    FOUND,
    MISSED,
    NOT_INSTALLED,
    NOT_SEARCHED,
    Result,
    Results,
    table,
    totals,
)

BUG = """
title = "A write is lost"
report = "https://example.com/1"
credit = "someone"
known_during_development = true
shared = ["store"]
search = "--system system.toml"
install.client = "pypi client==1"
affected = { version = "1", install = "pypi store==1" }
fixed = { version = "2", install = "pypi store==2", search = "--variant fixed" }
symptom.failure = "lost"
"""


def facts(**known: str) -> bugs.Facts:
    return dict.fromkeys(bugs.FACTS, "") | known


class InFolder(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name: str, content: Any) -> None:
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_text(content if isinstance(content, str) else json.dumps(content))


class Benchmark(unittest.TestCase):
    def test_each_bug_loads_and_has_the_files_that_it_names(self) -> None:
        loaded = bugs.load_all()
        self.assertTrue(loaded)
        for bug in loaded:
            for side, version in bug.versions.items():
                with self.subTest(bug=bug.name, side=side):
                    self.assertTrue(all(folder.is_dir() for folder in bug.shared))
                    bug.digest(side)
                    files, words = bug.files(side), version.arguments
                    system = words[words.index("--system") + 1]
                    is_written = any("$WHITEWATER" in line for line in version.preparation)
                    self.assertTrue("." not in system or Path(system) in files or is_written, system)
                    if system.endswith(".toml") and not is_written:
                        variants = tomllib.loads(files[Path(system)].read_text()).get("variants", {})
                        self.assertTrue("--variant" not in words or words[words.index("--variant") + 1] in variants)
                    for word in (word for word in words if "=lib/" in word):
                        self.assertIn(word.split("/")[1], version.packages)
                    for name, source in files.items():
                        self.assertEqual(os.access(source, os.X_OK), source.read_text().startswith("#!"), name)

    def test_the_other_figures_load(self) -> None:
        self.assertTrue(all("run" in entry for entry in others.load_all().values()))

    def test_a_pattern_without_a_match_is_refused(self) -> None:
        self.assertEqual(chosen(["a-1", "a-2", "b"], ["a-*", "a-1"]), ["a-1", "a-2"])
        self.assertRaises(SystemExit, chosen, ["a-1"], ["a-*", "c"])


class Files(InFolder):
    def test_each_version_has_the_common_arguments_and_packages_and_its_own(self) -> None:
        fixed = Bug.parse(self.folder, BUG).versions[FIXED]
        self.assertEqual(fixed.arguments, ("--system", "system.toml", "--variant", "fixed"))
        self.assertEqual({name: it.words for name, it in fixed.packages.items()}, {"client": ("client==1",), FIXED: ("store==2",)})

    def test_the_common_preparation_comes_first_and_a_failed_one_is_no_installation(self) -> None:
        text = "prepare = 'echo $SIDE >made'" + re.sub(r'^(shared|install).*|, install = "[^"]*"', "", BUG, flags=re.MULTILINE)
        bug = Bug.parse(self.folder / "bug", text.replace('version = "2"', 'version = "2", prepare = "cat made >&2; false"'))
        prepare(bug, AFFECTED, self.folder, self.folder / "one", Path("whitewater"))
        self.assertEqual((self.folder / "one/made").read_text(), "affected\n")
        with self.assertRaisesRegex(NotInstalled, "has failed: fixed"):
            prepare(bug, FIXED, self.folder, self.folder / "other", Path("whitewater"))

    def test_mistakes_are_refused(self) -> None:
        for text in (BUG + "symptom.fault = 'kill'", BUG + "symptom.unless.logs = 'x'", BUG.replace("credit", "#"), BUG.replace("pypi", "pip")):
            self.assertRaises(ValueError, Bug.parse, self.folder, text)

    def test_own_files_replace_shared_ones_and_only_the_control_gets_the_folder_fixed(self) -> None:
        for name in ("shared/store/a", "shared/store/b", "bug/b", "bug/fixed/a", "bug/bug.toml"):
            self.write(name, name)
        bug = Bug.parse(self.folder / "bug", BUG)
        self.assertEqual([it.read_text() for it in bug.files(AFFECTED).values()], ["shared/store/a", "bug/b"])
        self.assertEqual([it.read_text() for it in bug.files(FIXED).values()], ["bug/fixed/a", "bug/b"])

    def test_a_result_is_kept_for_another_title_but_not_for_another_test_or_symptom(self) -> None:
        def digest(text: str) -> str:
            return Bug.parse(self.folder / "bug", text).digest(AFFECTED)

        first = digest(BUG)
        self.assertEqual(digest(BUG.replace("A write", "Data")), first)
        self.assertNotEqual(digest(BUG + "symptom.unless.log = 'x'"), first)
        self.assertNotEqual(digest(BUG.replace("store==1", "store==0")), first)
        self.write("shared/store/system.toml", "")
        self.assertNotEqual(digest(BUG), first)

    def test_a_package_is_built_again_after_its_source_has_changed(self) -> None:
        package = Package.parse("run ./build a.c", self.folder)
        first = package.key()
        self.write("a.c", "int a;")
        self.assertNotEqual(package.key(), first)


class Symptoms(InFolder):
    def test_all_patterns_must_match_and_no_sign_of_another_bug(self) -> None:
        symptom = Symptom.parse({"failure": "lost", "faults": ["^power ", "^disk full"], "unless": {"log": "panic"}})
        faults = "disk full: n1\npower whole: n1"
        self.assertTrue(symptom.matches(facts(failure="lost", faults=faults)))
        self.assertFalse(symptom.matches(facts(failure="stale", faults=faults, log="lost")))
        self.assertFalse(symptom.matches(facts(failure="lost", faults="power whole: n1")))
        self.assertFalse(symptom.matches(facts(failure="lost", faults=faults, log="panic")))

    def test_a_failure_has_neither_the_words_of_another_nor_faults_that_never_began(self) -> None:
        cases = [
            {"identity": {"message": f"{word} #"}, "symptom": {"checker": "commands", "property": "Success"}, "summary": "failed"}
            for word in ("lost", "stale")
        ]
        accusations = [{"identity": {"message": f"{word} #"}, "said": f"{word} 7"} for word in ("lost", "stale")]
        faults = [{"nemesis": name, "kind": name, "summary": "n1", "started": at} for name, at in (("kill", 0), ("pause", None))]
        self.write("search.json", {"findings": [{"number": 3, "cases": cases}]})
        for run in ("findings/3/run", "findings/3/symptoms/2/run"):
            self.write(f"{run}/evidence.json", {"accusations": accusations})
            self.write(f"{run}/results.json", {"faults": faults})
            self.write(f"{run}/test.json", {})
            self.write(f"{run}/nodes/n1/stderr", "a line")
        self.assertEqual(
            bugs.findings_of(self.folder, with_log=True)["findings/3/symptoms/2/run"],
            facts(failure="commands: Success: failed\nstale #\nstale 7", faults="kill kill: n1", log="a line"),
        )

    def test_a_search_that_failed_or_whose_trials_all_failed_is_no_miss(self) -> None:
        broken, searched = [{"exit_code": 1}], [{"exit_code": 0}, {"exit_code": 1}]
        for exit_code, trials in ((254, []), (None, []), (1, broken), (255, searched), (-9, searched), (130, searched)):
            self.assertIsNotNone(why_not_searched(exit_code, trials))
        for exit_code in (None, 0, 1, 4):
            self.assertIsNone(why_not_searched(exit_code, searched))


class SharedSearch(InFolder):
    def bug(self, name: str, text: str = BUG) -> Bug:
        return Bug.parse(self.folder / name, text)

    def progress(self, cpu_s: float, *failures: str) -> Progress:
        return Progress(self.folder, cpu_s, cpu_s, 1, {f"run-{it}": facts(failure=it) for it in failures})

    def test_only_bugs_with_the_same_files_arguments_and_packages_share_a_search(self) -> None:
        self.write("other-file/system.toml", "")
        loaded = [
            self.bug("first"),
            self.bug("other-file"),
            self.bug("other-symptom", BUG.replace('"lost"', '"stale"')),
            self.bug("other-version", BUG.replace("store==1", "store==0")),
            self.bug("other-control", BUG.replace("--variant fixed", "--variant safe")),
            self.bug("no-control", BUG.replace("fixed = ", "# ")),
        ]

        def names(side: str) -> list[list[str]]:
            return [[bug.name for bug in group] for group in bugs.by_test(loaded, side)]

        self.assertEqual(names(AFFECTED), [["first", "other-symptom", "other-control", "no-control"], ["other-file"], ["other-version"]])
        self.assertEqual(names(FIXED), [["first", "other-symptom", "other-version"], ["other-file"], ["other-control"]])

    def test_each_bug_keeps_the_time_at_which_its_symptom_first_showed(self) -> None:
        tally = Tally([self.bug(word, BUG.replace('"lost"', f'"{word}"')) for word in ("lost", "stale", "torn")])
        tally.look_at(self.progress(10, "stale"))
        tally.look_at(self.progress(20, "stale", "lost"))
        self.assertEqual([bug.name for bug in tally.waiting], ["torn"])
        tally.miss_the_rest(self.progress(300, "stale", "lost"))
        times = {name: (it.outcome, it.cpu_s) for name, it in tally.results.items()}
        self.assertEqual(times, {"stale": (FOUND, 10), "lost": (FOUND, 20), "torn": (MISSED, 300)})
        self.assertEqual(tally.results["torn"].others, ("stale", "lost"))

    def test_a_search_that_fails_keeps_what_it_found_and_misses_nothing(self) -> None:
        tally = Tally([self.bug(word, BUG.replace('"lost"', f'"{word}"')) for word in ("lost", "stale")])
        tally.look_at(self.progress(10, "stale"))
        tally.give_up(Result(NOT_SEARCHED))
        self.assertEqual({name: it.outcome for name, it in tally.results.items()}, {"stale": FOUND, "lost": NOT_SEARCHED})


class Summary(unittest.TestCase):
    def setUp(self) -> None:
        self.results: Results = {
            ("a", 1, "old"): Result(MISSED, 120),
            ("a", 1, "new"): Result(FOUND, 30),
            ("b", 1, "old"): Result(FOUND, 10),
            ("b", 1, "new"): Result(FOUND, 25),
            ("c", 1, "old"): Result(NOT_INSTALLED, note="no such version"),
            ("c", 1, "new"): Result(MISSED, 300),
        }

    def test_a_miss_counts_as_the_budget_and_a_search_that_one_program_lacks_counts_for_none(self) -> None:
        self.assertEqual(
            totals(self.results, ["old", "new"], 300, is_control=False),
            [
                "old: 1 of 2 searches missed; geometric mean 54.8 CPU s",
                "new: 0 of 2 searches missed; geometric mean 27.4 CPU s",
                "new / old: 0.50 (geometric mean of the ratios of the times; a miss counts as 300 s)",
                "1 of 3 searches are left out of these figures:",
                "  c: not installed: no such version",
            ],
        )

    def test_the_table_tells_a_miss_from_a_failed_installation_and_a_clean_control(self) -> None:
        self.assertEqual(table(self.results, is_control=False)[-1], "| c   | NOT INSTALLED | missed in 300 |")
        self.assertEqual(table(self.results, is_control=True)[2], "| a   | clean in 120     | SHOWN after 30.0 |")


if __name__ == "__main__":
    unittest.main()
