"""The outbox node; a *file* node whose folder is missing is the receiver that is away."""

import datetime
from threading import Event

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer
from ports import closed_port
from waiting import until

from vgd_kernel.features.edge.outbox import Outbox
from vgd_kernel.model import FlowDocument
from vgd_kernel.testing import VirtualClock

pytestmark = pytest.mark.asyncio
WEEK_S = 7 * 86_400


def outbox(to="sink", **fields):
    return {"id": "box", "type": "outbox", "wires": [[to] if to else []], **fields}


@pytest.fixture
def log(tmp_path):
    return tmp_path / "away" / "log"


@pytest.fixture
def sink(log):
    return {"id": "sink", "type": "file", "filename": str(log)}


def send(flow, numbers):
    for number in numbers:
        flow.run.send("box", {"payload": number})


def lines(log):
    return list(map(int, log.read_text().split()))


async def test_messages_wait_across_a_restart_and_weeks_and_leave_in_order(plant, sink, log):
    async with plant(outbox(), sink) as flow:
        send(flow, range(250))
        await flow.shows("box", "250 waiting: failed to append")
    later = VirtualClock(flow.clock.time() + 3 * WEEK_S)
    async with plant(outbox(), sink, clock=later) as flow:
        await flow.shows("box", "250 waiting: failed")
        log.parent.mkdir()
        flow.collect("sink", arrived := [])
        send(flow, [250])
        await flow.clock.advance(1)
        assert await flow.run.idle(60)
        assert lines(log) == list(range(251))
        assert (flow.statuses["box"], arrived[0]["outbox"]["attempt"]) == ("empty", 2)
    async with plant(outbox(), sink) as flow:
        await flow.shows("box", "empty")
        assert len(lines(log)) == 251


async def test_the_nodes_on_the_way_do_not_count_as_delivery_even_after_new_wires(plant, sink, log):
    on_the_way = {"id": "way", "type": "json", "wires": [["out"]]}
    async with plant(outbox("way"), on_the_way, sink) as flow:
        rewired = [{**it, "wires": [["sink"]]} if it["id"] == "way" else it for it in flow.document]
        await flow.run.deploy(FlowDocument(rewired))
        send(flow, [1])
        await flow.shows("box", "1 waiting: failed")
        log.parent.mkdir()
        await flow.clock.advance(1)
        await flow.shows("box", "empty")
        assert lines(log) == [1]


async def test_every_attempt_has_the_id_that_the_message_came_with(plant, sink, log):
    async with plant(outbox(), sink) as flow:
        flow.collect("sink", arrived := [])
        for number in (1, 2):
            flow.run.send("box", {"payload": number, "_msgid": "same"})
        await flow.shows("box", "2 waiting: failed")
        log.parent.mkdir()
        await flow.clock.advance(1)
        await flow.shows("box", "empty")
    assert [(msg["_msgid"], msg["payload"]) for msg in arrived] == [("same", n) for n in (1, 1, 2)]


async def test_a_message_is_pending_and_unacknowledged_until_it_is_on_the_disk(plant, monkeypatch):
    is_writing, may_write, acknowledged, put = Event(), Event(), [], Outbox.put

    def slow_put(self, items):
        is_writing.set()
        may_write.wait(60)
        put(self, items)

    monkeypatch.setattr(Outbox, "put", slow_put)
    async with plant(outbox(None)) as flow:
        custody = flow.run.custody
        custody.accept(lambda: send(flow, [1, 2]), lambda: acknowledged.append(True))
        await until(is_writing.is_set)
        pending = [piece["msg"]["payload"] for piece in custody.pending()[0]]
        before = list(acknowledged)
        may_write.set()
        await until(lambda: acknowledged)
        assert (pending, before, custody.pending()[0]) == ([1, 2], [], [])


async def test_values_keep_their_types(plant):
    payload = {"at": datetime.datetime.now(datetime.UTC), "raw": bytes(20_000), "n": [1, 2.5]}
    async with plant(outbox("out")) as flow:
        assert (await flow.answer("box", payload=payload))["payload"] == payload
        failed = await flow.answer("box", payload=print)
        assert "msg.payload cannot be stored" in failed["error"]["message"]


async def test_a_full_outbox_holds_its_source_back_and_loses_nothing(plant, sink, log):
    source = {"id": "tick", "type": "inject", "repeat": "0.1", "wires": [["box"]]}
    source |= {"payload": "-1", "payloadType": "num"}
    async with plant(source, outbox(size_mib=0.001), sink) as flow:
        send(flow, range(100))
        await flow.shows("box", "100 waiting: failed")
        await flow.clock.advance(10)
        assert "its outbox is full" in str(flow.run.faults())
        assert flow.run.counters()["box"].received < 110
        log.parent.mkdir()
        await flow.clock.advance(60)
        await flow.shows("box", "empty")
        await flow.clock.advance(1)
        await flow.until(lambda: -1 in lines(log))
        assert lines(log)[:100] == list(range(100))


async def test_a_stored_outbox_waits_unless_it_was_set_to_refuse():
    stored = [outbox(when_full="drop"), outbox(id="chosen", when_full="refuse")]
    assert [entry["when_full"] for entry in FlowDocument(stored)] == ["wait", "refuse"]


async def test_a_full_outbox_may_drop_the_oldest_and_says_so(plant, sink, log):
    async with plant(outbox(size_mib=0.001, when_full="drop", vgdVersion=2), sink) as flow:
        send(flow, range(100))
        await flow.shows("box", "dropped: failed")
        assert any("is dropping its oldest" in line for line in flow.logs)
        log.parent.mkdir()
        await flow.clock.advance(1)
        assert await flow.run.idle(60)
        assert len(lines(log)) < 50
        assert lines(log)[-10:] == list(range(90, 100))


async def test_or_refuses_the_newest_and_a_reset_empties_it(plant):
    async with plant(outbox(None, size_mib=0.001, when_full="refuse")) as flow:
        send(flow, range(100))
        await flow.until(lambda: flow.caught and flow.caught[-1]["payload"] == 99)
        assert "The outbox is full" in flow.caught[0]["error"]["message"]
        await flow.shows("box", f"{flow.caught[0]['payload']} waiting: not wired")
        flow.run.send("box", {"reset": True})
        await flow.shows("box", "empty")


async def test_http_is_tried_again_unless_the_status_blames_the_message(plant):
    statuses, bodies = [503, 200, 400, 200], []

    async def answer(request):
        bodies.append(await request.text())
        return web.Response(status=statuses.pop(0))

    app = web.Application()
    app.router.add_post("/", answer)
    async with TestServer(app) as server:
        url = str(server.make_url("/"))
        request = {"id": "sink", "type": "http request", "method": "POST", "url": url}
        async with plant(outbox(), request) as flow:
            send(flow, "abc")
            await flow.shows("box", "3 waiting: HTTP status 503")
            await flow.clock.advance(1)
            await flow.shows("box", "empty")
    assert bodies == ["a", "a", "b", "c"]
    assert [msg["payload"] for msg in flow.caught] == ["b"]


async def test_mqtt_does_not_drop_for_a_broker_that_is_away_and_attempts_end(plant):
    broker = {"id": "b", "type": "mqtt-broker", "broker": "127.0.0.1", "port": closed_port()}
    publish = {"id": "sink", "type": "mqtt out", "broker": "b", "topic": "t"}
    async with plant(outbox(attempts=1, timeout_s=10), publish, broker) as flow:
        published = []
        flow.collect("sink", published)
        flow.run.send("box", {"payload": 1, "qos": 0})
        await flow.until(lambda: published)
        await flow.clock.advance(10)
        await flow.until(lambda: flow.caught)
        assert flow.caught[0]["error"]["message"].endswith(
            "abandoned after being tried once: no response"
        )
        assert flow.run.metrics()["box"].totals["stalled_seconds"] >= 5


async def test_flows_have_their_own_files_and_one_file_has_one_user(plant):
    async with plant(outbox(None)) as first:
        send(first, [1])
        await first.shows("box", "1 waiting")
        async with plant(outbox("out"), name="mill") as other:
            await other.shows("box", "empty")
        async with plant(outbox("out")) as twin:
            await twin.shows("box", "is in use by another flow")


@pytest.mark.exhaustive
async def test_the_log_names_the_cause_of_an_outage_once(plant, sink):
    async with plant(outbox(), sink) as flow:
        records = []
        flow.run.observe(records.append)
        send(flow, [1])
        for _ in range(6):
            await flow.shows("box", "1 waiting: failed to append")
            count = flow.run.counters()["sink"].errors
            await flow.clock.advance(60)
            await flow.until(lambda count=count: flow.run.counters()["sink"].errors > count)
        texts = [getattr(record, "text", "") for record in records]
        assert sum(text.startswith("Cannot deliver: failed to append") for text in texts) == 1
