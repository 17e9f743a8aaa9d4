"""An increment says when its source's columns change, or its rows are dated in the future."""

import sqlite3
from contextlib import closing, nullcontext
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
from job_nights import warned_night  # noqa: F401 - a fixture
from sql_nodes import POSTGRESQL

from vgd_kernel import Flow
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.runtime.watermarks import RunWatermarks

# ruff: noqa: F811 - warned_night is a fixture

RESET = "`vgd job reset-watermarks nightly 'new orders'`"


def loader(desk, night, **fields):
    """Return a function that runs SQL and then the job, and returns the IDs and the warnings."""
    desk.config["setup"] = ""
    desk.rows("CREATE TABLE @ (id INTEGER, amount INTEGER, changed TIMESTAMP)")

    def load(*statements):
        for statement in statements:
            desk.rows(statement)
        flow = Flow()
        entry = desk.entry("SELECT * FROM @", since="changed", name="new orders", **fields)
        flow.add("sql", id="read", **entry) >> flow.add("debug", id="out")
        run, warnings = night(flow)
        [msg] = run.messages("out")
        rows = msg["payload"]
        ids = [row["id"] for row in rows] if isinstance(rows, list) else rows["id"].tolist()
        return sorted(ids), warnings

    return load


def insert(id, time):
    return f"INSERT INTO @ (id, changed) VALUES ({id}, '{time}')"


@pytest.mark.exhaustive
def test_a_missing_column_fails_each_run_and_a_new_one_is_named_once(desk, warned_night):
    load = loader(desk, warned_night)
    assert load(insert(1, "2026-03-01 08:00:00")) == ([1], [])

    for change in ("ALTER TABLE @ RENAME COLUMN amount TO total", insert(2, "2026-03-02 08:00:00")):
        with pytest.raises(FlowError, match='missing the column "amount"') as failure:
            load(change)
        assert 'the new column "total"' in str(failure.value)
        assert RESET in str(failure.value)

    ids, [warning] = load(
        "ALTER TABLE @ RENAME COLUMN total TO amount", "ALTER TABLE @ ADD total INT"
    )
    assert (ids, 'the new column "total"' in warning) == ([2], True)
    assert load() == ([], [])


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("desk", ["sqlite", POSTGRESQL], indirect=True)
@pytest.mark.parametrize("output", ["rows", "dataframe"])
def test_a_row_dated_tomorrow_hides_no_later_one_and_is_sent_once(desk, warned_night, output):
    def at(hours):
        return f"{datetime.now(UTC) + timedelta(hours=hours):%Y-%m-%d %H:%M:%S}"

    load = loader(desk, warned_night, output=output)
    assert load(insert(1, at(-20)), insert(2, at(30))) == ([1, 2], [])
    assert load(insert(3, at(0))) == ([3], [])
    assert load("ALTER TABLE @ ADD note TEXT")[0] == []
    assert load() == ([], [])


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("desk", ["sqlite", POSTGRESQL], indirect=True)
@pytest.mark.parametrize("is_staging", [False, True])
def test_an_increment_replaces_only_a_staging_table(desk, warned_night, is_staging):
    def load(*statements):
        for statement in statements:
            desk.rows(statement)
        flow = Flow()
        fields = {"if_exists": "replace", "replace_with_increment": is_staging}
        read = flow.add("sql", id="read", **desk.entry("SELECT * FROM @", since="id"))
        write = flow.add("sql", id="write", **desk.entry("", table=f"{desk.table}_copy", **fields))
        read >> write >> flow.add("sql", id="next", **desk.entry("SELECT 1"))
        warned_night(flow)

    def copy():
        return [row["id"] for row in desk.rows("SELECT id FROM @_copy ORDER BY id")]

    load("CREATE TABLE @_copy (id INTEGER)", "INSERT INTO @ VALUES (1, 'a'), (2, 'b')")
    load()
    assert copy() == ([] if is_staging else [1, 2])
    refusal = pytest.raises(FlowError, match=r"was not replaced.*replace_with_increment=True")
    with nullcontext() if is_staging else refusal:
        load("INSERT INTO @ VALUES (3, 'c')")
    assert copy() == ([3] if is_staging else [1, 2])
    if not is_staging:  # its watermark has stayed
        load("DROP TABLE @_copy")
        assert copy() == [3]


@pytest.mark.exhaustive
@pytest.mark.parametrize("output", ["rows", "dataframe"])
def test_a_changed_type_is_named_once(desk, warned_night, output):
    load = loader(desk, warned_night, output=output)
    load(insert(1, "2026-03-01 08:00:00"))

    def retype(type):
        return load("ALTER TABLE @ DROP COLUMN amount", f"ALTER TABLE @ ADD amount {type}")[1]

    assert retype("BIGINT") == []
    [warning] = retype("DECIMAL(10, 2)")
    assert '"amount" has changed from integer to decimal with 2 places' in warning
    assert RESET in warning
    assert retype("DECIMAL(12, 3)") == []
    assert len(retype("DECIMAL(12, 1)")) == 1
    assert load()[1] == []


@pytest.mark.exhaustive
@pytest.mark.parametrize("fields", [{}, {"lookback": 3600, "output": "dataframe"}])
def test_a_future_row_is_delivered_and_named_once(desk, warned_night, fields):
    load = loader(desk, warned_night, **fields)
    ids, [warning] = load(insert(1, "2037-03-01 08:00:00"))  # there is no other row yet
    assert (ids, "(id 1: 2037-03-01" in warning) == ([1], True)
    assert load(insert(2, "2026-03-01 08:00:00")) == ([2], [])
    ids, [warning] = load(insert(3, "2037-03-02 08:00:00"), insert(4, "2026-03-02 08:00:00"))
    assert (ids, "(id 3: 2037-03-02" in warning, "id 1" in warning) == ([3, 4], True, False)
    assert "correct the row in the source" in warning
    assert RESET in warning
    assert load(insert(5, "2026-03-03 08:00:00")) == ([5], [])
    assert load("UPDATE @ SET changed = '2026-03-04 08:00:00' WHERE id = 1") == ([1], [])
    assert load() == ([], [])


@pytest.mark.exhaustive
@pytest.mark.parametrize("is_parquet", [False, True])
def test_a_copy_that_lacks_old_rows_names_the_reset_of_its_source(warned_night, is_parquet):
    flow = Flow()
    rows = flow.sql("SELECT * FROM t", file="a.db", since="at", name="new orders", id="read")
    fields = {"keys": ["id"], "if_deleted": "remove", "name": "copy"}
    if is_parquet:
        rows.write_table("copy.parquet", **fields)
    else:
        rows.sql(file="b.db", table="t", if_exists="upsert", **fields)
    with closing(sqlite3.connect("a.db", isolation_level=None)) as database:
        database.execute("CREATE TABLE t AS SELECT 1 AS id, '2026-03-01' AS at")
        warned_night(flow)
        database.execute("INSERT INTO t VALUES (2, '2026-02-01')")
    _, [warning] = warned_night(flow)
    assert warning.endswith(f"lacks. To load all rows again, run {RESET}.")


@pytest.mark.exhaustive
def test_a_stored_future_watermark_fails_and_names_the_reset(warned_night):
    flow = Flow()
    flow.sql("SELECT * FROM t", file="a.db", since="at", name="new orders", id="read").debug()
    with closing(sqlite3.connect("a.db", isolation_level=None)) as database:
        database.execute("CREATE TABLE t AS SELECT 1 AS id, '2026-03-01' AS at")
    warned_night(flow)
    [(source, stored)] = warned_night.log.read().stored.items()
    as_of_earlier_releases = replace(stored, value="2062-03-01", node="", columns={})
    warned_night.log.add(RunWatermarks({source: as_of_earlier_releases}))

    for _ in range(2):
        with pytest.raises(FlowError, match="2062-03-01 is more than a year in the future") as info:
            warned_night(flow)
        assert RESET in str(info.value)
    assert warned_night.log.read().stored[source].value == "2062-03-01"
