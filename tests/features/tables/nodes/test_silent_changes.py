"""Readers, steps and writers keep each value and type, or say what they change."""

import datetime
import json
import math
import sqlite3
from contextlib import closing
from decimal import Decimal
from pathlib import Path

import pandas as pd
import pyarrow as pa
import pytest
from patience import PATIENCE_S
from pyarrow import parquet
from typed_tables import COLUMNS, comparable

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.nodes._figure import Chart, draw
from vgd_kernel.features.tables.nodes._formats.options import Options, TableError
from vgd_kernel.features.tables.nodes._formats.reader import read_table
from vgd_kernel.features.tables.nodes._formats.writing import Style, write
from vgd_kernel.features.tables.nodes._helpers.arrow_columns import (
    as_declared,
    as_objects,
    from_arrow,
    to_arrow,
)
from vgd_kernel.features.tables.publishing import LocalPublishing
from vgd_kernel.model import installed
from vgd_kernel.services.heavy.pickling import pack, unpack

pytestmark = pytest.mark.integration


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def read(*texts, suffix="csv", **options):
    for at, text in enumerate(texts):
        Path(f"{at}.{suffix}").write_text(text)
    return read_table(f"*.{suffix}", Options(**options))


def stored(table, name):
    return write(from_arrow(pa.table(table)), name, Style(), LocalPublishing(), Options())


def applied(type, *tables, **fields):
    step = installed().get(type)(**fields)
    frame, warnings = step.apply(*(from_arrow(pa.table(each)) for each in tables))
    return to_arrow(frame), warnings


def calculated(expression, **columns):
    table, warnings = applied("add column", columns, mode="expression", expression=expression)
    return table["result"], warnings


@pytest.mark.parametrize("rows", [1, 30_000])
def test_numbers_that_merge_across_csv_files_get_a_warning(rows):
    files = ("c,v\n" + f"{cell},1\n" * rows for cell in ("3.10", "3.1"))
    (warning,) = read(*files).warnings
    assert 'Column "c" has "3.1" and "3.10"' in warning
    assert not read("c,v\n3.10,1\n", "c,v\n3.2,1\n").warnings


def test_rounded_digits_get_a_warning():
    rows = '{"p": 1234567890123456.78, "q": 0.30000000000000004, "l": [0.1234567890123456789]}'
    assert [text.split()[2] for text in read(rows, suffix="jsonl").warnings] == ['"p"', '"l"']
    (warning,) = read("a,b\n18446744073709551615,1\n", types={"a": "number"}).warnings
    assert '"a" was rounded' in warning


@pytest.mark.parametrize("cells", [[True, 1, "1"], [True, 1, 2.5], [2**53 + 1, 0.5]])
def test_mixed_json_cells_stay_as_they_are_with_the_types_of_the_source(cells):
    reading = read(json.dumps([{"c": cell} for cell in cells]), suffix="json", keeps_types=True)
    assert repr(reading.frame["c"].tolist()) == repr(cells)


@pytest.mark.parametrize("row", ["1.10, x'00'", "2, NULL", "NULL, NULL"])
def test_the_types_of_a_sqlite_table_do_not_depend_on_its_rows(row):
    with closing(sqlite3.connect("in.db")) as database:
        database.executescript(
            f"CREATE TABLE t (p DECIMAL(10,2), b BLOB); INSERT INTO t VALUES ({row})"
        )
    assert to_arrow(read_table("in.db", Options()).frame).schema.types == [
        pa.float64(),
        pa.binary(),
    ]


@pytest.mark.parametrize("chunks", [[], [["a"], ["b"]]])
def test_a_column_of_any_number_of_chunks_reaches_another_process(chunks):
    frame = from_arrow(pa.table({"k": pa.chunked_array(chunks, pa.string())}))
    assert unpack(pack(frame)).equals(frame)


def test_a_null_object_adds_no_column():
    rows = '{"id": 1, "o": {"a": 1}, "z": null}\n{"id": 2, "o": null}'
    assert list(read(rows, suffix="jsonl").frame) == ["id", "z", "o.a"]


def test_constraints_and_metadata_are_named_as_not_kept():
    fields = [pa.field("a", pa.int32(), nullable=False), pa.field("b", pa.int32())]
    parquet.write_table(pa.table([[1], [2]], pa.schema(fields, {"geo": "{}"})), "in.parquet")
    (note,) = read_table("in.parquet", Options()).notes
    assert note.endswith('not kept: "a", "geo".')


def test_int96_times_that_lose_nanoseconds_get_a_warning():
    far = [datetime.datetime.fromisoformat("9999-12-31")]
    table = pa.table({"far": far, "fine": pa.array([1001], pa.timestamp("ns"))})
    parquet.write_table(table, "in.parquet", use_deprecated_int96_timestamps=True)
    (warning,) = read_table("in.parquet", Options()).warnings
    assert '"fine" lost its nanoseconds' in warning


def test_times_of_day_in_excel_are_kept_or_their_conversion_is_logged():
    times = [datetime.time(1, 30), None, datetime.time(0)]
    table = from_arrow(pa.table({"id": [1, 2, 3], "took": times}))
    write(table, "out.xlsx", Style(), LocalPublishing(), Options())
    exact = read_table("out.xlsx", Options(keeps_types=True)).frame
    assert to_arrow(exact)["took"].to_pylist() == times
    assert 'column "took" were read as text' in read_table("out.xlsx", Options()).notes[0]


def test_nested_cells_are_json_and_times_keep_nanoseconds():
    table = {
        "s": [{"a": Decimal("1.50"), "d": datetime.date(2024, 1, 1)}],
        "t": pa.array([1], pa.time64("ns")),
        "d": pa.array([-1001], pa.duration("ns")),
    }
    stored(table, "out.csv")
    struct, *times = read_table("out.csv", Options(keeps_types=True)).frame.iloc[0]
    assert json.loads(struct) == {"a": "1.50", "d": "2024-01-01"}
    assert times == ["00:00:00.000000001", "-00:00:00.000001001"]
    frame = from_arrow(pa.table({"t": pa.array([1, None], pa.time64("ns"))}))
    assert to_arrow(as_declared(as_objects(frame))) == to_arrow(frame)


def test_the_rows_of_a_map_with_empty_cells_can_be_written():
    maps = pa.array([[("a", 1)], None, []], pa.map_(pa.string(), pa.int32()))
    table, _ = applied("dates and texts", {"m": maps}, column="m", action="rows")
    parquet.write_table(table, "out.parquet")
    assert parquet.read_table("out.parquet")["m"].to_pylist() == [
        {"key": "a", "value": 1},
        None,
        None,
    ]


LONG = pa.array([Decimal(10**19 + 1), Decimal(10**19), Decimal(-3), None], pa.decimal128(20))
SECONDS = pa.array([1, 2], pa.duration("s"))
MS = datetime.timedelta(milliseconds=1)


@pytest.mark.parametrize(
    ("expression", "cells", "expected"),
    [
        ("sqrt(x)", pa.array([127], pa.int8()), [math.sqrt(127)]),
        ("exp(x)", pa.array([100], pa.int16()), [math.exp(100)]),
        ("running_sum(x)", [1, math.inf, None, 2], [1, math.inf, None, math.inf]),
        ("x % 7", LONG, [4, 3, 4, None]),
        ("rank(x)", LONG, [1, 2, 3, None]),
        ("x / 2", SECONDS, [500 * MS, 1000 * MS]),
        ("mean(x)", SECONDS, [1500 * MS] * 2),
        ("x in (0.1, 7)", pa.array([0.1, 0.2], pa.float32()), [True, False]),
        ("x = previous(x)", [None, False, False], [False, False, True]),
    ],
)
def test_formulas_on_narrow_and_wide_types(expression, cells, expected):
    result, warnings = calculated(expression, x=cells)
    assert (result.to_pylist(), warnings) == (expected, [])


def test_a_code_is_larger_than_any_number():
    result, warnings = calculated("max(x)", x=["9", "100", "14a"])
    assert (result.to_pylist(), warnings) == (["14a"] * 3, [])


def test_text_dates_without_a_clear_day_get_a_warning_when_ordered():
    _, [warning] = applied("sort rows", {"d": ["01/02/2024", "03/01/2023"]}, by=[{"column": "d"}])
    assert "which part is the day" in warning
    assert calculated("d > '2023-06-01'", d=["01/02/2024", "03/01/2023"])[1] == [warning]


@pytest.mark.parametrize(
    "cells",
    [
        [9.5, True],
        [True, 9.5],
        [[9.5], [False]],
        [[{"k": "price", "v": 9.5}, {"k": "gift", "v": True}]],
    ],
)
def test_booleans_among_floats_are_not_written_as_numbers(cells):
    frame = pd.DataFrame({"v": pd.Series(cells, dtype=object)})
    with pytest.raises(TableError, match="single supported type"):
        write(frame, "a.parquet", Style(), LocalPublishing(), Options())


def test_booleans_beside_floats_are_written_to_their_own_field():
    cells = [{"v": 9.5, "is_gift": True}, {"v": 1.0, "is_gift": math.nan}]
    write(pd.DataFrame({"v": cells}), "a.parquet", Style(), LocalPublishing(), Options())
    assert [x["is_gift"] for x in parquet.read_table("a.parquet")["v"].to_pylist()] == [True, None]


@pytest.mark.parametrize(
    "counts", [pa.array([3, None], "uint8"), pa.array([2**64 - 1, 0], "uint64")]
)
def test_unsigned_integers_keep_the_places_of_decimals(counts):
    result, warnings = calculated("a * n * a", a=[Decimal("1.10")] * 2, n=counts)
    assert result.to_pylist() == [n and Decimal("1.21") * n for n in counts.to_pylist()]
    assert (result.type.scale, warnings) == (4, [])


def test_booleans_return_from_sqlite():
    stored({"ok": [True, None, False]}, "a.sqlite")
    cells = to_arrow(read_table("a.sqlite", Options(keeps_types=True)).frame)["ok"]
    assert (cells.type, cells.to_pylist()) == (pa.bool_(), [True, None, False])
    assert list(read_table("a.sqlite", Options()).frame["ok"].dropna()) == [1, 0]


def test_dialing_prefixes_keep_their_plus_sign():
    assert list(read("country,prefix\nDE,+49\nUS,+1\n").frame["prefix"]) == ["+49", "+1"]


@pytest.mark.parametrize(
    ("cells", "warns"),
    [
        ("0.1, 0.10000000000000001", True),
        ("1, 1.0000000000000001", True),
        ("9.000000000000001, 9.000000000000002", True),
        ("0.10000000000000001, 0.10000000000000001, 0.5, null", False),
    ],
)
def test_json_numbers_that_become_one_float_get_a_warning(cells, warns):
    reading = read_table(f'{{"v": [{cells}]}}'.encode(), Options(format="json"))
    assert ['"v"' in text for text in reading.warnings] == [True] * warns


@pytest.mark.parametrize(
    ("texts", "warnings"),
    [
        (["a,b\n20.12.2026,01/04/2027"], 1),
        (["a\n20.12.2026", "a\n01/04/2027"], 1),
        (["a,b\n20/12/2026,01/04/2027"], 0),
        (["a\n20/12/2026", "a\n01/04/2027"], 0),
    ],
)
def test_a_date_order_from_another_notation_gets_a_warning(texts, warnings):
    assert ["another notation" in each for each in read(*texts).warnings] == [True] * warnings


def test_the_largest_text_warns_if_numbers_merge():
    assert "1.10 is equal" in calculated("max(x)", x=["1.10", "1.1"])[1][0]
    summaries = [{"function": "max", "column": "x"}]
    assert (
        "1.10 is equal" in applied("group rows", {"x": ["1.10", "1.1"]}, summaries=summaries)[1][0]
    )


def test_a_format_without_colons_reads_two_offsets():
    cells = {"s": ["20241027 0200+0200", "20241027 0200+0100"]}
    fields = {"column": "s", "action": "read", "order": "format", "format": "%Y%m%d %H%M%z"}
    table, _ = applied("dates and texts", cells, **fields)
    assert [each.astimezone(datetime.UTC).hour for each in table["s"].to_pylist()] == [0, 1]


def make_database(name, rows):
    with closing(sqlite3.connect(name)) as database:
        database.executescript(
            "CREATE TABLE t (net DECIMAL(10,2), ok BOOLEAN, day DATE, note TEXT);"
            f"INSERT INTO t VALUES {rows}"
        )


@pytest.mark.parametrize("row", ["(19.9, 1, '2024-01-31', NULL)", "(NULL, NULL, NULL, NULL)"])
@pytest.mark.parametrize(
    ("keep_types", "types"),
    [
        (True, ["decimal128(10, 2)", "bool", "date32[day]", "string"]),
        (False, ["double", "int64", "timestamp[us]", "string"]),
    ],
)
def test_sqlite_columns_have_the_same_types_every_day(row, keep_types, types):
    make_database("a.db", f"{row}, {row}")
    flow = Flow()
    flow.read_table("a.db", keep_types=keep_types).write_table("b.parquet")
    with flow.run() as run:
        run.wait()
    table = parquet.read_table("b.parquet")
    assert [str(x).removeprefix("large_") for x in table.schema.types] == types
    Path("b.parquet").unlink()
    exec(flow.to_python(), {"__name__": "__main__"})
    assert parquet.read_table("b.parquet").to_pylist() == table.to_pylist()


@pytest.mark.parametrize("net", [1.005, 123456789.5, math.inf])
def test_sqlite_values_that_do_not_fit_their_declared_type_stay(net):
    make_database("a.db", f"({str(net).replace('inf', '9e999')}, 2, NULL, NULL)")
    result = read_table("a.db", Options(keeps_types=True))
    assert (result.frame["net"][0], result.frame["ok"][0]) == (net, 2)
    assert sum("is declared as" in x for x in result.warnings) == 2
    assert sum("was not kept" in x for x in read_table("a.db", Options()).notes) == 1


@pytest.mark.parametrize("last", ["0", "NULL"])
def test_sqlite_booleans_export_to_pandas(last):
    with closing(sqlite3.connect("a.db")) as database:
        database.executescript(f"CREATE TABLE t (ok BOOLEAN); INSERT INTO t VALUES (1), ({last})")
    flow = Flow()
    flow.read_table("a.db", keep_types=True).write_table("b.parquet")
    exec(flow.to_python("pandas"), {"__name__": "__main__"})
    assert parquet.read_table("b.parquet").schema.types == [pa.bool_()]


def test_an_empty_sqlite_text_column_takes_the_type_of_the_other_files():
    make_database("a.db", "(1, 1, NULL, NULL)")
    make_database("b.db", "(1, 1, NULL, '12')")
    assert read_table("*.db", Options()).frame["note"][1] == 12


def test_a_sqlite_date_stays_a_date_with_keep_types():
    with closing(sqlite3.connect("a.db")) as database:
        database.executescript(
            "CREATE TABLE t (d DATE); INSERT INTO t VALUES ('2024-01-31'), (NULL)"
        )
    flow = Flow()
    flow.read_table("a.db", keep_types=True).write_table("b.db").write_table("b.parquet")
    with flow.run() as run:
        run.wait()
    expected = [datetime.date(2024, 1, 31), None]
    assert parquet.read_table("b.parquet")["d"].to_pylist() == expected
    assert read_table("b.db", Options(keeps_types=True)).frame["d"][0] == expected[0]
    Path("b.parquet").unlink()
    exec(flow.to_python(), {"__name__": "__main__"})
    assert parquet.read_table("b.parquet")["d"].to_pylist() == expected


@pytest.mark.parametrize(
    ("function", "name"), [("mean", "born"), ("std", "single"), ("first", "size")]
)
def test_an_aggregate_of_empty_cells_has_the_usual_type(function, name):
    kind, values = COLUMNS[name]
    summaries = [{"function": function, "column": "x"}]
    tables = ({"x": pa.array(cells, kind)} for cells in (values, [None]))
    usual, empty = (applied("group rows", each, summaries=summaries)[0] for each in tables)
    assert usual.schema.types == empty.schema.types


BYSTANDERS = [
    ("add column", {"mode": "expression", "expression": "id * 2"}),
    ("filter rows", {"mode": "expression", "expression": "id > 0"}),
    ("sort rows", {"by": [{"column": "id", "order": "descending"}]}),
    ("unique rows", {}),
    ("select columns", {"action": "front", "columns": "k"}),
    ("clean table", {"rules": [{"action": "blank rows"}, {"action": "down", "columns": "k"}]}),
    ("dates and texts", {"column": "k", "action": "rows"}),
    ("window", {"function": "previous", "column": "id", "by": "k"}),
    ("pivot table", {"action": "unpivot", "columns": "k"}),
    ("check table", {"rules": [{"test": "not empty", "columns": "k"}], "action": "route"}),
    *(("join tables", {"how": how}) for how in ("left", "outer", "semi", "anti", "cross")),
]


@pytest.mark.parametrize(("type", "fields"), BYSTANDERS)
def test_columns_that_a_step_does_not_name_keep_their_types_and_values(type, fields):
    columns = {x: pa.array([own[0], None, own[-1]], kind) for x, (kind, own) in COLUMNS.items()}
    table = pa.table({"id": [0, 1, 2], "k": ["a b", None, "c"], **columns})
    others = [{"k": ["c", "d"]}] if type == "join tables" else []
    result, _ = applied(type, table, *others, **fields)
    for name in COLUMNS:
        expected = table[name].take(result["id"])
        assert result[name].type == expected.type, name
        assert comparable(result[name].to_pylist()) == comparable(expected.to_pylist()), name


def written(name, columns, **style):
    return write(pd.DataFrame(columns), name, Style(**style), LocalPublishing(), Options())


@pytest.mark.parametrize("name", ["t.parquet", "t.feather"])
def test_times_of_day_keep_their_offsets(name):
    texts = ["10:00:00", "10:00:00+02:00", "10:00:00-05:00"]
    times = [*map(datetime.time.fromisoformat, texts)]
    columns = {"t": times, "nested": [[x] for x in times], "plain": times[:1] * 3}
    assert not written(name, columns)
    table = to_arrow(read_table(name, Options()).frame).to_pydict()
    assert table == {**columns, "t": texts, "nested": [[x] for x in texts]}


@pytest.mark.parametrize("appends", [False, True])
def test_sqlite_tables_whose_names_differ_in_case_stay_apart(appends):
    names = {"north": "north", "North": "North (2)", "North (2)": "North (2) (2)", "a*/": "a*/"}
    for sheet, table in [*names.items()] * 2:
        warnings = written("m.db", {"v": [sheet]}, sheet=sheet, appends=appends)
        assert [f'"{table}"' in text for text in warnings] == [True] * (sheet != table)
    with closing(sqlite3.connect("m.db")) as database:
        for sheet, table in names.items():
            assert database.execute(f'SELECT v FROM "{table}"').fetchall() == [(sheet,)] * (
                1 + appends
            )


def test_an_older_sqlite_table_is_found_in_any_case():
    with closing(sqlite3.connect("m.db")) as database:
        database.execute("CREATE TABLE Sales (v INTEGER)")
        assert not written("m.db", {"v": [1]}, sheet="sales", appends=True)
        with pytest.raises(TableError, match="apart from case"):
            written("m.db", {"v": [1], "V": [2]}, sheet="sales", appends=True)
        assert database.execute("SELECT v FROM Sales").fetchall() == [(1,)]
    [warning] = written("m.db", {"v": [2]}, sheet="sales")
    assert '"Sales" was replaced by "sales"' in warning


def test_a_shortened_sheet_name_is_reported_exactly():
    [warning] = written("m.xlsx", {"v": [1]}, sheet="Charging sessions Berlin Mitte 2026-01")
    assert '"Charging sessions Berlin Mitte " (with the final space)' in warning


def test_numbered_folders_and_unlike_files_are_no_series():
    assert not stored({"kg": [1]}, "1/s-1.parquet")
    assert not stored({"kg": [1.5]}, "2/s-1.parquet")
    assert not stored({"kg": [1], "n": [1]}, "2/s-2.parquet")


@pytest.mark.parametrize("keeps_types", [False, True])
@pytest.mark.parametrize(("other", "warns"), [("-a", True), ("''-a", False), ("-b", False)])
def test_cells_that_differ_only_in_an_escape_give_a_warning(other, warns, keeps_types):
    reading = read(f"id,v\n1,'-a\n2,{other}\n", keeps_types=keeps_types)
    assert ['"v"' in x and "apostrophe" in x for x in reading.warnings] == [True] * warns


@pytest.mark.parametrize(
    ("cells", "kind", "warns"),
    [("1.5 2", "float64", True), ("1 2", "int64", False), ("1 NA", "Int64", False)],
)
def test_a_column_that_is_set_to_integer_warns_of_floats(cells, kind, warns):
    Path("a.csv").write_text("k,v\n" + "".join(f"a,{cell}\n" for cell in cells.split()))
    node = Flow().read_table("a.csv", types={"v": int})
    with node.flow.run() as run:
        assert run.output(node.id)["v"].dtype == kind
    warnings = [line.text for line in run.logs() if line.level == "warn"]
    assert ['"v" is set to integer' in text for text in warnings] == [True] * warns


@pytest.mark.parametrize(
    ("text", "warns"),
    [
        ("k,v\nShell,10\nBP,20\nTotal,30", True),
        ("k,v\nShell,10\nBP,20\nTotal:,30", False),
        ("k,v\nShell,10\nEsso,20\nTOTAL,30", False),
        ("k,v,w\nShell,10,1\nBP,20,3\nTotal,30,4", False),
        ("k,c,v\nShell,NL,10\nBP,UK,20\nTotal,,30", False),
        ("k,v\n" + "Shell,10\n" * 5 + "Total,50", False),
    ],
)
def test_a_total_that_could_be_data_gives_a_warning(text, warns):
    reading = read(text)
    assert len(reading.frame) == text.count("\n") - 1
    assert ["skipped as a total" in each for each in reading.warnings] == [True] * warns


@pytest.mark.parametrize("suffix", ["json", "sqlite", "xlsx"])
def test_declared_text_that_loses_a_plus_sign_gives_a_note(suffix):
    stored({"v": ["+4930123", "+441234"], "n": ["-1", "2"]}, f"a.{suffix}")
    reading = read_table(f"a.{suffix}", Options())
    assert list(reading.frame["v"]) == [4930123, 441234]
    assert ['"v"' in text for text in reading.notes if "plus sign" in text] == [True]
    assert not read_table(f"a.{suffix}", Options(types={"v": "number"})).warnings


@pytest.mark.parametrize(
    ("cells", "count"),
    [
        (["9007199254740993", "9007199254740992", "0.5"], 1),
        (["1.000000000000000001", "1.000000000000000002", None], 1),
        (["9007199254740993", "9007199254740992", None], 0),
        (["0.30000000000000004", "1.500000000000000000"], 0),
    ],
)
def test_text_that_loses_digits_in_a_step_gets_a_warning(cells, count):
    for _, warnings in (
        *(calculated(x, s=cells) for x in ("number(s)", "s + 0", "number(trim(s))")),
        applied("clean table", {"s": cells}, rules=[{"action": "number", "columns": ["s"]}]),
        applied("group rows", {"s": cells}, summaries=[{"column": "s", "function": "sum"}]),
    ):
        assert sum('"s" has more digits' in text for text in warnings) == count
    assert not calculated("s > 1", s=cells)[1]


@pytest.mark.parametrize(
    ("type", "cells"),
    [("decimal(9,2)", "0.5\n5%"), ("number", "5 €\n$5"), ("integer", "1.5"), ("day", "1/2/2024")],
)
def test_a_set_type_holds_or_a_strict_reading_fails(type, cells):
    assert read(f"b\n{cells}\n", types={"b": type}).warnings
    with pytest.raises(TableError, match='"b" cannot be read as'):
        read(f"b\n{cells}\n", types={"b": type}, is_strict=True)


def test_the_year_1_is_a_day():
    reading = read("d\n2024-01-01\n0001-01-01\n", types={"d": "day"})
    assert (reading.frame["d"][1], reading.warnings) == (datetime.date.min, [])


def test_like_escape_names_the_backslash():
    with pytest.raises(Exception, match="escape with a backslash"):
        calculated("s like '1!%' escape '!'", s=["1%"])
    assert calculated(r"s like '1\%'", s=["1%", "10"])[0].to_pylist() == [True, False]


def test_another_file_resolves_the_dates_of_a_strict_reading():
    reading = read("d\n1/2/2024\n", "d\n13/2/2024\n", types={"d": "day"}, is_strict=True)
    assert reading.frame["d"][0] == datetime.date(2024, 2, 1)


def test_intervals_without_months_are_durations_in_parquet():
    stored({"span": [pa.MonthDayNano([0, 1, 5000]), None]}, "t.parquet")
    assert parquet.read_table("t.parquet")[0].to_pylist() == [datetime.timedelta(1, 0, 5), None]
    with pytest.raises(TableError, match="no type for"):
        stored({"span": [pa.MonthDayNano([1, 0, 0])]}, "t.parquet")


@pytest.mark.parametrize(
    ("formula", "count"), [("a + b", 1), ("number(a) + number(b)", 0), ("concat(a, b)", 0)]
)
def test_adding_two_text_columns_gets_a_warning(formula, count):
    _, warnings = calculated(formula, a=["007", "010"], b=["010", "007"])
    assert sum("so + adds it" in text for text in warnings) == count


@pytest.mark.parametrize("amounts", [[], [Decimal("0.5")], [Decimal("999.5")]])
def test_a_product_with_38_places_has_one_type_whatever_its_size(amounts):
    columns = {
        "a": pa.array(amounts, pa.decimal128(12, 2)),
        "x": pa.array([Decimal("0.5")] * len(amounts), pa.decimal128(38, 18)),
    }
    for formula in ("a * x * x", "round(a * x * x, 18)"):
        cells, warnings = calculated(formula, **columns)
        assert (cells.type, warnings) == (pa.decimal128(38, 18), [])
        assert cells.to_pylist() == [each / 4 for each in amounts]


def test_text_times_a_float_has_one_type_with_or_without_values():
    texts = pa.array(["7"])
    for rows in (texts, texts[:0]):
        cells, warnings = calculated("number(s) * 1.0", s=rows)
        assert (cells.type, warnings) == (pa.float64(), [])


def test_a_dropped_currency_is_logged():
    assert '"p" was read without its unit, £' in str(read("id,p\n3,£5.00\n").notes)


def test_json_lines_without_rows_are_read_with_a_note():
    reading = read("", suffix="jsonl")
    assert (len(reading.frame), len(reading.notes), reading.warnings) == (0, 1, [])
    assert read("", '{"a": 1}', suffix="jsonl").frame.to_dict("list") == {"a": [1]}


@pytest.mark.parametrize(("other", "count"), [('"$"#,##0', 1), ("[$CHF-807] 0", 1), ('0 "€"', 0)])
def test_several_currency_formats_in_a_column_get_a_warning(other, count):
    with pd.ExcelWriter("t.xlsx", engine="openpyxl") as book:
        pd.DataFrame({"net": [100, 200]}).to_excel(book, index=False)
        for cell, format in (("A2", "[$€-407] 0"), ("A3", other)):
            book.sheets["Sheet1"][cell].number_format = format
    assert str(read_table("t.xlsx", Options()).warnings).count("several currencies") == count


def test_types_that_differ_between_files_are_logged():
    stored({"v": [Decimal("1.5")], "n": [1]}, "a.parquet")
    stored({"v": [2.5, 1], "n": [1, None]}, "b.parquet")
    (note,) = read_table("*.parquet", Options()).notes
    assert '"v" got a common type' in note


@pytest.mark.parametrize("name", ["t.csv", "t.xlsx", "t.json", "t.db"])
def test_an_open_end_that_its_zone_moves_out_of_range_is_named(name):
    cells = pa.array([253402300799 * 10**6, None], pa.timestamp("us", "Europe/Berlin"))
    with pytest.raises(TableError, match='"end" has local times outside'):
        stored({"end": cells}, name)
    stored({"end": cells.cast(pa.timestamp("us", "UTC"))}, name)


@pytest.mark.parametrize("append", [False, True])
def test_a_query_without_rows_is_written_with_its_columns(append):
    Path("t.csv").write_text("a,b\n1,2\n")
    flow = Flow()
    flow.inject(once=True).sql("SELECT 1 a, 2 b WHERE 0").write_table("t.csv", append=append)
    with flow.run() as run:
        assert run.wait(PATIENCE_S)
        assert not [line for line in run.logs() if line.level == "error"]
    assert Path("t.csv").read_text().split() == ["a,b", "1,2"][: 1 + append]


NO_ROWS = "SELECT 1 a, 2 b WHERE 0"


def test_steps_and_queries_get_the_columns_of_a_query_without_rows():
    Path("t.csv").write_text("a,c\n1,2\n")
    flow = Flow()
    empty = flow.inject(once=True).sql(NO_ROWS)
    joined = flow.read_table("t.csv").join_tables(empty, on="a", how="left")
    counted = empty.group_rows(n=col.count())
    queried = empty.sql("SELECT count(b) n FROM payload")
    with flow.run() as run:
        assert run.wait(PATIENCE_S)
        assert list(run.output(joined)) == ["a", "c", "b"]
        assert run.output(counted).to_dict("records") == run.output(queried) == [{"n": 0}]


@pytest.mark.parametrize(
    ("if_exists", "queries", "rows"),
    [
        ("append", [NO_ROWS, "SELECT 1 a, 2 b"], [(1, 2)]),
        ("replace", ["SELECT 1 a, 2 b", NO_ROWS], []),
    ],
)
def test_a_query_without_rows_is_stored(if_exists, queries, rows):
    for query in queries:
        flow = Flow()
        table = flow.inject(once=True).sql(query).sort_rows("a")
        table.sql(file="t.db", table="t", if_exists=if_exists)
        with flow.run() as run:
            assert run.wait(PATIENCE_S)
    with closing(sqlite3.connect("t.db")) as database:
        assert database.execute("SELECT a, b FROM t").fetchall() == rows


def test_a_zone_that_is_guessed_across_files_is_logged():
    reading = read("t\n2025-07-01T12:00+02:00\n", "t\n2025-12-01T12:00+01:00\n")
    assert any('"t" was read in the time zone Europe/Berlin' in note for note in reading.notes)


@pytest.mark.parametrize("time", ["10-26 02:30", "10-26 03:30", "03-30 02:30", "10-26"])
def test_a_typed_time_in_a_repeated_hour_gets_a_warning(time):
    times = pa.array([0], pa.timestamp("us", "Europe/Berlin"))
    warnings = calculated(f"t >= '2025-{time}'", t=times)[1]
    assert ["occurs twice" in each for each in warnings] == [True] * (time == "10-26 02:30")


@pytest.mark.parametrize(
    ("first", "second", "text"), [(None, 10, "become text"), (5, "24E01", "becomes a number")]
)
def test_an_append_that_sqlite_converts_gets_a_warning(first, second, text):
    stored({"v": [first]}, "t.sqlite")
    frame = pd.DataFrame({"v": [second]})
    assert text in write(frame, "t.sqlite", Style(appends=True), LocalPublishing(), Options())[0]


@pytest.mark.parametrize("engine", ["sqlite", "duckdb"])
@pytest.mark.parametrize("cell", ["24E01", "3.10"])
def test_codes_that_sql_stores_as_numbers_get_a_warning(engine, cell):
    flow = Flow()
    rows = flow.inject(payload=[{"v": cell}], once=True)
    rows.sql(engine=engine, table="t", setup="CREATE TABLE t (v DOUBLE)")
    with flow.run() as run:
        assert run.wait(PATIENCE_S)
        assert any("Store codes as TEXT" in line.text for line in run.logs())


@pytest.mark.parametrize("ids", [[2**53, 2**53 + 1], ["007", "7"]])
def test_each_id_gets_its_own_bar(ids):
    figure = draw([{"id": id, "v": 1} for id in ids], Chart("bar", "id", ("v",)))
    assert figure["layout"]["xaxis"]["type"] == "category"
    assert figure["data"][0]["x"] == list(map(str, ids))


def test_over_names_the_window_node():
    with pytest.raises(Exception, match='"window" node'):
        calculated("x / sum(x) over (partition by g)", x=[1])


def test_excel_names_both_losses_of_a_zoned_time():
    zone, digits = stored({"t": pa.array([1], pa.timestamp("us", "UTC"))}, "t.xlsx")
    assert ("time zones" in zone, "microseconds" in digits) == (True, True)


@pytest.mark.parametrize("keeps_types", [False, True])
def test_a_removed_apostrophe_is_logged(keeps_types):
    (note,) = read("c,v\n'-x,1\n", keeps_types=keeps_types).notes
    assert '"c" lost the apostrophe' in note
