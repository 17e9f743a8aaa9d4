"""The CPU time and memory of a whole Node-RED project, from its start to its last output."""

from __future__ import annotations

import contextlib
import subprocess
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from typing import NamedTuple

from figures import Row, beside
from nodered.flow_files import Flow
from nodered.install import install
from nodered.parts.mqtt_messages import mosquitto
from nodered.runtimes import HOST, NodeRed, Output, Runtime, Vgd
from waiting import wait_until

from cost import building

MESSAGES = 200
INTERVAL_S = 0.01
"""Readings arrive one by one, as from sensors."""


Outputs = dict[str, list[str]]
"""The published payloads of each topic, in order."""


class Lap(NamedTuple):
    """The costs and results of one start of the project."""

    cpu_s: float
    memory_mib: float
    outputs: Outputs
    log: str


@contextlib.contextmanager
def _subscribed(broker: list[str]) -> Iterator[Output]:
    """Collect what the project publishes, as lines with a topic and a payload."""
    command = ["mosquitto_sub", *broker, "-v", "-t", "building/#"]
    process = subprocess.Popen(command, stdout=subprocess.PIPE)
    try:
        yield Output(process)
    finally:
        process.terminate()
        process.wait()


def _publish(broker: list[str], topic: str, payloads: Iterable[str]) -> None:
    command = ["mosquitto_pub", *broker, "-t", topic, "-l"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, text=True) as process:
        for payload in payloads:
            print(payload, file=process.stdin, flush=True)
            time.sleep(INTERVAL_S)


def _by_topic(lines: list[str]) -> Outputs:
    outputs: Outputs = defaultdict(list)
    for line in lines:
        topic, _, payload = line.partition(" ")
        outputs[topic].append(payload)
    return outputs


def run_project(start: Callable[[Flow], Runtime], broker_port: int) -> Lap:
    """Start the project, send it the readings and request its report."""
    broker = ["-h", HOST, "-p", str(broker_port), "-q", "1"]
    with _subscribed(broker) as published, start(building.flow(broker_port)) as runtime:
        wait_until(lambda: building.SET_UP in "".join(runtime.lines()), "the setup")
        published.wait(building.ONLINE)
        _publish(broker, building.SENSORS, map(building.reading, range(MESSAGES)))
        published.wait(f"{building.ACKNOWLEDGED} {MESSAGES - 1}")
        _publish(broker, building.REPORT_REQUEST, ["{}"])
        published.wait(building.REPORT)
        outputs = _by_topic(published.lines())
        return Lap(runtime.cpu_s(), runtime.memory_mib(), outputs, "\n".join(runtime.lines()))


def project_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """A Node-RED project.

    [The project](cost/building.py) was written for this benchmark. It controls a building's
    heating with 25 functions, shared context, MQTT and timers, so `vgd serve FILE` runs its tabs in
    Node-RED's runtime. Each side starts, receives 200 readings 10 ms apart and sends a report, and
    both must publish the same messages on each topic.

    CPU time includes the start and all processes, and memory is their resident size at the end.
    Node-RED's editor is disabled. The sides take turns, and their first run does not count.

    Profile: Python takes nearly half of VGD's CPU time, almost all of it to start, and its process
    is the reason for the extra memory. Node.js needs less than it does in Node-RED, because it
    loads only the node types in use and has a compile cache.
    """
    node_red = partial(NodeRed, installation=install())
    pairs = []
    with mosquitto() as port:
        for _ in range(repetitions + 1):
            ours, theirs = run_project(Vgd, port), run_project(node_red, port)
            assert ours.outputs == theirs.outputs, "the outputs differ"
            assert "runs in Node-RED's runtime" in ours.log, ours.log
            pairs.append((ours, theirs))
    del pairs[0]  # it has filled the compile caches
    our_s = [ours.cpu_s for ours, _ in pairs]
    their_s = [theirs.cpu_s for _, theirs in pairs]
    yield beside("CPU time", "s", our_s, "Node-RED", their_s)
    our_mib = [ours.memory_mib for ours, _ in pairs]
    their_mib = [theirs.memory_mib for _, theirs in pairs]
    yield beside("memory", "MiB", our_mib, "Node-RED", their_mib)
