"""A daily job over a growing folder of CSV files, beside pandas and polars."""

from __future__ import annotations

import argparse
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from cost import scripts
from figures import Measure, Row, beside
from wording import line

SIZES = ((120, 50_000), (12, 500_000))
"""Files and their rows. The first folder is loaded, and the second one is streamed."""

GOALS = {"pandas": 0.6, "polars": 2}
FIRST_DAY_GOAL = 1.25
SCRIPT_GOALS = (1.7, 1.3)

PANDAS = """
import glob
import sys
import pandas as pd

df = pd.concat(pd.read_csv(x, parse_dates=["ordered_at"]) for x in sorted(glob.glob(sys.argv[1])))
""" + scripts.PANDAS[scripts.PANDAS.index("df = df[") :]
POLARS = """
import sys
import polars as pl

rows = pl.scan_csv(sys.argv[1]).filter(pl.col("qty") > 2)
rev = pl.col("qty") * pl.col("price") * (1 - pl.col("discount").fill_null(0))
month = pl.col("ordered_at").str.to_datetime("%Y-%m-%d %H:%M:%S", cache=False).dt.truncate("1mo")
groups = rows.group_by(month.alias("month"), "region")
groups.agg(rev=rev.sum(), orders=pl.len()).sort("month", "region").sink_csv("polars.csv")
"""
UNCACHED = f"import os\nos.environ['VGD_TABLE_CACHE_MB'] = '0'\n{scripts.FLOW}"


def _write_day(folder: Path, day: int, rows: int) -> None:
    import numpy as np
    import polars as pl

    random = np.random.default_rng(day)
    seconds = 1_672_531_200 + 86_400 * day + random.integers(0, 86_400, rows)
    orders = {
        "order": day * rows + np.arange(rows),
        "ordered_at": pl.from_epoch(pl.Series(seconds)),
        "region": random.choice(["north", "south", "east", "west"], rows),
        "qty": random.integers(1, 10, rows),
        "price": random.integers(100, 10_000, rows) / 100,
        "discount": random.choice([0.05, 0.1, np.nan], rows),
    }
    file = folder / "orders" / f"{day:04}.csv"
    file.parent.mkdir(exist_ok=True)
    pl.DataFrame(orders).fill_nan(None).write_csv(file, datetime_format="%Y-%m-%d %H:%M:%S")


def day_rows(folder: Path, files: int, rows: int, laps: int) -> Iterator[Row]:
    """Measure the first day once, and then ``laps`` days on each of which a file is added."""
    import pandas as pd

    def cpu_s(code: str, pattern: str = "orders/*.csv") -> float:
        return scripts.cpu_of([sys.executable, "-c", code, pattern], folder)

    for day in range(files - 1):
        _write_day(folder, day, rows)
    cpu_s(UNCACHED, "orders/0000.csv")  # compiles the bytecode
    uncached_s, first_s = cpu_s(UNCACHED), cpu_s(scripts.FLOW)
    codes = {"flow": scripts.FLOW, "pandas": PANDAS, "polars": POLARS}
    costs_s = {name: list[float]() for name in codes}
    for day in range(files - 1, files - 1 + laps):
        _write_day(folder, day, rows)
        for name in reversed(codes):
            costs_s[name].append(cpu_s(codes[name]))
        ours, *theirs = (pd.read_csv(folder / f"{name}.csv").rev.sum() for name in codes)
        assert all(abs(ours / each - 1) < 1e-9 for each in theirs), (ours, theirs)

    size = f"{files:,} files of {rows:,} rows"
    yield Row(f"{size}: the first day", "s", first_s, 1, "without the cache", uncached_s)
    first_day = Row(f"{size}: the first day", "times without the cache", first_s / uncached_s)
    yield first_day.with_goal("at most", FIRST_DAY_GOAL)
    for peer, goal in GOALS.items():
        row = beside(f"{size}: after one is added", "s", costs_s["flow"], peer, costs_s[peer])
        yield from _with_ratio(row, goal)
    cache_mb = sum(each.stat().st_size for each in folder.glob("home/**/.table-cache/*/*")) / 1e6
    yield Row(f"{size}: the cache", "MB", cache_mb)


def _with_ratio(row: Row, goal: float) -> Iterator[Row]:
    yield row
    ratio = Row(row.name, f"times {row.peer}", row.value / row.peer_value, row.samples)
    yield ratio.with_goal("at most", goal)


def folder_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """A folder that gains a file each day.

    The script of the part `cost-script` reads a folder of CSV files with 6 million orders (250 MB).
    VGD loads the smaller files into memory, and streams the larger ones. The figure is the CPU time
    of the whole process and its children, including imports. The first day fills the cache. On
    each later one, a file is added, and the flow, pandas and polars must agree on the total. Only
    this amount of data was measured.

    Profile: With 120 files, a third of a later day is the fixed cost of a script, and a third is
    the steps, which run in pandas over all rows. The rest goes to verifying and loading the cached
    columns, comparing their types and concatenating them. With streamed files, the fixed cost is
    over half, because two processes import polars.
    """
    for files, rows in [(3, 50_000)] if quick else SIZES:
        with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
            yield from day_rows(Path(name), files, rows, repetitions)


def script_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """A whole script beside its goals.

    These are the scripts and the method of the part `cost-script`.

    Profile: Imports take three quarters of the small script, and about 580 modules of VGD and
    pydantic take more than pandas does. No module of VGD costs more than 1% of the script. The rest
    goes to reading the entry points of all packages, building the validators of the node types, and
    compiling patterns and the methods of dataclasses. The large script also imports polars twice.
    """
    rows = scripts.script_rows(repetitions, quick=quick)
    for row, goal in zip(rows, SCRIPT_GOALS, strict=False):
        yield from _with_ratio(row, goal)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--files", type=int, default=SIZES[0][0])
    parser.add_argument("--rows", type=int, default=SIZES[0][1], help="of each file")
    parser.add_argument("--repetitions", type=int, default=3)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        for row in day_rows(Path(name), options.files, options.rows, options.repetitions):
            print(line(row), flush=True)


PARTS: dict[str, Measure] = {"daily-folder": folder_rows, "daily-script": script_rows}

if __name__ == "__main__":
    main()
