"""The mqtt nodes and what a real broker does not take."""

from __future__ import annotations

import json
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from pathlib import Path
from typing import Any

import pytest
from nodered_cases.fixtures import Broker
from ports import free_port

OpenFlow = Callable[..., AbstractAsyncContextManager[Any]]

CONNECTED = "node-red:common.status.connected"

pytestmark = [pytest.mark.needs("mosquitto"), pytest.mark.asyncio]


def entries(at: int, topic: str = "t/#", **broker: Any) -> list[dict[str, Any]]:
    return [
        {"id": "br", "type": "mqtt-broker", "broker": "127.0.0.1", "port": at, **broker},
        {"id": "pub", "type": "mqtt out", "topic": "", "broker": "br", "wires": []},
        {"id": "sub", "type": "mqtt in", "topic": topic, "broker": "br", "wires": [["out"]]},
    ]


@pytest.mark.parametrize("version", ["4", "5"])
async def test_a_message_that_the_broker_does_not_take_is_an_error_and_the_rest_goes_on(
    open_flow: OpenFlow, tmp_path: Path, version: str
) -> None:
    at = free_port()
    refused = [
        {"topic": "t/large", "payload": "x" * 5000, "qos": 1},
        {"topic": "t/exact", "payload": "x", "qos": 2},
        {"topic": "t/kept", "payload": "x", "qos": 1, "retain": True},
    ]
    limits = "max_packet_size 2000\nmax_qos 1\nretain_available false\n"
    async with (
        Broker(at, tmp_path, extra=limits),
        open_flow(*entries(at, protocolVersion=version)) as flow,
    ):
        await flow.shows("sub", CONNECTED)
        for msg in refused:
            flow.run.send("pub", msg)
            flow.run.send("pub", {"topic": "t/next", "payload": msg["topic"], "qos": 1})
        msgs = await flow.received(6)
    errors = {msg["topic"]: msg["error"]["message"] for msg in msgs if "error" in msg}
    assert sorted(errors) == ["t/exact", "t/kept", "t/large"]
    if version == "5":
        assert "at most 2,000" in errors["t/large"]
        assert "at most 1" in errors["t/exact"]
    assert [m["payload"] for m in msgs if "error" not in m] == ["t/large", "t/exact", "t/kept"]


async def test_a_burst_of_more_than_may_be_under_way_arrives_whole_and_its_sources_pause(
    open_flow: OpenFlow, tmp_path: Path
) -> None:
    at = free_port()
    extra = "max_queued_messages 10000\nmax_inflight_messages 20\n"
    async with (
        Broker(at, tmp_path, extra=extra),
        open_flow(*entries(at, protocolVersion="5")) as flow,
    ):
        await flow.shows("sub", CONNECTED)
        pauses: list[bool] = []
        flow.run.backpressure.add_gate("source", ["pub"], flow.run.load("pub")).listen(
            pauses.append
        )
        for number in range(5000):
            flow.run.send("pub", {"topic": "t/n", "payload": number, "qos": 1})
        await flow.received(5000)
        await flow.until(lambda: pauses[-1:] == [True])
    assert [msg["payload"] for msg in flow.messages] == [str(number) for number in range(5000)]
    assert pauses[0] is False


@pytest.mark.parametrize("expiry", ["", "0"])
async def test_without_clean_session_mqtt_5_keeps_what_comes_meanwhile(
    open_flow: OpenFlow, tmp_path: Path, expiry: str
) -> None:
    at = free_port()
    session = {"protocolVersion": "5", "clientid": "c", "cleansession": False}
    session["autoUnsubscribe"] = False
    keeping = entries(at, **session, sessionExpiry=expiry)
    async with Broker(at, tmp_path):
        async with open_flow(*keeping) as flow:
            await flow.shows("sub", CONNECTED)
            flow.run.send("pub", {"topic": "t/a", "payload": "subscribed", "qos": 1})
            await flow.received()
        async with open_flow(*entries(at)[:2]) as other:
            await other.shows("pub", CONNECTED)
            other.run.send("pub", {"topic": "t/a", "payload": "meanwhile", "qos": 1})
            assert await other.run.idle(60)
        async with open_flow(*keeping) as flow:
            assert (await flow.received())[0]["payload"] == "meanwhile"


@pytest.mark.parametrize("version", ["4", "5"])
async def test_a_refused_subscription_is_an_error_of_its_node(
    open_flow: OpenFlow, tmp_path: Path, version: str
) -> None:
    at = free_port()
    rules = tmp_path / "rules.json"
    access = dict.fromkeys(("publishClientSend", "publishClientReceive", "unsubscribe"), True)
    rules.write_text(json.dumps({"defaultACLAccess": {**access, "subscribe": False}}), "utf-8")
    # an acl_file decides on messages only, its own plugin also on subscriptions
    plugin = next(Path("/usr/lib").glob("**/mosquitto_dynamic_security.so"))
    extra = f"plugin {plugin}\nplugin_opt_config_file {rules}\n"
    nodes = entries(at, topic="secret/#", protocolVersion=version)
    by_message = {"id": "dyn", "type": "mqtt in", "inputs": 1, "broker": "br", "wires": [["out"]]}
    async with Broker(at, tmp_path, extra=extra), open_flow(*nodes, by_message) as f:
        await f.shows("sub", "subscription refused")
        assert "'secret/#'" in f.logs("error")[0]
        f.run.send("dyn", {"action": "subscribe", "topic": "secret/a"})
        assert "'secret/a'" in (await f.received())[0]["error"]["message"]


async def test_a_broker_is_reached_over_a_websocket(open_flow: OpenFlow, tmp_path: Path) -> None:
    plain, at = free_port(), free_port()
    nodes = entries(at, protocolVersion="5")
    nodes[0]["broker"] = f"ws://127.0.0.1:{at}/mqtt"
    extra = f"listener {at} 127.0.0.1\nprotocol websockets\n"
    async with Broker(plain, tmp_path, extra=extra), open_flow(*nodes) as flow:
        await flow.shows("sub", CONNECTED)
        flow.run.send("pub", {"topic": "t/a", "payload": "x", "qos": 1})
        assert (await flow.received())[0]["payload"] == "x"


async def test_what_inject_sends_at_a_slow_start_waits_for_the_first_connection(
    open_flow: OpenFlow, tmp_path: Path
) -> None:
    at = free_port()
    inject = {"id": "i", "type": "inject", "once": True, "topic": "t/a", "wires": [["pub"]]}
    inject |= {"payload": "hello", "payloadType": "str"}
    slow = {"id": "slow", "type": "function", "language": "python", "func": "", "wires": []}
    slow["initialize"] = "import time\ntime.sleep(0.2)"  # the timer is due before the handshake
    async with Broker(at, tmp_path), open_flow(*entries(at), inject, slow) as flow:
        assert [msg["payload"] for msg in await flow.received(1)] == ["hello"]
