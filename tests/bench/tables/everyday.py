"""Everyday jobs beside pandas: folders, wide files, window formulas, long flows and deliveries."""

from __future__ import annotations

import argparse
import statistics
import tempfile
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from figures import Measure, Row
from wording import line

from tables.notebook import lowest_costs_s

SIZES = {1: "usual size", 10: "ten times the size"}
RATIO = "times pandas"
MEAN_GOAL, SLOWEST_GOAL = 1.7, 3
JOB_GOALS = {"small files": 2, "streamed files": 2.5}


def job_costs_s(name: str, folder: Path, scale: float, laps: int) -> dict[str, float]:
    """Return the lowest CPU time of a job as a flow and in pandas, whose results must be equal."""
    from tables.everyday_jobs import JOBS

    job = JOBS[name](folder, scale)

    def prepare(work: Callable[[], Any]) -> Callable[[], Any]:
        job.reset()
        return work

    ways = {"flow": partial(prepare, job.flow), "pandas": partial(prepare, job.pandas)}
    return lowest_costs_s(ways, laps, is_ordered=job.is_ordered, table_of=job.table_of)


def job_rows(folder: Path, scale: float, names: Sequence[str], laps: int) -> Iterator[Row]:
    """Measure some jobs at a multiple of their usual size, and compare them with their goals."""
    size = SIZES.get(scale, f"{scale:g} times the size")

    def compared(name: str, flow: float, pandas: float) -> Row:
        return Row(f"{size}: {name}", "ms", flow * 1e3, laps, "pandas", pandas * 1e3)

    def goal(name: str, ratio: float, limit: float) -> Row:
        return Row(f"{size}: {name}", RATIO, ratio, laps).with_goal("at most", limit)

    costs_s = {}
    for name in names:
        costs_s[name] = job_costs_s(name, folder, scale, laps)
        yield compared(name, **costs_s[name])
    ratios = {name: each["flow"] / each["pandas"] for name, each in costs_s.items()}
    if len(names) > 1:
        means_s = {
            way: statistics.geometric_mean(each[way] for each in costs_s.values())
            for way in ("flow", "pandas")
        }
        yield compared(f"geometric mean of {len(names)} jobs", **means_s)
        yield goal("geometric mean", means_s["flow"] / means_s["pandas"], MEAN_GOAL)
        slowest = max(ratios, key=ratios.__getitem__)
        yield goal(f"the slowest job ({slowest})", ratios[slowest], SLOWEST_GOAL)
    yield from (goal(name, ratios[name], JOB_GOALS[name]) for name in names if name in JOB_GOALS)


def everyday_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Everyday jobs.

    Each job runs as a new flow, with nothing cached, and in hand-written pandas. The results must
    be equal. The figure is the lowest CPU time of the samples, including child processes and
    building the flow, but not the imports. The tables hold the orders of the part `notebook`.

    | Job | At its usual size | What grows tenfold |
    | --- | --- | --- |
    | small files | Reads 300 CSV files of 100 rows | Files |
    | streamed files | Filters and groups 120 CSV files of 5,000 rows, which exceed the threshold for streaming | Rows |
    | 500 columns | Filters a CSV file with 5,000 rows of numbers and labels | Rows |
    | over, rolling, cumulative, dates | Adds three such columns to 200,000 rows from Parquet | Rows |
    | replace_strict | Recodes one column of these rows | Rows |
    | 40 steps | Takes these rows through seven joins, with formulas and filters | Rows |
    | many nodes | Has 300 nodes, which filter and group these rows in 149 branches | Nodes |
    | read Excel, write Excel | Summarizes or writes 10,000 rows, which pandas does with calamine and XlsxWriter | Rows |
    | upsert | Writes 50,000 rows to SQLite, half of them new, for which pandas uses `executemany` | Rows |
    | compare | Finds the changes in 200,000 shuffled rows by their key, for which pandas uses an outer merge | Rows |
    | trace | Joins and groups 200,000 rows, and then finds those behind one total | Rows |
    | report | Writes a page with a line of 500,000 points | Points |

    In *report*, the peer is Plotly Express, which writes every point. VGD downsamples the line, so
    only the lowest and the highest point must be equal.

    Profile: In *many nodes*, the steps' pandas code takes about 40% of the time, their checks of
    types and values 20%, and adding the nodes 10%. The rest is spread over checking and starting
    the flow, and over caching and retaining each result. The same costs show in the other jobs at
    their usual size. In *500 columns*, most goes to converting and typing each column on its own,
    and a tenth to the retained copies. In *over*, each formula numbers its groups again. A trace
    computes the keys of each join and grouping again, and an upsert converts and checks each row
    in Python before SQLite gets it.
    """  # noqa: E501 - a row of a table cannot be wrapped
    from tables.everyday_jobs import JOBS

    for scale in (0.1,) if quick else SIZES:
        laps = max(2, repetitions)  # the first one includes imports
        if scale > 1:  # those are done by now, and long laps vary less
            laps //= 2
        with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
            yield from job_rows(Path(name), scale, list(JOBS), laps)


def main() -> None:
    from tables.everyday_jobs import JOBS

    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("jobs", nargs="*", default=list(JOBS), help=f"some of: {', '.join(JOBS)}")
    parser.add_argument("--scale", type=float, default=1, help="the multiple of the usual size")
    parser.add_argument("--repetitions", type=int, default=3)
    parser.add_argument("--files", type=Path, help="a folder that keeps the files between runs")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        folder = Path(options.files or name, f"{options.scale:g}").absolute()
        folder.mkdir(parents=True, exist_ok=True)
        for row in job_rows(folder, options.scale, options.jobs, options.repetitions):
            print(line(row), flush=True)


PARTS: dict[str, Measure] = {"everyday": everyday_rows}

if __name__ == "__main__":
    main()
