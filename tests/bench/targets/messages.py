"""Messages a second in a deployment, on one worker and between two."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator

import psutil
from figures import Row, fault_count, middle_of

import vgd_kernel as vgd
from targets.site import HOST, Site, cpu_s, open_broker, open_site, publisher
from vgd_kernel.notebook.node_ref import NodeRef

GOAL = 10_000
READING = '{"n": %d, "sensor": "pump-1", "temperature": 71.5, "vibration": 0.31}'
GENERATE = """
for n in range(msg["first"], msg["first"] + msg["count"]):
    node.send({"payload": {"n": n, "sensor": "pump-1", "temperature": 71.5, "vibration": 0.31}})
"""
CONVERT = "msg['payload']['celsius'] = (msg['payload']['temperature'] - 32) / 1.8\nreturn msg"
COUNT = """
import time
n = msg["payload"]["n"]
context.set("wrong", (context.get("wrong") or 0) + (n != (context.get("next") or 0)))
context.set("next", n + 1)
if (n + 1) %% %d == 0:
    return {"payload": {"time": time.time(), "wrong": context.get("wrong")}}
"""

Send = Callable[[int], object]
"""Sends the messages of one sample, given the number of the first."""


def message_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Messages a second.

    A deployment with default settings passes readings of four fields through a function that
    converts them, and one that checks their numbers and keeps its count in a context. Both are in
    Python. Between two workers, the first runs on a device, before an encrypted wire with
    its durable log and acknowledgments. The source is a function that sends 50,000 messages at
    once, or *mqtt in*, to which a client publishes 20,000 with QoS 1 through Mosquitto. The clock
    runs from the request to send them until the last one has been checked. The first sample does
    not count. CPU time is that of the workers.

    The publisher, the broker, the server and both workers share the cores, so the rates from MQTT
    depend most on the machine.
    """
    generated, published = (2000, 1000) if quick else (50_000, 20_000)
    with (
        open_site() as site,
        site.device("far", site.token("far")),
        open_broker() as port,
        publisher(port, "readings") as client,
    ):
        site.wait_for_workers(2)

        def generate(first: int) -> None:
            site.client.send("readings", "source", {"first": first, "count": generated})

        def publish(first: int) -> None:
            client.stdin.writelines(READING % n + "\n" for n in range(first, first + published))
            client.stdin.flush()

        for name, is_split in (("on one worker", False), ("between two workers", True)):
            flow = vgd.Flow("readings")
            source = flow.function(GENERATE, language="python", name="source")
            _deploy(site, flow, source, generated, is_split=is_split)
            yield from _rows(site, name, generate, generated, repetitions)

            flow = vgd.Flow("readings")
            broker = flow.mqtt_broker(HOST, port=port, client_id=name, clean_session=False)
            source = flow.mqtt_in("readings", qos=1, datatype="json", broker=broker)
            _deploy(site, flow, source, published, is_split=is_split)
            yield from _rows(site, f"{name}, from MQTT", publish, published, repetitions)


def _deploy(site: Site, flow: vgd.Flow, source: NodeRef, count: int, *, is_split: bool) -> None:
    converter = source.function(CONVERT, language="python")
    counter = converter.function(COUNT % count, language="python")
    report = counter.debug(name="report")
    for node in (counter, report) if is_split else ():
        node.set(vgd={"placement": {"each": False}})
    flow.deploy(on="device=far", each=True)


def _rows(site: Site, name: str, send: Send, count: int, repetitions: int) -> Iterator[Row]:
    workers = [psutil.Process(worker["pid"]) for worker in site.client.workers()]
    rates, costs_us, after = [], [], 0
    for sample in range(repetitions + 1):
        began_s, before_s = time.time(), sum(map(cpu_s, workers))
        send(sample * count)
        answer = site.client.messages("readings", "report", after=after, wait_s=60)
        [message], after = answer["messages"], answer["next"]
        report = message["value"]
        rates.append(count / (report["time"] - began_s))
        costs_us.append(1e6 * (sum(map(cpu_s, workers)) - before_s) / count)
    site.client.remove("readings")
    yield middle_of(name, "messages/s", rates[1:]).with_goal("at least", GOAL)
    yield middle_of(f"{name}: CPU time per message", "us", costs_us[1:])
    yield fault_count(f"{name}: missing or out of order", "", report["wrong"], repetitions)
