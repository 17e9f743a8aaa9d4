"""Incoming tables fit the names, rules, views and indexes of the database that stores them."""

import pandas as pd
import pytest
from mariadb_server import mariadb
from sql_nodes import MARIADB, POSTGRESQL, Desk, call

SERVERS = pytest.mark.parametrize("desk", [POSTGRESQL, MARIADB], indirect=True)
ON_POSTGRESQL = pytest.mark.parametrize("desk", [POSTGRESQL], indirect=True)
START = "payment_method_details.card.overcapture.it's_maximum_amount_capturable"
FIRST, SECOND = f"{START}.first", f"{START}.second"


def write(desk, *tables, **fields):
    """Send tables to one node, and return its errors and warnings."""
    with desk.start("", table=desk.table, setup="", **fields) as live:
        errors = [call(live, payload=table).get("error") for table in tables]
        warnings = [x.text for x in live.events() if getattr(x, "level", "") == "warn"]
    return [error["message"] for error in errors if error] + warnings


def stored(desk):
    return pd.DataFrame(desk.rows()).fillna(0)


@SERVERS
def test_long_names_that_arrive_on_different_days_stay_apart(desk):
    days = [{"id": 1, FIRST: 1}, {"id": 2, SECOND: 2}, {"id": 3, SECOND: 4, FIRST: 3}]
    assert write(desk, *days, if_exists="upsert", keys=["id"]) == []
    table = stored(desk)
    assert table.to_numpy().tolist() == [[1, 1, 0], [2, 0, 2], [3, 3, 4]]
    assert table.columns[1] == START[: 63 if desk.engine == "postgresql" else 64]


@SERVERS
@pytest.mark.parametrize("if_exists", ["append", "replace"])
def test_long_names_that_collide_get_the_same_suffix_each_time(desk, if_exists):
    assert write(desk, {"id": 1, FIRST: 1, SECOND: 2}, if_exists=if_exists) == []
    assert write(desk, {"id": 2, SECOND: 4}) == []
    assert stored(desk).to_numpy().tolist() == [[1, 1, 2], [2, 0, 4]]


@pytest.mark.needs("mariadb")
def test_an_upsert_works_where_every_table_needs_a_primary_key(stack):
    url = stack.enter_context(mariadb("--loose-innodb-force-primary-key=1"))
    desk = Desk(stack, engine="server", credentials={"url": url})
    assert (
        "primary key" in desk.ask("CREATE TEMPORARY TABLE t (n INT)", setup="")["error"]["message"]
    )
    days = [{"id": "a", "n": 1}], [{"id": "a", "n": 2}, {"id": "b", "n": 3}]
    assert write(desk, *days, if_exists="upsert", keys=["id"]) == []
    assert stored(desk).to_numpy().tolist() == [["a", 2], ["b", 3]]


@pytest.mark.exhaustive_after(1)
def test_a_replace_keeps_the_indexes_that_fit(desk):
    desk.rows("ALTER TABLE @ ADD COLUMN old INTEGER")
    desk.rows(
        "CREATE INDEX @_name ON @ (id, name)"
        if desk.engine != "mariadb"
        else "CREATE INDEX @_name ON @ (id, name(20))"
    )
    desk.rows("CREATE INDEX @_old ON @ (old); CREATE UNIQUE INDEX @_unique ON @ (id)")
    rows = [{"id": 1, "name": "a"}, {"id": 1, "name": "b"}]
    assert write(desk, rows, rows, if_exists="replace") == [
        f'The index {desk.table}_old was not created again: the new table has no column "old".'
    ]
    error = desk.ask("CREATE INDEX @_name ON @ (id)")["error"]["message"]
    assert "already exists" in error or "Duplicate key name" in error


@ON_POSTGRESQL
def test_a_replace_keeps_grants_and_survives_an_index_for_another_type(desk):
    desk.rows("CREATE ROLE @_reader; GRANT SELECT, UPDATE (name) ON @ TO @_reader")
    desk.rows("CREATE INDEX @_lower ON @ (lower(name)) WHERE name <> 'a:b?%'")
    assert write(desk, {"id": 1, "name": "a"}, if_exists="replace") == []
    [warning] = write(desk, {"id": 1, "name": 2}, if_exists="replace")
    assert f"{desk.table}_lower was not created again" in warning
    [rights] = desk.rows(
        "SELECT has_table_privilege('@_reader', '@', 'SELECT') AS reads, "
        "has_column_privilege('@_reader', '@', 'name', 'UPDATE') AS renames, "
        "has_column_privilege('@_reader', '@', 'id', 'UPDATE') AS renumbers"
    )
    assert rights == {"reads": True, "renames": True, "renumbers": False}


@pytest.mark.exhaustive
def test_a_view_shows_the_rows_of_a_replaced_table(desk):
    desk.rows("INSERT INTO @ VALUES (9, 'old'); CREATE VIEW @_view AS SELECT id, name FROM @")
    assert write(desk, [{"name": "new", "id": 1}], if_exists="replace") == []
    assert desk.rows("SELECT * FROM @_view") == [{"id": 1, "name": "new"}]


@ON_POSTGRESQL
def test_other_columns_do_not_replace_the_table_of_a_view(desk):
    desk.rows("INSERT INTO @ VALUES (9, 'old'); CREATE VIEW @_view AS SELECT * FROM @")
    retyped, narrower = write(desk, {"id": 1.5, "name": "a"}, {"id": 1}, if_exists="replace")
    assert f'({desk.table}_view), and column "id" would change from integer to double' in retyped
    assert 'no column "name"' in narrower
    assert desk.rows() == [{"id": 9, "name": "old"}]
