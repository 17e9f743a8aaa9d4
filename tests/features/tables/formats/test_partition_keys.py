"""Partitioned folders keep their keys, and filters skip partitions."""

import datetime
from pathlib import Path
from urllib.parse import unquote

import pandas as pd
import pyarrow as pa
import pytest
from pyarrow import parquet
from table_outcomes import outcome

from vgd_kernel import Flow
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.tables.formats.options import Options, TableError
from vgd_kernel.features.tables.formats.partition_writing import write_partitions
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.formats.writing import Style
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import from_arrow, to_arrow
from vgd_kernel.features.tables.plan.planner import LazyPlanner
from vgd_kernel.features.tables.publishing import LocalPublishing
from vgd_kernel.features.tables.settings import TableSettings
from vgd_kernel.features.tables.steps.planning import Planner

pytestmark = [
    pytest.mark.integration,
    pytest.mark.usefixtures("in_empty_folder"),
    pytest.mark.exhaustive,
]


@pytest.mark.parametrize("path", ["t/*/m=1*/*.parquet", "t/y=2/*/*.parquet", "t/y=2", "t"])
def test_a_partition_key_has_one_type_whichever_folders_are_read(is_streamed, path):
    for partition in ("y=1/m=01", "y=2/m=10"):
        Path("t", partition).mkdir(parents=True)
        parquet.write_table(pa.table({"v": [1, 2]}), f"t/{partition}/0.parquet")
    assert outcome(Flow().read_table(path))[0]["m"][-1].as_py() == "10"


@pytest.mark.parametrize("kind", ["i4", "i8", "f8", "bool", "date32", "timestamp[us]", "string"])
def test_a_partition_key_without_values_gives_no_warning(kind):
    frame = from_arrow(pa.table({"k": pa.nulls(1, kind), "v": [1]}))
    style = Style(partition_by=("k",))
    warnings = write_partitions([frame], "out", style, LocalPublishing(), Options())
    assert not warnings


def test_other_partitions_give_an_empty_key_its_type():
    style = Style(partition_by=("k",), keeps_partitions=True)
    for cell in (1, None):
        frame = from_arrow(pa.table({"k": pa.array([cell], "i8"), "v": [1]}))
        assert not write_partitions([frame], "out", style, LocalPublishing(), Options())


@pytest.mark.parametrize("month", [1, 2])
def test_a_file_that_contradicts_its_partition_is_reported(month, is_streamed):
    Path("in/month=01").mkdir(parents=True)
    months = [1] * 5000 + [month] + [1] * 5000
    parquet.write_table(pa.table({"month": months}), "in/month=01/a.parquet")
    result, log = outcome(Flow().read_table("in"))
    assert result["month"].to_pylist() == months
    assert ("differs from its partition's name" in log) == (month == 2)


def test_tables_in_subfolders_are_not_skipped_silently(is_streamed):
    for name in ("in/a.parquet", "in/2024/01/b.parquet", "in/_temporary/c.parquet"):
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        parquet.write_table(pa.table({"name": [name]}), name)
    Path("in/empty").mkdir()
    result, log = outcome(Flow().read_table("in"))
    assert result["name"].to_pylist() == ["in/a.parquet"]
    assert 'The tables in subfolders were not read: "2024".' in log


@pytest.mark.parametrize(
    ("name", "key", "is_replaced"),
    [
        ("19.0", 19, True),
        ("2024-03-01 00%3A00%3A00", datetime.date(2024, 3, 1), True),
        ("2024-03-01 05%3A00%3A00+00", pd.Timestamp("2024-03-01 06:00+01:00"), True),
        ("a b", "a b", True),
        ("03", "3", False),
        ("2024-03-01 05%3A00%3A00", pd.Timestamp("2024-03-01"), False),
    ],
)
def test_a_partition_is_replaced_however_its_folder_spells_the_key(name, key, is_replaced):
    Path(f"lake/k={name}").mkdir(parents=True)
    parquet.write_table(pa.table({"n": [1]}), f"lake/k={name}/data_0.parquet")
    flow = Flow().notebook_variable(pd.DataFrame({"k": [key], "n": [2]}))
    with flow.write_table("lake", partition_by=["k"], keep_partitions=True).flow.run() as run:
        assert run.wait(60)
    assert sorted(read_table("lake", Options()).frame["n"]) == ([2] if is_replaced else [1, 2])


def test_midnight_is_spelled_like_the_other_hours_of_a_partition_key():
    def names(*times):
        frame = pd.DataFrame({"k": pd.to_datetime(times, format="ISO8601"), "n": 1})
        style = Style(partition_by=("k",), keeps_partitions=True)
        write_partitions([frame], "lake", style, LocalPublishing(), Options())
        return sorted(unquote(path.name) for path in Path("lake").iterdir())

    first = ["k=2024-01-02 00:00:00", "k=2024-01-02 01:00:00"]
    assert names("2024-01-02", "2024-01-02 01:00") == first
    assert names("2024-01-03") == [*first, "k=2024-01-03 00:00:00"]


def test_partitions_of_another_format_are_not_mixed_in():
    Path("lake/k=1").mkdir(parents=True)
    Path("lake/k=1/data_0.csv").write_text("n\n1\n")
    frame, style = pd.DataFrame({"k": [1], "n": [2]}), Style(partition_by=("k",), appends=True)
    with pytest.raises(TableError, match="has csv files, not parquet"):
        write_partitions([frame], "lake", style, LocalPublishing(), Options())


@pytest.mark.parametrize(
    ("names", "key"), [("007 A12", 7), ("03 04", 3), ("3.0 3.0.1", 3), ("1E3", 1000), ("3.10", 3.1)]
)
def test_a_number_does_not_replace_the_partition_of_a_similar_code(names, key):
    for name in names.split():
        Path(f"lake/k={name}").mkdir(parents=True)
        parquet.write_table(pa.table({"n": [1]}), f"lake/k={name}/data_0.parquet")
    before = sorted(Path("lake").rglob("*"))
    frame = pd.DataFrame({"k": [key], "n": [2]})
    style = Style(partition_by=("k",), keeps_partitions=True)
    with pytest.raises(TableError, match="may or may not be the new"):
        write_partitions([frame], "lake", style, LocalPublishing(), Options())
    assert sorted(Path("lake").rglob("*")) == before


def test_a_partition_key_of_midnights_stays_a_timestamp():
    frame, style = (
        pd.DataFrame({"k": [pd.Timestamp("2024-01-01")], "n": 1}),
        Style(partition_by=("k",)),
    )
    write_partitions([frame], "lake", style, LocalPublishing(), Options())
    assert outcome(Flow().read_table("lake"))[0]["k"].type == pa.timestamp("us")
    frame["k"] = frame["k"].dt.tz_localize("UTC")
    written = write_partitions([frame], "zoned", style, LocalPublishing(), Options())
    assert "as timestamps with a time zone" in str(written)


@pytest.mark.parametrize(
    "keys",
    [
        ("true", "false"),
        ("True", "False"),
        ("1.5", "1e-07"),
        ("2024-01-01%2010%3A00%3A00.123456", "2024-01-02%2000%3A00%3A00"),
    ],
)
def test_partitions_are_skipped_with_keys_of_any_usual_type(keys):
    for year, key in zip((2024, 2025, 2023), (*keys, keys[0]), strict=True):
        (folder := Path(f"sales/y={year}/k={key}")).mkdir(parents=True)
        parquet.write_table(pa.table({"n": [year]}), path := folder / "a.parquet")
    expected = to_arrow(read_table("sales", Options()).frame).to_pylist()[1:]
    path.write_bytes((data := path.read_bytes())[:4] + bytes(30) + data[34:])
    assert outcome(Flow().read_table("sales").filter_rows("y > 2023"))[0].to_pylist() == expected


@pytest.mark.parametrize("name", ["000000_0", "b.txt", "b.csv.1", "README.txt", "_SUCCESS"])
def test_a_folder_names_the_data_files_that_it_skips(name):
    for each in ("a.csv", name):
        Path(each).write_text("n\n1\n")
    assert (name in "".join(read_table(".", Options()).warnings)) == (name[0] in "0b")


@pytest.mark.parametrize("condition", ["month = 2", "month in (2, 3)", "month between 2 and 9"])
def test_a_number_selects_partitions_with_leading_zeros(monkeypatch, condition):
    monkeypatch.setitem(runtime_services(), Planner, LazyPlanner(TableSettings(table_lazy_rows=1)))
    rows = pa.table({"n": [1, 2, 10], "month": ["01", "02", "10"]})
    parquet.write_to_dataset(rows, "lake", ["month"])
    with next(Path("lake/month=10").iterdir()).open("r+b") as file:
        file.write(b"PAR1" + bytes(20))
    table, _ = outcome(Flow().read_table("lake").filter_rows(condition))
    assert table.to_pydict() == {"n": [2], "month": ["02"]}


def test_other_partitions_keep_a_key_as_text():
    style = Style(partition_by=("k",), keeps_partitions=True)
    for key in ("01", "10"):
        frame = pd.DataFrame({"k": [key], "n": 1})
        assert not write_partitions([frame], "lake", style, LocalPublishing(), Options())
