"""A new broker node reserves a persistent MQTT session for each replica of its deployment."""

import asyncio
import re

import pytest
from nodered_cases.fixtures import Broker
from ports import free_port
from servers import run_platform
from waiting import until

import vgd_kernel as vgd
from vgd_kernel.features.deployments.mqtt_sessions import with_sessions
from vgd_kernel.nodes.network.mqtt_broker import MqttBroker


def subscriber(port=1883, **fields):
    flow = vgd.Flow("plant")
    broker = flow.mqtt_broker("127.0.0.1", port=port, **fields)
    flow.mqtt_in("t", broker=broker, name="readings").debug(name="out")
    return flow


def client_ids(entries, identity="replica"):
    deployed = with_sessions(entries, lambda: identity)
    return [it["clientid"] for it in deployed if it.get("cleansession") is False]


def test_each_replica_and_connection_has_its_own_stable_client_id():
    flow = subscriber()
    (first,) = client_ids(flow.entries())
    assert re.fullmatch("[a-z0-9]{23}", first)
    assert client_ids(subscriber(id="shifted").entries()) == [first]
    assert client_ids(flow.entries(), "other") != [first]
    flow.mqtt_in("u", broker=flow.mqtt_broker("127.0.0.1", port=1883, name="second"))
    flow.inject().mqtt_out("v", broker=flow.mqtt_broker("127.0.0.1", name="only publishes"))
    assert len(set(client_ids(flow.entries())) - {first}) == 1
    assert client_ids(subscriber(client_id="typed").entries()) == ["typed"]
    assert client_ids(subscriber(clean_session=True).entries()) == []


@pytest.mark.parametrize("fields", [{}, {"cleansession": True}, {"cleansession": False}])
def test_a_stored_broker_node_keeps_its_session(fields):
    stored = {"id": "b", "type": "mqtt-broker", **fields}
    entries = [stored, {"id": "in", "type": "mqtt in", "broker": "b"}]
    assert with_sessions(entries, str) == entries
    assert MqttBroker.load(stored).cleansession is fields.get("cleansession", True)


async def has_stored_session(port, client_id):
    """Return the Session Present flag that the broker gives a client."""
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    body = b"\0\4MQTT\4\0\0\0" + len(client_id).to_bytes(2) + client_id.encode()
    writer.write(bytes([0x10, len(body)]) + body)
    reply = await reader.readexactly(4)
    writer.close()
    await writer.wait_closed()
    return bool(reply[2])


@pytest.mark.needs("mosquitto")
@pytest.mark.asyncio
async def test_a_session_outlasts_a_stop_and_a_notebook_and_ends_with_its_deployment(tmp_path):
    port = free_port()
    typed = subscriber(port, client_id="typed")
    async with Broker(port, tmp_path), run_platform(tmp_path, cluster={"workers": 1}) as platform:
        service = platform.deployments

        def connected(name):
            texts = (str(it.body.get("text")) for it in service.journal(name).read("log"))
            return set(re.findall(r"Connected to broker: (\w+)@", " ".join(texts)))

        await service.put("running", subscriber(port).entries())
        await service.put("stopped", typed.entries())
        await until(lambda: connected("running") and connected("stopped") == {"typed"})
        (generated,) = connected("running")
        await service.scale("running", "main", 2)
        await until(lambda: len(connected("running")) == 2)
        (surplus,) = connected("running") - {generated}
        await service.scale("running", "main", 1)
        await service.put("edited", subscriber(port).entries())
        await until(lambda: connected("edited"))
        (earlier,) = connected("edited")
        await service.put("edited", vgd.Flow().inject().flow.entries())
        await until(lambda: service.describe("edited")["running"] == 2)
        await service.set_desired("stopped", running=False)
        await until(lambda: service.describe("stopped")["state"] == "stopped")
        await service.controller.settled("stopped")

        with await asyncio.to_thread(typed.run) as run:
            await until(lambda: "Connected to broker: typed-" in str(run.logs()))
        assert await has_stored_session(port, "typed")

        for name, client_id in (("stopped", "typed"), ("running", generated), ("edited", earlier)):
            await service.remove(name)
            assert not await has_stored_session(port, client_id)
        assert not await has_stored_session(port, surplus)
