"""One contract for the sql node: on each engine, the same result or an error that says why not."""

import json
import re
from datetime import UTC, date, datetime
from decimal import Decimal
from random import Random
from uuid import UUID

import numpy as np
import pandas as pd
import psycopg
import pyarrow as pa
import pytest
from postgres_server import PASSWORD
from pyarrow import parquet
from sql_nodes import MARIADB, NUMBERS, POSTGRESQL, call, send_all
from typed_tables import changed_columns, typed_table
from waiting import wait_until

from vgd_kernel import Flow
from vgd_kernel.engine.state.acknowledgements import Custody
from vgd_kernel.features.jobs.run_history.retry import _is_data_error
from vgd_kernel.features.jobs.running.folder import APPENDS, warning_of
from vgd_kernel.features.sql.drivers import sqlite
from vgd_kernel.features.sql.drivers.sqlite_times import compare_times
from vgd_kernel.features.sql.model import Database
from vgd_kernel.features.sql.nodes.sql import Sql
from vgd_kernel.features.sql.statements.effects import effects_of, session_part
from vgd_kernel.features.sql.statements.splitting import parse_script
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import (
    as_objects,
    from_arrow,
    note_unscaled,
)
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.run_record import APPENDS_VARIABLE
from vgd_kernel.toolkit.runtime.append_log import store

pytestmark = pytest.mark.exhaustive


def only(*engines):
    return pytest.mark.parametrize("desk", engines, indirect=True)


def outcome(desk, query, payload=None, **config):
    """Return the rows, or the error's text."""
    with desk.start(query, **config) as live:
        msg = call(live, payload=payload)
    return msg["error"]["message"] if "error" in msg else msg["payload"]


def check(desk, query, payload, expected, errors=(), **config):
    """Expect rows, or a part of the error that ``errors`` has for this engine."""
    result = outcome(desk, query, payload, **config)
    if desk.engine in errors:
        assert errors[desk.engine] in result, query
    else:
        assert result == expected, query


VALUES = [  # column type, parameter, result
    ("BIGINT", 2**63 - 1, 2**63 - 1),
    ("INTEGER", 5.0, 5),
    ("INTEGER", np.int64(5), 5),
    ("INTEGER", "5", 5),
    ("INTEGER", None, None),
    ("INTEGER", float("nan"), None),
    ("INTEGER", pd.NA, None),
    ("DOUBLE PRECISION", 0.1 + 0.2, 0.1 + 0.2),
    ("DOUBLE PRECISION", np.float64("nan"), None),
    ("DECIMAL(10, 2)", Decimal("19.90"), 19.9),
    ("BOOLEAN", True, True),
    ("DATE", date(2026, 3, 29), "2026-03-29"),
    ("DATE", pd.NaT, None),
    ("TEXT", "", ""),
    ("TEXT", "007", "007"),
    (
        "TEXT",
        "x'); DROP TABLE t; -- :id ? %s \\' \\N ü😀",
        "x'); DROP TABLE t; -- :id ? %s \\' \\N ü😀",
    ),
]


def test_values_are_stored_unchanged(desk):
    columns = ", ".join(f"c{at} {type}" for at, (type, _, _) in enumerate(VALUES))
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} ({columns})"
    row = {f"c{at}": value for at, (_, value, _) in enumerate(VALUES)}
    live = desk.start(f"INSERT INTO @ VALUES ({', '.join(f':{name}' for name in row)})")
    for rows in ([row], [row] * 20):  # one by one, and in bulk
        msg = call(live, payload=rows)
        assert (msg.get("error") or msg["sql"]["changed"]) == len(rows)
    assert [[*row.values()] for row in desk.rows("SELECT DISTINCT * FROM @")] == [
        [result for _, _, result in VALUES]
    ]


STRUCTURES = [
    [], ["x"], ["a", "b,\"'"], [1, 2], [None], [1, "a"], [[1], [2, 3]], [{"sku": "A"}],
    [{"a": 1}, {"b": "x"}], {}, {"k": [np.int64(1)]},
]  # fmt: skip


@pytest.mark.parametrize("type", ["JSON", "TEXT"])
@pytest.mark.exhaustive
def test_lists_and_objects_are_stored_as_json(desk, type):
    type = "JSONB" if (desk.engine, type) == ("postgresql", "JSON") else type
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (id INTEGER, items {type})"
    rows = [{"id": id, "items": items} for id, items in enumerate(STRUCTURES * 3)]
    for some in (rows[: len(STRUCTURES)], rows[len(STRUCTURES) :]):  # one by one, and in bulk
        desk.rows("INSERT INTO @ (id, items) VALUES (:id, :items)", some)
    desk.rows("UPDATE @ SET items = :items WHERE id = :id", rows[:3])
    stored = [row["items"] for row in desk.rows()]
    assert [json.loads(x) if isinstance(x, str) else x for x in stored] == STRUCTURES * 3


ORDERS = """CREATE TABLE IF NOT EXISTS {0} (id INTEGER, qty INTEGER, note TEXT); DELETE FROM {0};
    INSERT INTO {0} VALUES (1, 5, 'a'), (2, 6, 'it''s'), (17, NULL, NULL)"""
MANY = list(range(2, 70_002))
FILTERS = [  # condition, parameters, the ids that it selects, errors by engine
    ("note = :note OR :note IS NULL", {"note": "a"}, [1]),
    ("note = :note OR :note IS NULL", {"note": None}, [1, 2, 17]),
    (":note IS NULL OR note = :note", {"note": "a"}, [1]),
    (":qty IS NULL OR qty = :qty", {"qty": 6}, [2]),
    (":qty IS NULL OR qty = :qty", {"qty": None}, [1, 2, 17]),
    ("id = :a + :b AND :note IS NOT NULL", {"a": 1, "b": 1, "note": ""}, [2]),
    ("id = :v OR note = :v", {"v": "2"}, [2]),
    ("concat(note, :end) = 'a%'", {"end": "%"}, [1]),
    ("id IN :ids", {"ids": [1, 17]}, [1, 17]),
    ("id IN ( :ids )", {"ids": [1, 17]}, [1, 17]),
    ("id IN :a AND id IN :b", {"a": np.array([1, 2]), "b": {2, 17}}, [2]),
    ("id IN (:ids)", {"ids": 2}, [2]),
    ("id IN :ids OR id = :id", {"ids": [], "id": 2}, [2]),
    ("qty NOT IN (:ids)", {"ids": []}, [1, 2, 17]),
    ("note NOT IN :notes", {"notes": ["it's", "b"]}, [1]),
    ("(id, note) IN :pairs", {"pairs": [[1, "a"], [2, "b"]]}, [1]),
    ("id IN ?", [2, 17], [2, 17]),
    ("id IN ?", [2], [2]),
    ("id IN ?", [[2]], [2]),
    ("id IN ?", [], []),
    ("id IN (?, 1)", [2], [1, 2]),
    ("note IN ?", ["a"], [1]),
    ("note IN (?)", ["a", "it's"], [1, 2]),
    ("note <> ':no ? 100%;' /* ' :no */ AND id = ? -- it's :not ?", [1], [1]),
    (
        "id = ?",
        ["a", "b"],
        None,
        dict.fromkeys(("sqlite", "duckdb", "postgresql", "mariadb"), "list of 1"),
    ),
]


@pytest.mark.exhaustive
def test_parameters_select_the_same_rows(desk):
    desk.config["setup"] = ORDERS.format(desk.table)
    for condition, values, ids, *errors in FILTERS:
        rows = [{"id": id} for id in ids or ()]
        check(desk, f"SELECT id FROM @ WHERE {condition}\nORDER BY id", values, rows, *errors)


@pytest.mark.long
def test_a_limit_on_the_number_of_parameters_is_named(desk):
    desk.config["setup"] = ORDERS.format(desk.table)
    errors = {"postgresql": "between 0 and 65535", "sqlite": "too many SQL variables"}
    rows = [{"id": 2}, {"id": 17}]
    check(desk, "SELECT id FROM @ WHERE id IN :ids ORDER BY id", {"ids": MANY}, rows, errors)
    if desk.engine == "postgresql":
        check(desk, "SELECT id FROM @ WHERE id = ANY(:ids) ORDER BY id", {"ids": MANY}, rows)
    if desk.engine == "mariadb":  # its limit is the size of a statement
        assert "max_allowed_packet" in outcome(desk, "SELECT length(?)", "x" * 2**24)
    table = pd.DataFrame({"id": MANY[:22_000], "qty": 1, "note": "b"})  # rows have no such limit
    desk.rows("INSERT INTO @ VALUES (:id, :qty, :note)", table, timeout_s=300)
    assert desk.rows("SELECT count(*) AS n FROM @ WHERE note = 'b'", setup="") == [{"n": 22_000}]


INCOMING = [{"Id": 1, "Qty": 3, "Größe": "S"}]
STATEMENTS = [  # SQL, payload, rows, errors by engine
    (
        "SELECT count(*) AS n FROM @ GROUP BY id > :u ORDER BY id > :u",
        {"u": 10},
        [{"n": 2}, {"n": 1}],
    ),
    ("SELECT id % :u AS k FROM @ GROUP BY id % :u ORDER BY 1", {"u": 2}, [{"k": 0}, {"k": 1}]),
    (
        "SELECT coalesce(note, :x) AS k FROM @ WHERE id <> 2 GROUP BY coalesce(note, :x)",
        {"x": "a"},
        [{"k": "a"}],
    ),
    (
        "UPDATE @ SET note = :v WHERE id = :v; SELECT note FROM @ WHERE id = 17",
        {"v": "017"},
        [{"note": "017"}],
    ),
    ("SELECT note, 1 AS note FROM @ WHERE id = 1", None, [{"note": "a", "note_1": 1}]),
    ('SELECT sum(qty) AS "Total" FROM @', None, [{"Total": 11}]),
    ("SELECT id FROM @ WHERE id IN (SELECT 1 AS ID)", None, [{"id": 1}]),
    ("SELECT TOTAL AS total FROM (SELECT 1 AS TOTAL) a", None, [{"total": 1}]),
    ("SELECT Qty FROM payload", INCOMING, [{"Qty": 3}]),
    ("SELECT Qty, sum(Id) AS n FROM payload GROUP BY 1", INCOMING, [{"Qty": 3, "n": 1}]),
    ("SELECT sum(Qty) AS n FROM payload", INCOMING, [{"n": 3}]),
    ('SELECT sum(p."Qty") AS n FROM payload p', INCOMING, [{"n": 3}], {"mariadb": "SQL syntax"}),
    ("SELECT count(DISTINCT s) AS n FROM payload", [{"s": "a"}, {"s": "A"}], [{"n": 2}]),
    ("SELECT count(*) AS n FROM payload WHERE v = 'x'", pd.DataFrame({"v": [np.nan]}), [{"n": 0}]),
    ("SELECT upper(v) AS v FROM payload", pd.DataFrame({"v": [np.nan]}), [{"v": None}]),
    ("SELECT sum(v) AS v FROM payload", pd.DataFrame({"v": [np.nan]}), [{"v": None}]),
    ("SELECT sum(Qty) AS qty FROM Payload", INCOMING, [{"qty": 3}]),
    ("SELECT * FROM payload p WHERE p.qty > 1 AND größe = 'S'", INCOMING, INCOMING),
    ("SELECT Qty FROM payload UNION SELECT Qty FROM payload", INCOMING, [{"Qty": 3}]),
    ("SELECT qty FROM @ WHERE id IN (SELECT Id FROM payload)", INCOMING, [{"qty": 5}]),
    ("SELECT note FROM @ JOIN payload USING (Id)", INCOMING, [{"note": "a"}]),
]


@pytest.mark.exhaustive
def test_statements_give_the_same_result(desk):
    desk.config["setup"] = ORDERS.format(desk.table)
    for case in STATEMENTS:
        check(desk, *case)


def warnings_of(desk, query, payload=None, **config):
    """Return the result, and the warnings after two messages."""
    with desk.start(query, **config) as live:
        msgs = [call(live, payload=payload) for _ in range(2)]
        assert "error" not in msgs[0], msgs[0]["error"]
        return msgs[0]["payload"], [line.text for line in live.logs() if line.level == "warn"]


def test_an_alias_keeps_its_capitals_except_on_postgresql(desk):
    desk.config["setup"] = ORDERS.format(desk.table)
    for query, aliases in (
        ("SELECT sum(qty) AS Total, max(id) Größte FROM @", ["Total", "Größte"]),
        ("WITH a AS (SELECT 1 AS Total) SELECT * FROM a AS TOTAL", ["Total"]),
        ("SELECT 1 AS Total UNION SELECT 1 AS TOTAL", ["Total"]),
        ("SELECT TOTAL AS total FROM (SELECT 1 AS TOTAL) a", ["total"]),
    ):
        [row], warnings = warnings_of(desk, query)
        names = [each.lower() for each in aliases] if desk.engine == "postgresql" else aliases
        assert list(row) == names
        assert warnings == []


def test_a_column_that_comes_back_in_another_type_is_named_once(desk):
    at = datetime.fromisoformat("2026-03-29T01:30")
    type = "DATETIME" if desk.engine == "mariadb" else "TIMESTAMP"
    columns = f"paid BOOLEAN, opens TIME, items JSON, seen {type}, n SMALLINT, note TEXT"
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} ({columns})"
    desk.rows("INSERT INTO @ VALUES (?, ?, ?, ?, 1, '[]')", [True, "08:30:00", ["a"], at])
    [row], warnings = warnings_of(desk, "SELECT * FROM @")
    same = {"paid": True, "opens": "08:30:00", "items": ["a"], "seen": at, "n": 1, "note": "[]"}
    different = [name for name in same if repr(row[name]) != repr(same[name])]
    if desk.engine == "sqlite":  # its rows have the stored values
        assert (row["paid"], row["seen"]) == (1, at.isoformat())
        different = [name for name in different if name not in ("paid", "seen")]
    assert [warning.split('"')[1] for warning in warnings] == different


@only("sqlite", "duckdb", POSTGRESQL)
def test_incoming_times_and_booleans_keep_their_type_except_in_rows_from_sqlite(desk):
    rows = [{"seen": datetime.fromisoformat("2026-03-29T01:30"), "paid": True}]
    result, warnings = warnings_of(desk, "SELECT * FROM payload", rows)
    stored = [{"seen": "2026-03-29T01:30:00", "paid": 1}]
    assert (repr(result), warnings) == (repr(stored if desk.engine == "sqlite" else rows), [])
    frame, warnings = warnings_of(desk, "SELECT * FROM payload", rows, output="dataframe")
    assert (frame.to_dict("records"), warnings) == (rows, [])


ZONED = datetime.fromisoformat("2026-02-01T00:30+01:00")
IN_UTC = ZONED.astimezone(UTC)
LOSSES = {  # column: type, a value that it keeps, one that it changes, the effect
    "qty": ("INTEGER", 2.0, 2.5, "round"),
    "price": ("DECIMAL(10, 2)", 0.1 + 0.2, 1.2345, "round"),
    "single": ("FLOAT4", 0.1, 1234567.89, "round"),
    "code": ("INTEGER", "7", "007", "leading zeros"),
    "due": ("DATE", "2024-02-03", "03/02/24", "misread"),
    "naive": ("TIMESTAMP", ZONED.replace(tzinfo=None), ZONED, "drops the time zone"),
    "zoned": ("TIMESTAMPTZ", IN_UTC, ZONED.replace(tzinfo=None), "assumes"),
    "local": ("TIMESTAMPTZ", IN_UTC, ZONED, "does not keep the time zone"),
}


def test_an_insert_means_what_its_engine_says(desk):
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (qty INTEGER)"
    for query in ("INSERT INTO @ VALUES (:qty)", "INSERT INTO @ SELECT qty FROM payload"):
        assert warnings_of(desk, query, [{"qty": 2.7}]) == ([], [])
    stored = 2.7 if desk.engine == "sqlite" else 3
    assert desk.rows("SELECT DISTINCT qty FROM @") == [{"qty": stored}]


@only("duckdb", POSTGRESQL)
def test_an_appended_table_is_refused_or_named_if_a_column_changes_it(desk):
    refused = ("code", "qty") if desk.engine == "postgresql" else ("code", "qty", "price", "due")
    cases = {name: case for name, case in LOSSES.items() if name not in refused}
    columns = ", ".join(f"{name} {case[0]}" for name, case in cases.items())
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} ({columns})"
    for at, expected in ((1, []), (2, list(cases))):
        rows = [{name.title(): case[at] for name, case in cases.items()}]
        warnings = warnings_of(desk, "", rows, table=desk.table)[1]
        assert [warning.split('"')[1] for warning in warnings] == expected
        assert all(cases[name][3] in text for name, text in zip(expected, warnings, strict=True))


@only(MARIADB)
def test_mariadb_passes_on_its_warnings(desk):
    columns = "id INT PRIMARY KEY, name VARCHAR(3)"
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} ({columns})"
    insert = "INSERT IGNORE INTO @ VALUES (?, ?)"
    assert warnings_of(desk, insert, [1, "nut"])[1] == []
    [warning] = warnings_of(desk, insert, [2, "washer"])[1]
    assert "Data truncated for column 'name'" in warning
    [warning] = warnings_of(desk, "SELECT id FROM @ WHERE name = ?", [0])[1]
    assert "Truncated incorrect" in warning
    assert desk.rows(f"{insert}; SELECT row_count() AS n", [1, "nut"]) == [{"n": 0}]


@only(MARIADB)
def test_mariadb_drops_no_time_zone_silently(desk):
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (seen DATETIME)"
    insert, at = "INSERT INTO @ VALUES (:seen); SELECT 1", datetime(2026, 3, 29, tzinfo=UTC)
    [warning] = warnings_of(desk, insert, {"seen": at})[1]
    assert "The time zone of :seen is ignored" in warning
    assert warnings_of(desk, insert, {"seen": at.replace(tzinfo=None)})[1] == []
    error = outcome(desk, insert, pd.DataFrame({"seen": [at]}))
    assert ("`seen`" in error, "have no zone" in error) == (True, True), error


@only(MARIADB)
def test_mariadb_may_have_no_backslash_escapes(desk):
    query = r"SELECT 'C:\' AS a, :b AS b FROM (SELECT 1) t WHERE 1 IN :ids # it's :not"
    values, rows = {"b": "\\'", "ids": [1]}, [{"a": "C:\\", "b": "\\'"}]
    assert desk.rows(query, values, setup="SET sql_mode = 'NO_BACKSLASH_ESCAPES'") == rows
    url = desk.config["credentials"]["url"] + "?sql_mode=NO_BACKSLASH_ESCAPES"
    setup = r"SELECT '\'; SELECT ':no'"
    assert desk.rows(query, values, setup=setup, credentials={"url": url}) == rows


@only(POSTGRESQL)
def test_lists_are_written_to_array_columns(desk):
    columns = "id INT, tags TEXT[], grid INT[], parts JSONB[], j JSONB"
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} ({columns})"
    rows = [
        {"id": 1, "tags": ['a,"b', None], "grid": [[1], [2]], "parts": [{"a": 1}], "j": [1]},
        {"id": 2, "tags": [], "grid": None, "parts": [], "j": []},
    ]
    desk.rows("", rows, table=desk.table)
    assert desk.rows() == rows


@only(POSTGRESQL)
def test_psycopg2_tells_json_from_arrays(desk):
    url = desk.config["credentials"]["url"]
    desk.config["credentials"] = {"url": f"postgresql+psycopg2:{url.partition(':')[2]}"}
    columns = "id INT, tags TEXT[], j JSONB, t TEXT"
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} ({columns})"
    desk.rows("INSERT INTO @ VALUES (:id, :x, :x, :x)", [{"id": 1, "x": []}, {"id": 2, "x": ["%"]}])
    query = "SELECT tags, j, t AS Text FROM @ WHERE :ids IS NULL OR id = ANY(:ids) ORDER BY id"
    assert desk.rows(query, {"ids": [1, 2]}) == [
        {"tags": [], "j": [], "text": "[]"},
        {"tags": ["%"], "j": ["%"], "text": '["%"]'},
    ]


WRITES = [  # the rows that are appended, and the stored qty
    (pd.DataFrame({"id": [1, 2], "qty": [5, None]}), [5, None]),
    ([{"id": 1, "qty": 2.0}], [2]),
    ([{"id": 1, "qty": Decimal("2.00")}], [2]),
    ([{"id": 1, "qty": True}], [1]),
    ([{"ID": 1, "Qty": 7}], [7]),
]


@pytest.mark.long
@pytest.mark.parametrize("if_exists", ["append", "replace"])
@pytest.mark.exhaustive
def test_rows_are_written_to_the_stored_table_in_any_case(desk, if_exists):
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (id INTEGER, qty INTEGER)"
    for rows, stored in WRITES if if_exists == "append" else WRITES[:1]:
        check(desk, "", rows, [], table=desk.table.title(), if_exists=if_exists)
        assert [row["qty"] for row in desk.rows()] == stored
        desk.rows("DELETE FROM @")


@only("sqlite", "duckdb", POSTGRESQL)
def test_a_new_table_keeps_the_case_of_its_names(desk):
    name = f"{desk.table}Sales"
    desk.rows("", [{"Qty": 1}], table=name)
    desk.rows("", [{"qty": 2}], table=name.lower())
    assert desk.rows(f'SELECT * FROM "{name}" ORDER BY 1') == [{"Qty": 1}, {"Qty": 2}]
    errors = {"postgresql": "PostgreSQL reads unquoted names as lowercase"}
    check(desk, f"SELECT sum(Qty) AS n FROM {name}", None, [{"n": 3}], errors)


def test_a_written_table_keeps_its_values(desk):
    rows = [
        {
            "id": 2**62 + 1, "50% `a`": "ü😀\\'%s", "f": 0.1 + 0.2, "price": Decimal("19.95"),
            "day": date(2026, 3, 29), "at": datetime.fromisoformat("2026-03-29T01:30:00.123456"),
            "raw": b"\0\xff",
        }
    ]  # fmt: skip
    for if_exists, count in (("fail", 1), ("append", 2), ("replace", 1)):
        desk.rows("", pd.DataFrame(rows), table=f"{desk.table}_new", if_exists=if_exists)
        assert desk.rows("SELECT * FROM @_new", output="arrow").to_pylist() == rows * count
    assert "exists" in outcome(desk, "", rows, table=f"{desk.table}_new", if_exists="fail")


@only(MARIADB)
def test_a_failed_load_changes_nothing_on_mariadb(desk):
    desk.rows("", [{"id": 1, "name": "a"}], table=f"vgd.{desk.table}", if_exists="replace")
    many = [{"id": id} for id in range(2, 2500)]
    for rows, if_exists, error in (
        ([*many, {"id": float("inf")}], "replace", "inf"),
        ([{"id": 2.5}], "append", "would round"),
        ([{"id": "007"}], "append", "leading zeros"),
        ([{"id": str(row["id"])} for row in many] + [{"id": "x"}], "append", "Incorrect integer"),
    ):
        assert error in outcome(desk, "", rows, table=desk.table, if_exists=if_exists)
    assert desk.rows() == [{"id": 1, "name": "a"}]
    live = desk.start("DELETE FROM @; INSERT INTO @ (id) SELECT id FROM payload")
    assert "error" in call(live, payload=[{"other": 5}])
    assert desk.rows("SELECT id FROM @") == [{"id": 1}]
    assert "error" not in call(live, payload=[{"id": 5}, {"id": 6}])
    assert desk.rows("SELECT id FROM @ ORDER BY id") == [{"id": 5}, {"id": 6}]


@only("duckdb", POSTGRESQL, MARIADB)
def test_a_zoned_time_is_stored_as_its_own_day(desk):
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (v DATE)"
    frame = pd.DataFrame({"v": [ZONED] * 20})
    check(desk, "INSERT INTO @ VALUES (:v)", frame, [], {"mariadb": "have no zone"})
    desk.rows("INSERT INTO @ VALUES (?)", [ZONED])
    desk.rows("INSERT INTO @ SELECT v FROM payload", frame)
    days = frame.assign(v=frame["v"].dt.normalize())
    assert "time zone" in warnings_of(desk, "", days, table=desk.table)[1][0]
    assert desk.rows("SELECT DISTINCT v FROM @") == [{"v": "2026-02-01"}]


@only("duckdb", POSTGRESQL)
def test_the_length_of_a_month_is_named(desk):
    desk.rows("CREATE TABLE @_x AS SELECT interval '1 month' AS m, interval '1 year' AS y, 1 AS n")
    [row], warnings = warnings_of(desk, "SELECT * FROM @_x")
    assert (row["m"], row["n"]) == (30 * 86_400, 1)
    assert [warning[:21] for warning in warnings] == [f'Column "{x}" has months' for x in "my"]
    query = "SELECT 'ab'::char(5) AS a, 'ab'::char(2) AS b, interval '400 days' AS c"
    assert warnings_of(desk, query)[1] == []


def test_a_refused_statement_is_explained_in_whole_sentences():
    with pytest.raises(FlowError, match=r'": The SQL contains BEGIN.* instead\. Change the arg'):
        Flow().sql("BEGIN; SELECT 1")


def test_results_come_as_a_dataframe_or_as_arrow(desk):
    query = "SELECT 1 AS n, 'a' AS s UNION ALL SELECT 2, 'b'"
    columns = {"n": [1, 2], "s": ["a", "b"]}
    assert desk.rows(query, output="dataframe").to_dict("list") == columns
    assert desk.rows(query, output="arrow").to_pydict() == columns
    assert list(desk.rows("SELECT * FROM @", output="dataframe")) == ["id", "name"]


def test_only_the_form_has_sql(desk):
    msg = call(desk.start("SELECT ? AS n"), payload=7, params=[1], query="SELECT 2 AS n")
    assert (msg["payload"], msg["sql"]) == (
        [{"n": 1}],
        {"columns": ["n"], "count": 1, "changed": 0},
    )


def test_rows_are_limited_and_the_node_continues(desk):
    live = desk.start(NUMBERS.format("?") + "SELECT i FROM n", max_rows=5)
    assert call(live, payload=500)["error"]["code"] == "sql-rows"
    assert len(call(live, payload=5)["payload"]) == 5


SLOW = {"mariadb": "SELECT sleep(600)", "postgresql": "SELECT 1 FROM pg_sleep(600)"}


@pytest.mark.exhaustive
def test_a_timeout_cancels_the_statement_and_rolls_back(desk):
    desk.rows("INSERT INTO @ VALUES (1, 'a')")
    slow = SLOW.get(desk.engine, NUMBERS.format(10**9) + "SELECT max(i) FROM n")
    for query in (f"UPDATE @ SET name = ({slow})", f"UPDATE @ SET name = 'b'; {slow}"):
        assert desk.ask(query, timeout_s=0.3)["error"]["code"] == "sql-time"
        desk.rows("UPDATE @ SET name = name")  # it would wait for the lock
        assert desk.rows() == [{"id": 1, "name": "a"}]


@only(POSTGRESQL, MARIADB)
def test_a_lost_connection_rolls_back_and_the_next_message_connects_again(desk):
    sessions, kill = {
        "postgresql": (
            "SELECT pid AS id FROM pg_stat_activity WHERE wait_event = 'PgSleep'",
            "SELECT pg_terminate_backend(?)",
        ),
        "mariadb": (
            "SELECT id FROM information_schema.processlist WHERE state = 'User sleep'",
            "KILL CONNECTION ?",
        ),
    }[desk.engine]
    slow = SLOW[desk.engine].replace("600", ":s")
    live = desk.start(f"INSERT INTO @ (id) VALUES (:id); {slow}", timeout_s=600)
    live.send("node", {"payload": {"id": 1, "s": 600}})
    watcher = desk.start(sessions, setup="")
    [session] = wait_until(lambda: call(watcher)["payload"])
    desk.rows(kill, session["id"], setup="")
    [lost] = send_all(live, [])
    assert (lost["error"]["code"], "was lost" in lost["error"]["message"]) == (
        "sql-unreachable",
        True,
    )
    assert "error" not in call(live, payload={"id": 2, "s": 0})
    assert desk.rows("SELECT id FROM @") == [{"id": 2}]


@only(POSTGRESQL, MARIADB)
def test_a_wrong_password_is_not_an_outage(desk):
    url = desk.config["credentials"]["url"].replace(PASSWORD, "not-the-password")
    assert desk.ask("SELECT 1", credentials={"url": url})["error"]["code"] == "sql"


def test_a_failure_after_a_table_change_rolls_back_or_says_that_it_did_not(desk):
    error = outcome(desk, "INSERT INTO @ (id) VALUES (1); CREATE TABLE @b (a INT); SELECT oops")
    is_kept = desk.engine == "mariadb"
    assert ("Earlier changes were kept" in error, len(desk.rows())) == (is_kept, is_kept)


@only(POSTGRESQL)
def test_postgresql_keeps_its_arrays(desk):
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (id INT, tags TEXT[], j JSON)"
    insert = "INSERT INTO @ SELECT unnest(:ids), :tags, :tags"
    desk.rows(insert, [{"ids": [1], "tags": []}, {"ids": [2], "tags": ["a"]}])
    query = "SELECT tags, j FROM @ WHERE :ids IS NULL OR id = ANY(:ids) ORDER BY id"
    rows = [{"tags": [], "j": []}, {"tags": ["a"], "j": ["a"]}]
    for ids, expected in ((None, rows), ([], []), ([2, 3], rows[1:])):
        assert desk.rows(query, {"ids": ids}) == expected
    assert desk.rows("SELECT :ids AS ids", {"ids": [1, 2]}) == [{"ids": [1, 2]}]


@only(MARIADB)
def test_mariadb_keeps_its_syntax(desk):
    query = r"""SELECT 'it\'s;' AS a, "\":no" AS b, # that's :not it
        5--:n AS `c'`; # the end"""
    assert desk.rows(query, {"n": 1}) == [{"a": "it's;", "b": '":no', "c'": 6}]
    create = "CREATE PROCEDURE @p() BEGIN IF 1 THEN BEGIN SELECT 1 AS n; END; END IF; END"
    assert desk.rows(f"{create}; CALL @p()") == [{"n": 1}]


@pytest.mark.parametrize(
    "batches",
    [
        ["MERGE t USING s ON t.id = :id WHEN MATCHED THEN DELETE;"],
        ["DECLARE @n int = :n; SELECT @n;"],
        ["IF :n > 0 BEGIN UPDATE t SET a = 1; DELETE FROM s; END; SELECT [it's;?] FROM t"],
        ["IF :n > 0 SELECT 1; ELSE SELECT 2;"],
        ["BEGIN TRY SELECT :n; END TRY BEGIN CATCH SELECT 0; END CATCH"],
        ["UPDATE t SET a = :n; IF @@ROWCOUNT = 0 INSERT t VALUES (1);"],
        ["CREATE TABLE t (a int);", " CREATE PROC p @a int AS SELECT @a;", " EXEC p :n"],
    ],
)
def test_sql_server_gets_whole_batches(batches):
    Sql.parse({"id": "node", "engine": "server", "query": "".join(batches)})
    script = parse_script("".join(batches), "mssql")
    texts = [each.with_marks(f":{key}" for key in each.keys) for each in script.statements]
    assert (texts, len(script.keys)) == (batches, 1)


@only(MARIADB)
def test_a_batch_gives_its_last_rows_or_its_last_error(desk, monkeypatch):
    monkeypatch.setattr(Database, "dialect", "mssql")  # MariaDB's blocks have several results too
    block = "BEGIN NOT ATOMIC DECLARE n INT DEFAULT :n; SELECT 0; SELECT n, '%:' AS s{}; END"
    assert desk.rows(block.format(""), {"n": 7}) == [{"n": 7, "s": "%:"}]
    assert "missing" in outcome(desk, block.format(" FROM missing"), {"n": 7})


def test_a_batch_for_sql_server_hides_no_change_and_no_transaction():
    [batch] = parse_script("SELECT @@VERSION; DELETE FROM t", "mssql").statements
    assert not batch.may_only_read
    for sql in ("BEGIN TRAN; SELECT 1", "IF 1 = 1 BEGIN DELETE FROM t; COMMIT; END"):
        with pytest.raises(FlowError, match="manages transactions"):
            parse_script(sql, "mssql")


def test_a_list_or_a_frame_is_written_whole_or_not_at_all(desk):
    live = desk.start("INSERT INTO @ VALUES (:id, :name) RETURNING id")
    frame = pd.DataFrame({"id": [1, 2], "name": ["bolt", None]})
    msg = call(live, payload=frame)
    assert (msg["payload"], msg["sql"]["changed"]) == ([{"id": 1}, {"id": 2}], 2)
    assert (
        call(live, payload=[{"id": 3, "name": ""}, {"id": 1, "name": ""}])["error"]["code"] == "sql"
    )
    assert (
        "No value was provided for :name; got id"
        in call(live, payload={"id": 4})["error"]["message"]
    )
    assert desk.rows() == [{"id": 1, "name": "bolt"}, {"id": 2, "name": None}]


def test_a_read_only_node_changes_nothing(desk):
    desk.rows("INSERT INTO @ VALUES (1, 'bolt')")
    hidden = "WITH x AS (SELECT 1) DELETE FROM @"
    if desk.engine == "mariadb":  # where that is a syntax error
        hidden = "/*!CREATE TABLE @b AS */ SELECT 1 AS n"
    for query in ("DROP TABLE @", hidden, "SELECT 1; DELETE FROM @"):
        assert desk.ask(query, read_only=True)["error"]["code"] == "sql-read-only"
    for query in (
        "EXPLAIN ANALYZE DELETE FROM @",
        "PRAGMA query_only = OFF",
        "SELECT 1 /* /* */ ' */; COMMIT; DELETE FROM @; COMMIT --'; oops",
    ):
        assert "error" in desk.ask(query, read_only=True)
    assert desk.rows(read_only=True) == [{"id": 1, "name": "bolt"}]


@only("sqlite", POSTGRESQL)
@pytest.mark.parametrize("first", ["", "DELETE FROM @;"])
def test_a_retry_that_adds_rows_again_warns(desk, tmp_path, monkeypatch, first):
    monkeypatch.setenv(APPENDS_VARIABLE, str(tmp_path / APPENDS))
    for is_retry in (False, True):
        store(tmp_path / APPENDS, [None])
        query = f"{first} INSERT INTO @ (id) SELECT count(*) FROM @ RETURNING id"
        warnings = warnings_of(desk, query)[1]
        assert len(warnings) == (is_retry and not first)
        assert warning_of(tmp_path) == "".join(warnings)


@pytest.fixture
def attempt(desk, tmp_path, monkeypatch):
    """Sends tables to nodes with Exactly once, as the next attempt of a job's run."""
    monkeypatch.setenv(APPENDS_VARIABLE, str(tmp_path / APPENDS))
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (id INTEGER)"

    def run(ids, query="", first=""):
        store(tmp_path / APPENDS, [None])
        if first:
            desk.rows(first)
        with desk.start(query, table="" if query else desk.table, exactly_once=True) as live:
            msgs = [call(live, payload=pd.DataFrame({"id": [id]})) for id in ids]
        return [msg["sql"]["repeat"] if "error" not in msg else "error" for msg in msgs]

    return run


@only("sqlite", "duckdb", POSTGRESQL)
@pytest.mark.parametrize("query", ["", "INSERT INTO @ VALUES (:id)"])
@pytest.mark.exhaustive
def test_a_retry_skips_what_earlier_attempts_committed(desk, attempt, tmp_path, query):
    assert attempt([1, 1], query) == [False, False]
    assert attempt([1, 1, 1, 2], query) == [True, True, False, False]
    assert attempt([2, 1, 1, 1], query) == [True] * 4
    assert ([row["id"] for row in desk.rows()], warning_of(tmp_path)) == ([1, 1, 1, 2], "")


@only("sqlite")
def test_a_retry_skips_an_unparsed_insert_only_if_no_rows_were_deleted(desk, attempt, monkeypatch):
    monkeypatch.setattr("vgd_kernel.features.sql.statements.effects.tree_of", lambda *_: None)
    query = "INSERT INTO @ VALUES (:id)"
    assert [attempt([1], query), attempt([1], query)] == [[False], [True]]
    assert attempt([1], query, first="DELETE FROM @") == [False]
    assert desk.rows() == [{"id": 1}]


@only("sqlite")
def test_a_retry_writes_what_was_rolled_back(desk, attempt, tmp_path):
    query = "INSERT INTO @ VALUES (:id); INSERT INTO later VALUES (:id)"
    assert attempt([1], query) == ["error"]
    assert attempt([1], query, first="CREATE TABLE later (id INTEGER)") == [False]
    assert (desk.rows(), warning_of(tmp_path)) == ([{"id": 1}], "")


@only("sqlite")
@pytest.mark.parametrize(
    ("query", "first", "again", "stored"),
    [
        ("", "", 2, [1, 2]),
        ("", "DELETE FROM main.@ WHERE id = 1", 1, [1]),
        ("INSERT INTO @ VALUES (:id) RETURNING id", "", 1, [1, 1]),
    ],
)
def test_a_retry_that_cannot_skip_writes_and_warns(
    desk, attempt, tmp_path, query, first, again, stored
):
    assert attempt([1], query) == attempt([again], query, first) == [False]
    assert [row["id"] for row in desk.rows()] == stored
    assert "may have added the same rows" in warning_of(tmp_path)
    assert "in the node" in warning_of(tmp_path)


@pytest.mark.parametrize(
    ("desk", "query", "warns"),
    [
        pytest.param(*case, marks=pytest.mark.needs(case[0]) if case[0] != "sqlite" else [])
        for case in (
            ("sqlite", "INSERT OR IGNORE INTO @ (id) VALUES (1)", True),
            ("sqlite", "INSERT INTO @ (id) VALUES (1) ON CONFLICT (k) DO NOTHING", True),
            ("sqlite", "INSERT INTO @ VALUES (1, 1) ON CONFLICT (k) DO UPDATE SET id = 2", False),
            ("sqlite", "INSERT OR IGNORE INTO @ VALUES (1, 1)", False),
            ("sqlite", "DELETE FROM @ WHERE id = 9; INSERT INTO @ (id) VALUES (1)", True),
            ("sqlite", "UPDATE @ SET id = NOT id", True),
            ("sqlite", "UPDATE @ SET id = 2", False),
            ("postgresql", "DO $$BEGIN INSERT INTO @ VALUES (1); END$$", True),
            ("postgresql", "WITH x AS (INSERT INTO @ VALUES (1) RETURNING id) TABLE x", True),
            ("postgresql", "SELECT @_add()", True),
            ("postgresql", "SELECT count(*) AS n, max(random()) AS r FROM @", False),
            ("mariadb", "CALL @_add()", True),
            ("mariadb", "REPLACE INTO @ (id) VALUES (1)", True),
            ("mariadb", "SELECT count(*) AS n FROM @", False),
        )
    ],
    indirect=["desk"],
)
def test_a_repeated_write_warns_unless_it_is_harmless(desk, tmp_path, monkeypatch, query, warns):
    desk.config["setup"] = ""
    desk.rows("CREATE TABLE @ (id INT, k INT UNIQUE); INSERT INTO @ (id) VALUES (0)")
    insert = "INSERT INTO @ (id) VALUES (1)"
    if query == "SELECT @_add()":
        desk.rows(f"CREATE FUNCTION @_add() RETURNS void LANGUAGE sql AS $${insert}$$")
    if query == "CALL @_add()":
        desk.rows(f"CREATE PROCEDURE @_add() {insert}")
    monkeypatch.setenv(APPENDS_VARIABLE, str(tmp_path / APPENDS))
    for is_retry in (False, True):
        store(tmp_path / APPENDS, [None])
        desk.rows(query)
        assert ("may have added the same" in warning_of(tmp_path)) == (is_retry and warns)


@only("sqlite")
@pytest.mark.parametrize(
    ("first", "query", "stored", "warning"),
    [
        ("DELETE FROM @", "", [1], ""),
        ("INSERT OR IGNORE INTO days VALUES (2)", "", [1], ""),
        ("UPDATE @ SET id = 0", "", [0, 1], "may have added the same"),
        ("DELETE FROM days; INSERT INTO days VALUES (1)", "", [1], "no rows are missing"),
        (
            "INSERT OR IGNORE INTO days VALUES (NULL)",
            "INSERT INTO @ SELECT * FROM days",
            [1],
            "no rows are",
        ),
    ],
)
@pytest.mark.exhaustive
def test_a_retry_knows_what_other_nodes_have_changed_again(
    desk, attempt, tmp_path, first, query, stored, warning
):
    desk.config["setup"] += "; CREATE TABLE IF NOT EXISTS days (id INTEGER PRIMARY KEY)"
    for _ in range(2):
        store(tmp_path / APPENDS, [None])
        flow = Flow("load")
        settings = desk.config
        step = flow.inject([{"id": 1}], once=True, id="go")
        step = step.sql(first.replace("@", desk.table), id="first", **settings)
        writes = {"query": query.replace("@", desk.table)} if query else {"table": desk.table}
        step.change(payload=[{"id": 1}]).sql(id="second", exactly_once=True, **writes, **settings)
        with flow.run() as run:
            run.wait(30)
    assert [row["id"] for row in desk.rows()] == stored
    assert warning in warning_of(tmp_path)
    assert bool(warning) == ('"plant.db (second)"' in warning_of(tmp_path))


@only(MARIADB)
@pytest.mark.parametrize("zone", ["UTC", "Europe/Berlin"])
def test_the_warnings_of_a_write_are_those_of_the_job(desk, tmp_path, monkeypatch, zone):
    monkeypatch.setenv(APPENDS_VARIABLE, str(tmp_path / APPENDS))
    frame = pd.DataFrame({"at": pd.to_datetime(["2026-03-01"] * 2).tz_localize(zone)})
    with desk.start("", table=f"{desk.table}_times") as live:
        call(live, payload=frame)
        assert live.engine.statuses()["node"].text == "2 rows written"
    assert ("keeps its clock time" in warning_of(tmp_path)) == (zone != "UTC")


@only("sqlite")
@pytest.mark.parametrize("is_deployed", [False, True])
def test_exactly_once_writes_each_branch_that_merges_before_it(desk, monkeypatch, is_deployed):
    is_available = property(lambda _: is_deployed, lambda *_: None)
    monkeypatch.setattr(Custody, "is_available", is_available, raising=False)
    flow = Flow("branches")
    start = flow.add("junction", id="go")
    merged = flow.gather(start.change(payload=1), start.change(payload=2)).change(topic="t")
    merged.sql(f"INSERT INTO {desk.table} (id) VALUES (?)", exactly_once=True, **desk.config)
    with flow.run() as run:
        for _ in range(1 + is_deployed):  # the second is a redelivery
            run.send("go", {"_msgid": "0123456789abcdef"})
            assert run.wait(30)
        assert not [line for line in run.logs() if line.level in ("warn", "error")]
    assert [row["id"] for row in desk.rows()] == [1, 2]


@pytest.mark.parametrize(
    ("query", "is_harmless"),
    [
        ("RENAME TABLE live TO old, new TO live", False),
        ("ALTER TABLE live RENAME TO old", False),
        ("ALTER TABLE t ADD COLUMN IF NOT EXISTS c INT", True),
        ("UPDATE t SET prev = cur, cur = 20", False),
        ("UPDATE t SET prev = cur; UPDATE t SET cur = 20", False),
        ("UPDATE s.t AS x SET n = x.n + p.n FROM payload p WHERE p.id = x.id", False),
        ("UPDATE t SET n = CASE WHEN n = 1 THEN 2 ELSE 3 END", False),
        ("UPDATE t SET n = p.n, at = now(), s = CAST(:s AS text) FROM payload p WHERE n > 0", True),
        ("UPDATE t SET s = 'n + 1', n = :n::int, t.x = NULL WHERE n = 1", True),
        ("INSERT INTO t VALUES (1, 2) ON CONFLICT (id) DO UPDATE SET prev = t.cur", False),
        ("INSERT INTO t VALUES (1, 2) ON CONFLICT (id) DO UPDATE SET n = excluded.n * 2", True),
        ("DELETE FROM t WHERE id = (SELECT min(id) FROM t)", False),
        ("DELETE FROM t ORDER BY id LIMIT 1", False),
        ("DELETE FROM t WHERE id IN (SELECT id FROM payload)", True),
    ],
)
def test_a_repeat_is_harmless_only_if_it_ignores_the_rows_that_it_changes(query, is_harmless):
    effects = effects_of(query, Database("server", url="postgresql://host/name"))
    assert (not (effects.adds or effects.is_opaque)) == is_harmless


@only(POSTGRESQL)
def test_json_that_changes_when_it_is_parsed_is_named(desk, tmp_path, monkeypatch):
    monkeypatch.setenv(APPENDS_VARIABLE, str(tmp_path / APPENDS))
    cells = ['"12"', '{"b": 0.12345678901234567891}', '"12 a"', '[0.30000000000000004, "1"]']
    columns = ", ".join(f"'{cell}'::jsonb AS c{at}" for at, cell in enumerate(cells))
    warnings = warnings_of(desk, f"SELECT {columns}")[1]
    assert [warning.split('"')[1] for warning in warnings] == ["c0", "c1"]
    assert warning_of(tmp_path) == " ".join(warnings)


@only("duckdb")
@pytest.mark.parametrize("later", ["json", "debug"])
def test_a_timestamp_without_a_zone_is_named_before_it_becomes_json(desk, later):
    flow = Flow()
    query = "SELECT TIMESTAMP '2026-10-24 23:57' AS t, TIMESTAMPTZ '2026-10-24 23:57Z' AS z"
    flow.inject(once=True).sql(query, engine="duckdb").change(topic="t") >> flow.add(later)
    with flow.run() as run:
        run.wait(30)
        assert [line.text.split('"')[1] for line in run.logs()] == ["t"] * (later == "json")


@only("duckdb")
@pytest.mark.parametrize("query", ["", "SELECT * FROM payload"])
def test_objects_that_get_the_keys_of_others_are_named(desk, query):
    rows = [{"j": [{"a": 1}], "k": {"a": None}}, {"j": [{"b": 2}], "k": {"a": 1}}]
    [warning] = warnings_of(desk, query, rows, table="" if query else "objects")[1]
    assert '"j" have different keys' in warning


@only(MARIADB)
def test_an_error_of_mariadb_is_a_sentence(desk):
    assert outcome(desk, "SELECT nothing").endswith("' (error 1054)")


def test_each_refused_value_lets_a_retry_read_its_file_again(desk):
    columns = "k INT UNIQUE, n INT NOT NULL CHECK (n < 9)"
    desk.rows(f"CREATE TABLE @_x ({columns})")
    for cells in ([(1, 1), (1, 2)], [(1, None), (2, 1)], [(1, 9)], [(1, 2**40)]):
        frame = pd.DataFrame(cells, columns=["k", "n"])
        assert _is_data_error({"text": outcome(desk, "", frame, table=f"{desk.table}_x")})
    assert not _is_data_error({"text": outcome(desk, "SELECT * FROM absent")})


@pytest.mark.parametrize("shape", [list, pd.DataFrame])
def test_objects_keep_their_own_keys(desk, shape):
    if desk.engine == "duckdb":  # its new column would be a STRUCT
        desk.rows("CREATE TABLE @_json (id INT, j JSON)")
    objects = [{"gift": True, "n": 1}, {"door": "B", "n": 2.5}, {}, None]
    rows = [{"id": id, "j": each} for id, each in enumerate(objects)]
    desk.ask("", shape(rows), table=f"{desk.table}_json")
    stored = [row["j"] for row in desk.rows("SELECT j FROM @_json ORDER BY id")]
    parsed = [json.loads(each) if isinstance(each, str) else each for each in stored]
    assert json.dumps(parsed, sort_keys=True) == json.dumps(objects, sort_keys=True)


@only(POSTGRESQL, MARIADB)
def test_a_time_is_stored_as_it_is_or_named(desk):
    is_mariadb, zoned = desk.engine == "mariadb", datetime.fromisoformat("2026-01-01 10:00+05:00")
    type, cell = ("TIME", 34_200) if is_mariadb else ("TIMETZ", zoned.timetz())
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (t {type})"
    warnings = warnings_of(desk, "", pd.DataFrame({"t": [cell]}), table=desk.table)[1]
    assert ["HHMMSS" in each for each in warnings] == [True] * is_mariadb
    assert is_mariadb or desk.rows("SELECT DISTINCT t::text FROM @") == [{"t": "10:00:00+05"}]


def test_a_resumed_setup_keeps_only_what_belongs_to_the_connection():
    session = ["SET a = 1", "CREATE TEMP TABLE t AS SELECT * FROM s", "INSERT INTO t VALUES (1)"]
    lasting = ["DROP TABLE s", "CREATE TABLE s (a INT)", "INSERT INTO s SELECT * FROM t"]
    setup = session_part(parse_script(";".join(lasting + session), "postgresql"))
    assert [statement.text for statement in setup.statements] == session


@only("sqlite")
def test_text_that_is_interpreted_as_a_number_is_named(desk):
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (s DECIMAL(12, 3))"
    for cells, expected in ((["12%", "5%"], ['"12%" as 0.12']), (["12", "5.5"], [])):
        warnings = warnings_of(desk, "", pd.DataFrame({"s": cells}), table=desk.table)[1]
        assert re.findall(r'"\S+" as [\d.]*\d', " ".join(set(warnings))) == expected


@only(POSTGRESQL)
def test_a_warning_of_postgresql_is_passed_on(desk):
    query = "DO $$BEGIN RAISE NOTICE 'fine'; RAISE WARNING 'rows were skipped'; END$$"
    assert warnings_of(desk, query)[1] == ["Server warning: rows were skipped"]


def test_a_float_that_becomes_text_keeps_its_digits_or_is_named(desk):
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (s VARCHAR(9), t TEXT)"
    frame = pd.DataFrame({"s": [4711, None], "t": "1.0"})
    warnings = warnings_of(desk, "", frame, table=desk.table)[1]
    [row] = desk.rows("SELECT max(s) AS s FROM @")
    assert [x.split('"')[1] for x in warnings] == {"4711": [], "4711.0": ["s"]}[row["s"]]


@only(POSTGRESQL, MARIADB)
def test_dropped_fractions_of_a_second_are_named(desk):
    columns = "a TIMESTAMP(0), b TIMESTAMP(3), c TIMESTAMP(6), d TIMESTAMP"
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} ({columns})"
    expected = ["a", "d"] if desk.engine == "mariadb" else ["a"]
    for time, names in (("10:00:00.900", expected), ("10:00:00.000", [])):
        row = dict.fromkeys("abcd", datetime.fromisoformat(f"2026-02-01 {time}"))
        warnings = warnings_of(desk, "", row, table=desk.table)[1]
        assert [x.split('"')[1] for x in warnings if "fractions" in x] == names


@only(POSTGRESQL)
def test_a_name_that_postgresql_cuts_is_named(desk):
    rows = [{"ä" * 32: 1, "b" * 63: 2}]
    [warning] = warnings_of(desk, "SELECT * FROM payload", rows)[1]
    assert f'"{"ä" * 32}" is named "{"ä" * 31}"' in warning
    with desk.start("", table=f"{desk.table}_long") as live:
        assert "error" not in call(live, payload=rows)
        [note] = [x for x in live.events() if "is stored as" in getattr(x, "text", "")]
    assert note.level == "info"
    assert f'"{"ä" * 32}" is stored as "{"ä" * 31}"' in note.text


def test_a_delete_that_removes_the_rows_of_its_own_message_warns(desk):
    query = "DELETE FROM @ WHERE name = :name; INSERT INTO @ VALUES (:id, :name)"
    assert warnings_of(desk, query, pd.DataFrame({"id": [1, 2], "name": ["a", "b"]}))[1] == []
    [warning] = warnings_of(desk, query, pd.DataFrame({"id": [3, 4], "name": "c"}))[1]
    assert "DELETE runs for each incoming row" in warning


@only(MARIADB)
def test_a_duration_in_a_time_column_is_kept(desk):
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (id INT, v TIME)"
    frame = pd.DataFrame({"id": [1, 2, 3], "v": pd.to_timedelta(["30h", "-90min", None])})
    warnings = warnings_of(desk, "INSERT INTO @ VALUES (:id, :v)", frame)[1]
    assert warnings == []
    desk.rows("INSERT INTO @ VALUES (4, ?)", [frame.v[1].to_pytimedelta()])
    rows = desk.rows("SELECT DISTINCT * FROM @ ORDER BY id")
    assert [row["v"] for row in rows] == [108_000, -5400, None, -5400]


@only(MARIADB)
def test_a_float_that_mariadb_sends_with_fewer_digits_is_named(desk):
    [warning] = warnings_of(desk, "SELECT CAST(1234567 AS FLOAT) AS c")[1]
    assert "6 digits" in warning


@pytest.mark.long
@pytest.mark.parametrize(
    ("desk", "type", "kept", "changed"),
    [
        pytest.param(*case, marks=pytest.mark.needs(case[0]) if case[0] != "duckdb" else [])
        for case in (
            ("mariadb", "ENUM('0', '1')", "1", 1),
            ("mariadb", "INT AUTO_INCREMENT, KEY (v)", 10, 0),
            ("mariadb", "YEAR", 2024, 24),
            ("mariadb", "TIMESTAMP NOT NULL DEFAULT now()", "2026-01-01", None),
            ("postgresql", "MONEY", "1.23", "1.234"),
            ("postgresql", "@_eur", 1.23, 1.234),
            ("duckdb", "TIMESTAMP(0)", "2026-03-01 23:59:59", "2026-03-01 23:59:59.7"),
        )
    ],
    indirect=["desk"],
)
def test_a_special_type_that_changes_a_value_is_named(desk, type, kept, changed):
    if "@" in type:
        desk.rows("CREATE DOMAIN @_eur AS NUMERIC(8, 2)", setup="")
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS @ (v {type})".replace("@", desk.table)
    for value, expected in ((kept, []), (changed, ["v"])):
        warnings = warnings_of(desk, "", {"v": value}, table=desk.table)[1]
        assert [warning.split('"')[1] for warning in warnings] == expected


@only("duckdb", POSTGRESQL, MARIADB)
def test_a_decimal_that_loses_digits_is_named(desk):
    query = "SELECT CAST('123456789012345678.91' AS DECIMAL(20, 2)) AS v, 1.5 AS w, 1.0 / 3 AS x"
    for output, effect in (("rows", "Use a DataFrame"), ("dataframe", "returned as decimals")):
        warnings = warnings_of(desk, query, output=output)[1]
        assert [x.split('"')[1] for x in warnings] == ["v"]
        assert effect in warnings[-1]


@only(MARIADB)
def test_a_procedure_that_fails_after_a_result_is_rolled_back(desk):
    body = "INSERT INTO @ (id) VALUES (1); SELECT 1 AS a; SELECT 2 AS b;"
    fail = "IF fails THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'boom'; END IF;"
    desk.rows(f"CREATE PROCEDURE @_p(fails INT) BEGIN DELETE FROM @; {body} {fail} END")
    assert "boom" in outcome(desk, "CALL @_p(1)")
    assert desk.rows() == []
    rows, [warning] = warnings_of(desk, "CALL @_p(0)")
    assert (rows, "several results" in warning) == ([{"a": 1}], True)


@only(POSTGRESQL, MARIADB)
def test_the_settings_of_the_setup_outlast_a_reconnect(desk):
    setting, query, end = {
        "postgresql": (
            "SET TIME ZONE 'Asia/Tokyo'",
            "SELECT pg_backend_pid() AS id, current_setting('TimeZone') AS zone",
            "SELECT pg_terminate_backend({}, 60000)",
        ),
        "mariadb": (
            "SET time_zone = '+09:00'",
            "SELECT connection_id() AS id, @@time_zone AS zone",
            "KILL CONNECTION {}",
        ),
    }[desk.engine]
    setup = f"{desk.config['setup']}; INSERT INTO {desk.table} (id) VALUES (1); -- zone\n{setting}"
    setup += "; CREATE TEMPORARY TABLE tt (n INT); INSERT INTO tt VALUES (1)"
    desk.entry = lambda query, **config: {**desk.config, "query": query, **config}  # it keeps @@
    with desk.start(f"{query} FROM tt", setup=setup) as live:
        [before] = call(live, payload={})["payload"]
        assert not live.logs()
        desk.rows(end.format(before["id"]))
        [after] = call(live, payload={})["payload"]
        assert ["temporary tables again" in line.text for line in live.logs()] == [True]
    assert after["id"] != before["id"]
    assert after["zone"] == before["zone"] in setting


@only("duckdb")
def test_times_in_seconds_may_be_missing(desk):
    spans = pd.Series(["1s", None], dtype="timedelta64[s]")
    moments = pd.Series(["2026-03-01", None], dtype="datetime64[ms]").dt.tz_localize("UTC")
    rows = desk.rows("SELECT * FROM payload", pd.DataFrame({"d": spans, "t": moments}))
    assert rows == [{"d": 1, "t": datetime(2026, 3, 1, tzinfo=UTC)}, {"d": None, "t": None}]


def test_nan_in_a_list_is_null(desk):
    desk.rows("INSERT INTO @ (id) VALUES (1), (2)")
    for operator, expected in (("IN", [{"id": 1}]), ("NOT IN", [])):
        query = f"SELECT id FROM @ WHERE id {operator} :x"
        assert desk.rows(query, {"x": pd.Series([1, None])}) == expected


@only("duckdb", MARIADB)
def test_a_code_is_compared_as_text(desk):
    desk.rows("INSERT INTO @ VALUES (1, '007')")
    query = "SELECT id FROM @ WHERE name = :c AND id IN :id"
    assert warnings_of(desk, query, {"c": "7", "id": [1]}) == ([], [])


@only("sqlite")
def test_a_pandas_date_matches_a_day(desk):
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (d DATE)"
    day, insert = pd.Timestamp("2026-03-02"), "INSERT INTO @ VALUES (:x)"
    assert warnings_of(desk, insert, {"x": day})[1] == []
    assert desk.rows("SELECT max(d) d FROM @ WHERE d IN :x", {"x": [day]}) == [{"d": "2026-03-02"}]


@pytest.mark.parametrize("day", ["d", "date(d)"])
def test_a_repeated_day_is_loaded_once_also_with_empty_columns(desk, day):
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (d DATE, n INTEGER, e DATE)"
    day = day.replace("date(d)", "CAST(d AS DATE)") if desk.engine == "duckdb" else day
    query = (
        f"DELETE FROM @ WHERE d IN (SELECT {day} FROM payload); INSERT INTO @ SELECT * FROM payload"
    )
    empty = pd.Series([None], dtype="string")
    table = pd.DataFrame({"d": [pd.Timestamp("2026-03-02")], "n": empty, "e": empty})
    for _ in range(2):
        assert warnings_of(desk, query, table)[1] == []
    assert desk.rows("SELECT * FROM @") == [{"d": "2026-03-02", "n": None, "e": None}]


@only("sqlite")
def test_a_date_column_that_holds_midnights_keeps_that_format(desk):
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (d DATE)"
    desk.rows("INSERT INTO @ VALUES ('2026-03-01T00:00:00'), ('2026-03-02T00:00:00')")
    query = "DELETE FROM @ WHERE d IN (SELECT d FROM payload); INSERT INTO @ SELECT * FROM payload"
    assert warnings_of(desk, query, pd.DataFrame({"d": [pd.Timestamp("2026-03-02")]}))[1] == []
    assert desk.rows("SELECT * FROM @") == [{"d": f"2026-03-0{day}T00:00:00"} for day in (1, 2)]


@only(MARIADB)
@pytest.mark.parametrize(
    ("collation", "matches"),
    [("utf8mb4_unicode_ci", 2), ("latin1_swedish_ci", 2), ("utf8mb4_bin", 1)],
)
def test_a_join_compares_text_as_the_stored_column_does(desk, collation, matches):
    column = f"city VARCHAR(20) COLLATE {collation} PRIMARY KEY"
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} ({column})"
    desk.rows("INSERT INTO @ VALUES ('Málaga'), ('Oslo')")
    query = "SELECT count(*) AS n FROM payload p JOIN @ s ON s.city = p.town"
    for other in ("Bern", "東京"):
        assert desk.rows(query, pd.DataFrame({"town": ["Málaga", "OSLO", other]})) == [
            {"n": matches}
        ]


@only("duckdb")
@pytest.mark.parametrize(
    "query",
    [
        "INSERT INTO @ SELECT * FROM payload ON CONFLICT (id) DO UPDATE SET name = excluded.name",
        "INSERT OR REPLACE INTO @ SELECT * FROM payload",
    ],
)
def test_an_upsert_in_duckdb_keeps_the_first_row_of_a_key(desk, query):
    assert warnings_of(desk, query, pd.DataFrame({"id": [1, 2], "name": ["a", "b"]}))[1] == []
    desk.rows(query, pd.DataFrame({"id": 3, "name": ["a", "b"]}))
    assert desk.rows()[-1]["name"] == "a"


def test_a_batch_is_one_transaction(desk):
    live = desk.start(
        "INSERT INTO @ (id) VALUES (?)", transaction="batch", batch_size=2, wait_s=600
    )
    msgs = send_all(live, [{"payload": id} for id in (1, 2, 3, 1)])
    assert sorted(msg["payload"] for msg in msgs if "error" in msg) == [1, 3]
    assert [row["id"] for row in desk.rows()] == [1, 2]


@only("sqlite", "duckdb", POSTGRESQL)
@pytest.mark.parametrize("zone", ["Europe/Berlin", "UTC"])
@pytest.mark.exhaustive
def test_a_zoned_parameter_is_compared_as_an_instant(desk, zone):
    times = pd.to_datetime(["2026-12-14T23:30Z", "2026-12-15T00:30Z"]).tz_convert(zone)
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (id INTEGER, t TIMESTAMPTZ)"
    desk.rows("INSERT INTO @ SELECT * FROM payload", pd.DataFrame({"id": [1, 2], "t": times}))
    for other in ("UTC", "Asia/Tokyo"):
        moment = {"t": pd.Timestamp("2026-12-15T00:30Z").tz_convert(other)}
        for operator in (">=", "="):
            assert desk.rows(f"SELECT id FROM @ WHERE t {operator} :t", moment) == [{"id": 2}]


@only(POSTGRESQL)
def test_an_empty_column_that_is_summed_says_what_to_do(desk):
    empty = pd.DataFrame({"v": pd.Series([None], dtype="string")})
    assert "set the types" in outcome(desk, "SELECT sum(v) AS total FROM payload", empty)


@only("sqlite")
@pytest.mark.parametrize("first", [None, "2026-03-01", "2026-03-01T00:00:00"])
def test_a_table_is_written_to_a_date_column_as_days_unless_it_has_times(desk, first):
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (d DATE)"
    table = pd.DataFrame({"d": pd.to_datetime(["2026-03-02", None])})
    if first:
        desk.rows(f"INSERT INTO @ VALUES ('{first}')")
    outcome(desk, "", table, table=desk.table)
    stored = [row["d"] for row in desk.rows("SELECT d FROM @")]
    assert stored[-2:] == ["2026-03-02" + (first or "")[10:], None]
    query = "SELECT d FROM @ WHERE d IN (SELECT date(d) FROM payload)"
    assert warnings_of(desk, query, table)[1] == []


@only(POSTGRESQL, MARIADB)
def test_a_fraction_for_a_column_of_integers_says_what_to_change(desk):
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (kg BIGINT)"
    error = outcome(desk, "", pd.DataFrame({"kg": [30.2]}), table=desk.table)
    assert "Change the stored column to DECIMAL" in error


DAYS = [  # SQL, and the number that it returns
    ("SELECT count(*) FROM @s s JOIN @f f ON f.id = s.id AND f.day = s.day", 2),
    ("SELECT count(*) FROM @f f JOIN payload p ON f.day = p.day", 4),
    ("SELECT count(*) FROM @f JOIN payload USING (id, day)", 2),
    ("SELECT count(*) FROM @f NATURAL JOIN @s", 2),
    ("SELECT count(*) FROM (SELECT * FROM @f EXCEPT SELECT * FROM @s) x", 0),
    ("SELECT count(*) FROM @s WHERE day = date(picked)", 1),
    ("SELECT count(*) FROM @s WHERE date(picked) >= day -- both", 2),
    ("SELECT count(*) FROM @s WHERE date(picked) IN (SELECT day FROM @s)", 1),
    ("SELECT count(*) FROM @s WHERE date(picked) = (SELECT max(day) FROM @s)", 1),
    ("SELECT count(*) FROM @s WHERE date(picked) BETWEEN day AND day", 1),
    ("SELECT count(*) FROM @f WHERE date(:d) IN (SELECT day FROM @s)", 2),
    ("SELECT count(*) FROM @f WHERE (SELECT min(day) FROM @f) >= (SELECT max(day) FROM @s)", 2),
    ("UPDATE @f SET day = (SELECT max(day) FROM @s)", 2),
    ("SELECT count(*) FROM (SELECT date(picked) FROM @s EXCEPT SELECT day FROM @s) x", 1),
    ("SELECT count(*) FROM @f f JOIN @s s ON s.day <= f.day AND f.day = date(s.picked)", 2),
    ("SELECT count(*) FROM @f WHERE (day, id) IN (SELECT day, id FROM @s)", 2),
    ("SELECT count(*) FROM @f WHERE day = :d AND day >= :d AND day IN (:d)", 2),
    ("SELECT count(*) FROM @f WHERE day = (SELECT max(day) FROM @s)", 2),
    (
        "WITH a AS (SELECT day AS x FROM @f), b AS (SELECT day AS y FROM @s) "
        "SELECT count(*) FROM a JOIN b ON x = y",
        4,
    ),
    ("DELETE FROM @f WHERE day IN (SELECT day FROM @s); INSERT INTO @f SELECT * FROM @s", 2),
    ("INSERT INTO @f SELECT * FROM @s WHERE true ON CONFLICT (id, day) DO NOTHING", 2),
    ("INSERT INTO @f (day, id) VALUES (:d, 1) ON CONFLICT DO NOTHING RETURNING id", 2),
    ("UPDATE @f SET picked = picked, day = :d WHERE day = :d", 2),
]


@only("sqlite", POSTGRESQL)
def test_a_day_means_the_same_in_every_table_parameter_and_function(desk):
    day, picked = pd.Timestamp("2026-03-02"), ["2026-03-02 08:15", "2026-03-03 09:00"]
    table = pd.DataFrame({"id": [1, 2], "day": day, "picked": pd.to_datetime(picked)})
    desk.rows("CREATE TABLE @f (id INTEGER, day DATE, picked TIMESTAMP, UNIQUE (id, day))")
    for name in "sf":
        desk.rows("", table, table=desk.table + name)
    for sql, count in DAYS:
        is_query = sql.startswith(("SELECT", "WITH"))
        with desk.start(sql if is_query else f"{sql}; SELECT count(*) FROM @f") as live:
            msg = call(live, payload=table, params={"d": day})
            assert (msg.get("error") or [*msg["payload"][0].values()]) == [count], sql
            assert not [line.text for line in live.logs() if line.level == "warn"], sql
    assert desk.rows("SELECT DISTINCT day FROM @f") == [{"day": "2026-03-02"}]
    joined = desk.rows("SELECT day FROM @f JOIN @s USING (id, day)", output="arrow")
    assert len(joined) == 2
    assert str(joined["day"].type).startswith(("date", "timestamp"))


@only("sqlite")
def test_midnights_keep_their_format_and_later_times_and_a_view_is_named(desk):
    for time in ("2026-03-02", "2026-03-03 08:15"):
        desk.rows("", pd.DataFrame({"t": [pd.Timestamp(time)]}), table=f"{desk.table}s")
    desk.rows("INSERT INTO @s VALUES (:d)", {"d": date(2026, 3, 4)})
    stored = [row["t"] for row in desk.rows("SELECT t FROM @s")]
    assert stored == ["2026-03-02T00:00:00", "2026-03-03T08:15:00", "2026-03-04T00:00:00"]
    [warning] = warnings_of(desk, "CREATE VIEW v AS SELECT 1 FROM @s WHERE t = date(t)", {})[1]
    assert "dates in t as text" in warning


@only("sqlite")
@pytest.mark.parametrize("join", ["ON c.day = p.day", "USING (day)", "ON c.day = date(p.t)"])
def test_days_in_two_formats_are_joined_without_comparing_all_pairs(desk, monkeypatch, join):
    calls = []
    monkeypatch.setattr(sqlite, "compare_times", lambda *x: calls.append(x) or compare_times(*x))
    table = pd.DataFrame({"day": pd.date_range("2026-01-01", periods=200)})
    desk.rows("CREATE TABLE @c (day DATE PRIMARY KEY)")
    desk.rows("", table, table=f"{desk.table}c")
    query = f"SELECT count(c.day) AS n FROM payload p LEFT JOIN @c c {join}"
    assert desk.rows(query, table.assign(t=table.day)) == [{"n": 200}]
    assert len(calls) < 10_000


@only("sqlite")
def test_a_column_that_starts_in_utc_is_compared_by_instants(desk):
    for time in ("2026-01-01T12:00Z", "2026-06-01T12:00+01:00"):
        desk.rows("", pd.DataFrame({"t": [pd.Timestamp(time)]}), table=f"{desk.table}s")
    moment = {"t": pd.Timestamp("2026-06-01T11:30Z")}
    assert desk.rows("SELECT count(*) AS n FROM @s WHERE t < :t", moment) == [{"n": 2}]


@pytest.mark.parametrize("output", ["rows", "dataframe"])
def test_each_message_gets_its_own_columns(desk, output):
    with desk.start("SELECT * FROM payload WHERE net > 0", output=output) as live:
        for row in ({"net": 1, "tax": 2}, {"tax": 3, "net": 4}, {"a": 5, "b": 6, "net": 7}):
            result = call(live, payload=[row])["payload"]
            assert pd.DataFrame(result).to_dict("records") == [row]
        assert call(live, payload=[{"net": 0, "fee": 1}])["sql"]["columns"] == ["net", "fee"]


@pytest.mark.parametrize("query", ["", "INSERT INTO @_x VALUES (:v)"])
@pytest.mark.exhaustive
def test_a_live_node_sees_changed_column_types(desk, query):
    desk.rows("CREATE TABLE @_x (v INTEGER)")
    with desk.start(query, table="" if query else f"{desk.table}_x") as live:
        for _ in range(7):  # PostgreSQL's driver prepares the sixth
            call(live, payload=[{"v": "1"}])
        desk.rows("DROP TABLE @_x; CREATE TABLE @_x (v TEXT)")
        call(live, payload=[{"v": "007"}])
        assert desk.rows("SELECT v FROM @_x") == [{"v": "007"}]
        assert [line.text for line in live.logs() if line.level == "warn"] == []
        desk.rows("DROP TABLE @_x; CREATE TABLE @_x (v DECIMAL(10, 1))")
        texts = [str(call(live, payload=[{"v": 1.25}]).get("error"))]
        texts += [line.text for line in live.logs()]
        is_named = desk.engine != "sqlite" and not query
        assert any("round its values" in text for text in texts) == is_named


@pytest.mark.long
@pytest.mark.exhaustive
def test_a_duration_is_the_same_by_every_way_in(desk):
    span, name = pd.Timedelta("90min"), f"{desk.table}_x"
    frame = pd.DataFrame({"s": [span]})
    others = [{"s": x} for x in (span, span.to_pytimedelta(), np.timedelta64(5400 * 10**9, "ns"))]
    for payload in (frame, others):
        desk.rows("", payload, table=name)
        desk.rows("INSERT INTO @_x VALUES (:s)", payload)
        desk.rows("INSERT INTO @_x SELECT s FROM payload", payload)
    assert desk.rows("SELECT s FROM @_x WHERE s < :x", {"x": span * 2}) == [{"s": 5400}] * 12
    assert desk.rows("SELECT s FROM @_x WHERE s > :x", {"x": span}) == []
    for source, total in ((name, 64_800), ("payload", 5400)):
        query = f"SELECT {{}} AS n FROM {source}"
        sums = {"duckdb": "sum(epoch(s))", "mariadb": "sum(TIME_TO_SEC(s))"}
        rows, warnings = warnings_of(desk, query.format(sums.get(desk.engine, "sum(s)")), frame)
        assert (rows, warnings) == ([{"n": total}], [])


MONTH_END = pd.DataFrame({"a": [date(2026, 1, 30)], "b": [date(2026, 2, 2)], "n": [1]})


@only("duckdb", POSTGRESQL)
def test_dates_take_part_in_arithmetic(desk):
    desk.rows("", MONTH_END, table=f"{desk.table}_x")
    for query, payload, expected in (
        ("SELECT b - a AS v FROM payload", MONTH_END, 3),
        ("SELECT w + 3 AS v FROM (SELECT a AS w FROM @_x) s", None, "2026-02-02"),
        ("SELECT :d + 3 AS v", {"d": date(2026, 1, 30)}, "2026-02-02"),
    ):
        assert warnings_of(desk, query, payload) == ([{"v": expected}], [])


@only("sqlite", MARIADB)
def test_date_functions_take_incoming_dates(desk):
    days = "DATEDIFF(b, a)" if desk.engine == "mariadb" else "julianday(b) - julianday(a)"
    assert warnings_of(desk, f"SELECT {days} AS v FROM payload", MONTH_END) == ([{"v": 3}], [])


@only("sqlite")
def test_sqlite_calculates_with_stored_decimals_and_dates(desk):
    desk.rows("CREATE TABLE @_x (m DECIMAL(10, 2), d TEXT)")
    desk.rows("INSERT INTO @_x VALUES (7.00, '2026-01-30')")
    query = "SELECT m / 2 AS whole, 1.0 * m / 2 AS half, date(d) AS d FROM @_x"
    assert warnings_of(desk, query) == ([{"whole": 3, "half": 3.5, "d": "2026-01-30"}], [])


def test_an_incoming_time_of_day_is_compared_as_a_time(desk):
    frame = pd.DataFrame({"x": pd.to_datetime(["2026-01-30 09:30", "2026-01-30 09:31"]).time})
    assert desk.rows("SELECT count(*) AS n FROM payload WHERE x <= '09:30'", frame) == [{"n": 1}]


def test_a_retry_that_adds_an_amount_again_warns(desk, tmp_path, monkeypatch):
    desk.rows("CREATE TABLE @_x (id INTEGER PRIMARY KEY, n INTEGER); INSERT INTO @_x VALUES (1, 0)")
    monkeypatch.setenv(APPENDS_VARIABLE, str(tmp_path / APPENDS))
    upsert, new = "INSERT INTO @_x VALUES (1, :n) ON CONFLICT (id) DO UPDATE SET", "excluded.n"
    if desk.engine == "mariadb":
        upsert, new = "INSERT INTO @_x VALUES (1, :n) ON DUPLICATE KEY UPDATE", "VALUES(n)"
    for query, adds in (
        ("UPDATE @_x SET n = :n + 1 WHERE n >= 0", False),
        (f"{upsert} n = {new} * 2", desk.engine == "mariadb"),  # it names no key
        ("UPDATE @_x SET n = coalesce(n, 0) + :n", True),
        (f"{upsert} n = @_x.n + {new}", True),
    ):
        for _ in range(2):
            store(tmp_path / APPENDS, [None])
            warnings = warnings_of(desk, query, {"n": 5})[1]
        assert len(warnings) == adds, query


def test_documented_differences_without_a_warning(desk):
    frame = pd.DataFrame({"x": ["ab", "Ab", None], "n": pd.array([7, 1, None])})
    query = """SELECT (SELECT max(n) / 2 FROM payload) AS half,
        (SELECT n FROM payload ORDER BY n DESC LIMIT 1) AS high,
        (SELECT n FROM payload ORDER BY n LIMIT 1) AS low,
        (SELECT count(*) FROM payload WHERE x LIKE 'a%') AS alike"""
    [row] = desk.rows(query, frame)
    assert [*row.values()] == {
        "sqlite": [3, 7, None, 2], "duckdb": [3.5, 7, 1, 1],
        "postgresql": [3, None, 1, 1], "mariadb": [3.5, 7, None, 1],
    }[desk.engine]  # fmt: skip


def test_periods_and_numpy_times_keep_their_meaning(desk):
    frame = pd.DataFrame({"m": pd.PeriodIndex(["2026-03", None], freq="M")})
    assert desk.rows("SELECT m FROM payload", frame) == [{"m": "2026-03"}, {"m": None}]
    frame = pd.DataFrame({"bin": pd.cut([1], [0, 2]), "id": [UUID(int=5)]})
    assert desk.rows("SELECT * FROM payload", frame) == [{"bin": "(0, 2]", "id": str(UUID(int=5))}]
    days = np.array(["2026-03-02"], "datetime64[ns]")
    desk.rows("CREATE TABLE @_x (d DATE); INSERT INTO @_x VALUES (:d)", {"d": days[0]})
    assert desk.rows("SELECT d FROM @_x WHERE d IN :d", {"d": days}) == [{"d": "2026-03-02"}]


def test_small_integers_have_large_products(desk):
    assert desk.rows("SELECT :a * :a AS p", {"a": 300}) == [{"p": 90_000}]


@pytest.mark.parametrize("setup", ["", "CREATE TABLE IF NOT EXISTS {} (id BIGINT)"])
def test_branches_may_create_the_same_table(desk, setup):
    name = f"{desk.table}_x"
    nodes = [desk.start("", table=name, setup=setup.format(name)) for _ in range(3)]
    for live in nodes:
        live.send("node", {"payload": pd.DataFrame({"id": range(1000)})})
    assert [msg.get("error") for live in nodes for msg in send_all(live, [])] == [None] * 3
    assert desk.rows("SELECT count(*) AS n FROM @_x") == [{"n": 3000}]


@only(POSTGRESQL)
def test_a_table_may_appear_after_the_check_of_if_not_exists(desk, url):
    name = desk.table
    with psycopg.connect(url, password=PASSWORD) as other:
        other.execute(f"CREATE TABLE {name}_model (id BIGINT)")
        other.commit()
        other.execute(f"LOCK {name}_model")
        setup = f"CREATE TABLE IF NOT EXISTS {name} (LIKE {name}_model)"
        live = desk.start("INSERT INTO @ VALUES (1)", setup=setup)
        live.send("node", {})
        waiting = "SELECT 1 FROM pg_locks WHERE NOT granted"
        wait_until(lambda: other.execute(waiting).fetchall(), "the setup")
        other.execute(f"CREATE TABLE {name} (id BIGINT)")
    assert [msg.get("error") for msg in send_all(live, [])] == [None]
    assert "already exists" in outcome(desk, "CREATE TABLE @ (id BIGINT)")


@only("duckdb")
def test_a_new_table_keeps_uuids(desk):
    desk.rows("", pd.DataFrame({"id": [UUID(int=5)]}), table=f"{desk.table}_x")
    rows = desk.rows("SELECT id, typeof(id) AS type FROM @_x")
    assert rows == [{"id": str(UUID(int=5)), "type": "UUID"}]


@only("duckdb", POSTGRESQL)
def test_calculated_decimals_without_values_are_stored_as_numbers(desk):
    frame = note_unscaled(pd.DataFrame({"v": [None]}), "v")
    with desk.start("", table=f"{desk.table}_x") as live:
        for rows in (frame, pd.DataFrame({"v": [Decimal("10.5"), Decimal("9.25")]})):
            assert "error" not in call(live, payload=rows)
        assert not [line.text for line in live.logs() if line.level != "info"]
    assert desk.rows("SELECT max(v) AS v FROM @_x") == [{"v": 10.5}]


def stored_and_read(desk, name, frame):
    """Return the table as a query gives it back, or None, and the warnings and errors."""
    remarks = []
    for query, config in (("", {"table": name}), (f"FROM {name}", {"output": "dataframe"})):
        with desk.start(query and f"SELECT * {query}", **config) as live:
            msg = call(live, payload=frame)
            remarks += [line.text for line in live.logs() if line.level != "info"]
        if "error" in msg:
            return None, [*remarks, msg["error"]["message"]]
        frame, result = None, msg["payload"]
    return result, remarks


@pytest.mark.parametrize("seeds", [range(4), pytest.param(range(4, 60), marks=pytest.mark.long)])
@pytest.mark.exhaustive
def test_random_typed_tables_come_back_equal_or_with_a_warning(desk, seeds):
    changes = {}
    for seed in seeds:
        table = typed_table(seed)
        remarks = []
        for part in (table[:1], table[1:]) if seed % 2 and len(table) > 1 else [table]:
            frame, own = stored_and_read(desk, f"typed{seed}", as_objects(from_arrow(part)))
            remarks += own
            if frame is None:
                break
        if frame is None:
            spellings = ('"{}"', "column {}:", "column '{}'", "{}`")  # ours, and the servers'
            names = (each.format(name) for each in spellings for name in table.column_names)
            assert any(name in remarks[-1] for name in names), (seed, remarks[-1])
        elif changed := changed_columns(table, frame, remarks):
            changes[seed] = changed
    assert not changes, "\n".join(map(str, changes.items()))


@only("duckdb", POSTGRESQL, MARIADB)
def test_a_time_of_day_is_not_dropped(desk):
    outcome(desk, "CREATE TABLE visits (seen DATE)")
    assert stored_and_read(desk, "visits", [{"seen": pd.Timestamp("2024-03-03")}])[1] == []
    frame, remarks = stored_and_read(desk, "visits", [{"seen": pd.Timestamp("2024-03-03 08:15")}])
    assert frame is None
    assert "would drop the time of day" in remarks[-1]


@only("duckdb")
def test_a_warning_does_not_depend_on_the_position_of_its_row(desk):
    outcome(desk, "CREATE TABLE late (seen DATE)")
    frame = pd.DataFrame({"seen": ["2024-03-03"] * 20_001 + ["2024-03-03 08:15"]})
    assert "drops the time of day" in stored_and_read(desk, "late", frame)[1][0]


@only("sqlite")
@pytest.mark.parametrize("action", ["CASCADE", "SET NULL"])
def test_replace_keeps_the_rows_of_other_tables(desk, action):
    desk.rows(f"""CREATE TABLE parent (id INTEGER PRIMARY KEY); INSERT INTO parent VALUES (1);
        CREATE TABLE child (v REFERENCES Parent ON DELETE {action}); INSERT INTO child SELECT 1""")
    config = {"table": "parent", "if_exists": "replace"}
    assert 'rows of "child" refer to it' in outcome(desk, "", [{"id": 1}], **config)
    assert desk.rows("SELECT v FROM child") == [{"v": 1}]
    desk.rows("DELETE FROM child")
    outcome(desk, "", [{"id": 2}], **config)
    assert desk.rows("SELECT id FROM parent") == [{"id": 2}]


@pytest.mark.long
@pytest.mark.exhaustive
def test_a_column_that_starts_empty_is_named(desk):
    def remarks(cell):
        return "".join(stored_and_read(desk, "discounts", [{"id": 1, "v": cell}])[1])

    assert '"v" is empty' in remarks(None)
    assert remarks(None) == remarks("9") == ""
    assert "booleans as text" in remarks(9)


@only("sqlite")
def test_replacing_with_each_part_of_a_sequence_is_named(desk):
    with desk.start("", table="parts", if_exists="replace", transaction="sequence") as live:
        parts = [{"id": "a", "index": at, "count": 2} for at in range(2)]
        send_all(live, [{"payload": {"id": 1}, "parts": each} for each in parts])
        assert any("only the last remains" in line.text for line in live.logs())


def test_documented_differences_in_rounding(desk):
    query = """SELECT sum(n) / count(*) AS q, CAST(2.7 AS INTEGER) AS c, round(max(x)) AS r
        FROM payload"""
    [row] = desk.rows(query, pd.DataFrame({"n": [1, 2], "x": 2.5}))
    expected = {"sqlite": [1, 2, 3], "duckdb": [1.5, 3, 3]}.get(desk.engine, [1.5, 3, 2])
    assert [*row.values()] == expected


@only("sqlite")
def test_decimals_that_write_table_stores_as_text_are_named(desk):
    flow = Flow()
    flow.add("junction", id="go").write_table("net.sqlite")
    with flow.run() as run:
        run.send("go", {"payload": pd.DataFrame({"net": [Decimal("9.50")], "code": ["9.50"]})})
        assert run.wait(30)
        [warning] = [line.text for line in run.logs() if line.level == "warn"]
    assert 'CAST("net" AS REAL)' in warning


DECLARED = {  # a column type, and an expression for a digit {n}
    "": {
        "INTEGER": "{n}", "BIGINT": "{n}", "DOUBLE PRECISION": "{n}.5", "FLOAT": "{n}.5",
        "DECIMAL(9, 2)": "{n}.25", "DECIMAL(9, 0)": "{n}", "BOOLEAN": "true", "TEXT": "'a{n}'",
        "CHAR(2)": "'a{n}'", "VARCHAR(9)": "'a{n}'", "DATE": "'2026-01-0{n}'",
        "TIME": "'0{n}:00:00'",
    },
    "sqlite": {
        "DATETIME": "'2026-01-0{n} 10:00'", "TIMESTAMPTZ": "'2026-01-0{n}T10:00:00+00:00'",
        "INTERVAL": "{n}", "BLOB": "x'0{n}'", "JSON": "'[{n}]'",
    },
    "duckdb": {
        "TIMESTAMPTZ": "'2026-01-0{n}'", "INTERVAL": "'{n} hours'", "BLOB": "'{n}'",
        "UUID": "uuid()", "INTEGER[]": "[{n}]", "HUGEINT": "{n}", "ENUM('a', 'b')": "'a'",
        "STRUCT(a INTEGER)": "row({n})", "DECIMAL(9, 2)[]": "[{n}.25]", "JSON": "'[{n}]'",
    },
    "postgresql": {
        "TIMESTAMP": "'2026-01-0{n}'", "TIMESTAMPTZ": "'2026-01-0{n}'", "INTERVAL": "'{n} hours'",
        "TIMETZ": "'10:00+0{n}'", "BYTEA": "'{n}'", "UUID": "gen_random_uuid()",
        "INET": "'10.0.0.{n}'", "INTEGER[]": "ARRAY[{n}]", "TEXT[]": "ARRAY['a{n}']",
        "DATE[]": "ARRAY[DATE '2026-01-0{n}']", "DECIMAL(9, 2)[]": "ARRAY[{n}.25]",
        "TIMESTAMPTZ[]": "ARRAY[now()]", "JSONB": "'[{n}]'", "INT4RANGE": "'[0,{n})'",
    },
    "mariadb": {
        "DATETIME(6)": "'2026-01-0{n}'", "BLOB": "'{n}'", "VARBINARY(9)": "'{n}'", "BIT(4)": "{n}",
        "YEAR": "202{n}", "ENUM('a', 'b')": "'a'", "JSON": "'[{n}]'",
    },
}  # fmt: skip


def written_types(desk, query, payload=None, **config):
    """Return the types of a result in Parquet, and the warnings of the writer."""
    flow = Flow()
    node = flow.add("sql", id="node", **desk.entry(query, output="dataframe", **config))
    node >> flow.add("write table", path="day.parquet") >> (out := flow.add("debug", id="out"))
    flow.add("catch") >> out
    with flow.run() as live:
        msg = call(live, payload=payload)
    assert "error" not in msg, msg["error"]
    schema = parquet.read_schema("day.parquet")
    return dict(zip(schema.names, map(str, schema.types), strict=True)), msg.get("warnings", [])


@pytest.mark.long
@pytest.mark.parametrize("is_exact", [False, True])
@pytest.mark.exhaustive
def test_declared_types_do_not_depend_on_the_rows(desk, is_exact):
    types, random = DECLARED[""] | DECLARED[desk.engine], Random(is_exact)
    names = {type: re.sub(r"\W", "_", f"c {type}".lower()) for type in types}
    columns = ", ".join(f"{names[type]} {type}" for type in types)
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (id INTEGER, {columns})"
    values = ", ".join(value.format(n=random.randint(1, 9)) for value in types.values())
    desk.rows(f"INSERT INTO @ VALUES (1, {values}); INSERT INTO @ (id) VALUES (2)")
    zone = "SET TIME ZONE 'Europe/Berlin'; " * (desk.engine == "postgresql" and is_exact)
    normal, _ = written_types(desk, f"{zone}SELECT * FROM @ WHERE id = 1", exact_decimals=is_exact)
    for condition in ("id > 0", "id = 2", "id = 3"):
        query = f"{zone}SELECT * FROM @ WHERE {condition}"
        other, _ = written_types(desk, query, exact_decimals=is_exact)
        if "c_jsonb" in other and other["c_jsonb"] == "null":  # only its values have types
            other["c_jsonb"] = normal["c_jsonb"]
        assert other == normal, condition


def test_incoming_types_do_not_depend_on_the_rows(desk):
    moment = datetime(2026, 1, 1, tzinfo=UTC)
    table = pa.table(
        {
            "zoned": pa.array([moment, None], pa.timestamp("us", "Europe/Berlin")),
            "clock": [moment.time(), None],
            "span": [moment - moment, None],
            "raw": [b"a", None],
            "net": [Decimal("1.25"), None],
            "tags": [["a"], None],
            "kind": pa.array(["a", None]).dictionary_encode(),
        }
    )
    query = "SELECT * FROM payload"
    if desk.engine == "postgresql":  # lists become JSON, and decimals have no declared scale
        with desk.start(query, output="dataframe") as live:
            call(live, payload=table[1:])
            assert any('"net"' in x.text and "DECIMAL(38, 2)" in x.text for x in live.logs())
        query = "SELECT zoned, clock, span, raw, kind, CAST(net AS DECIMAL(38, 2)) FROM payload"
    no_labels = pa.nulls(1, table["kind"].type)
    nulls = table[1:].drop_columns("kind").append_column("kind", no_labels)
    days = [from_arrow(day) for day in (table[:1], nulls, nulls[:0])]
    normal, *others = (written_types(desk, query, day)[0] for day in days)
    assert others == [normal, normal]


@only("duckdb", POSTGRESQL, MARIADB)
def test_a_long_decimal_names_the_option_for_one_type(desk):
    query = "SELECT CAST('12345678901234567.89' AS DECIMAL(20, 2)) AS net"
    for is_exact in (False, True):
        with desk.start(query, output="dataframe", exact_decimals=is_exact) as live:
            call(live, payload={})
            warnings = [x.text for x in live.logs() if "exact_decimals=True" in x.text]
        assert ['"net"' in text for text in warnings] == [True] * (not is_exact)


@only(POSTGRESQL)
def test_times_of_day_keep_their_offsets_in_arrow(desk):
    table = desk.rows("SELECT '10:00+02'::timetz AS t", output="arrow")
    assert table["t"].to_pylist() == ["10:00:00+02:00"]


@only("sqlite", "duckdb")
def test_replacing_a_table_in_another_case_gets_a_warning(desk):
    for name, count in (("north", 0), ("North", 1), ("North", 0)):
        with desk.start("", table=name, if_exists="replace") as live:
            call(live, payload=[{"v": 1}])
            assert ['"north" was replaced' in x.text for x in live.logs()] == [True] * count


def test_table_names_that_differ_in_case_get_a_warning(desk):
    desk.start("", table="north")
    live = desk.start("", table="North")
    wait_until(lambda: any('"North" and "north" are the same' in x.text for x in live.logs()))


@only("sqlite")
@pytest.mark.parametrize("query", ["SELECT max(at) FROM @", "SELECT at FROM @ ORDER BY at DESC"])
def test_sqlite_orders_a_column_that_starts_in_utc_by_time(desk, query):
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table} (at TIMESTAMP UNIQUE)"
    desk.rows("INSERT INTO @ VALUES ('2024-01-01T00:00:00+00:00'), ('2024-10-27T01:15:00+00:00')")
    live = desk.start(query)
    for _ in range(2):
        assert [*call(live, payload={})["payload"][0].values()] == ["2024-10-27T01:15:00+00:00"]
        desk.rows("INSERT OR IGNORE INTO @ VALUES ('2024-10-27T01:45:00+01:00')")
