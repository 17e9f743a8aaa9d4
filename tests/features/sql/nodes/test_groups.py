"""Messages that are committed together end as if each had a transaction of its own."""

import asyncio
import contextlib
import sqlite3
from concurrent.futures import ThreadPoolExecutor
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal

import psycopg
import pytest
from patience import PATIENCE_S
from postgres_server import postgres_server
from sql_nodes import POSTGRESQL, call, send_all
from waiting import wait_until

from vgd_kernel.features.sql.drivers import postgres_driver, postgres_pipeline, threaded
from vgd_kernel.features.sql.model import Arguments, Database, Result
from vgd_kernel.features.sql.writing import incoming
from vgd_kernel.model.errors import VgdError

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]

INSERT = "INSERT INTO @ (k, v) VALUES (:k, :v)"
WAYS = {
    "insert": {"query": INSERT},
    "returning": {"query": f"{INSERT} RETURNING id, v"},
    "ignore": {"query": f"{INSERT} ON CONFLICT DO NOTHING"},
    "update": {"query": f"{INSERT} ON CONFLICT (k) DO UPDATE SET v = @.v + excluded.v"},
    "once": {"query": INSERT, "exactly_once": True},
    "append": {"table": "@"},
    "upsert": {"table": "@", "if_exists": "upsert", "keys": ["k"]},
}
COLUMNS = "k INTEGER UNIQUE, v INTEGER CHECK (v >= 0)"
DEFERRED = "REFERENCES @ (k) DEFERRABLE INITIALLY DEFERRED"
SETUPS = {
    "duckdb": f"CREATE TABLE @ (id INTEGER, {COLUMNS})",
    "sqlite": f"""CREATE TABLE @ (id INTEGER PRIMARY KEY AUTOINCREMENT, {COLUMNS} {DEFERRED}, seen);
        CREATE TRIGGER @_t AFTER INSERT ON @ BEGIN
            SELECT RAISE(ROLLBACK, 'unlucky') WHERE new.k = 13;
            UPDATE @ SET seen = (SELECT count(*) FROM @) WHERE id = new.id;
        END""",
    "postgresql": f"""CREATE TABLE @ (id serial, {COLUMNS} {DEFERRED}, seen int);
        CREATE FUNCTION @_f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            IF new.k = 13 THEN RAISE 'unlucky'; END IF;
            new.seen = (SELECT count(*) FROM @);
            RETURN new;
        END $$;
        CREATE TRIGGER t BEFORE INSERT ON @ FOR EACH ROW EXECUTE FUNCTION @_f()""",
}


def only(*engines):
    return pytest.mark.parametrize("desk", engines, indirect=True)


@pytest.fixture(scope="module")
def server():
    with postgres_server() as server:
        yield server


@pytest.fixture
def url(server):
    return server.url


@pytest.fixture
def connect(desk):
    """Return a function that opens a node's connection, on which a test chooses the groups."""
    with asyncio.Runner() as runner, contextlib.ExitStack() as closing:

        def connect(setup, query="SELECT 1", name=desk.table, **settings):
            config = desk.config
            place = config.get("credentials") or {"file": config["file"]}
            if "table" in settings:
                settings["table"] = name
            has_ids, keys = settings.pop("exactly_once", False), settings.pop("keys", ())
            database = Database(
                config["engine"],
                setup=setup.replace("@", name),
                key_columns=keys,
                **place,
                **settings,
            )
            connection = threaded.ThreadedConnection(database, None)
            closing.callback(lambda: runner.run(connection.close()))

            def write(rows, *, together=True, query=query):
                """Return the outcomes, and the size of the largest group."""
                outcomes, largest = [], 0
                run = connection.run_each if together else connection.run
                while rest := rows[len(outcomes) :][: None if together else 1]:
                    values = [Arguments(row, row) for row in rest]
                    ids = [f"{name}{row['k']}" for row in rest if has_ids]
                    try:
                        group = runner.run(run(query.replace("@", name), values, ids))
                    except VgdError as error:
                        group = [error]
                    outcomes += group
                    largest = max(largest, len(group))
                return outcomes, largest

            return write

        yield connect


@pytest.fixture
def admin(url):
    with psycopg.connect(url, autocommit=True) as connection:
        yield connection


def compare(desk, connect, setup, rows, **way):
    """Write rows together and one by one, and return the size of the largest group."""
    seen = []
    for name, together in ((f"{desk.table}a", False), (f"{desk.table}b", True)):
        outcomes, largest = connect(setup, name=name, **way)(rows, together=together)
        results = [
            (x.rows, x.changed, x.is_repeat, x.warnings)
            if isinstance(x, Result)
            else (type(x), str(x).replace(name, "@").partition(" CONTEXT")[0])
            for x in outcomes
        ]
        seen.append((results, desk.rows(f"SELECT * FROM {name} ORDER BY k")))
    assert seen[0][1]
    assert seen[1] == seen[0]
    return largest


@only("sqlite", "duckdb", POSTGRESQL)
@pytest.mark.parametrize("way", WAYS)
def test_rows_and_results_equal_those_of_single_transactions(desk, connect, way):
    pairs = [(9, -1), (0, 0), (1, 0), (2, 1), (3, 4), (4, 0), (5, None), (2, 1), (6, 1), (7, 1)]
    pairs += [(13, 0), (8, 0), (10, "x"), (11, 1.0), (12, "1"), (11, 0), (14, 0), (15, -1)]
    rows = [{"k": k, "v": v} for k, v in pairs]
    rows.insert(14, {"k": 20})
    largest = compare(desk, connect, SETUPS[desk.engine], rows, **WAYS[way])
    is_plain = way in ("insert", "once", "append")
    assert (largest > 1) == (desk.engine != "duckdb" or is_plain)


@only("sqlite", POSTGRESQL)
@pytest.mark.parametrize("way", ["insert", "append", "upsert"])
def test_values_are_converted_as_in_single_transactions(desk, connect, way):
    night = datetime(2026, 3, 1, 0, 30, tzinfo=timezone(timedelta(hours=2)))
    cells = ["2026-01-02 03:04:05", "2026-01-02T03:04:06", night, date(2026, 1, 2), None, True, 7]
    cells += [2.0, 0.125, float("nan"), Decimal("1.255"), "007", "ü\\N\t%s'", [1, 2], {"a": 1}]
    rows, table = [{"k": k, "v": v} for k, v in enumerate(cells)], desk.table
    types = ["VARCHAR(8)", "TEXT", "INTEGER", "NUMERIC(9, 2)", "DATE", "TIMESTAMP", "JSONB"]
    arrays = ["int[]"] if desk.engine == "postgresql" else []
    for at, type in enumerate(types + arrays):
        desk.table = f"{table}_{at}"
        compare(desk, connect, f"CREATE TABLE @ (k INTEGER, v {type})", rows, **WAYS[way])


@pytest.mark.parametrize("dialect", ["sqlite", "postgresql", "mysql"])
def test_a_plain_row_needs_no_arrow(dialect):
    row = {"a": 2**63 - 1, "b": -0.5, "c": "ü", "d": None, 5: True}
    plain, general = incoming._plain_row("t", row), incoming._incoming("t", [row], dialect)
    assert repr(plain[:3]) == repr(general[:3])
    for odd in ({"a": 2**63}, {"a": float("nan")}, {"a": 1, "A": 1}, {}):
        assert incoming._plain_row("t", odd) is None


def numbered(count, v=0):
    return [{"k": k, "v": v} for k in range(count)]


@only("duckdb", POSTGRESQL)
@pytest.mark.parametrize("way", ["insert", "append"])
def test_each_row_has_its_own_time(desk, connect, way):
    setup = f"CREATE TABLE @ ({COLUMNS}, t TIMESTAMPTZ DEFAULT now())"
    connect(setup, **WAYS[way])(numbered(20))
    assert desk.rows("SELECT count(DISTINCT t) AS n FROM @") == [{"n": 20}]


@only(POSTGRESQL)
@pytest.mark.parametrize("last", [{"k": 9, "v": 0}, {"k": 9, "v": -1}, {"k": 0, "v": 0}])
def test_a_group_is_flushed_even_if_its_last_row_fails_or_is_ignored(desk, connect, admin, last):
    setup = f"CREATE TABLE @ ({COLUMNS}, lsn text DEFAULT pg_current_wal_insert_lsn())"
    assert connect(setup, **WAYS["ignore"])([*numbered(3), last])[1] == 4
    query = f"SELECT max(lsn::pg_lsn) < pg_current_wal_flush_lsn() FROM {desk.table}"
    assert admin.execute(query).fetchone() == (True,)


@only(POSTGRESQL)
def test_the_timeout_applies_to_each_row_and_stays_out_of_the_session(desk, connect, monkeypatch):
    for module in ("session", "threaded"):
        monkeypatch.setattr(f"vgd_kernel.features.sql.drivers.{module}.GROUP_EXTRA_S", 0)
    query = "INSERT INTO @ (k) SELECT :k FROM pg_sleep(:v)"
    write = connect(f"CREATE TABLE @ ({COLUMNS})", query, timeout_s=2)
    outcomes, _ = write([*numbered(5, 0.45), {"k": 5, "v": 3600}, {"k": 6, "v": 0}])
    assert [getattr(x, "code", "") for x in outcomes] == [*[""] * 5, "sql-time", ""]
    assert [row["k"] for row in desk.rows("SELECT k FROM @")] == [0, 1, 2, 3, 4, 6]
    state = (
        "SELECT current_setting('synchronous_commit') AS s, count(*) FROM pg_prepared_statements"
    )
    assert write([{}], query=state)[0][0].rows == [{"s": "on", "count": 0}]


@only(POSTGRESQL)
def test_large_rows_and_results_do_not_block_each_other(desk, connect):
    write = connect("CREATE TABLE @ (k int, v text)", f"{INSERT} RETURNING v")
    outcomes, largest = write(numbered(100, "x" * 200_000))
    assert (largest, {len(x.rows[0]["v"]) for x in outcomes}) == (100, {200_000})


@only(POSTGRESQL)
@pytest.mark.parametrize(
    "way",
    [
        *WAYS.values(),
        {"query": "UPDATE @ SET v = :v WHERE k = :k"},
        {"query": "SELECT * FROM @ WHERE k = :k"},
        {"query": "SELECT :k", "read_only": True},
    ],
)
def test_a_lone_statement_is_one_round_trip(desk, connect, way, monkeypatch, tmp_path):
    exchange, connections = postgres_pipeline.exchange, []
    monkeypatch.setattr(
        postgres_pipeline, "exchange", lambda *x: connections.append(x[0]) or exchange(*x)
    )
    write = connect(f"CREATE TABLE @ (id serial, {COLUMNS})", **way)
    write(numbered(1))
    with (tmp_path / "trace").open("w") as file:
        connections[0].pgconn.trace(file.fileno())
        [result], _ = write([{"k": 1, "v": 1}])
        connections[0].pgconn.untrace()
    trace = (tmp_path / "trace").read_text()
    assert isinstance(result, Result)
    assert trace.count("ReadyForQuery") == 1
    assert ("pg_attribute" in trace) == ("table" in way)


@only(POSTGRESQL)
@pytest.mark.parametrize("way", ["insert", "append", "upsert"])
def test_a_changed_column_applies_to_the_next_group(desk, connect, admin, way):
    write = connect("CREATE TABLE @ (k int, v text[])", **WAYS[way])
    write(numbered(3, ["a"]))
    admin.execute(f"TRUNCATE {desk.table}; ALTER TABLE {desk.table} ALTER v TYPE text")
    assert write(numbered(4, ["a"]))[1] > 1
    assert desk.rows("SELECT v FROM @") == [{"v": '["a"]'}] * 4


@only("sqlite")
@pytest.mark.parametrize("way", ["insert", "append"])
def test_a_table_that_another_program_replaces_is_seen(desk, connect, way):
    write = connect("CREATE TABLE @ (k, v TEXT)", **WAYS[way])
    write(numbered(2, "2026-01-02T03:04:05"))
    script = """DROP TABLE @; CREATE TABLE @ (k, v TIMESTAMP);
        INSERT INTO @ VALUES (9, '2026-01-02 03:04:05')"""
    with contextlib.closing(sqlite3.connect("plant.db")) as other:
        other.executescript(script.replace("@", desk.table))
    write(numbered(2, "2026-01-02T03:04:05"))
    assert desk.rows("SELECT v FROM @") == [{"v": "2026-01-02 03:04:05"}] * 3


@only(POSTGRESQL)
def test_a_session_that_the_server_ends_leaves_no_row_in_doubt(desk, connect, admin):
    query = "INSERT INTO @ (k) SELECT :k FROM pg_sleep(:v)"
    write = connect(f"CREATE TABLE @ ({COLUMNS})", query, timeout_s=PATIENCE_S)
    end = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
    with ThreadPoolExecutor() as pool:
        pool.submit(wait_until, lambda: admin.execute(end).fetchall())
        outcomes, _ = write([*numbered(2), {"k": 2, "v": 3600}, {"k": 3, "v": 0}])
    assert [isinstance(x, Result) for x in outcomes] == [True, True, False, True]
    assert (outcomes[2].code, outcomes[2].is_uncommitted) == ("sql-unreachable", True)
    assert [row["k"] for row in desk.rows("SELECT k FROM @")] == [0, 1, 3]


@only(POSTGRESQL)
@pytest.mark.parametrize(
    ("together", "method", "stored"),
    [(True, "_prepared", [0, 1, 2]), (False, "execute", [1, 2])],
    ids=["before a group", "before COMMIT"],
)
def test_a_goodbye_that_arrives_with_an_earlier_reply_leaves_no_row_in_doubt(
    desk, connect, admin, monkeypatch, together, method, stored
):
    write = connect(f"CREATE TABLE @ ({COLUMNS})", INSERT)
    write([{"k": 9, "v": 0}])  # so that the next group needs nothing from the catalog
    original = getattr(postgres_driver.PostgresDriver, method)

    def end_session_afterwards(driver, *arguments):
        monkeypatch.setattr(postgres_driver.PostgresDriver, method, original)
        result, server = original(driver, *arguments), driver._raw.pgconn
        admin.execute("SELECT pg_terminate_backend(%s)", [server.backend_pid])
        wait_until(lambda: not postgres_pipeline.is_quiet(driver._raw))
        server.consume_input()
        assert not server.is_busy()  # libpq parses the goodbye while no statement is pending
        return result

    monkeypatch.setattr(postgres_driver.PostgresDriver, method, end_session_afterwards)
    outcomes, _ = write(numbered(3), together=together)
    assert [k for k, x in enumerate(outcomes) if isinstance(x, Result)] == stored
    assert all(isinstance(x, Result) or x.is_uncommitted for x in outcomes)
    assert [row["k"] for row in desk.rows("SELECT k FROM @ ORDER BY k")] == [*stored, 9]


@only(POSTGRESQL)
@pytest.mark.parametrize(("size", "bad"), [(1, None), (75, None), (500, None), (30, 19)])
def test_no_row_is_in_doubt_wherever_the_server_ends_a_group(desk, connect, admin, size, bad):
    write, outcomes = connect(f"CREATE TABLE @ ({COLUMNS}, pid int DEFAULT pg_backend_pid())"), []
    write([{}])
    latest = f"SELECT pid FROM {desk.table} ORDER BY k DESC LIMIT 1"
    end = f"SELECT pid, pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid = ({latest})"

    def end_sessions():
        ended = set()
        while len(ended) < 40:
            ended.update(wait_until(lambda: admin.execute(end).fetchall()))

    with ThreadPoolExecutor() as pool:
        ending = pool.submit(end_sessions)
        while not ending.done():
            rows = [{"k": len(outcomes) + at, "v": -(at == bad)} for at in range(size)]
            outcomes += write(rows, query=INSERT)[0]
        ending.result()
    lost = [x for x in outcomes if getattr(x, "code", "") == "sql-unreachable"]
    assert {str(x) for x in lost if not x.is_uncommitted} == set()
    stored = {k for (k,) in admin.execute(f"SELECT k FROM {desk.table}")}
    assert stored == {k for k, x in enumerate(outcomes) if isinstance(x, Result)}
    rejected = {k % size for k, x in enumerate(outcomes) if k not in stored and x not in lost}
    assert rejected <= {bad}


@only(POSTGRESQL)
@pytest.mark.parametrize("is_crash", [False, True])
@pytest.mark.parametrize("size", [1, 200])
def test_every_outcome_is_true_when_the_server_stops(desk, connect, server, is_crash, size):
    write, outcomes = connect(f"CREATE TABLE @ ({COLUMNS})", INSERT), []

    def stop():
        wait_until(lambda: len(outcomes) > 2 * size)
        server.stop(is_crash=is_crash)

    with ThreadPoolExecutor() as pool:
        pool.submit(stop)
        while not outcomes or isinstance(outcomes[-1], Result):
            outcomes += write([{"k": len(outcomes) + at, "v": 0} for at in range(size)])[0]
    server.start()
    stored = {row["k"] for row in desk.rows("SELECT k FROM @")}
    for k, outcome in enumerate(outcomes):
        if isinstance(outcome, Result):
            assert k in stored
        else:
            assert outcome.code == "sql-unreachable", outcome
            assert k not in stored if outcome.is_uncommitted else is_crash, outcome
            assert ("may already be stored" in str(outcome)) != outcome.is_uncommitted
            assert "?." not in str(outcome)


@only("sqlite", "duckdb", POSTGRESQL)
def test_a_flow_groups_by_default_and_answers_in_order(desk, monkeypatch):
    run_each, sizes = threaded.ThreadedConnection.run_each, []

    async def record(*arguments):
        outcomes = await run_each(*arguments)
        sizes.append(len(outcomes))
        return outcomes

    monkeypatch.setattr(threaded.ThreadedConnection, "run_each", record)
    live = desk.start("INSERT INTO @ (id) VALUES (:id)")
    payloads = [{"id": id} for id in (*range(30), 7, *range(30, 60))]
    payloads[20] = [{"id": 20}, {"id": 99}]
    msgs = send_all(live, [{"payload": x, "n": n} for n, x in enumerate(payloads)])
    assert [msg["n"] for msg in msgs if "error" in msg] == [30]
    changes = [(msg["n"], msg["sql"]["changed"]) for msg in msgs if "error" not in msg]
    assert changes == [(n, 2 if n == 20 else 1) for n in range(61) if n != 30]
    assert max(sizes) > 1
    assert call(live, payload={"id": 100})["sql"] == {"columns": [], "count": 0, "changed": 1}
