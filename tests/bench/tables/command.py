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
from goals import NO_GOAL, Measure, Row, middle_of

from tables import tpch
from tables.measuring import cpu_s

FORMULA = "l_extendedprice * (1 - l_discount) * (1 + l_tax)"


def compared(name: str, goal: float, laps: int, **ways: Callable[[], Any]) -> Iterator[Row]:
    """Yield the best CPU times of two ways to the same number, and their ratio."""
    costs, answers = dict.fromkeys(ways, math.inf), []
    for way in [*ways] * (laps + 1):
        before_s = cpu_s()
        answers.append(float(ways[way]()))
        costs[way] = min(costs[way], cpu_s() - before_s)
    assert all(math.isclose(each, answers[0]) for each in answers), (name, answers)
    yield from (middle_of(f"{name}: {way}", "s", NO_GOAL, [cost]) for way, cost in costs.items())
    ours, theirs = costs.values()
    yield middle_of(f"{name}: {' to '.join(ways)}", "times", goal, [ours / theirs])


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

    yield from compared("a formula in a query", 2, laps, **flows)
    steps = {name: partial(in_memory, table.to_arrow()) for name, table in tables.items()}
    yield from compared("a formula in memory", 2, laps, **steps)
    yield from compared("a formula on floats", 3, laps, flow=flows["DOUBLE"], polars=plain)


def write_csv_files(folder: Path, scale: float) -> dict[str, Path]:
    """Write the order items as several programs do, with times and long floats where they can."""
    import duckdb
    import polars as pl

    tpch.generate(folder, scale, "csv", "--tables", "lineitem")
    paths = {name: folder / f"{name}.csv" for name in ("polars", "DuckDB", "Spark's defaults")}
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
    ).write_csv(paths["Spark's defaults"])
    return {"tpchgen-cli": folder / "lineitem.csv", **paths}


def csv_rows(folder: Path, scale: float, laps: int) -> Iterator[Row]:
    """Sum a column of files that are new to the flow, streamed and loaded."""
    import pandas as pd

    from vgd_kernel.features.tables.plan import sources

    def by_flow(path: Path, *, is_streamed: bool) -> Any:
        sources._recent.clear()  # so that every lap checks all rows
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
            yield from compared(f"CSV of {name}, {how}", 1.3, laps, flow=flow, pandas=peer)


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
    yield from compared("a whole script, 2 million CSV rows", 1, laps, **scripts)


def small_rows(folder: Path, laps: int) -> Iterator[Row]:
    """Compare a flow over 1,000 rows with the same flow in a run without a planner, in turns."""
    import polars as pl

    from vgd_kernel import Flow
    from vgd_kernel.equipment import runtime_services
    from vgd_kernel.features.tables.nodes._planning import Planner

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
    yield middle_of("1,000 rows, CPU: flow", "ms", NO_GOAL, laps_ms[0])
    ratios = [ours / theirs for ours, theirs in zip(*laps_ms, strict=True)]
    yield middle_of("1,000 rows, CPU: with to without the planner", "times", 1.05, ratios)


def tpch_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Yield the rows for scale 1, or quickly for 0.1."""
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        tpch.generate(folder := Path(name), 0.1 if quick else 1)
        yield from tpch.speed_rows(folder, repetitions)


def table_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Yield the rows of the other goals."""
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        tpch.generate(folder := Path(name), 0.1 if quick else 1, "parquet", "--tables", "lineitem")
        yield from small_rows(folder, 20 * repetitions)
        yield from arithmetic_rows(folder, repetitions)
        yield from csv_rows(folder, 0.1, repetitions)
        yield from script_rows(folder, repetitions)


def large_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Yield the rows for scale 10 with 2 GB, in one process and on two workers."""
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        tpch.generate(folder := Path(name), 0.1 if quick else 10)
        for workers in (0, 2):
            with ProcessPoolExecutor(1, get_context("spawn")) as other:  # it reads settings once
                yield from other.submit(_limited_rows, folder, workers).result()


def _limited_rows(folder: Path, workers: int) -> list[Row]:
    return list(tpch.limited_rows(folder, 2000, workers))


PARTS: dict[str, Measure] = {"tpch": tpch_rows, "tables": table_rows, "scale-10": large_rows}
"""Part to what measures it."""

ABOUT = "CPU times on {machine[cpu]}, {machine[cores]} cores."
