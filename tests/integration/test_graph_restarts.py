"""Threads in a slow step keep their data through a restart, a killed worker and a redeploy."""

import asyncio
import contextlib
import signal
import sqlite3
import struct

import pytest
from nodered_cases.fixtures import Broker
from ports import free_port
from processes import Processes
from servers import start_platform
from waiting import until, until_value

from vgd_kernel import Flow

pytestmark = [
    pytest.mark.integration,
    pytest.mark.asyncio,
    pytest.mark.needs("mosquitto"),
    pytest.mark.usefixtures("no_leak"),
    pytest.mark.exhaustive,
]

SLOW = """import asyncio, pathlib
folder, order = pathlib.Path({folder!r}), msg["payload"]
(folder / f"begun-{{order}}").touch()
while not (folder / f"open-{{order}}").exists():
    await asyncio.sleep(0.01)
node.send({{"payload": {{"order": order}}}})"""

NAME = 'if msg["payload"][-1] != "C":\n    msg["thread"] = msg["payload"]\nreturn msg'


def refunds(folder, port, source_site, edited=()):
    """Return the flow; the orders that end in C get unnamed threads."""
    flow = Flow()

    def add(id, type, site="central", **fields):
        name = f"{id} {edited.count(id)}"
        return flow.add(
            type, id=id, name=name, vgd={"placement": {"labels": {"site": site}}}, **fields
        )

    broker = flow.add(
        "mqtt-broker", id="broker", broker="127.0.0.1", port=port, clientid="c", cleansession=False
    )
    source = add(
        "in", "mqtt in", source_site, broker=broker.id, topic="o", qos="1", datatype="utf8"
    )
    graph = source >> add("name", "python", source_site, code=NAME) >> add("graph", "langgraph")
    slow = graph >> add("slow", "python", code=SLOW.format(folder=str(folder)))
    ask = slow >> add("ask", "ask a person", question="{{payload.order}}")
    ask >> add(
        "write", "sql", file=str(folder / "t.db"), exactly_once=True,
        setup="CREATE TABLE IF NOT EXISTS tickets (name TEXT)",
        query="INSERT INTO tickets VALUES (:order)",
    )  # fmt: skip
    flow.group(graph, slow, ask)
    return flow.entries()


def tickets(folder):
    with contextlib.closing(sqlite3.connect(folder / "t.db")) as database:
        try:
            return sorted(name for (name,) in database.execute("SELECT name FROM tickets"))
        except sqlite3.OperationalError:  # the table does not exist yet
            return []


async def publish(port, orders):
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    bodies = [struct.pack("!H", 1) + b"o\0\1" + order.encode() for order in orders]
    for kind, body in [(0x10, b"\0\4MQTT\4\2\0\0\0\0"), *((0x32, body) for body in bodies)]:
        writer.write(bytes([kind, len(body)]) + body)
        await reader.readexactly(4)
    writer.close()


@pytest.mark.parametrize("source_site", ["edge", "central"], ids=["another worker", "mqtt"])
async def test_each_thread_asks_and_writes_once_about_its_own_data(tmp_path, source_site):
    port, scheduler_port, processes = free_port(), free_port(), Processes(tmp_path)
    workers, edited, expected = {}, [], []

    def start(site):
        workers[site] = processes.worker(scheduler_port, site, "--label", f"site={site}")

    async def deploy(*ids):
        edited.extend(ids)
        await service.put("refunds", refunds(tmp_path, port, source_site, edited))

    async def end_worker(number):
        workers["central"].send_signal(number)
        await until(lambda: workers["central"].poll() is not None)
        start("central")

    def is_running():
        pids = {worker["pid"] for worker in service.workers()["workers"]}
        is_up = service.describe("refunds")["state"] == "running"
        return is_up and pids == {worker.pid for worker in workers.values()}

    async def questions(count):
        return await until_value(
            lambda: service.ask("refunds", "person.questions", {}), lambda it: len(it) >= count
        )

    faults = {
        "restart": lambda: end_worker(signal.SIGTERM),
        "kill": lambda: end_worker(signal.SIGKILL),
        "step": lambda: deploy("slow"),
        "graph": lambda: deploy("graph"),
        "all": lambda: deploy("graph", "slow", "ask"),
    }
    async with contextlib.AsyncExitStack() as stack:
        await stack.enter_async_context(Broker(port, tmp_path))
        stack.callback(processes.end)
        for site in {source_site, "central"}:
            start(site)
        cluster = {"workers": 0, "scheduler_port": scheduler_port}
        platform = await start_platform(tmp_path, cluster=cluster)
        stack.push_async_callback(platform.stop)
        service = platform.deployments
        await deploy()
        await until(is_running)
        for name, fault in faults.items():
            orders = [f"{name}-{letter}" for letter in "ABC"]
            await publish(port, orders)
            for order in orders:
                await until((tmp_path / f"begun-{order}").exists)
            await fault()
            await until(is_running)
            for count, order in enumerate(orders, 1):
                (tmp_path / f"open-{order}").touch()
                asked = await questions(count)
            assert [each["text"] for each in asked] == orders
            assert [each["thread"] for each in asked[:2]] == orders[:2]
            for each in asked:
                await service.ask("refunds", "person.answer", {"id": each["id"], "answer": "yes"})
            expected.extend(orders)
            await until(lambda: len(tickets(tmp_path)) >= len(expected))
        assert await questions(0) == []
        assert list(await platform.healing.quarantine.messages("refunds")) == []
    assert tickets(tmp_path) == sorted(expected)
