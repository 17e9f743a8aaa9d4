"""The sql node behind PgBouncer, with the plain URL."""

from datetime import datetime

import pandas as pd
import psycopg
import pytest
from pgbouncer_server import pgbouncer
from sql_nodes import Desk, call, send_all

from vgd_kernel.features.sql.drivers.session import Session
from vgd_kernel.features.sql.model import Database, SqlError
from vgd_kernel.features.sql.statements.splitting import Script, Statement
from vgd_kernel.features.sql.writing.incoming import Bound

pytestmark = [pytest.mark.needs("postgresql", "pgbouncer"), pytest.mark.exhaustive]

SERVERS = 2
STATE = """SELECT current_setting('search_path'), current_user, current_setting('TimeZone'),
    current_setting('statement_timeout'), current_setting('default_transaction_isolation'),
    coalesce(current_setting('app.tenant', true), ''), (SELECT count(*) FROM pg_cursors),
    (SELECT count(*) FROM pg_prepared_statements),
    (SELECT count(*) FROM pg_class WHERE relnamespace = pg_my_temp_schema()),
    (SELECT count(*) FROM pg_locks WHERE locktype = 'advisory')"""
SETUP = """SET search_path TO "Staging"; SET SESSION /* of the plant */ TIME ZONE 'Asia/Tokyo';
    SELECT pg_catalog.set_config('app.tenant', '100% o''hara', false); SET ROLE loader -- last"""


def connect(url):
    return psycopg.connect(url, prepare_threshold=None)


def server_states(url):
    """Return what other clients see on each server connection; an open transaction holds one."""
    with connect(url) as first, connect(url) as second:
        return [each.execute(STATE).fetchone() for each in (first, second)]


@pytest.fixture(scope="module")
def poolers(url):
    with connect(url) as admin:
        admin.execute('CREATE ROLE loader; CREATE SCHEMA "Staging" AUTHORIZATION loader')
    # consecutive transactions take turns on the server connections
    turns = {"default_pool_size": SERVERS, "server_round_robin": 1}
    with pgbouncer(url, **turns) as transaction, pgbouncer(url, "session") as session:
        yield {"transaction": transaction, "session": session}


@pytest.fixture
def pooled(poolers, stack):
    """A desk behind the transaction pooler; it must leave the server connections unchanged."""
    url = poolers["transaction"].url
    before = server_states(url)
    yield Desk(stack, engine="server", credentials={"url": url})
    assert server_states(url) == before


@pytest.fixture(params=["direct", "session", "transaction"])
def anywhere(request, url, poolers, stack):
    if request.param == "transaction":
        return request.getfixturevalue("pooled")
    own = url if request.param == "direct" else poolers["session"].url
    return Desk(stack, engine="server", credentials={"url": own})


def with_staging(desk, url):
    """Give a desk `SETUP`, and a table whose namesake in ``public`` must stay empty."""
    with connect(url) as admin:
        admin.execute(
            f"CREATE TABLE {desk.table} (id INT, name TEXT, tags TEXT[]); SET ROLE loader"
        )
        admin.execute(
            f'CREATE TABLE "Staging".{desk.table} (id INT PRIMARY KEY, name TEXT, tags JSONB)'
        )
    desk.config["setup"] = SETUP
    return desk


def counts(url, table):
    with connect(url) as admin:
        query = f'SELECT (SELECT count(*) FROM "Staging".{table}), (SELECT count(*) FROM {table})'
        return admin.execute(query).fetchone()


def page(number, size):
    return [{"id": number * size + n, "name": "a", "tags": ["x"]} for n in range(size)]


WRITES = {
    "insert": {"query": "INSERT INTO @ VALUES (:id, :name, :tags)"},
    "script": {"query": "DELETE FROM @ WHERE id = :id; INSERT INTO @ (id) VALUES (:id)"},
    "payload": {"query": "INSERT INTO @ (id) SELECT id FROM payload"},
    "once": {"query": "INSERT INTO @ (id) VALUES (:id)", "exactly_once": True},
    "batch": {"query": "INSERT INTO @ (id) VALUES (:id)", "transaction": "batch", "batch_size": 4},
    "append": {"query": "", "if_exists": "append"},
    "upsert": {"query": "", "if_exists": "upsert", "keys": ["id"]},
}


@pytest.mark.parametrize("size", [1, 20])
@pytest.mark.parametrize("way", WRITES)
def test_every_write_reaches_the_schema_of_the_setup(pooled, url, way, size):
    config = WRITES[way] | ({} if WRITES[way]["query"] else {"table": pooled.table})
    with_staging(pooled, url)
    for day in (0, 8):
        msgs = [{"payload": page(day + number, size)} for number in range(8)]
        assert [x.get("error") for x in send_all(pooled.start(**config), msgs)] == [None] * 8
    assert counts(url, pooled.table) == (16 * size, 0)


def test_a_replaced_table_is_that_of_the_setup(pooled, url):
    live = with_staging(pooled, url).start("", table=pooled.table, if_exists="replace")
    for _ in range(3):
        assert "error" not in call(live, payload=pd.DataFrame(page(0, 5)))
    assert counts(url, pooled.table) == (5, 0)


@pytest.mark.parametrize("before", ["", "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; "])
def test_each_transaction_has_the_settings_of_the_setup(anywhere, url, before):
    query = """SELECT current_user AS account, current_setting('app.tenant') AS tenant,
        current_schema AS schema, TIMESTAMPTZ '2026-01-01 00:00Z' AS at"""
    live = with_staging(anywhere, url).start(before + query)
    for _ in range(2 * SERVERS):
        [row] = call(live, payload={})["payload"]
        assert row.pop("at").isoformat() == "2026-01-01T09:00:00+09:00"
        assert row == {"account": "loader", "tenant": "100% o'hara", "schema": "Staging"}


@pytest.mark.parametrize(
    ("setup", "name", "value"),
    [
        ("SET SCHEMA 'a'; SET lock_timeout = 5; RESET search_path", "search_path", None),
        ("SET lock_timeout = 5; RESET ALL", "lock_timeout", None),
        ("SET LOCAL lock_timeout = 5", "lock_timeout", None),
        ("SELECT set_config('lock_timeout', '5', true)", "lock_timeout", None),
        ("SET ROLE loader; RESET ALL", "role", "loader"),
        ("SET SESSION AUTHORIZATION loader", "session_authorization", "loader"),
        ("""SELECT set_config('search_path', 'A, "B;"', false)""", "search_path", 'a,"B;"'),
        ("SET session.owner = 'a'; SET local.owner TO 'b'", "local.owner", "b"),
        ("SET statement_timeout = 0", "statement_timeout", "7s"),
        ("SET default_transaction_read_only = on", "transaction_read_only", "on"),
        (
            "SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL SERIALIZABLE",
            "transaction_isolation",
            "serializable",
        ),
    ],
)
def test_each_form_of_a_setting_acts_as_in_a_session(pooled, setup, name, value):
    query = f"SELECT current_setting('{name}') AS value"
    expected = value or pooled.rows(query, setup="")[0]["value"].replace(" ", "")
    live = pooled.start(query, setup=setup, timeout_s=7)
    for _ in range(SERVERS):
        assert call(live, payload={})["payload"][0]["value"].replace(" ", "") == expected


def test_results_are_read_in_the_date_style_of_the_setup(anywhere):
    live = anywhere.start("SELECT TIMESTAMP '2026-03-04' AS at", setup="SET DateStyle = 'SQL, DMY'")
    for _ in range(SERVERS):
        assert call(live, payload={})["payload"] == [{"at": datetime.fromisoformat("2026-03-04")}]


@pytest.mark.parametrize(
    "change", ["SET app.tenant = 'b'", "SELECT set_config('app.tenant', :tenant, false)"]
)
def test_a_setting_of_a_message_lasts_unless_it_is_rolled_back(anywhere, change):
    query = f"""INSERT INTO @ VALUES (:id, current_setting('app.tenant')); {change};
        SELECT 1 / :id"""
    setup = f"{anywhere.config['setup']}; SET app.tenant = 'a'"
    live = anywhere.start(query, setup=setup)
    errors = ["error" in call(live, payload={"id": id, "tenant": "b"}) for id in range(4)]
    assert errors == [True, False, False, False]
    assert [row["name"] for row in anywhere.rows()] == ["a", "b", "b"]


def test_the_settings_return_after_a_restart_of_the_pooler(pooled, poolers, url):
    live = with_staging(pooled, url).start("", table=pooled.table)
    for number in range(2):
        assert "error" not in call(live, payload=page(number, 3))
        poolers["transaction"].stop()
        poolers["transaction"].start()
    assert counts(url, pooled.table) == (6, 0)


def test_a_statement_outside_a_transaction_has_the_settings(anywhere, url):
    live = with_staging(anywhere, url).start("VACUUM ANALYZE @")
    assert "error" not in call(live, payload={})
    with connect(url) as admin:
        query = "SELECT relnamespace::regnamespace::text FROM pg_class WHERE relname = %s"
        analyzed = admin.execute(f"{query} AND reltuples = 0", [anywhere.table]).fetchall()
        assert analyzed == [('"Staging"',)]
        admin.execute(f'DROP TABLE "Staging".{anywhere.table}')
    for _ in range(2):
        error = call(live, payload={})["error"]
        assert (error["code"], "does not exist" in error["message"]) == ("sql", True)


def test_a_session_pooler_keeps_temporary_tables(poolers, stack):
    desk = Desk(stack, engine="server", credentials={"url": poolers["session"].url})
    query = "INSERT INTO seen VALUES (1); SELECT count(*) AS n FROM seen"
    live = desk.start(query, setup="CREATE TEMP TABLE seen (id INT)")
    assert [call(live, payload={})["payload"][0]["n"] for _ in range(3)] == [1, 2, 3]


def test_a_temporary_table_that_a_transaction_pooler_lacks_is_explained(pooled, poolers):
    server_states(pooled.config["credentials"]["url"])
    live = pooled.start("TABLE seen", setup="CREATE TEMP TABLE seen (id INT)")
    errors = [call(live, payload={}).get("error") for _ in range(SERVERS)]
    poolers["transaction"].admin("RECONNECT")
    assert "ON COMMIT DROP" in str(errors)


def test_previews_and_read_only_nodes_prepare_nothing(pooled):
    pooled.rows("INSERT INTO @ VALUES (1, 'a')")
    for _ in range(SERVERS):
        assert pooled.shown("preview", "SELECT name FROM @")["rows"] == [[["a", "text"]]]
        assert pooled.table in [table["name"] for table in pooled.shown("tables")["tables"]]
        assert pooled.rows("SHOW transaction_read_only", read_only=True) == [
            {"transaction_read_only": "on"}
        ]


@pytest.mark.parametrize("first", ["SHOW TimeZone", "SELECT 1"])
def test_a_read_only_statement_cannot_hide_a_second_one(anywhere, monkeypatch, first):
    anywhere.rows("INSERT INTO @ VALUES (1, 'a')")
    text = f"{first}; COMMIT; DELETE FROM {anywhere.table}"  # as if the parser were mistaken
    statement = Statement((text,), (), first.split()[0].lower(), is_query="SELECT" in first)
    session = Session(Database("server", url=anywhere.config["credentials"]["url"], read_only=True))
    session.tables()
    monkeypatch.setattr(session, "script", lambda sql: Script((statement,), ()))
    with pytest.raises(SqlError, match="multiple commands"):
        session.run(text, [Bound([[]], [])], lambda fetched: fetched)
    session.close()
    assert len(anywhere.rows()) == 1


def test_a_slow_statement_times_out(pooled):
    assert pooled.ask("SELECT pg_sleep(60)", timeout_s=0.5)["error"]["code"] == "sql-time"


def test_a_direct_connection_still_prepares_its_statements(url, stack):
    desk = Desk(stack, engine="server", credentials={"url": url})
    query = "INSERT INTO @ VALUES (:id, :name); SELECT count(*) AS n FROM pg_prepared_statements"
    assert desk.rows(query, page(0, 10))[-1]["n"] > 0


def test_many_rows_are_written_as_one_by_one(anywhere):
    anywhere.rows("ALTER TABLE @ ADD n BIGINT, ADD tags JSONB")
    query = "INSERT INTO @ VALUES (:id, :name, :id * :n, :tags) ON CONFLICT DO NOTHING"
    rows = [
        {"id": id, "name": "5%" if id % 3 else None, "n": 300, "tags": [id] if id % 2 else None}
        for id in range(1100)
    ]
    assert anywhere.ask(query, [*rows, rows[0]])["sql"]["changed"] == len(rows)
    assert anywhere.rows() == [row | {"n": row["id"] * 300} for row in rows]
    error = anywhere.ask("INSERT INTO @ VALUES (-:id)", rows[::-1])["error"]
    assert (error["code"], "duplicate key" in error["message"]) == ("sql", True)
    assert len(anywhere.rows()) == len(rows)


def test_a_list_follows_the_type_of_its_column(anywhere):
    anywhere.rows("ALTER TABLE @ ADD tags TEXT[]")
    live = anywhere.start("DELETE FROM @; INSERT INTO @ VALUES (1, '', :tags)")
    for type in ("JSONB", "TEXT[]"):
        assert "error" not in call(live, payload={"tags": ["a"]})
        assert anywhere.rows()[0]["tags"] == ["a"]
        anywhere.rows(f"ALTER TABLE @ ALTER tags TYPE {type} USING NULL")
