"""The writes of a deployed sql node wait in an outbox while its server is down."""

import asyncio

import psycopg
import pytest
from patience import PATIENCE_S
from postgres_server import postgres_server
from sql_plant import INSERT, Plant
from waiting import until

from vgd_kernel.features.edge.nodes import outbox as outbox_node
from vgd_kernel.features.sql.drivers.postgres_driver import PostgresDriver
from vgd_kernel.features.sql.running import outbox
from vgd_kernel.services.outboxes import waiting_messages
from vgd_kernel.toolkit.net.http import HttpResponse

pytestmark = [pytest.mark.needs("postgresql"), pytest.mark.asyncio, pytest.mark.exhaustive]


@pytest.fixture(scope="module")
def server():
    with postgres_server() as server:
        yield server


@pytest.fixture
def plant(server, tmp_path):
    plant = Plant(server, tmp_path)
    plant.execute("DROP TABLE IF EXISTS readings")
    plant.execute("CREATE TABLE readings (position serial, n int CHECK (n >= 0))")
    return plant


@pytest.mark.parametrize(
    "fields",
    [
        {},
        {"exactly_once": True},
        {"query": "", "table": "readings"},
        {"query": f"SELECT 1; {INSERT}"},
        {"transaction": "batch", "batch_size": 7, "wait_s": 0.05},
    ],
    ids=str,
)
async def test_writes_arrive_in_order_and_are_complete_only_then(plant, fields, monkeypatch):
    monkeypatch.setattr(outbox, "BLOCKED_S", PATIENCE_S)
    complete = {"id": "complete", "type": "complete", "scope": ["store"], "wires": [["done"]]}
    async with plant.running(complete, {"id": "done", "type": "debug"}, **fields) as run:
        plant.send([0])
        await until(plant.received)
        assert not (plant.folder / "outbox").exists()
        with plant.outage():
            plant.send(range(1, 1101))
            await until(lambda: waiting_messages() == 1100)
            assert [(it.node, it.kind) for it in run.faults()] == [("store", "interrupted")]
            assert plant.received() == plant.received("done") == 1
        plant.send(range(1101, 1200))
        await until(lambda: plant.received() == plant.received("done") == 1200)
        await until(lambda: not run.faults() and not waiting_messages())
    assert (plant.rows(), plant.failed) == (list(range(1200)), [])


async def test_stored_writes_come_first_after_a_restart_and_a_bad_one_fails_alone(plant):
    with plant.outage():
        async with plant.running() as run:
            plant.send([1, -2, 3])
            await until(lambda: waiting_messages() == 3 and run.faults())
            assert run.faults()[0].kind == "not-started", "a rollout must see a wrong address"
            await run.idle()
    async with plant.running():
        plant.send([4])
        await until(lambda: plant.received() == 3)
    assert (plant.rows(), plant.failed) == ([1, 3, 4], [-2])


async def test_a_catch_node_gets_only_what_waiting_cannot_cure(plant):
    catch = {"id": "catch", "type": "catch", "wires": [["log"]]}
    async with plant.running(catch, {"id": "log", "type": "debug"}):
        with plant.outage():
            plant.send([1, -2, 3])
            await until(lambda: waiting_messages() == 3)
        await until(lambda: (plant.received(), plant.received("log")) == (2, 1))
    assert (plant.rows(), plant.failed) == ([1, 3], [-2])


async def test_repeats_are_skipped_a_group_at_a_time(plant, monkeypatch):
    calls, run_each = [], PostgresDriver.run_each
    monkeypatch.setattr(PostgresDriver, "run_each", lambda *it: calls.append(1) or run_each(*it))

    def send(numbers):
        for n in numbers:
            plant.send([n], _msgid=f"reading-{n}")

    async with plant.running(exactly_once=True):
        send(range(0, 600, 2))
        await until(lambda: plant.received() == 300)
        with plant.outage():
            send(n // 2 for n in range(1200))
            await until(lambda: waiting_messages() == 1200)
            calls.clear()
        await until(lambda: plant.received() == 1500)
    assert (plant.rows(), plant.failed) == ([*range(0, 600, 2), *range(1, 600, 2)], [])
    assert len(calls) < 40


@pytest.mark.parametrize("script", ["", "SELECT 1; "], ids=["pipeline", "script"])
async def test_a_write_that_loses_a_deadlock_is_repeated(plant, script):
    plant.execute("INSERT INTO readings (n) VALUES (0), (0)")
    update = "UPDATE readings SET n = n + 100 WHERE position = %s"
    waiting = "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock'"
    async with plant.running(query=f"{script}UPDATE readings SET n = n + :n", is_deployed=False):
        with psycopg.connect(plant.server.url) as other:
            other.execute("SET deadlock_timeout = '60s'")  # so that the node gives way
            other.execute(update, [2])
            plant.send([1])
            await until(lambda: plant.execute(waiting))
            await asyncio.to_thread(other.execute, update, [1])
        await until(lambda: plant.received() or plant.failed)
    assert (plant.rows(), plant.failed) == ([101, 101], [])


@pytest.mark.parametrize(("conflicts", "failed"), [(2, []), (99, [1])])
async def test_a_serialization_failure_is_repeated_a_few_times(plant, conflicts, failed):
    plant.execute("DROP SEQUENCE IF EXISTS runs; CREATE SEQUENCE runs")
    plant.execute(f"""CREATE OR REPLACE FUNCTION conflict() RETURNS trigger AS $$ BEGIN
        IF nextval('runs') <= {conflicts} THEN RAISE serialization_failure; END IF; RETURN NEW;
        END $$ LANGUAGE plpgsql;
        CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON readings INITIALLY DEFERRED
        FOR EACH ROW EXECUTE FUNCTION conflict()""")
    async with plant.running():
        plant.send([1])
        await until(lambda: plant.received() or plant.failed)
    assert (plant.rows(), plant.failed) == ([] if failed else [1], failed)


async def test_a_stored_sequence_is_still_one_transaction(plant):
    async with plant.running(transaction="sequence"):
        with plant.outage():
            plant.send([1, -2], parts={"id": "bad", "count": 2})
            plant.send([3, 4], parts={"id": "good", "count": 2})
            await until(lambda: waiting_messages() == 4)
        await until(lambda: plant.received() == 2)
    assert (plant.rows(), plant.failed) == ([3, 4], [1, -2])


@pytest.mark.long
async def test_a_full_outbox_holds_the_writes_back(plant, monkeypatch):
    monkeypatch.setattr(outbox, "MAX_BYTES", 1)
    async with plant.running() as run:
        with plant.outage():
            plant.send([0])
            await until(waiting_messages)
            plant.send(range(1, 50))
            await until(lambda: "outbox is full" in str(run.faults()))
        await until(lambda: plant.received() == 50)
    assert (plant.rows(), plant.failed) == (list(range(50)), [])


async def test_a_write_that_always_ends_its_connection_does_not_block_the_others(plant):
    query = f"SELECT pg_terminate_backend(pg_backend_pid()) WHERE :n = 2; {INSERT}"
    async with plant.running(query=query, exactly_once=True):
        plant.send([1, 2, 3])
        await until(lambda: plant.received() == 2)
    assert (plant.rows(), plant.failed) == ([1, 3], [2])


@pytest.mark.parametrize(
    ("others", "options", "properties"),
    [
        pytest.param([{"id": "c", "type": "catch"}], {"on_outage": "fail"}, {}, id="option"),
        pytest.param([{"id": "o", "type": "outbox", "wires": [["store"]]}], {}, {}, id="outbox"),
        pytest.param(
            [{"id": "w", "type": "change", "vgd": {"wait": True}}],
            {"wires": [["w"]]},
            {},
            id="step",
        ),
        pytest.param([], {}, {"res": HttpResponse(None, lambda *_: True)}, id="request"),
        pytest.param([], {}, {"_linkSource": [{"id": "1", "node": "caller"}]}, id="call"),
        pytest.param([], {"query": "SELECT :n"}, {}, id="query"),
        pytest.param([], {"is_deployed": False}, {}, id="notebook"),
        pytest.param([], {"name": "plant/canary-2"}, {}, id="canary"),
    ],
)
async def test_a_message_fails_at_once_if_it_cannot_wait(plant, others, options, properties):
    with plant.outage():
        async with plant.running(*others, **options):
            plant.send([1], **properties)
            await until(lambda: plant.failed or waiting_messages())
            assert (plant.failed, waiting_messages()) == ([1], 0)


@pytest.mark.parametrize("fields", [{}, {"query": f"SELECT 1; {INSERT}"}], ids=["one", "script"])
async def test_an_outbox_node_sends_many_at_a_time_and_none_overtakes(plant, monkeypatch, fields):
    monkeypatch.setattr(outbox_node, "SERIES_S", PATIENCE_S)
    monkeypatch.setattr(outbox_node, "backoff_s", lambda *_: 0.05)
    box = {"id": "box", "type": "outbox", "wires": [["store"]]}
    sizes, deliver = [], outbox_node.OutboxForwarder._deliver_group

    def measure(self, group):
        sizes.append(len(group))
        return deliver(self, group)

    monkeypatch.setattr(outbox_node.OutboxForwarder, "_deliver_group", measure)
    async with plant.running(box, exactly_once=True, **fields):
        plant.send([*range(200), -1, *range(200, 300)], node="box")
        await until(lambda: len(plant.failed) > 1)
        assert (plant.rows(), set(plant.failed)) == (list(range(200)), {-1})
        assert max(sizes) > 10
        plant.execute("ALTER TABLE readings DROP CONSTRAINT readings_n_check")
        await until(lambda: plant.received() == 301)
    assert plant.rows() == [*range(200), -1, *range(200, 300)]


@pytest.mark.parametrize(("exactly_once", "repeats"), [(False, 1), (True, 0)])
async def test_a_stop_does_not_double_the_backlog_of_an_outbox_node(plant, exactly_once, repeats):
    box = {"id": "box", "type": "outbox", "wires": [["store"]]}
    async with plant.running(box, exactly_once=exactly_once):
        plant.send(range(200), node="box")
        await until(lambda: plant.received() > 30)
    async with plant.running(box, exactly_once=exactly_once):
        await until(lambda: 199 in plant.rows())
    assert set(plant.rows()) == set(range(200))
    assert len(plant.rows()) <= 200 + repeats


async def test_an_answered_request_waits(plant):
    response = HttpResponse(None, lambda *_: True)
    response.answer(202, [], b"")
    async with plant.running():
        with plant.outage():
            plant.send([1], res=response)
            await until(waiting_messages)
        await until(plant.received)
    assert (plant.rows(), plant.failed) == ([1], [])
