"""A database keeps the type of a column, or a message names it."""

import datetime
from decimal import Decimal
from pathlib import Path

import pandas as pd
import pyarrow as pa
import pytest
from patience import PATIENCE_S
from pyarrow import parquet
from table_outcomes import outcome, source

from vgd_kernel import Flow
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.reader import read_table

pytestmark = [
    pytest.mark.integration,
    pytest.mark.usefixtures("in_empty_folder"),
    pytest.mark.exhaustive,
]


def test_a_time_of_day_keeps_its_nanoseconds_in_duckdb():
    table = pa.table({"at": pa.array([36_000_123_456_789, None], pa.time64("ns"))})
    parquet.write_table(table, "in.parquet")
    node = Flow().read_table("in.parquet").sql("FROM payload", engine="duckdb", output="dataframe")
    assert outcome(node)[0]["at"].equals(table["at"])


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
    assert '"h" was written as text' in outcome(source(h=pa.array([2**63], "u8")), "out.xlsx")[1]
    Path("in.jsonl").write_text(f'{{"h": {2**63}}}\n')
    assert '"h" has very large' in outcome(Flow().read_table("in.jsonl", keep_types=True))[1]
    with pytest.importorskip("duckdb").connect() as database:
        database.sql("COPY (SELECT INTERVAL 2 HOURS span) TO 'in.parquet'")
    assert '"span" is INTERVAL' in outcome(Flow().read_table("in.parquet"))[1]


@pytest.mark.parametrize("zone", ["CET", "Asia/Shanghai", ""])
def test_a_database_names_the_zone_that_it_drops(zone):
    for cell in (pd.Timestamp("2024-03-13 10:00"), f"2024-03-14 15:30:00 {zone}".strip()):
        with source(t=[cell]).sql(engine="duckdb", file="t.duckdb", table="a").flow.run() as run:
            assert run.wait(60)
    assert any("drops the time zone" in line.text for line in run.logs()) == bool(zone)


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


def test_durations_in_sqlite_keep_their_meaning_or_warn():
    spans = [datetime.timedelta(hours=7.75)]
    with source(w=spans).sql(table="t", file="a.sqlite").flow.run() as run:
        assert run.wait(60)
    assert "seconds" in read_table("a.sqlite", Options()).notes[0]
    for options in (Options(keeps_types=True), Options(types={"w": "duration"})):
        assert read_table("a.sqlite", options).frame["w"].tolist() == spans
    assert "written as text" in outcome(source(w=spans), "b.sqlite")[1]


def visits():
    table = source(start=[datetime.time(9)], done=[datetime.time(10)], net=[Decimal("520.77")])
    return table.add_column("due", "start + duration('0:30')")


@pytest.mark.parametrize(
    "item", ["done > time(due, 'unixepoch') AND done > '9:30'", "due = 34200 AND net > 5"]
)
def test_sqlite_gets_decimals_as_numbers_and_durations_as_seconds(item):
    result, log = outcome(visits().sql(f"SELECT {item} AS x FROM payload", output="dataframe"))
    assert (result["x"].to_pylist(), log) == ([1], "")


@pytest.mark.parametrize("engine", ["sqlite", "duckdb"])
def test_a_calculated_time_is_stored_as_a_time_of_day(engine):
    def stored(table):
        setup = "CREATE TABLE IF NOT EXISTS t (due TIME)"
        return table.select_columns("due").sql(table="t", file="a.db", engine=engine, setup=setup)

    query = "SELECT CAST(due AS TEXT) AS x FROM t"
    result, _ = outcome(stored(visits()).sql(query, file="a.db", engine=engine))
    assert result["x"].to_pylist() == ["09:30:00"]
    with stored(visits().add_column("due", "due * 3")).flow.run() as run:
        assert run.wait(60)
    assert "cannot hold 28:30:00" in run.logs()[-1].text


@pytest.mark.parametrize("engine", ["sqlite", "duckdb"])
@pytest.mark.parametrize("cell", ["24E01", "3.10"])
def test_codes_that_sql_stores_as_numbers_get_a_warning(engine, cell):
    flow = Flow()
    rows = flow.inject(payload=[{"v": cell}], once=True)
    rows.sql(engine=engine, table="t", setup="CREATE TABLE t (v DOUBLE)")
    with flow.run() as run:
        assert run.wait(PATIENCE_S)
        assert any("Store codes as TEXT" in line.text for line in run.logs())
