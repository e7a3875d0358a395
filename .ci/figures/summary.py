"""The results of the benchmark's searches, and their table."""

from dataclasses import dataclass
from statistics import geometric_mean

FOUND, MISSED, NOT_INSTALLED, NOT_SEARCHED = "found", "missed", "not installed", "not searched"


@dataclass(frozen=True)
class Result:
    outcome: str
    cpu_s: float = 0
    wall_s: float = 0
    trials: int = 0
    # The run that has the symptom, or why nothing was measured.
    note: str = ""
    # The first lines of the failures that do not count.
    others: tuple[str, ...] = ()

    @property
    def is_measured(self) -> bool:
        return self.outcome in (FOUND, MISSED)

    def counted_s(self, budget_s: float) -> float:
        return self.cpu_s if self.outcome == FOUND else budget_s

    def cell(self, is_control: bool) -> str:
        if self.outcome == FOUND:
            return f"SHOWN after {self.cpu_s:.1f}" if is_control else f"{self.cpu_s:.1f}"
        if self.outcome == MISSED:
            return f"{'clean' if is_control else 'missed'} in {self.cpu_s:.0f}"
        return self.outcome.upper()


# By the bug, the seed and the name of the program.
Results = dict[tuple[str, int, str], Result]


def table(results: Results, is_control: bool) -> list[str]:
    bugs, seeds, programs = (list(dict.fromkeys(column)) for column in zip(*results, strict=True))
    columns = [(seed, program) for program in programs for seed in seeds]
    rows = [["bug", *(f"{program}, seed {seed}" for seed, program in columns)]]
    rows += [[str(bug), *(results[bug, seed, program].cell(is_control) for seed, program in columns)] for bug in bugs]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    rows.insert(1, ["-" * width for width in widths])
    return ["| " + " | ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)) + " |" for row in rows]


def totals(results: Results, programs: list[str], budget_s: float, is_control: bool) -> list[str]:
    """Counts only the searches that each program has made, so that the figures can be compared."""
    searches = list(dict.fromkeys((bug, seed) for bug, seed, _ in results))
    whole = [(bug, seed) for bug, seed in searches if all(results[bug, seed, it].is_measured for it in programs)]
    lines, means = [], []
    for program in programs if whole else []:
        own = [results[bug, seed, program] for bug, seed in whole]
        found = sum(result.outcome == FOUND for result in own)
        means.append(geometric_mean(result.counted_s(budget_s) for result in own))
        if is_control:
            lines.append(f"{program}: {found} of {len(own)} controls showed their bug")
        else:
            lines.append(f"{program}: {len(own) - found} of {len(own)} searches missed; geometric mean {means[-1]:.1f} CPU s")
    if len(means) == 2 and not is_control:
        ratio = f"{programs[1]} / {programs[0]}: {means[1] / means[0]:.2f}"
        lines.append(f"{ratio} (geometric mean of the ratios of the times; a miss counts as {budget_s:g} s)")
    if len(whole) < len(searches):
        lines.append(f"{len(searches) - len(whole)} of {len(searches)} searches are left out of these figures:")
        failed = [(bug, result) for (bug, _, _), result in results.items() if not result.is_measured]
        lines += dict.fromkeys(f"  {bug}: {result.outcome}: {result.note}" for bug, result in failed)
    return lines
