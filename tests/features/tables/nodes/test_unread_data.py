"""Files, lists and sheets that are left out get a warning, and typed values stay exact."""

import datetime
import json
from decimal import Decimal

import fsspec
import pandas as pd
import pyarrow as pa
import pytest
from openpyxl import Workbook
from pyarrow import parquet

from vgd_kernel import Flow
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.tables.nodes._formats.options import Options
from vgd_kernel.features.tables.nodes._formats.reader import read_table
from vgd_kernel.features.tables.nodes._helpers.arrow_columns import from_arrow
from vgd_kernel.features.tables.nodes._planning import Planner
from vgd_kernel.features.tables.nodes.add_column import AddColumn
from vgd_kernel.features.tables.nodes.clean_table import CleanTable
from vgd_kernel.features.tables.nodes.dates_and_texts import DatesAndTexts
from vgd_kernel.features.tables.nodes.group_rows import GroupRows
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.plan import planner, sinks
from vgd_kernel.features.tables.settings import TableSettings
from vgd_kernel.model.errors import ExpressionError

NOON, EARLY = datetime.datetime.fromisoformat("2024-01-01 12:00"), datetime.time(8, 30)
TABLE = from_arrow(
    pa.table(
        {
            "clock": [EARLY, None],
            "spelled": ["8:30", "9:00"],
            "zoned": pa.array([NOON, None], pa.timestamp("us", "UTC")),
            "naive": [NOON, None],
            "day": [NOON.date(), None],
            "net": pa.array([Decimal("-10.10"), None], pa.decimal128(12, 2)),
            "long": pa.array([Decimal(f"{10**30}.25"), Decimal(1)], pa.decimal128(38, 2)),
            "tags": [["ab", "c"], None],
            "n": [3, 0],
        }
    )
)


def cells(column):
    return [None if pd.isna(cell) else cell for cell in column.tolist()]


def formula(expression, table=TABLE):
    frame, warnings = AddColumn(column="x", mode="expression", expression=expression).apply(table)
    return cells(frame["x"]), warnings


@pytest.mark.integration
@pytest.mark.parametrize("lazy_rows", [0, 1])
def test_a_copy_warns_of_stray_files_and_merged_blanks(lazy_rows, tmp_path, monkeypatch):
    settings = TableSettings(table_lazy_rows=lazy_rows)
    monkeypatch.setitem(runtime_services(), Planner, planner.LazyPlanner(settings))
    monkeypatch.setattr(sinks, "BATCH_CELLS", 3)
    folder, flow = tmp_path / "sales", Flow("copy")
    table = pa.table({"year": [1, 2, 2], "note": ["", None, "x"], "code": ["", "a", "b"]})
    parquet.write_to_dataset(table, folder, ["year"])
    parquet.write_table(table[:1], folder / "stray.parquet")
    for name in ("README.txt", "_SUCCESS", "year=1/.x.parquet.crc", "year=1/000000_0"):
        (folder / name).write_text("x")
    flow.read_table(str(folder)).write_table(str(tmp_path / "out.csv"))
    with flow.run() as run:
        run.wait(60)
        stray, merged = (line.text for line in run.logs())
    assert 'Skipped: "stray.parquet", "year=1/000000_0". ' in stray
    assert 'empty cells in "note" were' in merged
    assert pd.read_csv(tmp_path / "out.csv")["year"].tolist() == [1, 2, 2]


def test_remote_partitions_are_read_beside_a_stray_file(tmp_path):
    system, folder = fsspec.filesystem("memory"), f"/{tmp_path.name}"
    system.pipe({f"{folder}/{name}": b"v\n1\n" for name in ("k=1/a.csv", "k=2/a.csv", "b.csv")})
    reading = read_table(f"memory://{folder}", Options())
    system.rm(folder, recursive=True)
    assert reading.frame["k"].tolist() == [1, 2]
    assert '"b.csv"' in reading.warnings[0]


@pytest.mark.parametrize(
    ("content", "sheet", "shape", "warning"),
    [
        ({"a": [{"x": 1}], "b": [{"y": 1}] * 2}, "", (2, 1), 'not from "a"'),
        ({"a": [{"x": 1}], "b": [{"y": 1}] * 2}, "a", (1, 1), ""),
        ({"data": [{"x": 1}], "errors": []}, "", (1, 1), ""),
        ({"data": [], "errors": [{"x": 1}]}, "", (1, 1), 'not from "data"'),
        ({"data": [], "total": 0}, "", (0, 0), ""),
        ({"orders": [], "total": 0}, "", (1, 2), "as one row"),
        ({"orders": [], "total": 0}, "orders", (0, 0), ""),
        ([], "", (0, 0), ""),
    ],
)
def test_the_choice_of_a_json_list_is_never_silent(content, sheet, shape, warning):
    reading = read_table(json.dumps(content).encode(), Options(sheet=sheet))
    assert reading.frame.shape == shape
    assert [warning in each for each in reading.warnings] == [True] * bool(warning)


def test_a_delta_lake_table_warns(tmp_path):
    (tmp_path / "_delta_log").mkdir()
    parquet.write_table(pa.table({"v": [1]}), tmp_path / "a.parquet")
    for location in (tmp_path, tmp_path / "*.parquet"):
        assert "Delta Lake" in read_table(str(location), Options()).warnings[0]


@pytest.mark.parametrize("protocol", ["", "file://"])
def test_wildcards_skip_the_unfinished_files_of_spark(tmp_path, protocol):
    for value, folder in enumerate(("done", "_temporary")):
        (tmp_path / folder).mkdir()
        parquet.write_table(pa.table({"v": [value]}), tmp_path / folder / "a.parquet")
    for pattern, values in (("**/*.parquet", [0]), ("_temporary/*.parquet", [1])):
        reading = read_table(f"{protocol}{tmp_path}/{pattern}", Options())
        assert reading.frame["v"].tolist() == values


def test_an_empty_page_adds_no_rows(tmp_path):
    for at, rows in enumerate(([], [{"x": 1}], [])):
        (tmp_path / f"{at}.json").write_text(json.dumps({"items": rows, "page": at}))
    assert read_table(str(tmp_path), Options()).frame.to_dict("list") == {"x": [1]}


def test_hidden_sheets_are_named(tmp_path):
    book, path = Workbook(), str(tmp_path / "book.xlsx")
    for sheet in (book.active, book.create_sheet("Old")):
        sheet.append(["a", "b"])
        sheet.append([1, 2])
    sheet.sheet_state = "hidden"
    book.save(path)
    assert 'Hidden sheets were skipped: "Old"' in read_table(path, Options(sheet="*")).warnings[0]
    assert "Old (hidden)" in read_table(path, Options()).notes[0]


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ("clock = spelled", [True, False]),
        ('coalesce(clock, "0:00")', [EARLY, datetime.time()]),
        ('if(n > 0, clock, "9:00") > "8:45"', [False, True]),
        ("length(tags)", [2, None]),
        ("hour(clock)", [8, None]),
        ('hours(clock - "8:00")', [0.5, None]),
        ("net % 3", [Decimal("1.90"), None]),
        ("net % 0.3", [Decimal("0.10"), None]),
        ("long % n", [Decimal("1.25"), None]),
        ('zoned > "2024-01-01 11:00" and zoned >= day', [True, False]),
    ],
)
def test_times_and_decimals_keep_their_meaning(expression, expected):
    assert formula(expression) == (expected, [])


def test_a_time_of_day_takes_only_times():
    frame, _ = CleanTable(rules=[{"columns": ["clock"], "value": "12:00"}]).apply(TABLE)
    assert cells(frame["clock"]) == [EARLY, NOON.time()]
    assert formula('clock = "8:30 AM"') == formula('clock = "08:30"')
    with pytest.raises(ExpressionError, match="18:30 AM"):
        formula('clock = "18:30 AM"')


def test_times_with_and_without_a_zone_warn():
    join = JoinTables(keys=[{"column": "zoned", "other": "naive"}])
    for _, (warning,) in (
        formula("zoned = naive"),
        formula("zoned - naive"),
        join.apply(TABLE[:1], TABLE[:1]),
    ):
        assert 'without a time zone ("zoned", "naive")' in warning


@pytest.mark.parametrize("dtype", ["float32", "Float32"])
def test_short_floats_add_up_as_doubles(dtype):
    table = pd.DataFrame({"k": 0, "v": pd.Series([2.0**24, 1, 1, 1, None], dtype=dtype)})
    step = GroupRows(summaries=[{"column": "v", "function": x} for x in ("sum", "mean")])
    assert step.apply(table)[0].iloc[0].tolist() == [2**24 + 3, 2**22 + 0.75]
    assert formula("sum(v) - running_sum(v)", table)[0] == [3, 2, 1, 0, None]
    for by in ([], ["k"]):
        fill = CleanTable(rules=[{"action": "mean", "columns": ["v"], "by": by}])
        assert fill.apply(table)[0]["v"].dtype == dtype
        assert not fill.apply(table.tail(1))[0]["v"].count()


def test_lists_beside_text_and_lines_are_split_into_rows():
    table = pd.DataFrame({"v": ["a\n b", ["c", "d"], None, []]})
    frame, _ = DatesAndTexts(column="v", action="rows", separator=r"\n").apply(table)
    assert cells(frame["v"]) == ["a", "b", "c", "d", None, None]
