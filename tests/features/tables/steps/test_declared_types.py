"""What a source declares is kept from read to write."""

import datetime
import json
import sqlite3
import struct
from contextlib import closing
from decimal import Decimal
from pathlib import Path

import duckdb
import pandas as pd
import pyarrow as pa
import pytest
from pyarrow import parquet

from vgd_kernel import Flow
from vgd_kernel.features.tables.formats.appending import append
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.partition_writing import write_partitions
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.formats.sources import local_sources
from vgd_kernel.features.tables.formats.writing import Style, write
from vgd_kernel.features.tables.nodes.dates_and_texts import DatesAndTexts
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import (
    as_declared,
    as_objects,
    from_arrow,
    to_arrow,
)
from vgd_kernel.features.tables.plan.files import File, NotScannedError
from vgd_kernel.features.tables.plan.parquet import scan_parquet
from vgd_kernel.features.tables.publishing import LocalPublishing
from vgd_kernel.model.errors import FlowError

pytestmark = pytest.mark.integration

ID = 2**60 + 1
TYPED = pa.table({
    "n": [2, 1],
    "amount": pa.array([Decimal("1.50"), None], pa.decimal128(15, 2)),
    "day": [datetime.date(2024, 2, 29), None],
    "paid": pa.nulls(2, pa.date32()),
    "void": pa.nulls(2),
    "ref": [{"id": ID}, {"id": None}],
    "ids": [[ID, None], []],
    "pairs": pa.array([[("a", ID)], [("b", None)]], pa.map_(pa.string(), pa.int64())),
})  # fmt: skip


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    parquet.write_table(TYPED, "in.parquet")


def finish(node):
    with node.flow.run() as run:
        run.wait(60)
        assert not [line.text for line in run.logs() if line.level == "error"]
        return run.values()


def copied():
    return parquet.read_table("out.parquet")


def test_unchanged_columns_are_written_with_their_types_and_values():
    table = Flow("copy").read_table("in.parquet").sort_rows("ids").sort_rows("n")
    finish(table.write_table("out.parquet"))
    assert copied().equals(parquet.read_table("in.parquet").sort_by("n"))
    assert pd.read_parquet("out.parquet")["amount"].tolist() == [None, Decimal("1.50")]


def test_python_gets_objects_and_the_types_outlast_it():
    def change(msg):
        table = msg["payload"]
        assert (table.dtypes.iloc[1:] == "object").all()
        assert table["amount"].tolist() == [Decimal("1.50"), None]
        assert table["ref"].tolist() == [{"id": ID}, {"id": None}]
        return {"payload": table.assign(day=table["day"].map(str))}

    table = Flow("python").read_table("in.parquet").filter_rows("n > 0") >> change
    finish(table.write_table("out.parquet"))
    assert copied().drop(["day"]).equals(parquet.read_table("in.parquet").drop(["day"]))
    assert copied()["day"].to_pylist() == ["2024-02-29", "None"]


def test_arrow_columns_of_the_flows_own_code_stay_as_they_are():
    def make(_):
        return {
            "payload": pd.read_parquet("in.parquet", columns=["n", "day"], dtype_backend="pyarrow")
        }

    (table,) = finish(
        (Flow("own").read_table("in.parquet") >> make).sort_rows("n").sort_rows("day").debug()
    )
    assert table["day"].dt.year.tolist() == [2024, pd.NA]


def read(path, **options):
    return read_table(path, Options(**options))


def save(frame, path, **style):
    return write(pd.DataFrame(frame), path, Style(**style), LocalPublishing(), Options())


@pytest.mark.parametrize("path", ["t.json", "t.xlsx", "t.sqlite"])
def test_declared_text_is_not_merged_and_other_conversions_are_logged(path):
    table = {"release": ["3.1", "3.10", "3.9"], "area": ["10115", "NULL", "20095"]}
    save(table, path)
    reading = read(path)
    assert reading.frame["release"].tolist() == table["release"]
    assert not reading.warnings
    assert any('"3.1" and "3.10" would be the same number' in text for text in reading.notes)
    assert reading.frame["area"].tolist() == [10115, pd.NA, 20095]
    assert reading.notes[-1].startswith('The text in "area" was read as numbers.')
    exact = read(path, keeps_types=True)
    assert (exact.frame.to_dict("list"), exact.warnings, exact.notes) == (table, [], [])


@pytest.mark.parametrize("rows", [0, 30_000])
def test_a_csv_file_keeps_equal_numbers_apart_but_not_prices(rows):
    Path("t.csv").write_text("Item,price\n1.1,4.20\n" + "1.9,4.35\n" * rows + "1.10,4.35\n")
    frame = read("t.csv").frame
    assert (list(frame["Item"].iloc[[0, -1]]), frame["price"].dtype) == (["1.1", "1.10"], float)


def test_float_gives_floats_and_number_integers_on_a_day_with_whole_values():
    Path("t.csv").write_text("kg,n,none\n1,1,\n2,2,\n")
    types = {"kg": float, "n": "number", "none": float}
    (table,) = finish(Flow("float").read_table("t.csv", types=types).debug())
    assert list(map(str, table.dtypes)) == ["float64", "int64", "float64"]


@pytest.mark.parametrize(
    ("text", "warning"),
    [
        (",0,1\n0,1.5,2.5\n1,3.5,4.5\n2,3.5,4.5\n", "Row 1 looks like data"),
        ("name\nSmith, John\nDoe, Jane\nLee, Kim\n", 'Skipped above the table: "name"'),
        ("Ann,Bonn\nBob,Lyon\nCleo,Bonn\n", "may be data"),
        ("metric,value\nMin,1\nMax,3\nMean,2\n", "skipped as a total"),
        ("metric,value\nMin,1\nMax,3\nSum,4\n", "skipped as a total"),
        ("a\n1\n\n3\n", "Skipped as empty"),
        pytest.param("a\n" + "123\n" * 40_000 + "\n" + "3\n" * 200, "Skipped as empty", id="large"),
    ],
)
def test_a_guess_about_a_row_that_may_be_data_is_a_warning(text, warning):
    Path("t.csv").write_text(text)
    assert warning in " ".join(read("t.csv").warnings)


def test_sheets_with_similar_names_stay_apart_and_are_read_together():
    names = [f"Quarterly sales of the region of {side}" for side in "NS"] + ["north", "North"]
    for n, name in [*enumerate(names), (9, names[1])]:
        save({"n": [n], "word": ["a"]}, "t.xlsx", sheet=name)
    table = read("t.xlsx", sheet="*").frame
    assert table["n"].tolist() == [0, 9, 2, 3]
    assert table["sheet"].tolist() == [names[0][:31], f"{names[0][:27]} (2)", "north", "North (2)"]


SALES = pd.DataFrame({"v": [1, 2, 3], "year": [2023, 2023, 2024], "region": ["N/1", "S", None]})


@pytest.mark.parametrize("path", ["sales", "sales/**/*.parquet"])
def test_partitions_are_read_with_their_columns(path):
    SALES.to_parquet("sales", partition_cols=["year", "region"], basename_template="{i}.parquet")
    table = read(path, file_column="file").frame
    pd.testing.assert_frame_equal(table.drop(columns="file"), SALES)
    assert table["file"][1] == "year=2023/region=S/0.parquet"
    assert read(path, types={"year": "text"}).frame["year"].tolist() == ["2023", "2023", "2024"]


def test_written_partitions_are_replaced_or_appended_to():
    def store(rows, **fields):
        SALES.iloc[rows].to_parquet("in.parquet", index=False)
        table = Flow("partitions").read_table("in.parquet")
        finish(table.write_table("sales", partition_by=["year", "region"], **fields))
        return read("sales").frame

    pd.testing.assert_frame_equal(store([0, 1, 2]), SALES)
    files = Path("sales/*/*/*.parquet").absolute()  # DuckDB's threads may be in an earlier folder
    rows = duckdb.sql(f"SELECT v, year, region FROM '{files}' ORDER BY v").fetchall()
    assert rows == [(1, 2023, "N/1"), (2, 2023, "S"), (3, 2024, None)]
    next(Path("sales/year=2024").iterdir()).joinpath(".part-0.parquet.crc").touch()
    assert store([1], remove_partitions=True)["v"].tolist() == [2]
    assert not Path("sales/year=2024").exists()
    assert store([1, 2], append=True)["v"].tolist() == [2, 2, 3]
    style = Style(format="parquet", partition_by=("year",), removes_partitions=True)
    empty = SALES[:0]
    assert write_partitions([empty], "sales", style, LocalPublishing(), Options()) == []
    assert list(read("sales").frame.dtypes.index) == ["v", "region", "year"]
    assert read("sales").frame.empty


def test_appended_partitions_get_the_types_of_the_folder_or_a_warning():
    def store(**cells):
        style = Style(appends=True, partition_by=("day",))
        return write_partitions([pd.DataFrame([cells])], "o", style, LocalPublishing(), Options())

    assert not store(day=1, kg=2.5, n=1, zip="01067")
    assert not store(day=2, kg=2, n=None, zip=None)
    assert parquet.read_schema("o/day=2/part-0.parquet").types == (
        parquet.read_schema("o/day=1/part-0.parquet").types
    )
    warnings = store(day=3, n=1.5, zip=12345)
    assert [text.split('"')[1] for text in warnings] == ["kg", "n", "zip"]
    assert parquet.read_table("o/day=3/part-0.parquet")["n"].to_pylist() == [1.5]


def test_set_and_declared_types_hold_on_a_day_without_values():
    Path("t.csv").write_text("id,note\n1,\n")
    assert isinstance(read("t.csv", types={"note": "text"}).frame["note"].dtype, pd.StringDtype)
    with closing(sqlite3.connect("t.db")) as database:
        database.executescript(
            "CREATE TABLE t (a DECIMAL(10,2), b DECIMAL(10,2), zip TEXT);"
            "INSERT INTO t VALUES (5, NULL, NULL);"
        )
    a, b, code = read("t.db", keeps_types=True).frame.dtypes
    assert a == b == pd.ArrowDtype(pa.decimal128(10, 2))
    assert isinstance(code, pd.StringDtype)


def test_a_boolean_below_an_empty_row_is_no_note():
    Path("t.csv").write_text("paid,born\n,2024-02-29\n,\nFalse,\n")
    assert read("t.csv").frame["paid"].tolist() == [pd.NA, False]


def test_columns_can_be_read_as_decimals_and_days():
    types = {"net": "decimal(20,2)", "day": "day"}
    schema = [pa.decimal128(20, 2), pa.date32()]
    Path("a.csv").write_text('net;day\n"123.456.789.012.345.678,91 €";31.01.2024\n-5;\n', "utf-8")
    Path("b.csv").write_text("net,day\n")
    Path("c.json").write_text('[{"net": 1.005, "day": "2024-01-31T23:30-05:00"}, {"net": "2"}]')
    day = datetime.date(2024, 1, 31)
    for name, amounts in (
        ("a.csv", ["123456789012345678.91", "-5"]),
        ("b.csv", []),
        ("c.json", ["1.01", "2"]),
    ):
        finish(Flow().read_table(name, types=types).write_table("out.parquet"))
        table = parquet.read_table("out.parquet")
        assert table.schema.types == schema
        assert table["net"].to_pylist() == list(map(Decimal, amounts))
        assert table["day"].to_pylist() == [day, None][: len(amounts)]
    reading = read("c.json", types=types)
    assert not reading.warnings
    rounded, dropped = reading.notes
    assert '"net" has numbers such as 1.005, which were rounded' in rounded
    assert '"day" has times of day' in dropped
    with pytest.raises(FlowError, match=r'"net" has a number that does not fit decimal\(12,2\)'):
        read("a.csv", types={"net": "decimal(12,2)"})
    with pytest.raises(FlowError, match=r'such as "decimal\(12,2\)"'):
        Flow().read_table("a.csv", types={"net": "decimal"})


@pytest.mark.parametrize(
    ("text", "row"),
    [
        ('[{"a": {"b": 1}, "a.b": 2}]', {"a.b": 2, "a.b 2": 1}),
        ('[{"a": {"b": {"c": 1}, "b.c": 2}}]', {"a.b.c": 1, "a.b.c 2": 2}),
        ('{"x": {"key": 1}}', {"key 2": "x", "key": 1}),
        ('{"columns": ["a"], "data": [[1, 2]]}', {"a": 1, "column 2": 2}),
    ],
)
def test_every_json_value_gets_a_column(text, row):
    Path("t.json").write_text(text)
    assert read("t.json").frame.to_dict("records") == [row]


def test_a_column_that_is_text_in_one_sheet_is_text_in_all_cells():
    with pd.ExcelWriter("w.xlsx") as book:
        for sheet, cells in (("a", [1, 2]), ("b", ["3", 4.5])):
            pd.DataFrame({"v": cells}).to_excel(book, sheet_name=sheet, index=False)
    assert list(read("w.xlsx", sheet="*", keeps_types=True).frame["v"]) == ["1", "2", "3", "4.5"]


def test_nested_times_keep_their_zone_and_nanoseconds():
    at = pd.Timestamp("2024-03-31 03:00:00.000000001", tz="Europe/Berlin")
    kind = pa.timestamp("ns", "Europe/Berlin")
    row, fields = {"at": at, "id": ID}, pa.struct({"at": kind, "id": pa.int64()})
    table = pa.table({
        "list": pa.array([[at], None], pa.list_(kind)),
        "row": pa.array([row, {}], fields),
        "rows": pa.array([[row, {}], []], pa.list_(fields)),
        "map": pa.array([[("k", at)], None], pa.map_(pa.string(), kind)),
    })  # fmt: skip
    parquet.write_table(table, "in.parquet")
    source = Flow().read_table("in.parquet")
    source.write_table("out.jsonl")
    finish(source.python("return msg").write_table("out.parquet"))
    assert parquet.read_table("out.parquet").equals(parquet.read_table("in.parquet"))
    text, own = at.isoformat(), {"at": at.isoformat(), "id": ID}
    rows = [own, {"at": None, "id": None}]
    first = json.loads(Path("out.jsonl").read_text().splitlines()[0])
    assert first == {"list": [text], "row": own, "rows": rows, "map": [["k", text]]}


def test_excel_keeps_the_day_of_its_last_microsecond_and_warns():
    ends = [pd.Timestamp(f"{year}-12-31 23:59:59.999999") for year in (2024, 9999)]
    frame = pd.DataFrame({"end": pa.array(ends).to_pandas(), "clock": datetime.time.max})
    warnings = write(frame, "t.xlsx", Style(), LocalPublishing(), Options())
    assert [text.split('"')[1] for text in warnings] == ["end", "clock"]
    copy = read("t.xlsx").frame
    assert list(copy["end"].dt.floor("s")) == [end.floor("s") for end in ends]
    assert copy["clock"].str.startswith("23:59:59").all()


@pytest.mark.parametrize(
    ("suffix", "texts", "values", "warning"),
    [
        ("jsonl", ['{"v": "3.1"}', '{"v": "3.10"}'], ["3.1", "3.10"], None),
        ("jsonl", ['{"v": "A1"}', '{"v": "7"}'], ["A1", "7"], None),
        ("jsonl", ['{"v": "A1"}', '{"v": 7}'], ["A1", "7"], None),
        ("jsonl", ['{"v": "3.1"}', '{"v": "3.20"}'], [3.1, 3.2], None),
        ("csv", ["n,v\n1,1.200", "n;v\n1;2,5"], [1.2, 2.5], "a decimal comma in 1.csv"),
    ],
)
def test_the_files_of_a_folder_are_checked_together(suffix, texts, values, warning):
    Path("all").mkdir()
    for at, text in enumerate(texts):
        Path(f"all/{at}.{suffix}").write_text(text)
    reading = read("all")
    assert list(reading.frame["v"]) == values
    assert [warning in text for text in reading.warnings] == [True] * bool(warning)


def test_a_table_is_joined_with_itself_through_a_second_node():
    table = Flow().read_table("in.parquet")
    (pairs,) = finish(table.join_tables(table, how="cross").debug())
    assert list(zip(pairs["n"], pairs["n_2"], strict=True)) == [(2, 2), (2, 1), (1, 2), (1, 1)]


def append_to(name, frame, **style):
    return write(frame, name, Style(appends=True, **style), LocalPublishing(), Options())


@pytest.mark.parametrize("most_rows", [0, 2])
def test_int96_timestamps_do_not_wrap_around(most_rows):
    times = [pd.Timestamp(year, 12, 31).to_pydatetime() for year in (9999, 1500, 2024)]
    table = pa.table({"t": times, "nested": [{"n": 1, "at": [time]} for time in times]})
    for name in table.column_names:
        parquet.write_table(table.select([name]), "t.parquet", flavor="spark", store_schema=False)
        frame = read_table("t.parquet", Options(most_rows=most_rows)).frame
        assert frame[name].tolist() == table[name].to_pylist()[: most_rows or None]


def test_int96_timestamps_mix_in_a_folder():
    Path("spark").mkdir()
    times = [pd.Timestamp("2024-01-01"), pd.Timestamp("9999-12-31")]
    for at, time in enumerate(times):
        parquet.write_table(pa.table({"t": [time]}), f"spark/{at}.parquet", flavor="spark")
    frame = read_table("spark", Options()).frame
    assert frame["t"].tolist() == times
    assert frame["t"].dtype.kind == "M"


@pytest.mark.parametrize("time_of_day_ns", [1, -3600 * 10**9])  # Arrow 18 writes negative ones
def test_int96_timestamps_before_1970_are_exact(time_of_day_ns):
    plain = {"use_deprecated_int96_timestamps": True, "compression": None, "use_dictionary": False}
    path, epoch = Path("fine.parquet"), 2_440_588
    pd.DataFrame({"t": [pd.Timestamp(0)]}).to_parquet(path, **plain)
    old, new = struct.pack("<qi", 0, epoch), struct.pack("<qi", time_of_day_ns, epoch - 3653)
    path.write_bytes(path.read_bytes().replace(old, new))
    fine = pd.DataFrame({"t": [pd.Timestamp("1960-01-01") + pd.Timedelta(time_of_day_ns)]})
    assert read_table("fine.parquet", Options()).frame.equals(fine)


def test_an_append_keeps_the_types_of_a_file_or_warns():
    old = pa.table({
        "amount": pa.array([Decimal("1.50")], pa.decimal128(12, 2)),
        "day": [datetime.date(2024, 1, 1)],
        "n": pa.array([1], pa.int16()),
        "at": pa.array([0], pa.timestamp("ms", "Europe/Berlin")),
        "name": ["a"],
    })  # fmt: skip
    parquet.write_table(old, "a.parquet")
    text = b"amount,day,n,at,name\n19.99,2024-12-01,7,2024-12-01 10:00:00+01:00,b\n"
    rows = read_table(text, Options()).frame
    assert append_to("a.parquet", rows) == []
    both = parquet.read_table("a.parquet")
    assert both.schema.types == old.schema.types
    assert both["amount"].to_pylist() == [Decimal("1.50"), Decimal("19.99")]
    assert both["at"][1].as_py() == rows["at"][0]
    (warning,) = append_to("a.parquet", rows.assign(n=70_000))
    assert '"n" was int16 in the file and is now int64' in warning
    assert parquet.read_table("a.parquet")["n"].to_pylist() == [1, 7, 70_000]


@pytest.mark.parametrize("text", ["[{0}, {1}]", "{0}\n{1}\n", '{{"rows": [{0}, {1}]}}'])
def test_json_numbers_keep_their_digits_as_decimals_and_text(text):
    long = "1234567890123456.78"
    rows = (f'{{"d": {x}, "t": {x}, "f": {x}}}' for x in (long, "1.5"))
    options = Options(types={"d": "decimal(18,2)", "t": "text"})
    reading = read_table(text.format(*rows).encode(), options)
    assert reading.frame.to_dict("list") == {
        "d": [Decimal(long), Decimal("1.50")],
        "t": [long, "1.5"],
        "f": [float(long), 1.5],
    }
    assert ['"f" was rounded' in warning for warning in reading.warnings] == [True]


@pytest.mark.parametrize("keys", [("y",), ("m", "y")])
def test_an_append_with_other_partition_columns_is_refused(keys):
    def add(keys):
        style = Style(appends=True, partition_by=keys)
        rows = pd.DataFrame({"y": [2024], "m": [1], "v": [2]})
        write_partitions([rows], "o", style, LocalPublishing(), Options())

    add(("y", "m"))
    paths = set(Path("o").rglob("*"))
    with pytest.raises(FlowError, match=r'partitioned by "y".* "m"'):
        add(keys)
    assert set(Path("o").rglob("*")) == paths


def test_hours_that_lose_their_zone_warn():
    step = DatesAndTexts(column="t", action="period", period="hour")
    times = pd.date_range("2024-10-27", periods=2)
    assert "without a zone" in step.apply(pd.DataFrame({"t": times.tz_localize("CET")}))[1][0]
    assert not step.apply(pd.DataFrame({"t": times}))[1]


def test_int96_timestamps_that_would_wrap_are_not_scanned(tmp_path):
    table = pa.table({"t": [pd.Timestamp("9999-12-31")]})
    parquet.write_table(table, "t.parquet", flavor="spark")
    files = [File.of(source) for source in local_sources("t.parquet", Options().guard)]
    with pytest.raises(NotScannedError, match="INT96"):
        scan_parquet(files, Options(), tmp_path)


def test_a_column_that_cannot_be_a_partition_key_is_named():
    rows = pd.DataFrame({"shop": ["a"], "at": [datetime.time(9)], "n": [1]})
    style = Style(partition_by=("shop", "at"))
    with pytest.raises(FlowError, match='"at" has values that cannot name a folder'):
        write_partitions([rows], "o", style, LocalPublishing(), Options())


def test_a_partition_key_that_spells_an_empty_cell_gets_a_warning():
    rows = pd.DataFrame({"key": ["__HIVE_DEFAULT_PARTITION__", "a", None], "n": [1, 2, 3]})
    style = Style(partition_by=("key",))
    (warning,) = write_partitions([rows], "o", style, LocalPublishing(), Options())
    assert "read back as an empty cell" in warning


def test_times_of_day_are_iso_text_in_json():
    rows = pd.DataFrame({"at": [datetime.time(7, 30), datetime.time(7, 30, 0, 120)]})
    write(rows, "o.json", Style(), LocalPublishing(), Options())
    assert Path("o.json").read_text() == '[{"at":"07:30:00"},{"at":"07:30:00.000120"}]'


@pytest.mark.parametrize(
    ("kind", "cell"),
    [
        (pa.list_(pa.string()), ["a", None]),
        (pa.list_(pa.int32()), [1]),
        (pa.list_(pa.int64()), []),
        (pa.list_(pa.decimal128(9, 3)), [Decimal("2.5")]),
        (pa.struct({"a": pa.int8(), "b": pa.string()}), {"a": 2, "b": None}),
    ],
)
def test_python_objects_are_appended_to_a_nested_column(kind, cell):
    parquet.write_table(pa.table({"x": pa.array([cell], kind)}), "old.parquet")
    rows, options = pd.DataFrame({"x": [cell]}), Options(format="parquet")
    assert not append(rows, Path("old.parquet"), Path("new.parquet"), options)
    assert parquet.read_table("new.parquet").equals(pa.table({"x": pa.array([cell] * 2, kind)}))


@pytest.mark.parametrize("item", [pa.float32(), pa.float64()])
def test_nulls_and_nans_in_lists_stay_apart(item):
    cells = [{"v": [1.5, None, float("nan")]}, {"v": None}, None]
    table = pa.table({"x": pa.array(cells, pa.struct({"v": pa.list_(item)}))})
    result = to_arrow(as_declared(as_objects(from_arrow(table))))
    assert (result.schema.types, str(result["x"].to_pylist())) == (table.schema.types, str(cells))
