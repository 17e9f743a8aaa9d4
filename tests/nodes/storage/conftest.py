"""Flows with outboxes, caches and databases, on virtual time and real files."""

from __future__ import annotations

import asyncio
import contextlib
from dataclasses import dataclass, field

import pytest
from waiting import until

from vgd_kernel.engine import Run, RunOptions, start
from vgd_kernel.features.edge.files import LocalFiles
from vgd_kernel.features.edge.model import EdgeFiles
from vgd_kernel.model import FlowDocument, clone, installed
from vgd_kernel.services.network import network_services
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.testing import VirtualClock
from vgd_kernel.toolkit.telemetry.events import LogRecord, StatusChanged


@dataclass
class Plant:
    """A running flow; the debug node ``out`` collects, and ``caught`` what went wrong."""

    clock: VirtualClock
    run: Run = field(init=False)
    document: FlowDocument = field(init=False)
    out: list = field(default_factory=list)
    caught: list = field(default_factory=list)
    statuses: dict = field(default_factory=dict)
    logs: list = field(default_factory=list)
    changed: asyncio.Event = field(default_factory=asyncio.Event)

    def observe(self, event):
        if isinstance(event, StatusChanged):
            self.statuses[event.node] = event.text
        elif isinstance(event, LogRecord):
            self.logs.append(event.text)
        self.changed.set()

    def collect(self, node, messages):
        self.run.tap(node, lambda msg: (messages.append(clone(msg)), self.changed.set()))

    async def until(self, holds):
        await until(holds, woken_by=self.changed)

    async def shows(self, node, text):
        await self.until(lambda: text in self.statuses.get(node, ""))

    async def answer(self, node, **msg):
        """Send a message, and return the next that arrives at ``out`` or is caught."""
        before = len(self.out), len(self.caught)
        self.run.send(node, msg)
        await self.until(lambda: (len(self.out), len(self.caught)) != before)
        return self.out[-1] if len(self.out) > before[0] else self.caught[-1]


@pytest.fixture
def plant(tmp_path):
    """Return what opens a flow; flows of one test find each other's files by their name."""

    @contextlib.asynccontextmanager
    async def open_flow(*entries, name="plant", clock=None):
        every = [
            *entries,
            {"id": "out", "type": "debug"},
            {"id": "catch", "type": "catch", "wires": [["caught"]]},
            {"id": "caught", "type": "debug"},
        ]
        configs = ("influxdb", "mqtt-broker")
        placed = [it if it["type"] in configs else {"z": "tab", "wires": [], **it} for it in every]
        flow = Plant(clock or VirtualClock())
        services = {EdgeFiles: LocalFiles(tmp_path), **network_services(NetworkSettings())}
        options = RunOptions(
            name=name, services=services, clock=flow.clock, observer=flow.observe, strict=True
        )
        flow.document = FlowDocument([{"id": "tab", "type": "tab"}, *placed])
        flow.run = await start(flow.document, installed(), options)
        flow.collect("out", flow.out)
        flow.collect("caught", flow.caught)
        try:
            yield flow
        finally:
            await flow.run.stop()

    return open_flow
