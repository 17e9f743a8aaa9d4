"""Each kind of source says when it cannot start, and when it works again."""

import asyncio
import socket

import pytest
from nodered_cases.fixtures import Broker
from ports import free_port
from waiting import until

from vgd_kernel.nodes.network import _listening

pytestmark = pytest.mark.asyncio

OUT = {"id": "src", "wires": [["out"]]}


async def causes(flow):
    await flow.run.wait_started()
    return {fault.node: fault.cause for fault in flow.run.start_failures()}


@pytest.mark.parametrize(
    ("type", "kind"), [("tcp in", socket.SOCK_STREAM), ("udp in", socket.SOCK_DGRAM)]
)
async def test_a_taken_port_is_a_fault_until_it_is_free(open_flow, monkeypatch, type, kind):
    monkeypatch.setattr(_listening, "RETRY_S", 0.01)
    with socket.socket(type=kind) as other:
        other.bind(("127.0.0.1", 0))
        port = other.getsockname()[1]
        if kind == socket.SOCK_STREAM:
            other.listen()
        async with open_flow({**OUT, "type": type, "port": port, "datatype": "utf8"}) as flow:
            assert f"cannot listen on port {port}" in (await causes(flow))["src"]
            other.close()
            await until(lambda: not flow.run.faults())
            with socket.socket(type=kind) as client:
                client.connect(("127.0.0.1", port))
                client.send(b"hello")
                assert (await flow.received())[0]["payload"] == "hello"


async def test_clients_without_a_peer_cannot_start(open_flow):
    port = free_port()
    async with open_flow(
        {**OUT, "id": "tcp", "type": "tcp in", "server": "client", "host": "127.0.0.1",
         "port": port},
        {"id": "client", "type": "websocket-client", "path": f"ws://127.0.0.1:{port}/"},
        {**OUT, "id": "ws", "type": "websocket in", "client": "client"},
    ) as flow:  # fmt: skip
        assert {id: cause[:14] for id, cause in (await causes(flow)).items()} == dict.fromkeys(
            ("tcp", "ws"), "cannot connect"
        )


async def test_a_websocket_listener_without_clients_works(open_flow):
    from websockets.asyncio.client import connect

    async with open_flow(
        {"id": "listener", "type": "websocket-listener", "path": "/ws"},
        {**OUT, "type": "websocket in", "server": "listener"},
    ) as flow:
        async with connect(f"ws://127.0.0.1:{flow.http_port}/ws", proxy=None):
            pass
        await flow.shows("src", "common.status.disconnected")
        assert flow.run.faults() == ()


async def test_listeners_on_a_taken_http_port_cannot_start(open_flow):
    with socket.create_server(("127.0.0.1", 0)) as other:
        async with open_flow(
            {**OUT, "type": "http in", "url": "/a"},
            {"id": "listener", "type": "websocket-listener", "path": "/ws"},
            http_port=other.getsockname()[1],
        ) as flow:
            failed = await causes(flow)
    assert failed.keys() == {"src", "listener"}
    assert all("cannot listen" in cause.lower() for cause in failed.values())


def mqtt(port):
    return (
        {"id": "br", "type": "mqtt-broker", "broker": "127.0.0.1", "port": port},
        {**OUT, "type": "mqtt in", "topic": "t", "broker": "br"},
    )


@pytest.mark.needs("mosquitto")
async def test_mqtt_in_follows_its_broker(open_flow, tmp_path):
    port = free_port()
    async with open_flow(*mqtt(port)) as flow:
        assert "cannot connect to" in (await causes(flow))["src"]
        async with Broker(port, tmp_path):
            await until(lambda: not flow.run.faults())
        await until(flow.run.faults)
        assert [fault.kind for fault in flow.run.faults()] == ["interrupted"]


async def test_a_broker_that_refuses_is_named(open_flow):
    async def refuse(reader, writer):
        await reader.read(1024)
        writer.write(b"\x20\x02\x00\x05")  # CONNACK: not authorized
        writer.close()

    broker = await asyncio.start_server(refuse, "127.0.0.1", 0)
    async with broker, open_flow(*mqtt(broker.sockets[0].getsockname()[1])) as flow:
        assert "authorized" in (await causes(flow))["src"]


async def test_a_missing_folder_is_a_fault_until_it_is_there(open_flow, tmp_path):
    async with open_flow({**OUT, "type": "watch", "files": str(tmp_path / "inbox")}) as flow:
        assert (await causes(flow))["src"].endswith("inbox does not exist")
        (tmp_path / "inbox").mkdir()
        await until(lambda: not flow.run.faults())


async def test_a_missing_table_is_a_fault_until_it_is_read(open_flow, tmp_path):
    async with open_flow({**OUT, "type": "read table", "path": str(tmp_path / "t.csv")}) as flow:
        assert "t.csv" in (await causes(flow))["src"]
        (tmp_path / "t.csv").write_text("a\n1\n")
        flow.run.send("src", {})
        await until(lambda: not flow.run.faults())


@pytest.mark.parametrize(
    ("entry", "cause"),
    [
        ({"type": "inject", "crontab": "99 * * * *"}, "crontab"),
        ({"type": "http in", "url": ""}, "no URL"),
        ({"type": "websocket in", "server": "gone"}, "Missing server configuration"),
        ({"type": "function", "func": "return msg", "initialize": "await 0; throw Error('no db')"},
         "no db"),
        ({"type": "function", "language": "python", "func": "return msg", "initialize": "1 / 0"},
         "division by zero"),
    ],
)  # fmt: skip
async def test_other_nodes_that_cannot_start(open_flow, entry, cause):
    async with open_flow({**OUT, **entry}) as flow:
        assert cause in (await causes(flow))["src"]


async def test_a_webhook_that_cannot_reach_its_response_answers_at_once(open_flow, fetch):
    async with open_flow(
        {"id": "in", "type": "http in", "url": "/a", "wires": [["gone"]]},
        {"id": "gone", "type": "no such type", "wires": [["answer"]]},
        {"id": "side", "type": "http in", "url": "/b", "wires": [["gone", "answer"]]},
        {"id": "answer", "type": "http response", "wires": []},
    ) as flow:
        request = "GET {} HTTP/1.1\nHost: localhost\nConnection: close\n\n"
        assert " 503 " in await fetch(flow.http_port, request.format("/a"))
        assert " 200 " in await fetch(flow.http_port, request.format("/b"))
        assert 'Node "no such type (gone)" was skipped' in flow.logs("warn")[0]
