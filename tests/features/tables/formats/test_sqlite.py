"""SQLite files: the types of their columns, table names and appending."""

import datetime
import math
import sqlite3
from contextlib import closing
from pathlib import Path

import pyarrow as pa
import pytest
from pyarrow import parquet
from table_calls import stored, written

from vgd_kernel import Flow
from vgd_kernel.features.tables.formats.options import Options, TableError
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import to_arrow

pytestmark = [pytest.mark.integration, pytest.mark.usefixtures("in_empty_folder")]


def make_database(name, rows):
    with closing(sqlite3.connect(name)) as database:
        database.executescript(
            "CREATE TABLE t (net DECIMAL(10,2), ok BOOLEAN, day DATE, note TEXT);"
            f"INSERT INTO t VALUES {rows}"
        )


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


def test_booleans_return_from_sqlite():
    stored({"ok": [True, None, False]}, "a.sqlite")
    cells = to_arrow(read_table("a.sqlite", Options(keeps_types=True)).frame)["ok"]
    assert (cells.type, cells.to_pylist()) == (pa.bool_(), [True, None, False])
    assert list(read_table("a.sqlite", Options()).frame["ok"].dropna()) == [1, 0]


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


def test_numbers_that_sqlite_stores_as_text_get_a_warning():
    stored({"v": [None]}, "t.sqlite")
    assert "become text" in written("t.sqlite", {"v": [10]}, appends=True)[0]


@pytest.mark.parametrize("code", ["007", "24E01", "3.10", "+49"])
def test_a_code_that_sqlite_would_turn_into_a_number_is_refused(code):
    stored({"v": [5]}, "t.sqlite")
    with pytest.raises(TableError, match="which would change"):
        written("t.sqlite", {"v": ["6", code]}, appends=True)
    assert not written("t.sqlite", {"v": ["7", "1.5"]}, appends=True)
    assert read_table("t.sqlite", Options()).frame["v"].tolist() == [5, 7, 1.5]
