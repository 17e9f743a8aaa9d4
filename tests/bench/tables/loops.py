"""The CPU time that *for each* adds to an item, and an item's whole cost beside pandas."""

from __future__ import annotations

import tempfile
from pathlib import Path

from figures import Measure, Row

from tables.measuring import timed

ITEM_COUNTS = (1_000, 10_000)
FILE_COUNT, ROWS_PER_FILE = 200, 1_000


def overhead_row(count: int) -> Row:
    """Measure a loop whose only step sets one value, including *collect*."""
    from vgd_kernel import Flow

    cpu_s, table = timed(Flow().for_each(n=range(count)).change(payload=1).collect().output)
    assert table["n"].tolist() == list(range(count))
    return Row(f"{count:,} items: the loop's cost for each", "ms", cpu_s / count * 1e3).with_goal(
        "at most", 10
    )


def file_row(folder: Path, count: int) -> Row:
    """Measure items that read, filter and group a file."""
    import pandas as pd

    from vgd_kernel import Flow, col

    trips = pd.DataFrame([{"city": f"city {n % 7}", "km": n} for n in range(ROWS_PER_FILE)])
    files = [folder / f"{number}.csv" for number in range(count)]
    for file in files:
        trips.to_csv(file, index=False)

    def by_flow() -> pd.DataFrame:
        each = Flow().for_each_file(folder / "*.csv").read_table().filter_rows(col("km") > 1)
        return each.group_rows("city", km=col("km").sum()).collect().output()

    def by_pandas() -> pd.DataFrame:
        tables = ((file, pd.read_csv(file)) for file in files)
        return pd.concat(
            df[df["km"] > 1].groupby("city", as_index=False)["km"].sum().assign(stem=file.stem)
            for file, df in tables
        )

    by_flow()  # imports the readers
    (flow_s, result), (pandas_s, expected) = timed(by_flow), timed(by_pandas)
    assert sorted(result["km"]) == sorted(expected["km"])
    name = f"{count:,} files of {ROWS_PER_FILE:,} rows: read, filter and group one"
    return Row(name, "ms", flow_s / count * 1e3, 1, "A loop in pandas", pandas_s / count * 1e3)


def measured_rows(folder: Path, item_counts: tuple[int, ...], file_count: int) -> list[Row]:
    whole = file_row(folder, file_count)
    return [*map(overhead_row, item_counts), whole]


def loop_rows(repetitions: int, /, *, quick: bool) -> list[Row]:
    """The cost of an item of a loop.

    The loop's own cost is that of a whole run whose only step sets one value, divided by its items;
    the goal is at most 10 ms, however many there are. Items that read a CSV file, filter it and
    group it are compared with the same loop in pandas. The figures are CPU time.

    Profile: The steps take about 90% of a whole item. Most of that is their fixed cost for a table
    of any size, such as detecting the file's format and types, and checking the keys of the groups.
    """
    with tempfile.TemporaryDirectory() as folder:
        return measured_rows(
            Path(folder), (100,) if quick else ITEM_COUNTS, 10 if quick else FILE_COUNT
        )


PARTS: dict[str, Measure] = {"tables-loops": loop_rows}
