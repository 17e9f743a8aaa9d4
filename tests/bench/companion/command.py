"""A message through a community node and back, and a companion that is killed."""

from __future__ import annotations

import asyncio
import json
import os
import signal
import tempfile
import time
from collections.abc import Iterable
from pathlib import Path

from figures import Measure, Row, middle_of

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.features.community.installed import community_types
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.message import Message
from vgd_kernel.model.registry import Registry, installed
from vgd_kernel.settings import Settings, process_environment

FILES = {
    "package.json": json.dumps({"name": "stamp", "node-red": {"nodes": {"stamp": "stamp.js"}}}),
    "stamp.html": "<script>RED.nodes.registerType('stamp', {inputs: 1, outputs: 1})</script>",
    "stamp.js": """module.exports = (RED) => RED.nodes.registerType("stamp", function (config) {
      RED.nodes.createNode(this, config);
      this.on("input", (msg, send, done) => { msg.pid = process.pid; send(msg); done(); });
    });""",
}
FLOW = [
    {"id": "t", "type": "tab"},
    {"id": "stamp", "type": "stamp", "z": "t", "wires": [["end"]]},
    {"id": "end", "type": "junction", "z": "t"},
]
BURST = 5000


async def _measure(registry: Registry, repetitions: int, laps: int) -> list[Row]:
    arrived: asyncio.Queue[Message] = asyncio.Queue()

    async def lap_s(count: int = 1) -> tuple[float, int]:
        began_s = time.perf_counter()
        for number in range(count):
            run.send("stamp", {"topic": "plant/7", "payload": {"n": number, "celsius": 21.5}})
        for _ in range(count):
            msg = await arrived.get()
        return (time.perf_counter() - began_s) / count, msg["pid"]

    starts, trips, bursts, restarts = [], [], [], []
    for _ in range(repetitions):
        run = await start(
            FlowDocument(FLOW), registry, RunOptions(environment=process_environment())
        )
        run.tap("end", arrived.put_nowait)
        seconds, pid = await lap_s()
        starts.append(seconds)
        trips += [(await lap_s())[0] * 1e3 for _ in range(laps)]
        bursts.append((await lap_s(BURST))[0] * 1e3)
        await run.idle()
        os.kill(pid, signal.SIGKILL)
        restarts.append((await lap_s())[0])
        await run.stop()
    return [
        middle_of("through a community node and back, one in flight", "ms", trips),
        middle_of(f"the same in a burst of {BURST:,}, a message", "ms", bursts),
        middle_of("from the start of the flow to its first answer", "s", starts),
        middle_of("from killing Node.js to the next answer", "s", restarts),
    ]


def companion_rows(repetitions: int, /, *, quick: bool) -> Iterable[Row]:
    """The Node.js sidecar.

    Messages go from Python through a community node that only adds its process id, and back. The
    figures are elapsed times.
    """
    with tempfile.TemporaryDirectory() as folder:
        package = Path(folder, "node_modules", "stamp")
        package.mkdir(parents=True)
        for name, text in FILES.items():
            (package / name).write_text(text, "utf-8")
        guests = community_types(Settings(nodejs={"palette_dir": folder}))
        laps = 100 if quick else 5000
        return asyncio.run(_measure(installed().with_guests(guests), repetitions, laps))


PARTS: dict[str, Measure] = {"companion": companion_rows}
"""Part to what measures it."""
