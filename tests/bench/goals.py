"""Rows of figures that have goals, and their tables: on the screen and in the README."""

from __future__ import annotations

import json
import statistics
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, Protocol

from facts import commit, machine, origin, stamp

NO_GOAL = -1.0
"""The goal of a row that only informs, such as a peer's."""

COUNTS = {"", "answers", "checks", "histories", "messages", "requests", "tests", "traces", "writes"}
"""Units in which a goal below 1 means none."""

HEADINGS = {"the crossing": "between workers", "the companion": "the Node.js sidecar"}
"""Headings of tables whose titles are named after their files."""


class Measure(Protocol):
    """Measures a part."""

    def __call__(self, repetitions: int, /, *, quick: bool) -> Iterable[Row]:
        """Return its rows."""


@dataclass(frozen=True, slots=True)
class Row:
    """One measured number.

    Attributes:
        name: What was measured.
        unit: Of the value and the goal.
        value: The measured number; for frames and interactions the 95th percentile.
        goal: What it has to stay below.
        median: Of all single measurements.
        samples: How many single measurements there were.
    """

    name: str
    unit: str
    value: float
    goal: float
    median: float
    samples: int


def worst_of(name: str, unit: str, goal: float, values: Sequence[float]) -> Row:
    """Return the row of the 95th percentile."""
    ordered = sorted(values)
    high = ordered[min(len(ordered) - 1, round(len(ordered) * 0.95))]
    return Row(name, unit, round(high, 1), goal, round(ordered[len(ordered) // 2], 1), len(ordered))


def middle_of(name: str, unit: str, goal: float, values: Sequence[float]) -> Row:
    """Return the row of the median."""
    median = round(statistics.median(values), 2)
    return Row(name, unit, median, goal, median, len(values))


def single(name: str, unit: str, goal: float, value: float) -> Row:
    """Return the row of one number."""
    return Row(name, unit, round(value, 1), goal, round(value, 1), 1)


def show(title: str, rows: Iterable[Row]) -> list[Row]:
    """Print rows as they are measured, and return them."""
    print(f"\n{title:56}{'median':>10}{'value':>10}{'goal':>10}")
    measured = []
    for row in rows:
        measured.append(row)
        goal = "" if row.goal == NO_GOAL else f"{row.goal:,.4g}"
        numbers = f"{row.median:10,.2f}{row.value:10,.2f}{goal:>10}"
        print(f"{row.name:56}{numbers}  {row.unit}", flush=True)
    return measured


def _read(path: Path) -> dict[str, Any]:
    return json.loads(path.read_text("utf-8")) if path.is_file() else {}


def write(path: Path, about: Mapping[str, Any], rows: Iterable[Row]) -> None:
    """Write the file; rows that were not measured again stay, with their commits."""
    before = _read(path).get("rows", [])
    now = stamp()
    known = {each["name"]: each for each in before}
    known |= {each.name: asdict(each) | now for each in rows}
    path.parent.mkdir(parents=True, exist_ok=True)
    report = {**about, "rows": list(known.values())}
    path.write_text(json.dumps(report, indent=2) + "\n", encoding="utf-8")


def measure_parts(
    named: Mapping[str, Measure],
    parts: Collection[str],
    *,
    title: str,
    about: str,
    repetitions: int,
    quick: bool,
    output: Path,
    readme: Path | None,
) -> list[Row]:
    """Measure some parts, print a table, write the file and the README's; return the misses.

    Args:
        named: All parts of this kind, by name.
        parts: What to measure.
        title: What they are about, as ``the cluster``; its last word marks the README's table.
        about: See `table`.
        repetitions: How often.
        quick: Less of everything.
        output: File of the rows.
        readme: Gets the table; None leaves it alone.
    """
    rows: list[Row] = []
    measured = set(_read(output).get("parts", ()))
    for part, measure in named.items():
        if part in parts and (new_rows := show(part, measure(repetitions, quick=quick))):
            rows += new_rows
            measured.add(part)
    write(output, {"parts": sorted(measured), "machine": machine(), "commit": commit()}, rows)
    print(f"\nwritten to {output}")
    if readme is not None:
        put_table(readme, title.split()[-1], table(output, title, about, named))
    return [row for row in rows if row.goal != NO_GOAL and row.value >= row.goal]


def table(path: Path, title: str, about: str, parts: Iterable[str] = ()) -> str:
    """Return the table for the README.

    Args:
        path: File of the rows.
        title: What they are about.
        about: Line before the table; names of the file's facts stand in braces.
        parts: All parts of this kind; those that have no rows in the file are shown as unmeasured.
    """
    report = json.loads(path.read_text("utf-8"))
    origins = [origin([row], report["machine"]["cpu"]) for row in report["rows"]]
    is_mixed = len(set(origins)) > 1
    lines = [
        about.format(**report)
        + (f" Measured at commit {origins[0]}." if origins and not is_mixed else ""),
        "",
        f"| {HEADINGS.get(title, title)} | goal | measured |" + " commit |" * is_mixed,
        "| --- | --- | --- |" + " --- |" * is_mixed,
    ]
    for row, commits in zip(report["rows"], origins, strict=True):
        verdict = "reached" if row["value"] < row["goal"] else "missed"
        goal = f"< {row['goal']:g} {row['unit']}"
        if row["goal"] == 1 and row["unit"] in COUNTS:
            goal = f"0 {row['unit']}".strip()
        cells = f"{goal} | {row['value']:g}, {verdict}"
        if row["goal"] == NO_GOAL:
            cells = f"| {row['value']:g} {row['unit']}"
        lines.append(f"| {row['name']} | {cells} |" + f" {commits} |" * is_mixed)
    unmeasured = (part for part in parts if part not in report.get("parts", ()))
    lines += [f"| `{part}` | | not measured |" + " |" * is_mixed for part in unmeasured]
    return "\n".join(lines)


def put_table(readme: Path, part: str, text: str) -> None:
    """Put the table of a part of the benchmark between its marks in a README.

    Raises:
        ValueError: The marks are not there.
    """
    begin = f"<!-- bench {part}: make bench writes this -->\n"
    end = f"<!-- /bench {part} -->"
    before, mark, rest = readme.read_text("utf-8").partition(begin)
    _, closing, after = rest.partition(end)
    if not mark or not closing:
        raise ValueError(f"saw no {begin.strip()} and {end} in {readme}; put both lines there.")
    readme.write_text(f"{before}{begin}\n{text}\n\n{end}{after}", encoding="utf-8")
