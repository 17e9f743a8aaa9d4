"""Flows of table nodes beside hand-written pandas, polars and DuckDB, on H2O's questions."""

from __future__ import annotations

import math
import tempfile
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, cast
from unittest.mock import patch

from goals import NO_GOAL, Measure, Row, middle_of

from tables.measuring import PRUNED, measure

SETS = {
    "group 1-5": [f"group {n}" for n in range(1, 6)],
    "group 6-10": [f"group {n}" for n in range(6, 11)],
    "join 1-5": [f"join {n}" for n in range(1, 6)],
}
GAINS = {"Parquet": 4.0, "CSV": 2.5}
"""The goals: so many times less CPU and memory than pandas."""


def set_rows(folder: Path, format: str, title: str, questions: Sequence[str]) -> Iterator[Row]:
    """Yield the total CPU time and the highest peak of some questions; all answers must agree."""
    paths = [str(folder / size / f"{{}}.{format.lower()}") for size in ("full", "tiny")]
    ways = ["flow", "pandas", *[PRUNED] * (title == "group 1-5"), "polars", "DuckDB"]
    cpu_s, peak_mb = dict.fromkeys(ways, 0.0), dict.fromkeys(ways, 0.0)
    answer_mb = 0.0
    for question in questions:
        costs = {way: measure(way, question, *paths) for way in ways}
        expected = costs["pandas"].answer
        answer_mb = max(answer_mb, min(cost.answer_mb for cost in costs.values()))
        for way, cost in costs.items():
            assert cost.answer.keys() == expected.keys(), (question, way)
            assert all(math.isclose(cost.answer[n], expected[n]) for n in expected), (question, way)
            cpu_s[way] += cost.cpu_s
            peak_mb[way] = max(peak_mb[way], round(cost.peak_mb))
        shown = (f"{way} {cost.cpu_s:.2f} s {cost.peak_mb:.0f} MB" for way, cost in costs.items())
        print(f"  {format}, {question}:", "; ".join(shown), flush=True)
    for what, unit, values in (("CPU", "s", cpu_s), ("memory", "MB", peak_mb)):
        name = f"{format}, {title}, {what}"
        yield from (middle_of(f"{name}: {way}", unit, NO_GOAL, [values[way]]) for way in ways)
        for peer, goal in (("pandas", 1 / GAINS[format]), ("polars", 1.3)):
            yield middle_of(
                f"{name}: flow to {peer}", "times", goal, [values["flow"] / values[peer]]
            )
        ratio = values["polars"] / values["pandas"]
        yield middle_of(f"{name}: polars itself to pandas", "times", 1 / GAINS[format], [ratio])
    floor = answer_mb / peak_mb["pandas"]
    yield middle_of(f"{name}: the result alone to pandas", "times", NO_GOAL, [floor])


def small_rows(folder: Path, laps: int) -> Iterator[Row]:
    """Compare a flow over 1,000 rows with the same flow in a run without a planner, in turns."""
    from vgd_kernel import Flow
    from vgd_kernel.equipment import runtime_services
    from vgd_kernel.features.tables.nodes._planning import Planner

    def start() -> Any:
        flow = Flow("small")
        (
            flow.add(
                "read table", id="read", path=str(folder / "tiny/groups.parquet"), atStart=False
            )
            >> flow.add("filter rows", rules=[{"column": "v1", "test": ">", "value": 1}])
            >> flow.add("group rows", by="id1", summaries=[{"column": "v3"}])
            >> flow.add("debug")
        )
        return flow.run()

    with patch.dict(cast(dict[type, Any], runtime_services()), {Planner: None}):
        plain = start()
    with plain, start() as planned:
        laps_ms: tuple[list[float], list[float]] = [], []
        for lap in range(2 * laps):
            run, before_s = (planned, plain)[lap % 2], time.process_time()
            run.send("read", 1)
            assert run.wait(60)
            laps_ms[lap % 2].append((time.process_time() - before_s) * 1e3)
        assert planned.values()[-1].equals(plain.values()[-1])
    yield middle_of("1,000 rows, CPU: flow", "ms", NO_GOAL, laps_ms[0])
    ratios = [ours / theirs for ours, theirs in zip(*laps_ms, strict=True)]
    yield middle_of("1,000 rows, CPU: with to without the planner", "times", 1.05, ratios)


def cap_rows(folder: Path, rows: int) -> Iterator[Row]:
    """Sum 200 files under a limit of 1 GB; here the start of both processes counts too."""
    from tables.questions import make_data

    make_data(part := folder / "part", rows // 200)
    for number in range(200):
        (part / f"groups-{number}.parquet").hardlink_to(part / "groups.parquet")
    cost = measure("flow", "group 1", str(part / "{}-*.parquet"), VGD_TABLE_MEMORY_MB="1000")
    one = measure("pandas", "group 1", str(part / "{}.parquet"))
    assert cost.answer["sum_v1"] == 200 * one.answer["sum_v1"]
    name = f"{rows:,} rows in 200 files"
    yield middle_of(f"{name}, CPU with startup", "s", NO_GOAL, [cost.cpu_s])
    yield middle_of(f"{name}, memory", "MB", 1000, [round(cost.peak_mb)])


def table_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Yield the rows for 10 million rows; quickly, one question of each set for 600,000."""
    from tables.questions import make_data

    rows = 600_000 if quick else 10_000_000
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        folder = Path(name)
        make_data(folder / "tiny", 1000)
        make_data(folder / "full", rows)
        yield from small_rows(folder, 20 * repetitions)
        yield from cap_rows(folder, 5 * rows)
        for format in GAINS:
            for title, questions in SETS.items():
                yield from set_rows(folder, format, title, questions[:1] if quick else questions)


PARTS: dict[str, Measure] = {"tables": table_rows}
"""Part to what measures it."""

ABOUT = "One run of each question on {machine[cpu]}, {machine[cores]} cores."
