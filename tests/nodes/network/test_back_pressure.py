"""What a source does when the queue of its flow is full and its policy is to wait."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from nodered_cases.fixtures import Broker
from ports import free_port
from waiting import until

from vgd_kernel.nodes.network import _http_backlog
from vgd_kernel.toolkit.telemetry.events import LogRecord

OpenFlow = Callable[..., AbstractAsyncContextManager[Any]]

LIMIT = 4
SLOW = "import asyncio\nawait asyncio.sleep(0.002)\nreturn msg"
CONNECTED = "node-red:common.status.connected"

pytestmark = pytest.mark.asyncio


def small_flow(*entries: dict[str, Any], func: str = SLOW) -> list[dict[str, Any]]:
    """Return a tab that holds four messages, in it the entries and a node that takes its time."""
    queue = {"limit": LIMIT, "policy": "wait"}
    slow = {"id": "slow", "type": "function", "language": "python", "func": func}
    return [
        {"id": "small", "type": "tab", "vgd": {"queue": queue}},
        *({**entry, "z": "small"} for entry in entries),
        {**slow, "z": "small", "wires": [["out"]]},
    ]


def watch_queue(flow: Any) -> list[int]:
    """Note how many messages are in the flow whenever one comes to the slow node."""
    seen: list[int] = []
    flow.run.tap("slow", lambda msg: seen.append(held(flow)))
    return seen


def held(flow: Any) -> int:
    """Return how many messages wait in the small flow or are in the hands of its nodes."""
    account = flow.run.accounting()["small"]
    return int(max(account.queued, account.in_flight))


@pytest.mark.needs("mosquitto")
async def test_a_broker_waits(open_flow: OpenFlow, tmp_path: Path) -> None:
    port = free_port()
    brokers = [
        {"id": id, "type": "mqtt-broker", "broker": "127.0.0.1", "port": port} for id in ("a", "b")
    ]
    out = {"id": "pub", "type": "mqtt out", "topic": "t", "broker": "b", "wires": []}
    source = {"id": "sub", "type": "mqtt in", "topic": "t", "broker": "a", "wires": [["slow"]]}
    async with (
        Broker(port, tmp_path, extra="max_queued_messages 5000\n"),
        open_flow(*brokers, out, *small_flow(source)) as flow,
    ):
        await flow.shows("sub", CONNECTED)
        await flow.shows("pub", CONNECTED)
        seen = watch_queue(flow)
        for number in range(300):
            flow.run.send("pub", {"payload": number})
        await flow.received(300)
    assert [msg["payload"] for msg in flow.messages] == [str(number) for number in range(300)]
    assert max(seen) <= LIMIT + 1


@pytest.mark.integration
async def test_a_command_waits(open_flow: OpenFlow) -> None:
    source = {"id": "run", "type": "exec", "command": "seq 1 200000", "useSpawn": "true"}
    async with open_flow(*small_flow({**source, "wires": [["slow"], [], []]})) as flow:
        seen = watch_queue(flow)
        flow.run.send("run", {})
        text = "199999\n200000\n"
        await flow.until(lambda: flow.messages and flow.messages[-1]["payload"].endswith(text))
    assert sum(msg["payload"].count("\n") for msg in flow.messages) == 200000
    assert len(seen) > LIMIT
    assert max(seen) <= LIMIT + 1


async def test_changes_of_files_wait(open_flow: OpenFlow, tmp_path: Path) -> None:
    source = {"id": "look", "type": "watch", "files": str(tmp_path), "wires": [["slow"]]}
    async with open_flow(*small_flow(source)) as flow:
        seen = watch_queue(flow)
        number = 0
        while len(flow.messages) < 60:  # what is there at the first look is no change
            await asyncio.to_thread(_make_files, tmp_path, number)
            number += 60
            await asyncio.sleep(0.1)
    assert max(seen) <= LIMIT + 1


def _make_files(folder: Path, first: int) -> None:
    for number in range(first, first + 60):
        (folder / f"file-{number}").write_text("x", encoding="utf-8")


async def test_the_other_end_of_a_websocket_waits(open_flow: OpenFlow) -> None:
    listener = {"id": "ws", "type": "websocket-listener", "path": "/ws", "wholemsg": "false"}
    source = {"id": "in", "type": "websocket in", "server": "ws", "wires": [["slow"]]}
    async with open_flow(listener, *small_flow(source)) as flow:
        seen = watch_queue(flow)

        url = f"http://127.0.0.1:{flow.http_port}/ws"
        async with aiohttp.ClientSession() as client, client.ws_connect(url) as opened:
            for number in range(200):
                await opened.send_str(str(number))
            await flow.received(200)
    assert [msg["payload"] for msg in flow.messages] == [str(number) for number in range(200)]
    assert max(seen) <= LIMIT + 1


HOLD = "import asyncio\nawait asyncio.sleep(3600)"


async def test_a_request_to_a_full_flow_is_asked_to_come_again(
    open_flow: OpenFlow, fetch: Callable[[int, str], Awaitable[str]], monkeypatch
) -> None:
    monkeypatch.setattr(_http_backlog, "WAIT_S", 0.01)
    source = {"id": "in", "type": "http in", "method": "get", "url": "/a", "wires": [["slow"]]}
    async with open_flow(*small_flow(source, func=HOLD)) as flow:
        for _ in range(LIMIT + 1):
            flow.run.send("slow", {"payload": 1})
        await flow.until(lambda: held(flow) > LIMIT)
        answer = await fetch(flow.http_port, "GET /a HTTP/1.1\nHost: x\nConnection: close\n\n")
    assert answer.startswith("HTTP/1.1 503 ")
    assert "retry-after: 1" in answer.lower()


GET = "GET /{} HTTP/1.1\nHost: x\nConnection: close\n\n"
WEBHOOKS = [
    {"id": "a", "type": "http in", "url": "/a", "wires": [["busy"]]},
    {"id": "ping", "type": "http in", "url": "/ping", "wires": [["free"]]},
    {"id": "busy", "type": "http response", "name": "busy"},
    {"id": "free", "type": "http response"},
]


async def test_a_request_waits_through_a_backlog_that_others_do_not_notice(open_flow, fetch):
    async with open_flow(*WEBHOOKS) as flow:
        release = flow.run.presser("busy")()
        waiting = asyncio.ensure_future(fetch(flow.http_port, GET.format("a")))
        await until(lambda: "a" in flow.run.backpressure.gates)
        assert " 200 " in await fetch(flow.http_port, GET.format("ping"))
        assert not waiting.done()
        release()
        assert " 200 " in await waiting


@pytest.mark.parametrize("limit", ["WAIT_S", "MAX_WAITING"])
async def test_every_refused_request_is_counted_in_the_log(open_flow, fetch, monkeypatch, limit):
    monkeypatch.setattr(_http_backlog, limit, 0)
    events = []
    async with open_flow(*WEBHOOKS) as flow:
        flow.run.observe(events.append)
        flow.run.presser("busy")()
        for _ in range(4):
            assert " 503 " in await fetch(flow.http_port, GET.format("a"))
    why = 'refused with status 503: node "busy" (http response) cannot keep up.'
    logs = [event.text for event in events if isinstance(event, LogRecord)]
    assert logs == [f"A request was {why}", f"3 requests were {why}"]


async def test_a_datagram_for_a_full_flow_is_lost(open_flow: OpenFlow) -> None:
    port = free_port()
    source = {"id": "in", "type": "udp in", "port": str(port), "datatype": "utf8"}
    sender = {"id": "send", "type": "udp out", "addr": "127.0.0.1", "port": str(port)}
    other = {"id": "seen", "type": "udp in", "port": str(port), "datatype": "utf8"}
    entries = small_flow({**source, "wires": [["slow"]]}, func=HOLD)
    async with open_flow(*entries, {**sender, "wires": []}, {**other, "wires": [["out"]]}) as flow:
        for _ in range(LIMIT + 1):
            flow.run.send("slow", {"payload": 1})
        flow.run.send("send", {"payload": "x"})
        await flow.received()
        assert flow.run.counters()["in"].sent == (0,)
