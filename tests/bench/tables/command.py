"""Flows of table nodes beside DuckDB, polars and pandas: TPC-H, decimals, floats and CSV files."""

from __future__ import annotations

import math
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from multiprocessing import get_context
from pathlib import Path
from typing import Any, cast
from unittest.mock import patch

from cost.scripts import SCRIPTS
from figures import Measure, Row, beside

from tables import tpch
from tables.measuring import cpu_s

FORMULA = "l_extendedprice * (1 - l_discount) * (1 + l_tax)"


def best_cpu_s(laps: int, *ways: Callable[[], Any]) -> list[float]:
    """Return the best CPU time of each way to the same number, after a lap that warms up."""
    costs: list[list[float]] = [[] for _ in ways]
    answers = []
    for _ in range(laps + 1):
        for way, times_s in zip(ways, costs, strict=True):
            before_s = cpu_s()
            answers.append(float(way()))
            times_s.append(cpu_s() - before_s)
    assert all(math.isclose(each, answers[0]) for each in answers), answers
    return [min(times_s[1:]) for times_s in costs]


def compared(
    name: str, laps: int, ours: Callable[[], Any], peer: str, theirs: Callable[[], Any]
) -> Row:
    our_s, their_s = best_cpu_s(laps, ours, theirs)
    return Row(name, "s", our_s, laps, peer, their_s)


def total(path: Path, formula: str = FORMULA, *, is_streamed: bool = True) -> Any:
    """Return the sum of a formula from a flow; a junction makes it load the table."""
    from vgd_kernel import Flow, col

    flow = Flow("total")
    table = flow.read_table(str(path))
    if not is_streamed:
        table >> (table := flow.add("junction"))
    last = table.add_column("x", formula).group_rows(x=col("x").sum())
    return tpch.result_of(flow, last)["x"].item()


def arithmetic_rows(folder: Path, laps: int) -> Iterator[Row]:
    """Calculate with the same prices as decimals and as floats."""
    import polars as pl

    from vgd_kernel.features.tables.nodes.add_column import AddColumn
    from vgd_kernel.features.tables.nodes.group_rows import GroupRows

    prices = pl.read_parquet(folder / "lineitem.parquet", columns=[5, 6, 7])
    tables = {"DECIMAL": prices, "DOUBLE": prices.cast(pl.Float64)}
    for name, table in tables.items():
        table.write_parquet(folder / name / "prices.parquet", compression="snappy", mkdir=True)
    flows = {name: partial(total, folder / name / "prices.parquet") for name in tables}

    def in_memory(table: Any) -> Any:
        column = AddColumn(column="x", mode="expression", expression=FORMULA).apply(table)[0]
        return GroupRows(summaries=[{"column": "x", "name": "x"}]).apply(column)[0]["x"].item()

    def plain() -> Any:
        price, discount, tax = map(pl.col, prices.columns)
        query = pl.scan_parquet(folder / "DOUBLE/prices.parquet")
        return query.select((price * (1 - discount) * (1 + tax)).sum()).collect().item()

    steps = {name: partial(in_memory, table.to_arrow()) for name, table in tables.items()}
    yield compared("DOUBLE, from a file", laps, flows["DOUBLE"], "polars", plain)
    for place, ways in (("from a file", flows), ("in memory", steps)):
        for name, cost_s in zip(ways, best_cpu_s(laps, *ways.values()), strict=True):
            yield Row(f"{name}, {place}", "s", cost_s, laps)


def write_csv_files(folder: Path, scale: float) -> dict[str, Path]:
    """Write the order items as several programs do, with times and long floats where they can."""
    import duckdb
    import polars as pl

    tpch.generate(folder, scale, "csv", "--tables", "lineitem")
    paths = {
        name: folder / f"{name}.csv" for name in ("polars", "DuckDB", "polars in Spark's notation")
    }
    key = pl.col("l_orderkey")
    moment = pl.col("l_shipdate").str.to_datetime("%F") + pl.duration(milliseconds=key * 125)
    items = pl.read_csv(folder / "lineitem.csv").with_columns(
        packed=moment,
        sent=moment.dt.replace_time_zone("UTC"),
        weight=pl.when(key % 1000 > 1).then(key / 7e5).when(key % 1000 > 0).then(float("nan")),
    )
    items.write_csv(paths["polars"])
    with duckdb.connect() as database:
        database.execute("SET TimeZone = 'UTC'; SET enable_progress_bar = false")
        database.from_arrow(items.to_arrow()).write_csv(str(paths["DuckDB"]))
    items.with_columns(
        pl.col("packed").dt.strftime("%FT%T%.3f"),
        pl.col("sent").dt.strftime("%FT%T%.3fZ"),
        pl.col("weight").cast(pl.String).str.replace("e", "E"),
    ).write_csv(paths["polars in Spark's notation"])
    return {"tpchgen-cli": folder / "lineitem.csv", **paths}


def csv_rows(folder: Path, scale: float, laps: int) -> Iterator[Row]:
    """Sum a column of files that are new to the flow, streamed and loaded."""
    import pandas as pd

    from vgd_kernel.features.tables.plan import executor_choice, sources

    def by_flow(path: Path, *, is_streamed: bool) -> Any:
        sources._recent.clear()  # so that every lap checks all rows
        with patch.object(executor_choice, "is_loaded_sooner", return_value=False):
            answer = total(path, "l_quantity", is_streamed=is_streamed)
        assert bool(sources._recent) == is_streamed, f"{path.name} was not streamed"
        return answer

    def by_pandas(path: Path) -> Any:
        names = pd.read_csv(path, nrows=0).filter(regex="date|packed|sent").columns
        table = pd.read_csv(path, parse_dates=list(names), date_format="ISO8601")
        return table["l_quantity"].sum()

    for name, path in write_csv_files(folder, scale).items():
        for how in ("streamed", "loaded"):
            flow, peer = (
                partial(by_flow, path, is_streamed=how == "streamed"),
                partial(by_pandas, path),
            )
            yield compared(f"written by {name}, {how}", laps, flow, "pandas", peer)


def script_rows(folder: Path, laps: int) -> Iterator[Row]:
    """Run whole scripts, with their imports, that summarize 2 million orders in a CSV file."""
    import numpy as np
    import polars as pl

    rng, rows = np.random.default_rng(1), 2_000_000
    pl.DataFrame(
        {
            "ordered_at": np.datetime64("2023-01-01", "us") + rng.integers(0, 6 * 10**13, rows),
            "region": rng.choice(["North", "South", "East", "West"], rows),
            "qty": rng.integers(1, 10, rows),
            "price": rng.integers(100, 50_000, rows) / 100,
            "discount": rng.choice([np.nan, 0.05, 0.1, 0.2], rows),
        },
        nan_to_null=True,
    ).write_csv(folder / "orders.csv")

    def revenue(name: str) -> Any:
        (result := folder / f"{name}.csv").unlink(missing_ok=True)
        subprocess.run([sys.executable, "-c", SCRIPTS[name], "orders.csv"], cwd=folder, check=True)
        return pl.read_csv(result)["rev"].sum()

    scripts = {name: partial(revenue, name) for name in SCRIPTS}
    yield compared("CPU time", laps, scripts["flow"], "pandas", scripts["pandas"])


def small_rows(folder: Path, laps: int) -> Iterator[Row]:
    """Compare a flow over 1,000 rows with the same flow in a run without a planner, in turns."""
    import polars as pl

    from vgd_kernel import Flow
    from vgd_kernel.equipment import runtime_services
    from vgd_kernel.features.tables.steps.planning import Planner

    pl.DataFrame({"id1": [*"abcd"] * 250, "v1": range(1000), "v3": 0.5}).write_parquet(
        folder / "small.parquet"
    )

    def start() -> Any:
        flow = Flow("small")
        (
            flow.add("read table", id="read", path=str(folder / "small.parquet"), atStart=False)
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
    yield beside("CPU time", "ms", laps_ms[0], "Without the planner", laps_ms[1])


def tpch_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """TPC-H.

    The 22 queries run at scale 1 on the Parquet files of `tpchgen-cli`, with their DECIMAL columns,
    as table nodes, in DuckDB and in hand-written polars. Every answer must match DuckDB's. Each
    query counts with the lowest CPU time of its samples, including child processes. VGD's time
    includes building and starting the flow, but a first run that does not count absorbs the
    imports.

    Profile: The process that runs the queries takes about 60% of VGD's time, and planning on sample
    rows 20%. The rest goes to small tables that are processed in pandas, and to building and
    running the flow. Each step also checks its input and keeps the order of the rows.
    """
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        tpch.generate(folder := Path(name), 0.1 if quick else 1)
        yield from tpch.speed_rows(folder, repetitions)


def reading_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Reading CSV files.

    A flow and pandas each read 600,000 order items of TPC-H and sum one column, and the sums must
    agree. The flow detects the layout and the types itself, and either streams the file or loads it
    whole. By itself, it would load a file of this size. pandas always loads it, and is told which
    columns hold dates. The figure is the lowest CPU time of the samples, after a run that absorbs
    the imports.

    Profile: A streamed file is checked before the query starts. Matching every row against the
    layout takes about 40% of the time, guessing the layout 15%, and checking text cells 10%. When a
    file is loaded, Arrow's parser takes half of the reader's time, converting numbers and checking
    for leading zeros a quarter, and trimming text a tenth.
    """
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        yield from csv_rows(Path(name), 0.1, repetitions)


def formula_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """A formula on decimals and floats.

    The formula `price * (1 - discount) * (1 + tax)` is summed over 6 million rows, by a flow that
    reads a Parquet file, by the nodes alone on a table in memory, and by polars. The sums must
    agree. The figure is the lowest CPU time of the samples, after a run that does not count. The
    flow on floats is measured twice: in turns with polars, and in turns with the flow on decimals.

    Profile: On floats, removing binary rounding noise from the arithmetic takes about 30% of the
    flow's time, reading 20% and planning 20%.
    """
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        tpch.generate(folder := Path(name), 0.1 if quick else 1, "parquet", "--tables", "lineitem")
        yield from arithmetic_rows(folder, repetitions)


def csv_script_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """A whole script on a large CSV file.

    A script reads 2 million orders, filters them, adds two columns, groups them and writes the
    result, either as a flow or in plain pandas. The totals must agree. The figure is the lowest CPU
    time of the samples, including imports and child processes.
    """
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        yield from script_rows(Path(name), repetitions)


def planner_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """The query planner on a small table.

    A running flow reads, filters and groups 1,000 rows of a Parquet file, in turns with the same
    flow without the planner. The results must be equal.
    """
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        yield from small_rows(Path(name), 20 * repetitions)


def large_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """TPC-H with limited memory.

    The 22 queries run at scale 10 with a limit of 2,000 MB, first without workers and then on two
    Dask workers that each have that limit. Every answer must match DuckDB's. The peak is sampled
    four times a second and excludes mapped files. The data needs 4 GB of disk space.
    """
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        tpch.generate(folder := Path(name), 0.1 if quick else 10)
        for workers in (0, 2):
            with ProcessPoolExecutor(1, get_context("spawn")) as other:  # it reads settings once
                yield from other.submit(_limited_rows, folder, workers).result()


def _limited_rows(folder: Path, workers: int) -> list[Row]:
    return list(tpch.limited_rows(folder, 2000, workers))


PARTS: dict[str, Measure] = {
    "tpch": tpch_rows,
    "tables-csv": reading_rows,
    "tables-formulas": formula_rows,
    "tables-script": csv_script_rows,
    "tables-small": planner_rows,
    "scale-10": large_rows,
}
"""Part to what measures it."""
