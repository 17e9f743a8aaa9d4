"""What the sql node learns from syntax trees, and what it does without them."""

import logging
import sys

import pandas as pd
import pytest
from patience import PATIENCE_S

from vgd_kernel import Flow
from vgd_kernel.features.sql.model import Database
from vgd_kernel.features.sql.nodes.sql import Sql
from vgd_kernel.features.sql.statements.column_use import calculated_names, inserted_types
from vgd_kernel.features.sql.statements.effects import ANY_TABLE, effects_of
from vgd_kernel.features.sql.statements.syntax import parsed_statements, tree_of


@pytest.mark.parametrize(
    ("query", "writes"),
    [
        ("SELECT count(*) FROM log WHERE action = 'update' -- last delete: May", False),
        ("""SELECT "create", replace(a, 'x', '') FROM log""", False),
        ("WITH x AS (SELECT merge FROM log) SELECT * FROM x", False),
        ("PRAGMA table_info(log)", False),
        ("WITH x AS (SELECT 1) DELETE FROM log", True),
        ("WITH x AS (SELECT 1) REPLACE INTO log SELECT * FROM x", True),
        ("SELECT 1; /* then */ DROP TABLE log", True),
        ("CREATE VIRTUAL TABLE v USING vec0(id INTEGER PRIMARY KEY, e FLOAT[2])", True),
    ],
)
def test_only_a_write_needs_a_write_grant(query, writes):
    assert bool(Sql(query=query, file="a.db").reach().write) == writes


def test_duckdb_needs_a_grant_for_each_file_that_it_reads():
    query = """SELECT a IS DISTINCT FROM 'no.csv' -- FROM 'old.csv'
        FROM 'a.csv', read_csv(['b.csv', 'c.csv'], nullstr = 'n.a'), read_json_auto('d.json'),
        read_parquet('e.parquet'), "stored.table", unnest(['x.y'])"""
    files = Sql(query=query, engine="duckdb").reach().read
    assert sorted(files) == ["a.csv", "b.csv", "c.csv", "d.json", "e.parquet"]


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    "sql",
    [
        "INSERT INTO t BY NAME SELECT * FROM payload",
        "INSERT INTO t FROM payload",
        "INSERT INTO t (v, id) (FROM payload SELECT v, id)",
        "INSERT INTO t SELECT DISTINCT [id, 2][1], p.v AS w FROM payload p",
        "INSERT INTO t VALUES (?, ?) ON CONFLICT (id) DO UPDATE SET id = 1",
        "REPLACE INTO main.t VALUES (:id, :V)",
        "MERGE INTO t USING payload p ON t.id = p.id WHEN NOT MATCHED THEN INSERT",
        "MERGE INTO t USING payload p ON t.id = p.id WHEN NOT MATCHED THEN INSERT *",
        "MERGE INTO t USING payload p USING (id) WHEN NOT MATCHED THEN INSERT VALUES (p.id, p.v)",
        "MERGE INTO t USING payload p ON t.id = p.id WHEN MATCHED THEN UPDATE SET v = p.v",
        "UPDATE t SET (id, v) = (:id, :v) WHERE id = :id",
        "UPDATE t SET (id, v) = (SELECT id, v FROM payload)",
    ],
)
def test_a_stored_value_is_matched_with_its_column(sql):
    tables = {"t": {"id": "INTEGER", "v": "DATE"}}
    assert inserted_types(sql, "duckdb", tables, ["id", "v"])["v"] == "DATE"


def test_the_columns_of_a_cte_are_not_taken_for_the_incoming_ones():
    sql = "INSERT INTO t WITH p AS (SELECT v, id FROM payload) SELECT * FROM p"
    assert inserted_types(sql, "sqlite", {"t": {"v": "TEXT", "id": "INTEGER"}}, ["id", "v"]) == {}


def test_only_operands_are_used_as_numbers():
    query = """SELECT sum(coalesce(a, 0)), p.b * :c, avg(CASE WHEN k THEN d END), 'x + 1', count(y)
        FROM payload p WHERE e > -1 AND z > '5' AND w = 5 ORDER BY v"""
    assert calculated_names(query, "sqlite") == set("abcde")


def test_an_unparsed_statement_may_write_and_logs_nothing(caplog):
    sql = "DO $$BEGIN PERFORM quietly(); END$$"
    with caplog.at_level(logging.DEBUG):
        assert not list(parsed_statements(sql, "postgresql"))
    assert not [record for record in caplog.records if record.name == "sqlglot"]
    assert not logging.getLogger("sqlglot").filters
    assert effects_of(sql, Database("server", url="postgresql://db/db")).is_opaque


@pytest.fixture
def without_sqlglot(monkeypatch):
    monkeypatch.setitem(sys.modules, "sqlglot", None)
    monkeypatch.setitem(sys.modules, "sqlglot.expressions", None)
    tree_of.cache_clear()
    yield
    tree_of.cache_clear()
    calculated_names.cache_clear()


def result_and_log(query, payload, **fields):
    flow = Flow()
    flow.sql(query, id="node", **fields).debug(id="out")
    with flow.run() as run:
        msg = run.call({"payload": payload}, input="node", output="out", timeout_s=PATIENCE_S)
        return msg["payload"], [line.text for line in run.logs()]


@pytest.mark.exhaustive
@pytest.mark.parametrize("source", ["VALUES (:v)", "SELECT v FROM payload"])
def test_sql_runs_without_sqlglot(without_sqlglot, source):
    query = f"INSERT INTO t {source}; SELECT sum(v) AS s FROM t"
    rows, log = result_and_log(query, [{"v": 0.1}, {"v": 0.2}], setup="CREATE TABLE t (v REAL)")
    assert (rows[-1], log) == ({"s": 0.3}, [])


@pytest.mark.exhaustive
def test_a_conversion_that_needs_sqlglot_is_not_skipped_silently(without_sqlglot):
    _, [warning] = result_and_log("SELECT sum(v) FROM payload", pd.DataFrame({"v": ["1,5", "2,5"]}))
    assert '"v" is passed as text, because sqlglot is not installed' in warning
    fields = {"engine": "duckdb", "setup": "CREATE TABLE t (v TEXT)"}
    _, [warning] = result_and_log("INSERT INTO t VALUES (:v)", {"v": ["a"]}, **fields)
    assert "not converted to JSON" in warning


def test_without_sqlglot_a_retry_assumes_the_worst(without_sqlglot):
    effects = effects_of("INSERT INTO t VALUES (1)", Database(setup="DELETE FROM t"))
    assert (effects.is_opaque, effects.deleted) == (True, {ANY_TABLE})
    assert not effects_of("SELECT * FROM t", Database()).is_opaque
