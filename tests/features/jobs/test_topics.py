"""Jobs that start when messages come on topics, with a real broker."""

import asyncio

import pytest
from nodered_cases.fixtures import Broker
from ports import free_port
from waiting import until_value

from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.jobs.topics import Topics, read_payload
from vgd_kernel.services.network.mqtt_client import OwnMqttConnector, ReconnectingClient
from vgd_kernel.toolkit.net.mqtt import MqttMessage, MqttOptions

TRIGGER = {"kind": "topic", "topic": "plant/+/done", "parameter": "n"}


@pytest.mark.parametrize(
    ("payload", "value"), [(b"7", 7), (b'{"a": 1}', {"a": 1}), (b"done", "done"), (b"", "")]
)
def test_a_payload_is_json_or_text(payload, value):
    assert read_payload(payload) == value


@pytest.fixture
def subscribed(monkeypatch):
    """Give an event that is set when a broker has taken a subscription."""
    event, subscribe = asyncio.Event(), ReconnectingClient.subscribe
    monkeypatch.setattr(
        ReconnectingClient, "subscribe", lambda *call: subscribe(*call, lambda error: event.set())
    )
    return event


class Sender:
    """Publishes to a broker."""

    def __init__(self, port):
        self.ready = asyncio.Event()
        options = MqttOptions(host="127.0.0.1", port=port, client_id="press")
        self.client = OwnMqttConnector().connect(options, self)

    def connected(self, properties):
        self.ready.set()

    def connecting(self):
        pass

    failed = disconnected = received = lambda self, _: None

    async def send(self, payload, *, retain=False):
        await self.ready.wait()
        sent = asyncio.get_running_loop().create_future()
        message = MqttMessage("plant/press/done", payload, qos=1, retain=retain)
        self.client.publish(message, sent.set_result)
        assert await sent is None


@pytest.mark.needs("mosquitto")
@pytest.mark.asyncio
async def test_messages_start_jobs_also_those_that_came_while_no_server_ran(
    begin, tmp_path, runner, finished, subscribed
):
    port = free_port()
    settings = ScheduleSettings(job_broker=f"mqtt://127.0.0.1:{port}")
    runner.ends.set()
    async with Broker(port, tmp_path):
        sender = Sender(port)
        await sender.send(b"0", retain=True)  # of before: it starts nothing
        schedule = await begin(settings=settings)
        job = await schedule.create({"target": "report.ipynb", "trigger": TRIGGER})
        await subscribed.wait()
        await sender.send(b"1")
        await finished(schedule, job)
        await schedule.close()
        await sender.send(b"2")
        again = await begin(settings=settings)
        last, *_ = await until_value(
            lambda: again.runs(job.id), lambda it: it[0].parameters == {"n": 2}
        )
        assert last.cause == "message on plant/press/done"
        assert {run.parameters["n"] for run in await again.runs(job.id)} == {1, 2}
        await again.close()
        await sender.client.close()


@pytest.mark.needs("mosquitto")
@pytest.mark.asyncio
async def test_a_message_that_comes_again_because_the_server_died_starts_no_second_run(
    begin, tmp_path, runner, finished, subscribed, monkeypatch
):
    port = free_port()
    settings = ScheduleSettings(job_broker=f"mqtt://127.0.0.1:{port}")
    runner.ends.set()
    async with Broker(port, tmp_path):
        sender = Sender(port)
        # 1. The runs are written down, and the broker never hears that the message has arrived.
        with monkeypatch.context() as dying:
            dying.setattr(Topics, "_handle", lambda _, take, __: take())
            schedule = await begin(settings=settings)
            job = await schedule.create({"target": "report.ipynb", "trigger": TRIGGER})
            await subscribed.wait()
            await sender.send(b"1")
            before = await finished(schedule, job)
            await schedule.close()
        # 2. It sends all again; the next message starts a run, as it should.
        again = await begin(settings=settings)
        await sender.send(b"2")
        runs = await until_value(
            lambda: again.runs(job.id), lambda it: it[0].parameters == {"n": 2}
        )
        assert [run.id for run in runs[1:]] == [run.id for run in before]
        await again.close()
        await sender.client.close()
