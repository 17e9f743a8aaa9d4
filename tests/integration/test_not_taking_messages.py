"""A deployment that takes no messages says why, in its status, its log and an alert."""

import asyncio

import pytest
from nodered_cases.fixtures import Broker
from ports import free_port
from servers import run_platform
from waiting import until

import vgd_kernel as vgd
from vgd_kernel.features.deployments.store.journal import JournalTable

pytestmark = [pytest.mark.asyncio, pytest.mark.needs("mosquitto", "mosquitto-clients")]


async def test_a_store_that_cannot_be_written_is_reported_without_writing_to_it(tmp_path):
    flow, port = vgd.Flow("count"), free_port()
    broker = flow.mqtt_broker("127.0.0.1", port=port, client_id="count", clean_session=False)
    flow.mqtt_in("t", qos=1, broker=broker).function("flow.set('last', msg.payload);")
    async with (
        Broker(port, tmp_path),
        run_platform(tmp_path, cluster={"workers": 1}) as platform,
    ):
        service, database = platform.deployments, platform.store.database

        def condition():
            return service.describe("count")["condition"]

        def firing():
            alerts = platform.alerts.overview()["alerts"]
            return [it["labels"]["alertname"] for it in alerts if it["state"] == "firing"]

        def texts(records):
            return [record.body.get("text") for record in records]

        await service.put("count", flow.entries())
        await until(lambda: condition()["state"] == "running")

        # 1. The message changes the state, so it cannot be acknowledged.
        database.read("PRAGMA query_only = ON")
        command = f"mosquitto_pub -h 127.0.0.1 -p {port} -q 1 -t t -m 1"
        await (await asyncio.create_subprocess_exec(*command.split())).wait()
        await until(lambda: firing() == ["VgdFlowNotTakingMessages"])
        reason = condition()["reason"]
        assert condition()["state"] == "degraded"
        assert reason.startswith("Not taking messages: the server cannot save the flow's state")
        assert "readonly database" in reason
        log = texts(service.journal("count").read("log"))
        assert reason in log
        assert "Senders such as MQTT brokers drop what they cannot queue." in log

        # 2. It recovers by itself, and the log of that time is stored after all.
        database.read("PRAGMA query_only = OFF")
        await until(lambda: condition()["state"] == "running")
        await until(lambda: reason in texts(platform.store[JournalTable].load("count")[0]))
