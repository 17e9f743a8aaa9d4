"""Two queries on a Dask cluster beside dask.dataframe, in CPU time and the client's memory."""

from __future__ import annotations

import argparse
import json
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from figures import Measure, Row, beside

from tables.measuring import timed

FILE_COUNT, FILE_ROWS = 24, 250_000
PEER = "dask.dataframe"
GOAL, GOAL_MB = 0.5, 400
GROUP, WRITE = "filter, join and group", "a Python function and a partitioned write"


def write_files(folder: Path, file_count: int) -> None:
    import numpy as np
    import pandas as pd

    (folder / "sales").mkdir(parents=True)
    products = pd.array([f"item {number}" for number in range(5000)], "str")
    random = np.random.default_rng(0)
    for number in range(file_count):
        sales = {
            "shop": random.integers(0, 900, FILE_ROWS),
            "region": np.array(["north", "south", "east", "west"])[
                random.integers(0, 4, FILE_ROWS)
            ],
            "product": products.take(random.integers(0, 5000, FILE_ROWS)),
            "units": random.integers(0, 12, FILE_ROWS),
            "price": random.integers(1, 10_000, FILE_ROWS) / 100,
        }
        pd.DataFrame(sales).to_parquet(folder / f"sales/{number:04}.parquet")
    shops = {"shop": range(900), "town": [f"town {shop % 30}" for shop in range(900)]}
    pd.DataFrame(shops).to_parquet(folder / "shops.parquet")


def priced(df: Any) -> Any:
    total = df["units"] * df["price"]
    return df.assign(total=total.where(df["units"] < 10, 0.9 * total))


def by_flow(folder: Path) -> dict[str, Callable[[], Any]]:
    from vgd_kernel import Flow, col

    def group() -> None:
        flow = Flow()
        rows = flow.read_table(folder / "sales", run_in="dask").filter_rows(col("units") > 3)
        rows = rows.join_tables(flow.read_table(folder / "shops.parquet"), on="shop")
        towns = rows.group_rows("town", price=col("price").sum()).output()
        towns.to_parquet(folder / "towns-VGD.parquet")

    def write() -> None:
        rows = (flow := Flow()).read_table(folder / "sales", run_in="dask")
        rows.pipe(priced, per_part=True).write_table(folder / "priced-VGD", partition_by="region")
        assert "written (cluster)" in str(flow.run(wait=True).engine.statuses())

    return {GROUP: group, WRITE: write}


def by_peer(folder: Path) -> dict[str, Callable[[], Any]]:
    import dask.dataframe as dd
    import pandas as pd

    def group() -> None:
        rows = dd.read_parquet(folder / "sales")
        rows = rows[rows["units"] > 3].merge(pd.read_parquet(folder / "shops.parquet"), on="shop")
        towns = rows.groupby("town")["price"].sum().compute().reset_index()
        towns.to_parquet(folder / f"towns-{PEER}.parquet")

    def write() -> None:
        rows = dd.read_parquet(folder / "sales").map_partitions(priced)
        rows.to_parquet(
            folder / f"priced-{PEER}", partition_on=["region"], write_index=False, overwrite=True
        )

    return {GROUP: group, WRITE: write}


def run_side(side: str, folder: Path, repetitions: int) -> dict[str, list[float]]:
    """Return the CPU times of each job after a warm-up, and the client's peak memory."""
    from distributed import Client

    jobs_in, figures = by_peer if side == PEER else by_flow, {}
    addresses = {"host": "127.0.0.1", "dashboard_address": "127.0.0.1:0"}
    with Client(n_workers=2, threads_per_worker=1, **addresses):
        for name, job in jobs_in(folder).items():
            jobs_in(folder / "warm-up")[name]()
            figures[name] = [timed(job)[0] for _ in range(repetitions)]
    peak = re.findall(r"VmHWM:\s*(\d+)", Path("/proc/self/status").read_text("ascii"))[0]
    return figures | {"memory": [int(peak) * 1024 / 1e6]}


def check_results(folder: Path) -> None:
    import polars as pl
    from polars.testing import assert_frame_equal

    def results(side: str) -> tuple[pl.DataFrame, pl.DataFrame]:
        rows = pl.scan_parquet(folder / f"priced-{side}", hive_partitioning=True)
        totals = rows.group_by("region", "product").agg(pl.len(), pl.col("total").sum())
        towns = pl.read_parquet(folder / f"towns-{side}.parquet", columns=["town", "price"])
        return towns.sort("town"), totals.sort("region", "product").collect()

    for ours, theirs in zip(results("VGD"), results(PEER), strict=True):
        assert_frame_equal(ours, theirs)


def sized_rows(scale: float, repetitions: int) -> Iterator[Row]:
    file_count = max(1, round(scale * FILE_COUNT))
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as folder:
        write_files(Path(folder), file_count)
        write_files(Path(folder, "warm-up"), 2)
        command = [sys.executable, "-m", "tables.on_dask", f"--repetitions={repetitions}"]
        ours, theirs = (
            json.loads(
                subprocess.check_output(
                    [*command, "--side", side, folder], cwd=Path(__file__).parents[1]
                ).splitlines()[-1]
            )
            for side in ("VGD", PEER)
        )
        check_results(Path(folder))
    size = f"{file_count * FILE_ROWS:,} rows"
    for job in (GROUP, WRITE):
        yield (row := beside(f"{size}: {job}", "s", ours[job], PEER, theirs[job]))
        ratio = Row(f"{size}: {job}, as a share of {PEER}", "", row.value / row.peer_value)
        yield ratio.with_goal("at most", GOAL)
    name = f"{size}: the client's peak memory"
    yield beside(name, "MB", ours["memory"], PEER, theirs["memory"]).with_goal("under", GOAL_MB)


def dask_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Two workers beside dask.dataframe.

    Each side has a new process and a local cluster of two workers with one thread each. It reads 24
    Parquet files with 6 million rows, and then ten times as many. One job filters them, joins a
    table of 900 shops and sums 30 groups. The other adds a column with a pandas function, and
    writes four partitions. The figures are the CPU time of the client, the scheduler and the
    workers, after a warm-up on two files. The memory is the peak of the client's process, which
    holds the scheduler, over both jobs. The results of the two sides are compared.
    """
    for scale in (0.1,) if quick else (1, 10):
        yield from sized_rows(scale, repetitions if scale == 1 else 1)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--scale", type=float, default=1, help="the multiple of the usual size")
    parser.add_argument("--repetitions", type=int, default=3)
    parser.add_argument("--side", nargs=2, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.side:
        print(json.dumps(run_side(options.side[0], Path(options.side[1]), options.repetitions)))
        return
    for row in sized_rows(options.scale, options.repetitions):
        peer = f" ({row.peer}: {row.peer_value:.2f})" if row.peer else ""
        print(f"{row.name}: {row.value:.2f} {row.unit}{peer}", flush=True)


PARTS: dict[str, Measure] = {"dask": dask_rows}

if __name__ == "__main__":
    main()
