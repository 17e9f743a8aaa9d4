"""*Write to table* creates the schema of a new table."""

import psycopg
import pytest
from sql_nodes import MARIADB, POSTGRESQL, Desk, call

from vgd_kernel import Flow

ROWS = [{"id": 1}, {"id": 2}]
with_schemas = pytest.mark.parametrize("desk", ["duckdb", POSTGRESQL, MARIADB], indirect=True)


@pytest.fixture
def mariadb_url(mariadb_url):
    return mariadb_url.replace("//vgd:", "//admin:")


@pytest.mark.exhaustive_after(1)
@with_schemas
@pytest.mark.parametrize("if_exists", ["append", "replace", "fail", "upsert"])
def test_a_missing_schema_is_created_once(desk, if_exists):
    config = {"if_exists": if_exists, "keys": ["id"] * (if_exists == "upsert")}
    for table, is_new in ((f"raw_{desk.table}.a", True), (f"RAW_{desk.table}.b", False)):
        with desk.start("", table=table, **config) as live:
            assert "error" not in call(live, payload=ROWS)
            assert any("Created the schema" in line.text for line in live.logs()) == is_new
        assert desk.rows(f"SELECT id FROM {table.lower()} ORDER BY id") == ROWS


@pytest.mark.exhaustive
@with_schemas
def test_no_schema_is_created_without_a_table(desk):
    desk.rows("", [], table=f"raw_{desk.table}.a")
    query = "SELECT 1 FROM information_schema.schemata WHERE schema_name = 'raw_@'"
    assert desk.rows(query) == []


@pytest.mark.exhaustive
@pytest.mark.parametrize("table", ["lake.a", "lake.raw.a"])
def test_an_attached_database_is_no_missing_schema(stack, table):
    desk = Desk(stack, engine="duckdb", setup="ATTACH IF NOT EXISTS 'lake.duckdb' AS lake")
    with desk.start("", table=table) as live:
        assert "error" not in call(live, payload=ROWS)
    assert desk.rows(f"FROM {table}") == ROWS


@pytest.mark.needs("postgresql")
def test_an_existing_schema_needs_no_right_to_create_one(stack, url):
    with psycopg.connect(url) as admin:
        admin.execute("CREATE ROLE clerk; CREATE SCHEMA ledger AUTHORIZATION clerk")
    desk = Desk(stack, engine="server", credentials={"url": url}, setup="SET ROLE clerk")
    desk.rows("", ROWS, table="ledger.a")
    assert "permission denied" in desk.ask("", ROWS, table="other.a")["error"]["message"]


@pytest.mark.exhaustive
@with_schemas
def test_nodes_may_create_one_schema_at_the_same_time(desk):
    flow = Flow()
    rows = flow.inject(ROWS)
    for name in "abcdef":
        rows >> flow.add("sql", **desk.entry("", table=f"raw_{desk.table}.{name}", setup=""))
    flow.run(wait=True).stop()
    assert desk.rows(" UNION ALL ".join(f"SELECT * FROM raw_@.{x}" for x in "abcdef")) == ROWS * 6
