"""The sql node on SQLite, DuckDB and a real PostgreSQL."""

import contextlib
import json
import os
import socket
import sqlite3
from datetime import date, time
from decimal import Decimal
from pathlib import Path

import pandas as pd
import pytest
from model_server import ModelServer
from patience import PATIENCE_S
from postgres_server import PASSWORD
from sql_nodes import NUMBERS, Desk, call, send_all

from vgd_kernel import Flow
from vgd_kernel.features.documents.model import EmbeddingChoice
from vgd_kernel.features.documents.vectors.encoders import LocalEmbedder
from vgd_kernel.features.sql.model import Database
from vgd_kernel.features.sql.nodes.sql import Sql
from vgd_kernel.features.sql.statements.splitting import parse_script
from vgd_kernel.model.errors import FlowError, NodeConfigError
from vgd_kernel.services.tables.arrow import from_arrow, to_arrow
from vgd_kernel.toolkit.security.confinement import Policy

EMBEDDED = ("sqlite", "duckdb")
SERVER = pytest.param("server", marks=pytest.mark.needs("postgresql"))


@pytest.fixture(scope="module")
def embedder():
    """Keeps the model in memory from one flow to the next."""
    return LocalEmbedder(EmbeddingChoice())


@pytest.fixture(params=[*EMBEDDED, SERVER])
def desk(request, stack):
    if request.param == "server":
        return Desk(stack, engine="server", credentials={"url": request.getfixturevalue("url")})
    return Desk(stack, engine=request.param, file="plant.db")


@pytest.fixture(params=EMBEDDED)
def memory(request, stack):
    return Desk(stack, engine=request.param)


@pytest.mark.exhaustive
def test_a_batch_ends_by_time_and_a_sequence_only_when_whole(stack):
    desk, insert = Desk(stack, file="plant.db"), "INSERT INTO @ (id) VALUES (?)"
    assert desk.ask(insert, 1, transaction="batch", wait_s=0.01)["sql"]["changed"] == 1
    parts = [(2, "a"), (3, "b"), (4, "a"), (2, "b")]
    msgs = [{"payload": id, "parts": {"id": name, "count": 2}} for id, name in parts]
    send_all(desk.start(insert, transaction="sequence", wait_s=600), msgs)
    torn = call(desk.start(insert, transaction="sequence", wait_s=0.01), **msgs[1])
    assert "Only 1 messages of a sequence" in torn["error"]["message"]
    assert [row["id"] for row in desk.rows()] == [1, 2, 4]


@pytest.mark.exhaustive_after(1)
def test_the_form_shows_tables_and_rows_and_changes_nothing(desk):
    desk.rows("INSERT INTO @ VALUES (1, NULL)")
    tables = {each["name"]: each["columns"] for each in desk.shown("tables")["tables"]}
    assert [name for name, _ in tables[desk.table]] == ["id", "name"]
    preview = desk.shown("preview", "SELECT * FROM @ WHERE id = :id", sample='{"id": 1}')
    assert preview["rows"] == [[["1", "number"], ["NULL", "null"]]]
    long = desk.shown("preview", NUMBERS.format(100) + "SELECT i FROM n")
    assert (len(long["rows"]), long["isCut"]) == (20, True)
    with pytest.raises(FlowError, match="Previews are read-only"):
        desk.shown("preview", "DELETE FROM @")
    assert len(desk.shown("preview", "SELECT * FROM @", setup="DROP TABLE x")["rows"]) == 1


@pytest.mark.exhaustive
def test_a_preview_makes_no_file(memory):
    shown = memory.shown("tables", file="new.db")
    assert [table["name"] for table in shown["tables"]] == [memory.table]
    for setup in ("ATTACH 'other.db' AS other", "COPY (SELECT 1) TO 'a.csv'", "VACUUM INTO 'b.db'"):
        with pytest.raises(FlowError):
            memory.shown("tables", setup=setup)
    assert list(Path().glob("*.*")) == []


@pytest.mark.exhaustive
def test_the_statements_for_vec0_run_as_they_are(memory):
    create = (
        "CREATE VIRTUAL TABLE embeddings USING vec0(id INTEGER PRIMARY KEY, embedding FLOAT[768])"
    )
    near, far = [1.0] * 768, [1.0, -1.0] * 384
    memory.config |= {"file": "vectors.db", "setup": ""}
    memory.rows(create)
    rows = [{"id": 1, "vector": far}, {"id": 2, "vector": near}]
    memory.rows("INSERT INTO embeddings VALUES (:id, :vector)", rows)
    query = (
        "SELECT id, vec_distance_cosine(embedding, ?) AS distance FROM embeddings "
        "WHERE distance < 0.2 ORDER BY distance"
    )
    assert memory.rows(query, near) == [{"id": 2, "distance": pytest.approx(0, abs=1e-5)}]
    assert [table["name"] for table in memory.shown("tables")["tables"]] == ["embeddings"]


@pytest.mark.integration
def test_sql_asks_models(memory, embedder):
    ask_models(memory)
    assert "No model is selected" in memory.ask("SELECT complete('a')")["error"]["message"]


@pytest.mark.skipif(not hasattr(os, "fork"), reason="confined workers are forked")
@pytest.mark.integration
def test_confined_sql_works_alike_in_a_file_that_is_allowed(memory, embedder):
    sandbox = [("sandbox", {"cpu_s": 60, "time_s": 120, "nodes": "chat model, sql"})]
    ask_models(memory, *sandbox)
    allowed = {"file": "plant.db", "beside": sandbox}
    frame = pd.DataFrame({"id": [1], "name": ["bolt"]})
    memory.rows("INSERT INTO @ VALUES (:id, :name)", frame, **allowed)
    assert memory.rows(output="arrow", **allowed).to_pylist() == [{"id": 1, "name": "bolt"}]
    assert memory.ask("ATTACH 'other.db' AS other", **allowed)["error"]["code"] == "sandbox-files"


@pytest.mark.needs("postgresql")
def test_a_confined_flow_reaches_the_server_that_is_allowed(stack, url):
    desk = Desk(stack, engine="server", credentials={"url": url})
    assert desk.rows(beside=[("sandbox", {"network": "127.0.0.1"})]) == []


def test_a_preview_is_as_confined_as_its_flow(stack):
    with pytest.raises(FlowError, match="opens the file"):
        Desk(stack, file="plant.db").shown("tables", configs=[{"id": "s", "type": "sandbox"}])


def ask_models(desk, *beside):
    setup = """CREATE TABLE notes (id INTEGER, text TEXT);
        INSERT INTO notes VALUES (1, 'Lunch is at noon'), (2, 'The pump is leaking'), (3, NULL);
        CREATE VIRTUAL TABLE meanings USING vec0(id INTEGER PRIMARY KEY, embedding FLOAT[384]);"""
    query = """INSERT INTO meanings SELECT id, embed(text) FROM notes WHERE text IS NOT NULL;
        SELECT complete(complete('Say: ' || text)) AS said, (SELECT count(*) FROM meanings) AS n,
            abs(similar(text, :q) - similar(embedding, :q)) AS gap
        FROM notes JOIN meanings USING (id) WHERE similar(text, :q) > 0.3"""
    with ModelServer() as server:
        server.script("first", "second")
        model = ("chat model", {"id": "m", "url": server.url, "model": "test"})
        rows = desk.rows(
            query, "water is dripping", setup=setup, model="m", beside=[*beside, model]
        )
    assert rows == [{"said": "second", "n": 2, "gap": pytest.approx(0, abs=1e-5)}]
    assert "Say: The pump is leaking" in json.dumps(server.requests[0])


@pytest.mark.exhaustive
def test_a_server_that_is_away_is_named_and_its_circuit_can_be_opened(stack):
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        url = f"postgres://vgd:{PASSWORD}@{address}/x"
        live = Desk(stack, engine="server", credentials={"url": url}).start("SELECT 1")
        error = call(live)["error"]
        assert (error["code"], PASSWORD in str(error)) == ("sql-unreachable", False)
        assert [each["failures"] for each in live.ask("node", "circuits")] == [1]
        live.ask("node", "switch circuit", target=address, is_open=True)
        assert call(live)["error"]["code"] == "ECIRCUITOPEN"


@pytest.mark.needs("postgresql")
def test_postgresql_keeps_its_syntax_and_comes_back(stack, url):
    desk = Desk(stack, engine="server", credentials={"url": url})
    live = desk.start(
        "SELECT :a::jsonb ?? 'k' AS has, $$:b;$$ AS text, 1.50 AS price, DATE '2026-01-02' AS day, "
        "pg_backend_pid() AS pid"
    )
    [row] = call(live, payload={"a": {"k": 1}})["payload"]
    desk.rows("SELECT pg_terminate_backend(?, 60000)", row.pop("pid"))
    assert row == {"has": True, "text": ":b;", "price": 1.5, "day": "2026-01-02"}
    assert "error" not in call(live, payload={"a": {}})
    assert desk.rows("VACUUM @") == []
    wrong = desk.ask("SELECT 1", credentials={"url": url.replace(PASSWORD, "not-the-password")})
    assert "password authentication failed" in wrong["error"]["message"]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("config", "text"),
    [
        ({"file": "missing/a.db"}, "that its folder exists"),
        ({"file": __file__, "read_only": True}, "Check that it is an SQLite database"),
        ({"engine": "server"}, "Under Credentials, enter a URL"),
        (
            {"engine": "server", "credentials": {"url": "nosuch://x"}},
            "No driver is installed for nosuch",
        ),
    ],
)
def test_a_database_that_cannot_be_used_is_named(stack, config, text):
    assert text in Desk(stack, **config).ask("SELECT * FROM sqlite_schema")["error"]["message"]


def test_any_url_of_sqlalchemy_will_do(stack):
    desk = Desk(stack, engine="server", credentials={"url": "sqlite:///other.db"})
    assert desk.rows("INSERT INTO @ VALUES (?, ?); SELECT name FROM @", [1, "a"]) == [{"name": "a"}]


@pytest.mark.parametrize("query", ["", "-- nothing", "SELECT :a, ?", "BEGIN; SELECT 1; COMMIT"])
def test_sql_that_cannot_run_is_a_finding(query):
    with pytest.raises(NodeConfigError):
        Sql.parse({"id": "node", "query": query})


def test_the_body_of_a_trigger_is_not_cut():
    trigger = "CREATE TRIGGER t AFTER INSERT ON a BEGIN SELECT CASE 1 WHEN 1 THEN 2 END; END"
    script = parse_script(f"{trigger}; SELECT [a;?]", "sqlite")
    assert [each.text.strip() for each in script.statements] == [trigger, "SELECT [a;?]"]
    assert script.keys == ()


@pytest.mark.parametrize(
    ("url", "is_allowed"),
    [
        ("postgresql://a:b@db.example.org/x?sslmode=require", True),
        ("postgresql://a:b@db.example.org:5433/x", False),
        ("postgresql://a:b@other,db.example.org/x", False),
        ("postgresql://a:b@db.example.org/x?host=other", False),
        ("postgresql:///x", False),
        ("sqlite:///x.db", False),
    ],
)
def test_a_policy_allows_only_the_servers_that_it_names(url, is_allowed):
    policy = Policy(confined=True, network=("*.example.org:5432",))
    assert bool(Database("server", url=url).oversteps(policy)) != is_allowed


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("transaction", ["message", "batch"])
def test_exactly_once_skips_a_written_id_and_not_one_that_failed(desk, transaction):
    insert = "INSERT INTO @ SELECT coalesce(max(id), 0) + 1, :name FROM @"
    config = {"exactly_once": True, "transaction": transaction, "batch_size": 1}
    a, b = f"{desk.table}a", f"{desk.table}b"
    sent = [(a, {"name": "x"}), (b, {}), (a, {"name": "x"}), (b, {"name": "x"})]
    live = desk.start(insert, **config)
    got = send_all(live, [{"_msgid": id, "payload": payload} for id, payload in sent])
    assert [msg["sql"]["repeat"] for msg in got if "error" not in msg] == [False, True, False]
    assert not any("_sender" in msg for msg in got)
    live.stop()
    (again,) = send_all(desk.start(insert, **config), [{"_msgid": b, "payload": {"name": "x"}}])
    assert (again["sql"]["repeat"], again["payload"]) == (True, [])
    assert len(desk.rows()) == 2


SANDBOX = [("sandbox", {"cpu_s": 60, "time_s": 120, "nodes": "sql"})]
SALES = pd.DataFrame({
    "id": [1, 2],
    "account": pd.array([1234567890123456789, None]),
    "Unit Price": [Decimal("19.90"), None],
    "day": [date(2026, 3, 29), None],
    "at": pd.to_datetime(["2026-03-29 01:30:00.5", None]).as_unit("us"),
    "paid": pd.array([True, None]),
    'a "b"); -- :c ? %s': ["007\t\\N", None],
})  # fmt: skip


def parts(ids):
    return pd.DataFrame({"id": ids, "Part Name": [f"p{n}" for n in range(len(ids))]})


def check_round_trips(desk, **config):
    frames = {"output": "dataframe", **config}
    live = desk.start("SELECT * FROM payload ORDER BY id", **frames)
    assert "error" in call(live, payload=SALES[["day"]])
    for _ in range(2):
        msg = call(live, payload=SALES)
        assert "error" not in msg, msg["error"]
        pd.testing.assert_frame_equal(msg["payload"], SALES)
    assert "error" in call(live, payload=1), "the table of an earlier message is gone"
    writer = desk.start("", table=f"{desk.table} sales", exactly_once=True, **config)
    written = send_all(writer, [{"_msgid": "same", "payload": SALES} for _ in range(2)])
    assert [msg.get("error") or msg["sql"]["changed"] for msg in written] == [2, 0]
    stored = desk.rows('SELECT * FROM "@ sales" ORDER BY id', exact_decimals=True, **frames)
    pd.testing.assert_frame_equal(stored, SALES)
    script = 'INSERT INTO "@ sales" VALUES (?, ?, ?, ?, ?, ?, ?)'
    desk.rows(script, pd.concat([SALES] * 10), **config)
    stored = desk.rows('SELECT DISTINCT * FROM "@ sales" ORDER BY id', **frames)
    expected = SALES.assign(**{"Unit Price": [19.9, None]})
    pd.testing.assert_frame_equal(stored, expected, check_exact=True)


@pytest.mark.exhaustive_after(1)
def test_a_table_keeps_its_types_when_it_is_queried_or_written_exactly_once(desk):
    check_round_trips(desk)


def test_typed_results_can_travel_between_workers():
    frame = SALES.assign(opens=[time(8, 30), None])
    parts = to_arrow(frame, lambda column: pytest.fail(f"{column.name} has no Arrow form"))
    pd.testing.assert_frame_equal(from_arrow(*parts), frame)


@pytest.mark.integration
def test_tables_pass_into_a_sandbox(memory):
    check_round_trips(memory, file="plant.db", beside=SANDBOX)


@pytest.mark.exhaustive_after(1)
def test_an_incoming_table_never_hides_a_stored_one(desk):
    desk.rows("INSERT INTO @ SELECT * FROM payload", [{"id": 1, "name": "bolt"}])
    live = desk.start("SELECT name FROM @")
    assert "both an incoming" in call(live, payload={desk.table: SALES})["error"]["message"]
    assert call(live, payload={desk.table: [{"a": 1}, {"a": "b"}]})["payload"] == [{"name": "bolt"}]
    query = "SELECT name, n FROM @ t, a JOIN b USING (id) WHERE t.id = a.id AND n > :least"
    tables = {"a": SALES, "b": [{"id": 1, "n": 5}], "least": 1}
    assert desk.rows(query, tables) == [{"name": "bolt", "n": 5}]


@pytest.mark.exhaustive_after(1)
def test_a_read_only_node_queries_a_table_and_stays_read_only(memory):
    assert memory.rows("SELECT sum(id) AS n FROM payload", SALES, read_only=True) == [{"n": 3}]
    write = "WITH p AS (SELECT id FROM payload) INSERT INTO @ (id) SELECT id FROM p"
    assert memory.ask(write, SALES, read_only=True)["error"]["code"] == "sql-read-only"


@pytest.mark.exhaustive
def test_tables_of_several_wires_are_matched_by_round(memory):
    flow = Flow()
    query = "SELECT a.n + b.n AS n FROM a, b"
    node = flow.add("sql", **memory.entry(query, tables="a, b"))
    flow.add("change", id="first", name="a", rules=[]) >> node >> flow.add("debug", id="out")
    flow.add("change", id="second", rules=[]) >> node
    with flow.run() as live:
        for to, n in (("first", 1), ("second", 1), ("first", 2), ("second", 30), ("first", 30)):
            live.send(to, {"_msgid": f"round{n}", "topic": "b", "payload": [{"n": n}]})
        assert live.wait(PATIENCE_S)
        assert list(live.values("out")) == [[{"n": 2}], [{"n": 60}]]


@pytest.mark.exhaustive_after(1)
def test_an_input_table_follows_the_steps_after_its_node(memory):
    flow = Flow()
    node = flow.add("sql", **memory.entry("SELECT a.n - b.n AS n FROM a, b", tables="a, b"))
    node.debug(id="out")
    a = flow.add("change", name="a", rules=[])
    a.change(payload=[{"n": 50}]).add_column(m=1) >> node
    a.change(payload=[{"n": 8}], name="b").add_column(m=1) >> node
    with flow.run() as live:
        live.send("a", {"payload": [{"n": 1}]})
        assert live.wait(PATIENCE_S)
        assert list(live.values("out")) == [[{"n": 42}]]


def test_a_table_is_appended_by_name_or_replaced_whole(desk):
    to = {"table": desk.table}
    desk.rows("", [{"name": "bolt", "id": 1}], **to)
    for rows in ([{"id": 2}, {"id": 1}], [{"id": 2.5}], [{"id": 2, "other": 1}]):
        assert "error" in desk.ask("", rows, **to)
    assert "already exists" in desk.ask("", SALES, if_exists="fail", **to)["error"]["message"]
    assert desk.rows() == [{"id": 1, "name": "bolt"}]
    desk.rows("", {"id": 7}, if_exists="replace", **to)
    assert desk.rows() == [{"id": 7}]


@pytest.mark.exhaustive
def test_many_rows_are_inserted_as_if_one_by_one(desk):
    insert = "INSERT INTO @ (name, id) VALUES (upper(:\"Part Name\") || '%', :id)"
    live = desk.start(insert)
    assert "error" in call(live, payload=parts([*range(30), 0]))
    assert call(live, payload=parts(range(30)))["sql"]["changed"] == 30
    upsert = desk.start(f"{insert} ON CONFLICT (id) DO UPDATE SET name = @.name || excluded.name")
    for twice in (0, 99):
        assert call(upsert, payload=parts([twice, twice, *range(20, 40)]))["sql"]["changed"] == 22
    ignored = desk.ask(f"{insert} ON CONFLICT DO NOTHING", parts([*range(20), 70, 70]))
    assert ignored["sql"]["changed"] == 1
    names = {row["id"]: row["name"] for row in desk.rows()}
    assert [names[id] for id in (0, 1, 70, 99)] == ["P0%P0%P1%", "P1%", "P20%", "P0%P1%"]


@pytest.mark.parametrize("desk", ["duckdb", SERVER], indirect=True)
def test_large_decimals_and_sums_keep_all_digits(desk):
    query = "SELECT 12345678901234567.89 AS d, sum(9007199254740993) AS s, avg(1) / 3 AS q"
    assert desk.rows(query, output="dataframe").to_dict("records") == [
        {"d": Decimal("12345678901234567.89"), "s": 9007199254740993, "q": 1 / 3}
    ]


@pytest.mark.exhaustive
def test_incoming_days_zones_and_durations_keep_their_meaning(desk):
    days = pd.to_datetime(["2024-01-31", "2024-02-01"])
    table = pd.DataFrame({"d": days, "t": days.tz_localize("Asia/Tokyo"), "h": pd.Timedelta("30h")})
    for test in ("d = '2024-01-31'", "d BETWEEN '2024-01-01' AND '2024-01-31 00:00:00'"):
        found = desk.rows(f"SELECT * FROM payload WHERE {test}", table, output="dataframe")
        assert found.to_csv() == table.head(1).to_csv()


@pytest.mark.long
@pytest.mark.parametrize("zone", [None, "UTC", "Asia/Tokyo"])
@pytest.mark.exhaustive
def test_times_are_compared_with_text_as_times(desk, zone):
    times = pd.date_range("2024-01-15 08:00", periods=3, freq="5h", tz=zone)
    table = pd.DataFrame({"n": [8, 13, 18], "t": times})
    desk.rows("", table.assign(t=times.tz_localize(None)), table=f"{desk.table}t")
    tests = {
        "t > '2024-01-15 13:00:00'": 18,
        "'2024-01-15 13:00' = t": 13,
        "t BETWEEN '2024-01-15 07:00:00' AND '2024-01-15 13:00:00.000'": 21,
    }
    for source in ("payload", "@t"):
        sums = ", ".join(f"(SELECT sum(n) FROM {source} WHERE {x}) a{tests[x]}" for x in tests)
        assert [*desk.rows(f"SELECT {sums}", table)[0].values()] == [*tests.values()]
    query, values = "SELECT n FROM @t WHERE n > :n AND t < :t", {"n": 0, "t": "2024-01-15 13:00:00"}
    assert desk.rows(query, values) == [{"n": 8}]


@pytest.mark.exhaustive
def test_stored_days_and_decimals_behave_like_incoming_ones(desk):
    table = pd.DataFrame({"d": pd.date_range("2024-01-30", periods=3), "m": Decimal("10.00")})
    desk.rows("", table, table=f"{desk.table}d")
    counts = {"= $": 1, "<= $": 2, "> $": 1, ">= $": 2, "< $": 1, "BETWEEN $ AND $": 1}
    counts |= {"IN ($, '2024-01-30')": 2, "NOT IN ($)": 2}
    for source in ("payload", "@d"):
        sums = (f"sum(m / 4) FILTER (WHERE d {test}) a{at}" for at, test in enumerate(counts))
        [row] = desk.rows(
            f"SELECT {', '.join(sums)} FROM {source}".replace("$", "'2024-01-31'"), table
        )
        assert [*map(float, row.values())] == [2.5 * count for count in counts.values()]


@pytest.mark.exhaustive_after(1)
def test_a_later_table_is_not_converted_with_a_loss(desk):
    name = f"{desk.table}c"
    desk.rows("", [{"v": 1.5, "b": True}], table=name)
    assert "would round" in desk.ask("", [{"v": 2**53 + 1}], table=name)["error"]["message"]
    if "error" not in desk.ask("", [{"b": 5}], table=name):
        assert desk.rows("SELECT b FROM @c WHERE v IS NULL") == [{"b": 5}]


def test_sqlite3_in_the_same_process_loses_no_rows_and_holds_its_locks(stack):
    desk = Desk(stack, file="plant.db")
    insert = f"INSERT INTO {desk.table} (id) VALUES (?)"

    def own():
        return contextlib.closing(sqlite3.connect("plant.db", isolation_level=None))

    with desk.start(insert) as live:
        for number in (1, 2, 3):  # the notebook's connections close beside the node's
            call(live, payload=[number])
            with own() as reader:
                assert reader.execute(f"SELECT count(*) FROM {desk.table}").fetchall() == [
                    (number,)
                ]
    with own() as writer:
        for number in (4, 6):  # and the other way round
            writer.execute(insert, [number])
            with desk.start(insert) as live:
                call(live, payload=[number + 1])
        writer.execute("BEGIN IMMEDIATE")
        assert desk.ask(insert, [8], timeout_s=0.2)["error"]["code"] == "sql-time"
    assert [row["id"] for row in desk.rows()] == [1, 2, 3, 4, 5, 6, 7]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("time", ["", "T00:00:00", " 00:00", " 00:00:00.000000", "T00:00:00.000Z"])
def test_both_nodes_append_times_in_the_stored_format(stack, time):
    own = stack.enter_context(contextlib.closing(sqlite3.connect("days.db")))
    own.executescript(
        f"CREATE TABLE t(d UNIQUE); INSERT INTO t VALUES (NULL), ('2024-01-01{time}')"
    )
    desk, flow = Desk(stack, file="days.db", table="t"), Flow()
    days = pd.DataFrame({"d": pd.to_datetime(["2024-01-02", None, "2024-01-03"], utc="Z" in time)})
    desk.rows("", days[:2])
    flow.write_table("days.db", sheet="t", append=True, id="node").debug(id="out")
    call(stack.enter_context(flow.run()), payload=days[1:])
    stored = own.execute("SELECT d FROM t WHERE d NOT NULL ORDER BY d").fetchall()
    assert stored == [(f"2024-01-0{day}{time}",) for day in (1, 2, 3)]
    assert "UNIQUE" in desk.ask("", days[2:])["error"]["message"]


def test_a_stored_time_format_drops_nothing_and_numbers_get_no_text(stack):
    desk = Desk(stack, file="days.db", setup="CREATE TABLE IF NOT EXISTS t(d, epoch)")
    desk.rows("INSERT INTO t VALUES ('2024-01-01 08:00', 1704096000)")
    desk.rows("", [{"d": date(2024, 1, 2)}], table="t")
    desk.rows("", [{"d": pd.Timestamp("2024-01-03 08:00:01")}], table="t")
    stored = [row["d"] for row in desk.rows("SELECT d FROM t")]
    assert stored[1:] == ["2024-01-02 00:00", "2024-01-03 08:00:01"]
    refused = desk.ask("", [{"epoch": date(2024, 1, 2)}], table="t")
    assert "stores numbers, such as 1704096000" in refused["error"]["message"]


@pytest.mark.exhaustive
def test_duckdb_does_not_take_a_day_for_the_year(stack):
    desk = Desk(stack, engine="duckdb", setup="CREATE TABLE t(d DATE)", table="t")
    assert 'misread "03/02/24"' in desk.ask("", [{"d": "03/02/24"}])["error"]["message"]
    assert desk.ask("", [{"d": "2024-02-03"}])["sql"]["changed"] == 1


@pytest.mark.exhaustive
def test_decimals_in_a_table_of_an_earlier_version_are_read_and_appended_to(stack):
    with contextlib.closing(sqlite3.connect("old.db")) as old:
        old.executescript('CREATE TABLE "t" ("m" DECIMAL(38, 2)); INSERT INTO t VALUES (10.0)')
    desk = Desk(stack, file="old.db")
    desk.rows("", pd.DataFrame({"m": [Decimal("0.10")]}), table="t")
    assert desk.rows("SELECT m * 1.0 / 4 AS m FROM t") == [{"m": 2.5}, {"m": 0.025}]


@pytest.mark.exhaustive
def test_days_that_pandas_has_stored_are_found(stack):
    with contextlib.closing(sqlite3.connect("days.db")) as own:
        pd.DataFrame({"d": pd.date_range("2024-01-30", periods=3)}).to_sql("t", own)
    query = "SELECT count(*) n FROM t WHERE d BETWEEN '2024-01-01' AND '2024-01-31'"
    assert Desk(stack, file="days.db").rows(query) == [{"n": 2}]


@pytest.mark.exhaustive
@pytest.mark.parametrize("if_exists", ["append", "replace"])
def test_the_columns_of_a_table_without_rows_are_no_warning(memory, if_exists):
    live = memory.start("", table="fresh", if_exists=if_exists)
    send_all(live, [{"payload": pd.DataFrame(columns=["k", "v"])}])
    assert [line.text for line in live.logs()] == []


@pytest.mark.exhaustive
def test_an_empty_column_of_a_new_table_is_one_warning(memory):
    live = memory.start("", table="fresh")
    send_all(live, [{"payload": pd.DataFrame({"k": ["a"], "v": [None]})}])
    send_all(live, [{"payload": pd.DataFrame({"k": [None], "v": [None]})}])
    assert [line.text[:19] for line in live.logs()] == ['Column "v" is empty']


@pytest.mark.exhaustive
def test_the_hour_that_repeats_in_autumn_keeps_its_order(desk):
    times = pd.date_range("2024-10-27 01:30", periods=5, freq="30min", tz="Europe/Berlin")
    found = desk.rows("SELECT n FROM payload ORDER BY t", pd.DataFrame({"n": range(5), "t": times}))
    assert [row["n"] for row in found] == [0, 1, 2, 3, 4]


@pytest.mark.exhaustive_after(1)
def test_a_time_keeps_its_day_in_a_column_without_a_zone(desk):
    table = pd.DataFrame({"t": [pd.Timestamp("2024-01-02 00:30")]})
    desk.rows("", table.head(0), table=f"{desk.table}z")
    desk.rows("", table.assign(t=table["t"].dt.tz_localize("+02:00")), table=f"{desk.table}z")
    [row] = desk.rows("SELECT CAST(t AS TEXT) AS t FROM @z")
    assert row["t"].startswith("2024-01-02")


@pytest.mark.exhaustive_after(1)
def test_a_code_is_not_appended_to_a_numeric_column(desk):
    assert "leading zeros" in desk.ask("", [{"id": "007"}], table=desk.table)["error"]["message"]
    assert "error" not in desk.ask("", [{"id": "7", "name": "007"}], table=desk.table)


def check_local_days(desk, beside=()):
    live = desk.start("SELECT date(t) FROM payload", beside, output="dataframe")
    times = pd.to_datetime(["2024-02-01 00:10", "2024-02-01 23:50"])
    for zone in ("Asia/Tokyo", "-08:00", "+05:30", "UTC"):
        days = call(live, payload=pd.DataFrame({"t": times.tz_localize(zone)}))["payload"]
        assert list(map(str, days.iloc[:, 0])) == ["2024-02-01"] * 2
        assert "vgd" not in days.columns[0]


@pytest.mark.exhaustive
def test_date_functions_use_the_zone_of_the_table(desk):
    check_local_days(desk)


@pytest.mark.integration
def test_date_functions_use_the_zone_of_the_table_in_a_sandbox_too(memory):
    check_local_days(memory, SANDBOX)


@pytest.mark.exhaustive
@pytest.mark.parametrize("output", ["rows", "dataframe"])
def test_sums_have_no_binary_noise_and_other_floats_keep_their_digits(desk, output):
    table = pd.DataFrame({"a": [0.1, 0.2] * 500, "b": 0.1 + 0.2, "c": [1e4 + 0.1, -1e4] * 500})
    query = "SELECT sum(a), avg(a) AS m, max(b) AS b, sum(c) c FROM payload"
    found = pd.DataFrame(desk.rows(query, table, output=output))
    assert found.iloc[0].tolist() == [150, 0.15, 0.1 + 0.2, 50]


@pytest.mark.long
@pytest.mark.exhaustive
def test_a_marker_among_numbers_is_null_and_a_word_fails_only_where_numbers_are_needed(desk):
    table = pd.DataFrame({"a": ["1.200,50", "n/a", "9,50"], "b": ["1", "2", "C3"]})
    answer = desk.ask("SELECT avg(p.a) AS m, count(b) AS n FROM payload p", table)
    assert answer["payload"] == [{"m": 605, "n": 3}]
    assert '"C3" in row 3' in str(desk.ask("SELECT sum(b) FROM payload", table)["error"])
    assert desk.rows("SELECT b FROM payload WHERE a >= 10", table) == [{"b": "1"}]
    assert desk.rows("SELECT * FROM payload", table) == table.to_dict("records")
    desk.config["setup"] = f"CREATE TABLE IF NOT EXISTS {desk.table}x (b TEXT, a FLOAT8)"
    desk.rows("INSERT INTO @x VALUES (:b, :a)", table)
    desk.rows("", table, table=f"{desk.table}x")
    assert desk.rows("SELECT sum(a) AS a, count(b) AS b FROM @x") == [{"a": 2420, "b": 6}]
