"""A value keeps its meaning across files and executors, or a message names its column."""

import datetime
import math
from decimal import Decimal
from fractions import Fraction
from pathlib import Path
from urllib.parse import unquote

import openpyxl
import pandas as pd
import pyarrow as pa
import pytest
from openpyxl.utils.datetime import CALENDAR_MAC_1904
from pyarrow import parquet

from vgd_kernel import Flow, col
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.tables.nodes._formats.options import Options, TableError
from vgd_kernel.features.tables.nodes._formats.partition_writing import write_partitions
from vgd_kernel.features.tables.nodes._formats.reader import read_table
from vgd_kernel.features.tables.nodes._formats.writing import Style, write
from vgd_kernel.features.tables.nodes._helpers.arrow_columns import as_objects, from_arrow, to_arrow
from vgd_kernel.features.tables.nodes._page.tiles import tiles_of
from vgd_kernel.features.tables.nodes._planning import Planner
from vgd_kernel.features.tables.nodes.dates_and_texts import DatesAndTexts
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.plan.planner import LazyPlanner
from vgd_kernel.features.tables.publishing import LocalPublishing
from vgd_kernel.features.tables.settings import TableSettings
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.values.table_values import type_name

pytestmark = pytest.mark.integration

FLOATS = [-0.0, math.nan, None, 0.0]
ITEMS = pa.table({"items": [[{"sku": "a", "n": 2**60 + 1}, {"sku": "b", "n": None}], []]})


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(params=[False, True])
def is_streamed(request, monkeypatch):
    planner = LazyPlanner(TableSettings(table_lazy_rows=int(request.param)))
    monkeypatch.setitem(runtime_services(), Planner, planner)
    return request.param


def outcome(node, name="out.parquet"):
    """Return the table that a node's flow writes, and the log."""
    with node.write_table(name).flow.run() as run:
        assert run.wait(60)
    assert not [line.text for line in run.logs() if line.level == "error"]
    return to_arrow(read_table(name, Options()).frame), "\n".join(x.text for x in run.logs())


def floats(kind="f8"):
    cells = pa.array(FLOATS, "f4").cast(kind)
    parquet.write_table(pa.table({"id": range(4), "x": cells}), "in.parquet")
    return Flow().read_table("in.parquet")


def save(frame, name):
    return write(frame, name, Style(), LocalPublishing(), Options())


def test_compared_renamed_and_joined_columns_keep_nan(is_streamed):
    table = floats()
    pairs = table.filter_rows("id = 0")
    for node, name in (
        (floats().unique_rows("id", "x"), "x"),
        (floats().select_columns(renames=[{"column": "x", "to": "y"}]), "y"),
        (pairs.join_tables(table, how="cross").select_columns("x_2"), "x_2"),
    ):
        assert repr(outcome(node)[0][name].to_pylist()) == repr(FLOATS), name


@pytest.mark.parametrize("kind", ["f2", "f4", "f8"])
def test_a_float_key_does_not_depend_on_the_first_row_of_its_group(is_streamed, kind):
    groups = outcome(floats(kind).group_rows(by=["x"]))[0]
    assert groups["x"].type == pa.type_for_alias(kind)
    assert repr(groups["x"].cast("f8").to_pylist()) == "[0.0, None]"


def test_half_precision_keys_can_be_joined():
    table = floats("f2").filter_rows("id = 3")
    assert len(outcome(table.join_tables(table.select_columns(), on="x"))[0]) == 1


def test_a_format_without_nan_gives_a_warning(is_streamed):
    assert 'NaN in "x" was written as an empty cell' in outcome(floats(), "out.csv")[1]


def test_json_names_the_nested_types_that_it_lacks():
    table = pa.table({
        "map": pa.array([[("a", 1)]], pa.map_(pa.string(), pa.int64())),
        "line": [[{"net": Decimal("1.5"), "due": datetime.date(2024, 1, 1)}]],
        "plain": [{"a": [1.5], "b": "x", "c": None}],
    })  # fmt: skip
    pairs, line = save(from_arrow(table), "o.jsonl")
    assert '"map" was written as JSON, with maps as lists of pairs' in pairs
    assert all(word in line for word in ('"line"', "decimal", "date32"))


@pytest.mark.parametrize("cell", [pa.MonthDayNano([1, 0, 0]), {}])
def test_a_type_that_parquet_lacks_is_refused_with_its_column(cell):
    with pytest.raises(TableError, match='no type for column "odd"'):
        save(pa.table({"n": [1], "odd": [cell]}).to_pandas(), "o.parquet")


@pytest.mark.parametrize("path", ["t/*/m=1*/*.parquet", "t/y=2/*/*.parquet", "t/y=2", "t"])
def test_a_partition_key_has_one_type_whichever_folders_are_read(is_streamed, path):
    for partition in ("y=1/m=01", "y=2/m=10"):
        Path("t", partition).mkdir(parents=True)
        parquet.write_table(pa.table({"v": [1, 2]}), f"t/{partition}/0.parquet")
    assert outcome(Flow().read_table(path))[0]["m"][-1].as_py() == "10"


@pytest.mark.parametrize("test", ["between", "not between"])
def test_between_warns_if_midnight_cuts_off_a_day(is_streamed, test):
    def result(at, **fields):
        Path("t.csv").write_text("id,at,due\n" + f"1,{at},2024-01-31\n" * 9)
        table = Flow().read_table("t.csv", **fields)
        rows, log = outcome(table.filter_rows(f"at {test} '2024-01-01' and due"))
        assert "memory" not in log
        return bool(len(rows)) == (test == "between"), 'midnight for "due"' in log

    assert result("2024-01-31 15:00") == (False, True)
    assert result("2024-01-31 15:00", types={"due": "day"}) == (True, False)
    assert result("2024-02-01 15:00") == (False, False)


@pytest.mark.parametrize("rows", [1, 30_000])
def test_a_quoted_empty_string_is_logged_or_kept(is_streamed, rows):
    filler = "1,word,2\n" * rows
    Path("t.csv").write_text(f'n,s,k\n{filler}2,"",""\n3,,\n4,"a,"""" b",5\n{filler}')
    table, log = outcome(Flow().read_table("t.csv"))
    assert table["s"][rows : rows + 2].to_pylist() == [None, None]
    assert log.count('Each "" was read as an empty cell') == 1
    table, log = outcome(Flow().read_table("t.csv", keep_types=True, types={"k": "number"}))
    assert table["s"][rows : rows + 3].to_pylist() == ["", None, 'a,"" b']
    assert table["k"][rows : rows + 3].to_pylist() == [None, None, 5]
    assert "empty" not in log


def test_quotes_in_the_header_or_around_a_cell_are_not_logged():
    assert not read_table(b'"","s","n"\n"1","a ""b""",5\n"2",,6\n', Options()).notes


def test_flattened_objects_are_logged():
    (note,) = read_table(b'[{"n": 1, "o": {"a": 1}}]', Options()).notes
    assert 'Objects in "o" were flattened' in note


@pytest.mark.parametrize("frame", [from_arrow(ITEMS), pd.DataFrame(ITEMS.to_pydict())])
def test_the_fields_of_split_objects_become_columns(frame):
    rows = DatesAndTexts(column="items", action="rows").apply(frame)[0]
    step = DatesAndTexts(column="items", action="columns")
    assert to_arrow(step.apply(rows[::-1])[0]).to_pydict() == {
        "items.sku": [None, "b", "a"],
        "items.n": [None, None, 2**60 + 1],
    }
    for wrong in (frame, rows.assign(**{"items.n": 1})):
        with pytest.raises(ExpressionError, match='column "items'):
            step.apply(wrong)


def test_nested_columns_are_not_called_text():
    frame = from_arrow(pa.table({"a": [{"n": 1}], "b": [[1]], "c": ["x"]}))
    for table in (frame, as_objects(frame)):
        assert [type_name(table[name]) for name in table] == ["object", "list", "text"]


@pytest.mark.parametrize(
    ("step", "warns"),
    [
        (lambda x: x.add_column("r", "case when b then a else x end"), True),
        (lambda x: x.add_column("r", "coalesce(x, a)"), True),
        (lambda x: x.add_column("r", "max(a, x)"), True),
        (lambda x: x.add_column("r", "if(b, number(a), x) + mean(number(a))"), False),
        (lambda x: x.add_column("r", "coalesce(a, 0.5)"), False),
        (lambda x: x.group_rows("b", r=col("a").sum(), s=col("x").mean()), False),
    ],
)
def test_decimals_that_become_floats_give_a_warning(step, warns, is_streamed):
    amounts = pa.array([Decimal("1.5"), None], pa.decimal128(15, 3))
    parquet.write_table(pa.table({"a": amounts, "x": [0.5, 2.5], "b": [True, False]}), "in.parquet")
    _, log = outcome(step(Flow().read_table("in.parquet")))
    assert log.count('Column "a" has decimals, which become floats') == warns


@pytest.mark.parametrize(
    ("formula", "cell"),
    [("number(s)", "1.5"), ("number(trim(s))", "1.5"), ("s * 2", "1.5"), ("duration(s)", "7:30")],
)
def test_parsed_text_has_one_type_with_and_without_values(formula, cell, is_streamed):
    types = set()
    for cells in ([cell], [None], []):
        parquet.write_table(pa.table({"s": pa.array(cells, pa.string())}), "in.parquet")
        types.add(outcome(Flow().read_table("in.parquet").add_column("r", formula))[0]["r"].type)
    assert len(types) == 1


@pytest.mark.parametrize("kind", ["i4", "i8", "f8", "bool", "date32", "timestamp[us]", "string"])
def test_a_partition_key_without_values_warns_of_its_type(kind):
    frame = from_arrow(pa.table({"k": pa.nulls(1, kind), "v": [1]}))
    style = Style(partition_by=("k",))
    warnings = write_partitions([frame], "out", style, LocalPublishing(), Options())
    assert ['"k" has no type' in text for text in warnings] == [True] * (kind != "string")


def test_other_partitions_give_an_empty_key_its_type():
    style = Style(partition_by=("k",), keeps_partitions=True)
    for cell in (1, None):
        frame = from_arrow(pa.table({"k": pa.array([cell], "i8"), "v": [1]}))
        assert not write_partitions([frame], "out", style, LocalPublishing(), Options())


def test_maps_are_written_after_a_merge_in_python():
    def merge(msg):
        msg["payload"] = msg["payload"].merge(pd.DataFrame({"id": [1, 2, 3]}), on="id")
        return msg

    kind = pa.map_(pa.string(), pa.int64())
    maps = pa.array([[("k", 2**60 + 1), ("n", None)], None, []], kind)
    nested = pa.array([{"m": [("k", 1)]}, None, {"m": None}], pa.struct({"m": kind}))
    table = pa.table({"id": [1, 2, 3], "map": maps, "nested": nested})
    parquet.write_table(table, "in.parquet")
    result, _ = outcome(Flow().read_table("in.parquet").python(merge))
    assert result.to_pylist() == table.to_pylist()
    assert result["map"].type == kind


@pytest.mark.parametrize(
    ("cell", "kind", "scale"),
    [
        (Decimal(350_000_000), pa.decimal128(18, 2), 30),
        (350_000_000, pa.int64(), 30),
        (Decimal(4 * 10**20), pa.decimal128(38, 0), 18),
    ],
)
def test_decimals_do_not_wrap_around_when_they_get_more_places(cell, kind, scale, is_streamed):
    large, fine = pa.array([cell], kind), pa.array([Decimal("0.5")], pa.decimal128(38, scale))
    parquet.write_table(pa.table({"a": large, "b": fine}), "in.parquet")
    for formula in ("coalesce(a, b)", "max(a, b)"):
        result, _ = outcome(Flow().read_table("in.parquet").add_column("r", formula))
        assert result["r"].to_pylist() == [cell]
    objects = pd.DataFrame({"a": pd.Series([Decimal(cell)], dtype=object)})
    assert to_arrow(objects)["a"].to_pylist() == [cell]


def test_large_amounts_are_rounded_up_only_from_half_a_cent(is_streamed):
    amounts = [123456789012.345, 987654321098.765, 512345678901.2348, 84033613445.37497]
    parquet.write_table(pa.table({"a": amounts}), "in.parquet")
    result, _ = outcome(Flow().read_table("in.parquet").add_column("r", "round(a, 2)"))
    rounded = [123456789012.35, 987654321098.77, 512345678901.23, 84033613445.37]
    assert result["r"].to_pylist() == rounded


@pytest.mark.parametrize(
    ("cell", "is_rounded"),
    [
        ("1234567890.12345678", True),
        ("1234567890123.4567", True),
        ("98765432.98765432", True),
        ("1234567890.1234567", False),  # as Python writes a float
        ("1234567890.0999999", False),  # as %.17g does
        ("1234567890.12500000", False),
    ],
)
def test_a_decimal_in_a_csv_file_is_not_rounded_silently(cell, is_rounded, is_streamed):
    rows = "1,2.5\n" * 100_000
    Path("in.csv").write_text(f"id,amount\n{rows}2,{cell}\n{rows}")
    result, log = outcome(Flow().read_table("in.csv").filter_rows("id = 2"))
    assert result["amount"].to_pylist() == [float(cell)]
    assert ('Column "amount" was rounded' in log) == is_rounded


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


@pytest.mark.parametrize("step", [1, -1])
def test_timestamps_with_and_without_a_zone_keep_their_clock_times(step):
    texts = ["2024-01-01 10:00:00+02:00", None, "2024-01-01 23:00:00"][::step]
    cells = pd.Series([x and datetime.datetime.fromisoformat(x) for x in texts], dtype=object)
    result, log = outcome(Flow().notebook_variable(pd.DataFrame({"at": cells})))
    assert result["at"].to_pylist() == texts
    assert 'Column "at" was written as text' in log


def test_a_time_of_day_keeps_its_nanoseconds_in_duckdb():
    table = pa.table({"at": pa.array([36_000_123_456_789, None], pa.time64("ns"))})
    parquet.write_table(table, "in.parquet")
    node = Flow().read_table("in.parquet").sql("FROM payload", engine="duckdb", output="dataframe")
    assert outcome(node)[0]["at"].equals(table["at"])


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


def test_lists_are_counted_beside_the_minimum_of_uuids():
    ids = pa.array([bytes([n]) * 16 for n in (2, 1, 3)], pa.uuid())
    table = pa.table({"g": [1, 1, 1], "tags": [["a"], ["b"], ["a"]], "id": ids})
    parquet.write_table(table, "in.parquet")
    rows = Flow().read_table("in.parquet")
    result, _ = outcome(rows.group_rows("g", n=col("tags").n_unique(), low=col("id").min()))
    assert result.to_pylist() == [{"g": 1, "n": 2, "low": "01010101-0101-0101-0101-010101010101"}]


@pytest.mark.parametrize(
    "times",
    [
        ["2024-06-01T18:00:00+09:00", "2024-06-01T10:00:00-07:00"],
        ["2024-06-01T02:30:00Z", "2024-06-01T02:30:00.500Z"],
        ["2024-10-27T02:30:00+02:00", "2024-10-27T02:10:00+01:00"],
        ["2024-06-01T02:30:00", "2024-06-01 03:00:00"],
        ["2024-06-01 02:30:00+01", "2024-06-01 03:00:00+01"],
    ],
)
def test_timestamps_as_text_are_ordered_by_their_moments(times, is_streamed):
    parquet.write_table(pa.table({"at": times[::-1]}), "in.parquet")
    assert outcome(Flow().read_table("in.parquet").sort_rows("at"))[0]["at"].to_pylist() == times
    latest, _ = outcome(Flow().read_table("in.parquet").group_rows(at=col("at").max()))
    assert latest["at"].to_pylist() == times[1:]


@pytest.mark.parametrize(
    "condition",
    [
        "at between '2024-01-01' and '2024-01-31'",
        "at = '2024-01-31'",
        "at < '2024-01-31 18:00:00'",
        "at <= '2024-01-31T17:00:00+02:00'",
    ],
)
def test_timestamps_as_text_are_compared_by_value(condition, is_streamed):
    times = ["2024-01-31T15:00:00Z", "2024-02-01T01:00:00Z"]
    parquet.write_table(pa.table({"at": times}), "in.parquet")
    result, _ = outcome(Flow().read_table("in.parquet").filter_rows(condition))
    assert result["at"].to_pylist() == times[:1]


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


def source(**columns):
    parquet.write_table(pa.table(columns), "in.parquet")
    return Flow().read_table("in.parquet")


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


@pytest.mark.parametrize("engine", ["sqlite", "duckdb"])
def test_sql_names_exactly_the_columns_whose_type_changes(engine):
    kinds = pa.int32(), pa.int64(), pa.uint64(), pa.float32(), pa.decimal128(12, 2), pa.date32()
    columns = {f"c{at}": pa.array([1, None], kind) for at, kind in enumerate(kinds)}
    columns |= {"id": pa.array([bytes(16), None], pa.uuid()), "ok": pa.array([True, None])}
    node = source(**columns).sql("SELECT * FROM payload", engine=engine, output="dataframe")
    result, log = outcome(node)
    for name, cells in columns.items():
        assert log.count(f'"{name}"') == (result[name].type != cells.type), name


@pytest.mark.parametrize("cells", [[], [None], [1]])
def test_sql_names_a_wider_decimal_with_any_number_of_values(cells):
    node = source(k=pa.array(cells, pa.decimal128(12, 3)))
    _, log = outcome(node.sql("SELECT * FROM payload", output="dataframe"))
    assert '"k" (was decimal(12,3))' in log


@pytest.mark.parametrize("name", ["in.csv", "in.xlsx"])
def test_a_header_without_rows_names_the_columns_without_a_type(name):
    frame = pd.DataFrame(columns=["id", "kg"])
    (frame.to_csv if name == "in.csv" else frame.to_excel)(name, index=False)
    table, log = outcome(Flow().read_table(name, types={"kg": float}))
    assert table["kg"].type == pa.float64()
    assert 'Without rows, "id" became text' in log


def test_sqlite_names_the_types_that_it_cannot_store():
    node = source(id=pa.array([bytes(16)], pa.uuid()), n=pa.array([1], "i4"))
    with node.sql(table="t", file="out.db").flow.run() as run:
        assert run.wait(60)
    assert any('"id" (TEXT), "n" (BIGINT)' in line.text for line in run.logs())


@pytest.mark.parametrize("is_exact", [False, True])
def test_sql_names_decimals_that_become_floats(is_exact):
    options = {"engine": "duckdb", "output": "dataframe", "exact_decimals": is_exact}
    _, log = outcome(Flow().inject(once=True).sql("SELECT 1.25::DECIMAL(12,2) p", **options))
    assert ('"p" (was decimal(12,2)). For exact types, turn on Exact' in log) != is_exact


def test_long_integers_and_intervals_are_named():
    assert '"h" has integers' in outcome(source(h=pa.array([2**63], "u8")), "out.xlsx")[1]
    Path("in.jsonl").write_text(f'{{"h": {2**63}}}\n')
    assert '"h" has very large' in outcome(Flow().read_table("in.jsonl", keep_types=True))[1]
    with pytest.importorskip("duckdb").connect() as database:
        database.sql("COPY (SELECT INTERVAL 2 HOURS span) TO 'in.parquet'")
    assert '"span" is INTERVAL' in outcome(Flow().read_table("in.parquet"))[1]


@pytest.mark.parametrize("other", [17, None])
def test_unsigned_integers_are_divided_exactly(other, is_streamed):
    cells = [other, 17776805813723356275]
    node = source(h=pa.array(cells, "u8")).add_column("r", "h % 16 - 9")
    result, log = outcome(node.add_column("q", "h // 1000"))
    assert result["r"].to_pylist() == [x and x % 16 - 9 for x in cells]
    assert result["q"].to_pylist() == [x and x // 1000 for x in cells]
    assert "rounded" not in log


def test_nanoseconds_beside_a_far_date_stay_text():
    cells = ["2024-01-01 10:00:00.123456789", "9999-12-31 00:00:00"]
    Path("in.csv").write_text("id,t\n1,{}\n2,{}\n".format(*cells))
    result, log = outcome(Flow().read_table("in.csv"))
    assert result["t"].to_pylist() == cells
    assert '"t" was read as text' in log


def test_floats_padded_with_zeros_are_streamed(is_streamed):
    Path("in.csv").write_text("id,x\n" + "".join(f"{n},{n / 4:.18f}\n" for n in range(999)))
    result, log = outcome(Flow().read_table("in.csv"))
    assert (result["x"].to_pylist(), log) == ([n / 4 for n in range(999)], "")


def test_a_join_of_uuids_and_text_is_not_called_as_of(is_streamed):
    ids = source(id=pa.array([bytes(16)], pa.uuid()))
    parquet.write_table(pa.table({"id": ["00000000-0000-0000-0000-000000000000"]}), "b.parquet")
    result, log = outcome(ids.join_tables(ids.flow.read_table("b.parquet"), on="id", how="inner"))
    assert (len(result), "as-of" in log) == (1, False)


def test_is_not_true_names_its_equivalent():
    with pytest.raises(Exception, match="ok != true"):
        outcome(source(ok=[True]).filter_rows("ok is not true"))
    result, _ = outcome(source(ok=[True, False, None]).filter_rows("ok != true"))
    assert result["ok"].to_pylist() == [False, None]


@pytest.mark.parametrize("test", ["d <= '2024-01-31'", "d in ('2024-01-31')", "iso < d"])
@pytest.mark.parametrize(
    ("cells", "warns"),
    [
        (["TBA", "TBA", "31.01.2024"], True),
        (["TBA", "TBA", "2024-01-31 10:00"], True),
        (["2024-01-31 10:00 CET"], True),
        (["TBA", "TBA", "2024-01-31"], False),
    ],
)
def test_dates_that_are_compared_as_text_warn_however_few(is_streamed, cells, warns, test):
    _, log = outcome(source(d=cells, iso=["2024-01-01"] * len(cells)).add_column("x", test))
    assert log.count('"d" is ordered as text') == warns


@pytest.mark.parametrize("item", ["2024-01-31", "2024-01-31T10:00:00"])
@pytest.mark.parametrize("day", ["{}.01.2024 10:00", "2024-01-{} 10:00"])
def test_in_finds_the_text_dates_that_are_equal(is_streamed, day, item):
    node = source(d=[day.format(31), day.format(30), "TBA", None])
    table, _ = outcome(node.add_column("x", f"d in ('{item}', 'TBA')"))
    assert table["x"].to_pylist() == [True, False, True, False]


def test_an_append_sees_the_date_format_beside_a_word():
    Path("old.csv").write_text("n,d\n1,20.03.2024\n2,TBA\n")
    node = source(n=[3], d=[datetime.date(2024, 3, 21)]).write_table("old.csv", append=True)
    assert "another date format" in outcome(node)[1]


@pytest.mark.parametrize("zone", ["CET", "Asia/Shanghai", ""])
def test_a_database_names_the_zone_that_it_drops(zone):
    for cell in (pd.Timestamp("2024-03-13 10:00"), f"2024-03-14 15:30:00 {zone}".strip()):
        with source(t=[cell]).sql(engine="duckdb", file="t.duckdb", table="a").flow.run() as run:
            assert run.wait(60)
    assert any("drops the time zone" in line.text for line in run.logs()) == bool(zone)


@pytest.mark.parametrize("suffix", ["csv", "db", "feather", "json", "parquet", "xlsx"])
def test_uuids_are_written_in_every_format(is_streamed, suffix):
    node = source(id=pa.array([b"\xab" * 16, None], pa.uuid()), n=[1, 2]).filter_rows("n < 2")
    [cell] = outcome(node, f"out.{suffix}")[0]["id"].to_pylist()
    assert str(cell).replace("-", "") == "ab" * 16


def test_an_append_accepts_a_header_with_other_spacing():
    Path("old.csv").write_text("n,net kg\n1,2\n")
    outcome(source(n=[3], **{"net  kg": [4]}).write_table("old.csv", append=True))
    assert Path("old.csv").read_text() == "n,net kg\n1,2\n3,4\n"


@pytest.mark.parametrize("zone", [None, "Europe/Berlin"])
@pytest.mark.parametrize("engine", ["duckdb", "sqlite"])
def test_a_query_keeps_the_unit_of_times_or_names_the_column(engine, zone):
    kind = pa.timestamp("ms", zone)
    parquet.write_table(pa.table({"t": pa.array([1], kind)}), "in.parquet")
    query = (
        Flow()
        .read_table("in.parquet")
        .sql("SELECT * FROM payload", engine=engine, output="dataframe")
    )
    table, log = outcome(query)
    assert (table["t"].type.unit != "ms") == ('"t" (was timestamp[ms' in log)


@pytest.mark.parametrize(
    ("first", "warns"),
    [("Ann,", True), ("Ann,NULL", True), ("A-1,open", True), ("id,due", False), ("q1,due", False)],
)
def test_a_header_that_resembles_the_rows_gets_a_warning(first, warns):
    Path("a.csv").write_text(f"{first}\nA-2,2024-01-02\nA-3,2024-01-03\n")
    assert ("it may be data" in "".join(read_table("a.csv", Options()).warnings)) == warns


@pytest.mark.parametrize("nest", [lambda x: [x], lambda x: {"at": x}])
@pytest.mark.parametrize("zones", [(None, "Asia/Tokyo"), ("UTC", None)])
def test_an_append_refuses_nested_times_of_another_zone(nest, zones):
    old, new = (pa.table({"v": [nest(pd.Timestamp("2024-01-01", tz=x))]}) for x in zones)
    parquet.write_table(old, "a.parquet")
    with pytest.raises(TableError, match="nested times"):
        write(from_arrow(new), "a.parquet", Style(appends=True), LocalPublishing(), Options())


def test_names_that_differ_in_outer_spaces_are_written():
    save(pd.DataFrame({"a": [1], "a ": [2]}), "a.parquet")
    assert parquet.read_table("a.parquet").to_pylist() == [{"a": 1, "a ": 2}]


def test_json_numbers_that_are_read_as_text_keep_their_digits():
    data = b'[{"fw": 3.1, "n": 3.10}, {"fw": 3.10, "n": 1.5}]'
    frame = read_table(data, Options(types={"fw": "text"})).frame
    assert frame.to_dict("list") == {"fw": ["3.1", "3.10"], "n": [3.1, 1.5]}


def test_lists_from_json_are_keys_like_those_from_parquet():
    Path("a.json").write_text('[{"id": 1, "v": ["a"]}, {"id": 1, "v": ["a"]}]')
    for node in (
        Flow().read_table("a.json").unique_rows(),
        Flow().read_table("a.json").group_rows("v"),
    ):
        assert outcome(node)[0]["v"].to_pylist() == [["a"]]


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


@pytest.mark.parametrize(
    ("text", "warning"),
    [
        ("host,address\nweb,192.168.100.101\ndb,10.168.100.102\n", "IP addresses"),
        ("app,version\nweb,2024.1.2\ndb,2023.3.4\n", "may hold versions"),
        ("n,at\n1,2016-12-31 23:59:60\n2,2017-01-01 00:00:00\n", "leap seconds"),
        ("a,n,\nx,1,\n,,\na,n,p\n" + "y,2,3\n" * 9, "Skipped above"),
    ],
)
def test_doubtful_readings_get_a_warning(text, warning):
    assert warning in "".join(read_table(text.encode(), Options()).warnings)


@pytest.mark.parametrize(("usual", "odd"), [("2024-01-01", "0224-01-15"), ("30:00:00", "7:30")])
def test_the_place_of_an_odd_cell_changes_nothing(usual, odd):
    results = set()
    for place in (0, 33_333):
        rows = (f"{at},x,{odd if at == place else usual}\n" for at in range(50_000))
        Path("a.csv").write_text("i,k,v\n" + "".join(rows))
        reading = read_table("a.csv", Options())
        results.add((reading.frame["v"].dtype, len(reading.warnings)))
    assert len(results) == 1


def test_a_csv_append_warns_of_times_with_and_without_a_zone():
    Path("a.csv").write_text("at\n2024-01-01 10:00\n")
    new = pd.DataFrame({"at": [pd.Timestamp("2024-02-03 10:30Z")]})
    warnings = write(new, "a.csv", Style(appends=True), LocalPublishing(), Options())
    assert "with and without a time zone" in "".join(warnings)


def test_merged_numbers_and_negative_times_in_a_workbook_get_a_warning():
    book = openpyxl.Workbook()
    book.epoch, sheet = CALENDAR_MAC_1904, book.active
    for row in (["item", "shipping", "balance"], ["a", 100, -0.25], ["b", None, 0.75]):
        sheet.append(row)
    sheet["C2"].number_format = sheet["C3"].number_format = "h:mm"
    sheet.merge_cells("B2:B3")
    book.save("a.xlsx")
    negative, merged = read_table("a.xlsx", Options()).warnings
    assert "negative time" in negative
    assert 'Merged numbers in "shipping"' in merged


@pytest.mark.parametrize("orient", ["columns", "split"])
@pytest.mark.parametrize("labels", [[0, 1], [2023, 2024]])
def test_row_labels_in_json_are_not_dropped_silently(orient, labels):
    data = pd.DataFrame({"v": [10, 20]}, labels).to_json(orient=orient).encode()
    assert ["2024" in x for x in read_table(data, Options()).warnings] == [True] * bool(labels[0])


@pytest.mark.parametrize("name", ["000000_0", "b.txt", "b.csv.1", "README.txt", "_SUCCESS"])
def test_a_folder_names_the_data_files_that_it_skips(name):
    for each in ("a.csv", name):
        Path(each).write_text("n\n1\n")
    assert (name in "".join(read_table(".", Options()).warnings)) == (name[0] in "0b")


@pytest.mark.parametrize("nest", [lambda x: [x], lambda x: {"at": x}])
def test_an_append_keeps_the_instants_of_nested_times(nest):
    cells = [nest(pd.Timestamp("2024-01-01", tz=zone)) for zone in ("UTC", "Asia/Tokyo")]
    parquet.write_table(pa.table({"v": cells[:1]}), "a.parquet")
    new = from_arrow(pa.table({"v": cells[1:]}))
    warnings = write(new, "a.parquet", Style(appends=True), LocalPublishing(), Options())
    assert "not their local times" in warnings[0]
    assert parquet.read_table("a.parquet")["v"].to_pylist() == cells


@pytest.mark.parametrize("mask", [r"00000\-0000", "000-00-0000", r"\(000\)\ 000000"])
def test_a_code_format_keeps_leading_zeros(mask):
    book = openpyxl.Workbook()
    for row in (["name", "zip"], ["a", 21341234]):
        book.active.append(row)
    book.active["B2"].number_format = mask
    book.save("a.xlsx")
    assert read_table("a.xlsx", Options()).frame["zip"].tolist() == ["021341234"]


@pytest.mark.parametrize("text", ["[ROW, ROW]", "ROW\nROW"])
def test_a_repeated_json_key_gets_one_warning(text):
    data = text.replace("ROW", '{"a": 1, "a": 2, "b": 3, "b": 3}').encode()
    assert ['the key "a"' in x for x in read_table(data, Options()).warnings] == [True]


def test_the_schema_of_a_json_table_is_not_its_rows():
    data = pd.DataFrame({"a": [1], "b": [2]}).to_json(orient="table", index=False).encode()
    assert read_table(data, Options()).frame.to_dict("list") == {"a": [1], "b": [2]}


@pytest.mark.parametrize("labels", [range(2), range(2023, 2025), [7, 4]])
def test_an_unnamed_index_in_parquet_is_logged(labels):
    pd.DataFrame({"v": [1, 2]}, labels).to_parquet("a.parquet")
    assert ("unnamed" in "".join(read_table("a.parquet", Options()).notes)) == bool(labels[0])


@pytest.mark.parametrize(
    ("cell", "warns"),
    [("01/31/2024", 1), ("2024-01-31T10:00:00", 1), ("1.234,56", 1), ("2024-01-31", 0), ("12", 0)],
)
def test_the_text_of_a_converted_column_gets_a_warning(is_streamed, cell, warns):
    Path("a.csv").write_text("k;v\n" + f"a;{cell}\n" * 30_000)
    renamed = Flow().read_table("a.csv").select_columns(renames=[{"column": "v", "to": "w"}])
    assert outcome(renamed.add_column("x", "left(w, 2)"))[1].count("not as in the file") == warns
    text = Flow().read_table("a.csv", types={"v": "text"}).add_column("x", "left(v, 2)")
    assert outcome(text)[0]["x"].unique().to_pylist() == [cell[:2]]


def test_appending_two_currencies_gets_a_warning(is_streamed):
    for name, unit in (("a.csv", "$"), ("b.csv", "£")):
        Path(name).write_text(f"k,v\na,{unit}5.00\n", "utf-8")
    flow = Flow()
    both = flow.gather(flow.read_table("a.csv"), flow.read_table("b.csv")).append_tables()
    assert '"v" had the units' in outcome(both)[1]


@pytest.mark.parametrize("formula", ["date(t)", "date(trim(t))"])
@pytest.mark.parametrize("time", ["00:00:00", "10:00:00"])
def test_date_warns_of_a_time_in_text(is_streamed, formula, time):
    node = source(t=["2024-01-30 00:00:00"] * 50 + [f"2024-01-31 {time}"]).add_column("d", formula)
    assert ("keeps any time" in outcome(node)[1]) == (time[0] == "1")


@pytest.mark.parametrize("formula", ["today() - due > 30", "at - due > at", "(at - due) * 24 > 1"])
def test_an_empty_column_is_subtracted_as_dates_or_days(is_streamed, formula):
    Path("a.csv").write_text("at,due\n2024-01-31,\n")
    assert outcome(Flow().read_table("a.csv").add_column("x", formula))[0]["x"].to_pylist() == [
        False
    ]


@pytest.mark.parametrize(
    ("first", "second", "level"),
    [
        ("k;v\na;10,50\n", 'k,v\nb,"1,200"\n', "warnings"),
        ("k,v\na,10.50\n", "k;v\nb;1.200\n", "warnings"),
        ("k,v\na,13/01/2024\n", "k,v\nb,02/03/2024\n", "notes"),
    ],
)
def test_a_notation_that_another_file_decides_is_reported(first, second, level):
    Path("a.csv").write_text(first)
    Path("b.csv").write_text(second)
    assert 'b.csv: Column "v" is ambiguous' in "".join(getattr(read_table(".", Options()), level))


@pytest.mark.parametrize("cell", ["1.200 €", "1.20 €"])
def test_an_amount_with_three_places_gets_a_warning(cell):
    reading = read_table(f"k,v\na,{cell}\nb,950 €\n".encode(), Options())
    assert ["thousands" in text for text in reading.warnings] == [True] * ("200" in cell)


def test_checks_in_their_own_pass_give_the_same_result(is_streamed, monkeypatch):
    def joined():
        table = source(k=[1, 1, 2, None], n=[1, 2, 3, 4])
        return outcome(table.join_tables(table.filter_rows("n < 3"), on="k"))

    expected = joined()
    assert "multiplies rows" in expected[1]
    monkeypatch.setattr("vgd_kernel.features.tables.plan.lowering.results._SHARED_PASS_ROWS", 0)
    assert joined() == expected


@pytest.mark.parametrize("rows", [3, 30_001])
@pytest.mark.parametrize("ending", ["DHL Total,1\nb,1", "Amount due,1", "To pay,SUM", "Totally,1"])
def test_a_total_with_another_label_gets_a_warning(is_streamed, rows, ending):
    Path("a.csv").write_text("k,v\n" + "a,1.25\n" * rows + ending.replace("SUM", str(rows * 1.25)))
    assert outcome(Flow().read_table("a.csv"))[1].count("count values twice") == (
        "ly" not in ending
    )


@pytest.mark.parametrize(
    ("cells", "warning"),
    [
        (["01.02.03", "02.01.04", "12.05.01"], "may hold codes"),
        (["2024-03-01 08:00-12:00", "2024-03-01 13:00-17:00"], "range of times"),
    ],
)
def test_codes_and_ranges_that_parse_as_dates_get_a_warning(cells, warning):
    text = "slot,n\n" + "".join(f"{cell},1\n" for cell in cells)
    assert warning in "".join(read_table(text.encode(), Options()).warnings)


def test_the_units_and_codes_in_number_formats_are_not_lost_silently():
    book = openpyxl.Workbook()
    for row in (["w", "code", "fee", "net"], [1, 901.1, 5, "100.50"], [1, 8471.3, 6]):
        book.active.append(row)
    formats = {"A2": '0 "kg"', "A3": '0" t"', "B2": "0000.00", "B3": "0000.00", "C2": "0 €"}
    for cell, format in formats.items():
        book.active[cell].number_format = format
    book.active.merge_cells("D2:D3")
    book.save("a.xlsx")
    reading = read_table("a.xlsx", Options())
    assert reading.frame["code"].tolist() == ["0901.10", "8471.30"]
    assert '"kg", "t"' in reading.warnings[0]
    assert 'Merged numbers in "net"' in reading.warnings[1]
    assert "C was read without its unit, €" in "".join(reading.notes)


@pytest.mark.parametrize(
    ("order", "number", "time"),
    [
        ("seconds", 1743465600, "00:00"),
        ("seconds", 1743465600.123, "00:00:00.123"),
        ("milliseconds", 1743465600000.1, "00:00:00.0001"),
        ("excel", 45748.3333333333, "08:00"),
    ],
)
def test_times_from_numbers_have_no_binary_noise(is_streamed, order, number, time):
    table, _ = outcome(source(t=[number, None]).dates_and_text("t", action="read", order=order))
    assert table["t"].to_pylist() == [pd.Timestamp(f"2025-04-01 {time}"), None]


def test_a_map_is_split_into_columns():
    maps = pa.array([[("a", 1)], None, [("b", 2)]], pa.map_(pa.string(), pa.int64()))
    table, _ = outcome(source(m=maps).dates_and_text("m", action="columns"))
    assert table.to_pydict() == {"m.a": [1, None, None], "m.b": [None, None, 2]}


ROUNDINGS = {
    "round({}, 2)": lambda x: Fraction(int(abs(x) * 100 + Fraction(1, 2)), 100 if x > 0 else -100),
    "round_even({}, 2)": lambda x: round(x, 2),
    "round_even({}, -1)": lambda x: round(x, -1),
    "floor({})": math.floor,
    "ceil({})": math.ceil,
}


@pytest.mark.parametrize("rounding", ROUNDINGS)
@pytest.mark.parametrize(
    ("formula", "exact"),
    [
        ("p * (1 / 12)", lambda p, n: p / 12),
        ("p * 7 * (1 - n / 28)", lambda p, n: p * 7 * (28 - n) / 28),
        ("p - p / (n - 30)", lambda p, n: p - p / (n - 30)),
        ("p * (1 / (n + 0.5))", lambda p, n: p * 2 / (2 * n + 1)),
    ],
)
def test_decimals_with_a_quotient_are_rounded_exactly(is_streamed, rounding, formula, exact):
    prices = [Decimal(cents).scaleb(-2) for cents in range(-12_000, 12_000, 6)]
    counts = [at % 29 for at in range(len(prices))]
    rows = source(p=[*prices, None], n=[*counts, None])
    table, log = outcome(rows.add_column("r", rounding.format(formula)))
    expected = map(ROUNDINGS[rounding], map(exact, map(Fraction, prices), counts))
    assert table["r"].to_pylist() == [*expected, None]
    assert "memory" not in log


@pytest.mark.parametrize(("other", "warns"), [("€10", True), ("$7", False), ("7", False)])
def test_converting_several_currencies_to_numbers_warns(is_streamed, other, warns):
    rules = [{"action": "number", "columns": [name]} for name in "ab"]
    _, log = outcome(source(a=["$10.50", other, None], b=["1.5"] * 3).clean_table(rules))
    assert ("several currencies" in log) == warns
    assert "memory" not in log


def test_json_text_is_split_into_columns():
    table, _ = outcome(source(m=['{"a": 1}', None]).dates_and_text("m", action="columns"))
    assert table.to_pydict() == {"m.a": [1, None]}


def test_a_typed_field_that_no_record_has_keeps_its_type():
    Path("a.jsonl").write_text('{"n": 1}\n')
    types = {"n": "decimal(9,2)", "due": "day"}
    table, log = outcome(Flow().read_table("a.jsonl", types=types))
    assert table.schema.types == [pa.decimal128(9, 2), pa.date32()]
    assert 'No record has "due"' in log


@pytest.mark.parametrize("rows", [3, 300_000])
def test_an_empty_last_record_is_treated_like_any_other(rows):
    data = b"a,b\n" + b"x,1\n" * rows + b",\n\n"
    assert "Skipped as empty" in read_table(data, Options()).warnings[0]
    assert len(read_table(data, Options(keeps_types=True)).frame) == rows + 1


@pytest.mark.parametrize("condition", ["month = 2", "month in (2, 3)", "month between 2 and 9"])
def test_a_number_selects_partitions_with_leading_zeros(monkeypatch, condition):
    monkeypatch.setitem(runtime_services(), Planner, LazyPlanner(TableSettings(table_lazy_rows=1)))
    rows = pa.table({"n": [1, 2, 10], "month": ["01", "02", "10"]})
    parquet.write_to_dataset(rows, "lake", ["month"])
    with next(Path("lake/month=10").iterdir()).open("r+b") as file:
        file.write(b"PAR1" + bytes(20))
    table, _ = outcome(Flow().read_table("lake").filter_rows(condition))
    assert table.to_pydict() == {"n": [2], "month": ["02"]}


@pytest.mark.parametrize(
    ("formula", "texts"),
    [
        ("round(" * 8 + "f" + " * 2, 2)" * 8, ["85.76", "128.0"]),
        ("round(p * f, 2)", ["39.98", "5.00"]),
        ("round(p * (b - a) / 365, 2)", ["119.94", "0.0"]),
        ("p * f > 6", ["True", "False"]),
        ("p * (b - a)", ["43778.10", "0.00"]),
        ("p * (1 - n * 0.05)", ["47.9760", "10.0000"]),
        ("p - round(p / 1.19, 2)", ["19.15", "1.60"]),
        ("if(n = 0, 0, round(p * (1 / n), 2))", ["10.00", "0.00"]),
    ],
)
def test_formulas_with_floats_and_decimals_are_streamed(is_streamed, formula, texts):
    days = [datetime.date(2023, 1, 1), datetime.date(2024, 1, 1)]
    prices = [Decimal("119.94"), Decimal("10.00")]
    rows = source(p=prices, f=[1 / 3, 0.5], n=[12, 0], a=days, b=days[1:] * 2)
    table, log = outcome(rows.add_column("r", formula))
    assert (list(map(str, table["r"].to_pylist())), log) == (texts, "")


@pytest.mark.parametrize(("year", "warns"), [(24, False), (39, True), (72, True)])
def test_a_guessed_century_is_reported(is_streamed, year, warns):
    reading = read_table(f"d,n\n25/03/{year},1\n14/07/85,2\n".encode(), Options())
    assert "two-digit" in "".join(reading.warnings if warns else reading.notes)
    rows = source(d=[f"25/03/{year}"])
    _, log = outcome(rows.dates_and_text("d", action="read", order="format", format="%d/%m/%y"))
    assert ("two-digit" in log) == warns


@pytest.mark.parametrize("others", [[], ["OFF"] * 5])
@pytest.mark.parametrize(
    "times", [["08:00:00", "13:30:00"], ["8:00", "+13:30"], ["8:00 AM", "1:30 pm"]]
)
@pytest.mark.parametrize("condition", ['w > "8:00"', 'w = "13:30"', 'w in ("13:30", "x")', "w > v"])
def test_times_are_compared_by_value(is_streamed, times, others, condition):
    cells = [*times, *others, None]
    table, _ = outcome(source(w=cells, v=["9:00"] * len(cells)).filter_rows(condition))
    assert table["w"].to_pylist() == times[1:]


def test_times_with_seconds_or_halves_of_the_day_are_subtracted():
    rows = source(a=["08:00:00", "00:00:00"], b=["12:30 PM", "12:15 AM"])
    assert outcome(rows.add_column("h", "hours(b - a)"))[0]["h"].to_pylist() == [4.5, 0.25]


def test_a_total_of_times_is_reported():
    reading = read_table(b"id,name,w\n001,Ann,38:30\n002,Bo,20:15\nTotal,,58:45\n", Options())
    assert "may be a total" in reading.warnings[0]


def test_durations_in_sqlite_keep_their_meaning_or_warn():
    spans = [datetime.timedelta(hours=7.75)]
    with source(w=spans).sql(table="t", file="a.sqlite").flow.run() as run:
        assert run.wait(60)
    assert "seconds" in read_table("a.sqlite", Options()).warnings[0]
    for options in (Options(keeps_types=True), Options(types={"w": "duration"})):
        assert read_table("a.sqlite", options).frame["w"].tolist() == spans
    assert "cannot add up" in outcome(source(w=spans), "b.sqlite")[1]
    assert "7:45 as 7" in outcome(source(w=["7:45"]).sql("SELECT sum(w) FROM payload"))[1]


@pytest.mark.parametrize("pay", ["max(h - 8, 0) * r * 1.5", "if(h > 8, (h - 8) * r * 1.5, 0)"])
def test_the_noise_of_a_float_factor_decides_no_tie(is_streamed, pay):
    minutes = range(480, 800)
    rows = source(h=[m / 60 for m in minutes], r=[Decimal("21.10")] * len(minutes))
    table, _ = outcome(rows.add_column("x", f"round({pay}, 2)"))
    exact = (Fraction((m - 480) * 211, 400) for m in minutes)
    assert table["x"].to_pylist() == list(map(ROUNDINGS["round({}, 2)"], exact))


@pytest.mark.parametrize(
    ("formula", "warning"),
    [
        ('d >= "2024-01-05 00:00"', ""),
        ("d >= t", ""),
        ('left(t, 10) > "2024-01-01"', ""),
        ('d > "15.06.2024"', "as text"),
        ('trim(e) > "2024-01-01"', "as text"),
        ('t > "09:00"', "time of day"),
        ('w + "0:30"', "joins its times"),
    ],
)
def test_dates_in_text_are_taken_by_value_or_warn(is_streamed, formula, warning):
    rows = source(d=["2024-01-05"], e=["05.01.2024"], t=["2024-01-05T00:00:00"], w=["8:00"])
    table, log = outcome(rows.add_column("x", formula))
    assert warning in log if warning else table["x"].to_pylist() == [True]


@pytest.mark.parametrize(
    ("rows", "warning"),
    [("x,100,100\ny,80,closed\n", "different values"), ("x,3.1,3.10\n", "trailing zeros")],
)
def test_unpivoted_numbers_of_other_spellings_warn(rows, warning):
    Path("a.csv").write_text("t,a,b\n" + rows)
    values = Flow().read_table("a.csv").pivot_table(action="unpivot", rows=["t"])
    assert warning in outcome(values.group_rows("value"), "out.csv")[1]


@pytest.mark.parametrize("count", [1, 200_000])
@pytest.mark.parametrize(("other", "warns"), [(b"950", True), (b"0.950", False)])
def test_a_point_that_may_mark_thousands_warns(count, other, warns):
    reading = read_table(b"id,net\n" + b"a,1.200\nb,%s\n" % other * count, Options())
    assert ("thousands" in "".join(reading.warnings)) == warns


def test_files_with_different_currencies_warn_although_the_type_is_set():
    for name, sign in zip("ab", "€£", strict=True):
        Path(f"{name}.csv").write_text(f"id,net\n1,{sign}10\n", encoding="utf-8")
    [warning] = read_table("*.csv", Options(types={"net": "decimal(8,2)"})).warnings
    assert "€ in a.csv and £ in b.csv" in warning


@pytest.mark.parametrize("direction", ["backward", "forward", "nearest"])
@pytest.mark.parametrize("tolerance", ["", "2"])
def test_an_as_of_join_tells_long_decimals_apart(direction, tolerance):
    def matches(base):
        keys = [[*(base + x for x in each), None] for each in (range(-2, 14), (10, 0, 4))]
        tables = pa.table({"k": keys[0]}), pa.table({"k": keys[1], "v": list("abcd")})
        join = JoinTables(how="asof", direction=direction, tolerance=tolerance)
        return to_arrow(join.apply(*map(from_arrow, tables))[0])["v"].to_pylist()

    assert matches(Decimal(89 * 10**18)) == matches(0)


def test_empty_outer_columns_of_a_file_without_a_header_can_be_kept():
    data = b",1001,5,\n,1002,6,\n"
    assert "outer columns" in "".join(read_table(data, Options(header_row=0)).notes)
    assert read_table(data, Options(header_row=0, keeps_types=True)).frame.shape == (2, 4)


@pytest.mark.parametrize(
    "formula",
    [
        "fee * (1 - used / days)",
        "fee * max(0, 1 - used / days)",
        "(days - used) / 9 * net / 10 * 3",
    ],
)
def test_a_proration_is_rounded_like_its_exact_value(is_streamed, formula):
    rows = [(cents, used) for cents in range(5, 6000, 10) for used in range(31)]
    net = [Decimal(cents) / 100 for cents, _ in rows]
    table = source(
        net=net, fee=[*map(float, net)], used=[x for _, x in rows], days=[30] * len(rows)
    )
    result, log = outcome(table.add_column("r", f"round({formula}, 2)"))
    exact = [math.floor(x * (1 - Fraction(used, 30)) + Fraction(1, 2)) / 100 for x, used in rows]
    assert result["r"].to_pylist() == exact
    assert "in memory" not in log


@pytest.mark.parametrize(
    ("formula", "expected"),
    [
        ("starts_with(t, p)", [True, False, False, False]),
        ("ends_with(t, p)", [False, True, False, False]),
        ("not contains(t, p)", [False, False, True, True]),
        ("left(t, length(p))", ["Ab", "x", None, None]),
        ("right(t, n)", ["", "xy.", None, None]),
        ("substring(t, n + 2, 1)", ["b", "", None, None]),
        ("replace(t, p, '-')", ["Abc", "xy-", None, None]),
        ("hour(at) * 60 + minute(at)", [479, 1230, None, 0]),
        ("round(1 - 1 / x, 1)", [1.0, 0.7, None, -math.inf]),
    ],
)
def test_functions_take_columns(is_streamed, formula, expected):
    table = source(
        t=["Abc", "xy.", None, "z"],
        p=["aB", ".", "a", None],
        n=[0, 5, 1, None],
        x=[math.inf, 3, None, 0],
        at=["07:59:59", "8:30 PM", None, "00:00"],
    )
    assert outcome(table.add_column("r", formula))[0]["r"].to_pylist() == expected


@pytest.mark.parametrize(
    ("name", "last", "warns"),
    [("length (mm:ss)", "5:10", True), ("t", "1:02:10", True), ("worked (hh:mm)", "5:10", False)],
)
def test_likely_minutes_and_seconds_are_reported(name, last, warns):
    Path("in.csv").write_text(f"id,{name}\n1,4:30\n2,{last}\n")
    typed = Flow().read_table("in.csv", types={name: "duration"})
    for node in (typed, Flow().read_table("in.csv").add_column("r", f"hours(`{name}`)")):
        assert ("count as hours and minutes" in outcome(node)[1]) == warns


@pytest.mark.parametrize("fraction", [0.0, 0.25])
def test_epoch_times_do_not_depend_on_other_rows(fraction):
    step = DatesAndTexts(column="t", action="read", order="seconds")
    times = step.apply(pd.DataFrame({"t": [253402214400, -1 - fraction, None]}))[0]["t"]
    assert times.dtype == "datetime64[us]"
    assert times[0] == pd.Timestamp("9999-12-31")
    assert times[1].timestamp() == -1 - fraction


def test_a_list_of_codes_beside_shorter_ones_is_reported():
    Path("in.csv").write_text('zone,prefixes\na,"441,442,443"\nb,49\n')
    assert "may hold lists" in outcome(Flow().read_table("in.csv"))[1]


@pytest.mark.parametrize(
    "formula", ["net * 19 / 100", "x * 0.19", "net * 0.19", "net * (n / 200)", "net * 6 * n / 1200"]
)
def test_decimal_rounds_to_an_exact_type(is_streamed, formula):
    table = source(
        net=[Decimal("1200.00"), Decimal("-10.50"), None], x=[1200, -10.5, None], n=[38] * 3
    )
    result, log = outcome(table.add_column("r", f"decimal({formula}, 2)"))
    assert result["r"].type == pa.decimal128(38, 2)
    assert result["r"].to_pylist() == [228, -2, None]
    assert not log


@pytest.mark.parametrize("days", [0.5, 1.0, 1.5])
def test_fractional_days_across_a_clock_change_are_reported(is_streamed, days):
    table = source(at=[pd.Timestamp("2024-10-27", tz="Europe/London"), None], n=[days, 0.5])
    log = outcome(table.add_column("r", "at + n"))[1]
    assert ("Across a clock change" in log) == (days == 1.5)
    assert "in memory" not in log


@pytest.mark.parametrize("text", ["2024-01-31 {}:00:00", "31.01.2024 {}:00", "2024-01-31T{}:00Z"])
def test_the_end_of_a_day_is_the_next_midnight(is_streamed, text):
    cells = [text.format(hour) for hour in (23, 24)]
    Path("in.csv").write_text("n,at\n" + "".join(f"1,{cell}\n" for cell in cells))
    for node in (Flow().read_table("in.csv"), source(at=cells).dates_and_text("at", action="read")):
        first, last = outcome(node)[0]["at"].to_pylist()
        assert (last - first, last.day) == (datetime.timedelta(hours=1), 1)


def test_times_in_a_sheet_may_end_at_24_and_name_columns():
    book = openpyxl.Workbook()
    for row in (["at", 0.5, 1], [0.75, 1.5, 2.5], [1, 3.5, 4.5]):
        book.active.append(row)
    for cell in ("B1", "C1", "A2", "A3"):
        book.active[cell].number_format = "hh:mm"
    book.save("in.xlsx")
    assert read_table("in.xlsx", Options()).frame.to_dict("list") == {
        "at": ["18:00:00", "24:00:00"],
        "12:00:00": [1.5, 3.5],
        "24:00:00": [2.5, 4.5],
    }


def test_different_units_of_files_and_sheets_are_reported(is_streamed):
    book = openpyxl.Workbook()
    for unit in ("kWh", "MWh"):
        Path(f"{unit}.csv").write_text(f"meter,used\n,{unit}\nA,1.5\nB,2.5\n")
        sheet = book.create_sheet(unit)
        sheet.append(["meter", "used"])
        sheet.append(["A", 1.5])
        sheet["B2"].number_format = f'0.0 "{unit}"'
    book.save("in.xlsx")
    for node in (Flow().read_table("*.csv"), Flow().read_table("in.xlsx", sheet="*")):
        assert "but only its numbers were read" in outcome(node)[1]


def test_an_as_of_join_reports_repeated_keys():
    rates = pd.DataFrame({"k": [1, 1], "rate": [3, 4]})
    flow = Flow()
    left, right = map(flow.notebook_variable, (pd.DataFrame({"k": [2]}), rates))
    assert "only one of them" in outcome(left.join_tables(right, how="asof", on=["k"]))[1]


def test_a_report_shows_all_digits_of_decimals():
    cells = {"rate": [Decimal("0.285120001"), Decimal(1)], "factor": [1.02264, 1.02199]}
    (tile,) = tiles_of(from_arrow(pa.table(cells)), "", rows=9, decimal=".")
    assert ">0.285120001<" in tile.html
    assert ">1.02199<" in tile.html


@pytest.mark.parametrize("other", ["4006381333931", "4.00639E+12"])
def test_codes_that_a_spreadsheet_shortened_are_reported(is_streamed, other):
    rows = f"{other},2\n" * 20_000
    Path("in.csv").write_text(f"ean,n\n{rows}4.00638E+12,1\n{rows}")
    assert "may have dropped" in outcome(Flow().read_table("in.csv"))[1]


def test_an_empty_column_can_be_exported():
    Path("in.csv").write_text("order,closed\n1,\n2,\n")
    assert "pd.read_csv" in Flow().read_table("in.csv").debug().flow.to_python("pandas")


def test_other_partitions_keep_a_key_as_text():
    style = Style(partition_by=("k",), keeps_partitions=True)
    for key in ("01", "10"):
        frame = pd.DataFrame({"k": [key], "n": 1})
        assert not write_partitions([frame], "lake", style, LocalPublishing(), Options())


@pytest.mark.parametrize(
    ("function", "expected"),
    [
        ("running sum", [None, Decimal("9.9"), Decimal("9.9"), Decimal("13.2"), 0]),
        ("share", [None, 9.9 / 13.2, None, 3.3 / 13.2, None]),
        ("moving average", [None, 9.9, 9.9, 6.6, 0]),
    ],
)
def test_windows_over_decimals_are_streamed(is_streamed, function, expected):
    table = source(k=[1, 1, 1, 1, 2], v=[None, Decimal("9.9"), None, Decimal("3.3"), Decimal(0)])
    result, log = outcome(table.window(function, "v", by="k", to="r"))
    assert (result["r"].to_pylist(), log) == (expected, "")


def test_decimal_keeps_all_digits_of_text():
    table = source(t=["12345678901234567.89", None]).add_column("r", "decimal(t, 2)")
    assert outcome(table)[0]["r"].to_pylist() == [Decimal("12345678901234567.89"), None]


@pytest.mark.parametrize(
    "keys",
    [
        ["9:30 AM", "10:00 AM", "1:00 PM"],
        ["9", "10", "100"],
        ["9/30/2023", "10/1/2023", "1/2/2024"],
    ],
)
def test_groups_and_headings_are_ordered_like_sorted_rows(is_streamed, keys):
    for steps in (lambda x: x, lambda x: x.add_column("r", "running_sum(count)")):
        result, log = outcome(steps(source(k=keys[::-1]).group_rows("k")))
        assert (result["k"].to_pylist(), log) == (keys, "")
    assert outcome(source(k=keys[::-1]).pivot_table(column="k"))[0].column_names == keys


@pytest.mark.parametrize("other", ["09:30:00", "9:30 AM"])
def test_two_spellings_of_a_time_are_reported(is_streamed, other):
    def joined(**options):
        table = source(k=["9:30", "10:00"])
        rates = table.flow.notebook_variable(pd.DataFrame({"k": [other, "10:00"], "n": [1, 2]}))
        return outcome(table.join_tables(rates, on="k", **options))

    assert "did not match only because of number format" in joined()[1]
    assert joined(ignore_type=True)[0]["n"].to_pylist() == [1, 2]
    assert joined(how="asof")[0]["n"].to_pylist() == [1, 2]
    for step in (lambda x: x.group_rows("a"), lambda x: x.filter_rows("a = b")):
        log = outcome(step(source(a=["9:30", other, None], b=[other] * 3)))[1]
        assert log.startswith('Column "a" is text, so times such as')


def test_ranges_that_sort_as_text_and_gaps_in_running_sums_are_reported(is_streamed):
    table = source(slot=["9:30-10:00", "10:00-10:30"], n=[1, None]).sort_rows("slot")
    log = outcome(table.add_column("r", "100 - running_sum(n)"))[1]
    assert "ordered as text" in log
    assert "running_sum is empty" in log


@pytest.mark.parametrize("late", ["6pm", "6:00\u202fPM", "6:00\xa0p.m."])
def test_times_have_their_value_in_all_usual_spellings(is_streamed, late):
    slots = ["7am", "10:15 a.m.", late]
    assert outcome(source(s=slots[::-1]).sort_rows("s"))[0]["s"].to_pylist() == slots
    for bound in ("17:00", "5 PM"):
        table = source(s=[*slots, "9:00-10:00", "18:00-19:00"]).filter_rows(f"s >= '{bound}'")
        assert outcome(table)[0]["s"].to_pylist() == [late, "18:00-19:00"]
    ranges = source(s=[f"5-{late}"]).filter_rows("s > '9:00'")
    assert "Ranges of times" in outcome(ranges)[1]


@pytest.mark.parametrize("key", ["9:30", datetime.timedelta(hours=9.5)])
def test_a_time_key_joins_text_and_durations(is_streamed, key):
    table = source(k=[datetime.time(9, 30), datetime.time(10)])
    rates = table.flow.notebook_variable(pd.DataFrame({"k": [key], "n": [1]}))
    assert outcome(table.join_tables(rates, on="k"))[0]["n"].to_pylist() == [1, None]


@pytest.mark.parametrize(
    ("formula", "expected"),
    [
        ("round((at - due) * 1440)", 2130),
        ("hours(start)", 9.5),
        ("due + start", pd.Timestamp("2024-03-30 09:30")),
        ("start > '9:00'", True),
        ("coalesce(lag, '1h')", pd.Timedelta(1001)),
        ("if(n < 0, '1h', lag)", pd.Timedelta(1001)),
        ("lag > '1us'", True),
    ],
)
def test_times_of_different_types_and_units_are_streamed(is_streamed, formula, expected):
    table = source(
        at=[pd.Timestamp("2024-03-31 11:30")],
        due=[datetime.date(2024, 3, 30)],
        start=[datetime.time(9, 30)],
        lag=pa.array([1001], "duration[ns]"),
        n=[1],
    )
    result, log = outcome(table.add_column("x", formula).sort_rows("start"))
    assert (result["x"].to_pylist(), log) == ([expected], "")


@pytest.mark.parametrize("term", ["n", "duration(n)", "n * duration('1min')"])
def test_a_column_that_is_added_to_a_time_as_days_is_reported(is_streamed, term):
    _, log = outcome(source(t=[datetime.time(9)], n=[45]).add_column("x", f"t + {term}"))
    assert ("duration in days" in log) == (term == "n")


def test_times_of_day_have_an_average(is_streamed):
    table = source(t=[datetime.time(9), None, datetime.time(10)])
    result, _ = outcome(table.group_rows(x=col("t").mean()))
    assert result["x"].to_pylist() == [datetime.timedelta(hours=9.5)]
