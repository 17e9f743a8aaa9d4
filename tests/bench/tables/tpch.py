"""TPC-H from Parquet: table nodes beside DuckDB and hand-written polars, in one process.

    cd tests/bench && python -m tables.tpch FOLDER [--scale 10 --memory-mb 2000] [--workers 2]

The data is generated into the folder unless it is there.
"""

from __future__ import annotations

import argparse
import contextlib
import math
import os
import statistics
import subprocess
import sys
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from decimal import Decimal
from multiprocessing import get_context
from pathlib import Path
from typing import Any

from figures import Row, fault_count, middle_of
from wording import line

from tables.measuring import cpu_s, peak_memory

QUERIES = range(1, 23)


def generate(folder: Path, scale: float, format: str = "parquet", *options: str) -> None:
    program = Path(sys.executable).with_name("tpchgen-cli")
    subprocess.run(
        [program, format, "-s", str(scale), "--output-dir", folder, *options], check=True
    )


def result_of(flow: Any, last: Any) -> Any:
    """Run a flow, and return the table that a node sends."""
    last.debug()
    with flow.run() as run:
        assert run.wait(timeout_s=3600)
        assert run.values(), run.logs()
        return run.values()[-1]


def by_flow(number: int, folder: Path) -> Any:
    from tables import tpch_flows
    from vgd_kernel import Flow

    flow, query = Flow("tpch"), getattr(tpch_flows, f"q{number}")
    return result_of(flow, query(lambda name: flow.read_table(str(folder / f"{name}.parquet"))))


def by_polars(number: int, folder: Path) -> Any:
    import polars as pl

    from tables import tpch_polars

    query = getattr(tpch_polars, f"q{number}")
    frame = query(lambda name: pl.scan_parquet(folder / f"{name}.parquet"))
    return frame.collect(engine="streaming").to_arrow()


def by_duckdb(number: int, folder: Path) -> Any:
    import duckdb

    from tables.tpch_sql import SQL

    with duckdb.connect() as database:
        database.execute("SET enable_progress_bar = false")
        for path in folder.glob("*.parquet"):
            if path.stem in SQL[number]:
                database.read_parquet(str(path)).create_view(path.stem)
        return database.sql(SQL[number]).to_arrow_table()


def check(answer: Any, expected: Any, label: str) -> None:
    """Compare an answer with DuckDB's: decimals exactly, and floats to nine digits."""
    import pyarrow as pa

    for ours, theirs in zip(
        pa.table(answer).columns[: answer.shape[1]], expected.columns, strict=True
    ):
        for a, b in zip(ours.to_pylist(), theirs.to_pylist(), strict=True):
            is_close = (
                isinstance(b, float) and isinstance(a, float | Decimal) and math.isclose(a, b)
            )
            assert a == b or is_close, f"{label}: {a!r} instead of {b!r}"


def speed_rows(folder: Path, laps: int, queries: Sequence[int] = QUERIES) -> Iterator[Row]:
    """Yield the CPU times of the best laps, which leaves out imports and starting processes."""
    ways = {"DuckDB": by_duckdb, "polars": by_polars, "flow": by_flow}
    costs: dict[str, list[float]] = {way: [] for way in ways}
    for number in queries:
        answers = {}
        for way, answer in ways.items():
            laps_s = []
            for _ in range(laps + (number == queries[0])):
                before_s = cpu_s()
                answers[way] = answer(number, folder)
                laps_s.append(cpu_s() - before_s)
            costs[way].append(min(laps_s[-laps:]))
            check(answers[way], answers["DuckDB"], f"query {number}, {way}")
        print(
            f"  query {number}:", "; ".join(f"{x} {costs[x][-1]:.2f} s" for x in ways), flush=True
        )
    means = {way: statistics.geometric_mean(each) for way, each in costs.items()}
    for peer in ("DuckDB", "polars"):
        name = f"geometric mean of {len(queries)} queries"
        yield Row(name, "s", means["flow"], laps, peer, means[peer])
        ratios = [ours / theirs for ours, theirs in zip(costs["flow"], costs[peer], strict=True)]
        for rank, ratio in (("best", min(ratios)), ("worst", max(ratios))):
            index = ratios.index(ratio)
            name = f"query {queries[index]}, the {rank} for VGD"
            yield Row(name, "s", costs["flow"][index], laps, peer, costs[peer][index])


def limited_rows(
    folder: Path, memory_mb: int, workers: int, queries: Sequence[int] = QUERIES
) -> Iterator[Row]:
    """Run the flows with a memory limit, which each Dask worker also gets."""
    os.environ |= {
        "VGD_TABLE_MEMORY_MB": str(memory_mb),
        "VGD_TABLE_CLUSTER": str(int(workers > 0)),
    }
    failures, peaks_mb = 0, [0.0]
    with contextlib.ExitStack() as stack:
        if workers:
            from distributed import Client

            options = {"threads_per_worker": 1, "dashboard_address": None, "host": "127.0.0.1"}
            stack.enter_context(Client(n_workers=workers, memory_limit=f"{memory_mb}MB", **options))
        for number in queries:
            before_s = cpu_s()
            try:
                with peak_memory(os.getpid(), peaks_mb):
                    answer = by_flow(number, folder)
            except AssertionError as error:
                failures += 1
                print(f"  query {number} failed: {error}", flush=True)
                continue
            print(
                f"  query {number}: {cpu_s() - before_s:.1f} s, {peaks_mb[-1]:.0f} MB", flush=True
            )
            with ProcessPoolExecutor(1, get_context("spawn")) as other:  # keeps its memory apart
                check(answer, other.submit(by_duckdb, number, folder).result(), f"query {number}")
    name = f"on {workers} workers" if workers else "without workers"
    yield fault_count(f"{name}: failed", "queries", failures, len(queries))
    yield middle_of(f"{name}: peak of all processes", "MB", [round(max(peaks_mb))])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--scale", type=float, default=1)
    parser.add_argument("--queries", type=int, nargs="+", default=QUERIES)
    parser.add_argument("--laps", type=int, default=1)
    parser.add_argument("--memory-mb", type=int, default=0, help="run only the flows, limited")
    parser.add_argument("--workers", type=int, default=0, help="with a limit: Dask workers")
    options = parser.parse_args()
    if not (options.folder / "lineitem.parquet").exists():
        generate(options.folder, options.scale)
    if options.memory_mb:
        rows = limited_rows(options.folder, options.memory_mb, options.workers, options.queries)
    else:
        rows = speed_rows(options.folder, options.laps, options.queries)
    for row in rows:
        print(line(row))


if __name__ == "__main__":
    main()
