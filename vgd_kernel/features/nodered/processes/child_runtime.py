"""Runs a child process's share of the tabs, and forwards their events and log to the main one."""

from __future__ import annotations

import asyncio
import logging
import time
from collections import deque
from collections.abc import Callable, Mapping
from contextlib import AsyncExitStack
from dataclasses import asdict, replace
from typing import TYPE_CHECKING, Any

from vgd_kernel.engine import Run, RunOptions, start
from vgd_kernel.engine.lifecycle.gc_control import collector
from vgd_kernel.engine.planning.differences import DeployKind
from vgd_kernel.features.nodered.admin.context_query import ContextQuery
from vgd_kernel.features.nodered.processes.http_proxy import ChildServer
from vgd_kernel.features.nodered.processes.link import Link
from vgd_kernel.features.nodered.processes.values import Changes, Value, park
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.message import UNDEFINED, Message
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.contexts.persistence import IDLE_SHARE
from vgd_kernel.services.telemetry.metrics import LATENCY_BOUNDS_S
from vgd_kernel.services.telemetry.readings import read_process
from vgd_kernel.toolkit.js.debug_encoding import encode
from vgd_kernel.toolkit.net.http import HttpServer
from vgd_kernel.toolkit.telemetry.events import DebugMessage, Event, LogRecord, StatusChanged

if TYPE_CHECKING:
    from vgd_kernel.features.nodered.editor.viewer import Viewer

VALUES_S = 0.5
"""How often context changes go to the main process; a killed child loses at most this much."""

EVENTS_S = 0.02
"""The batching interval for events. Only each node's latest status is sent."""

MAX_DEBUG_MESSAGES = 1000
"""The limit of debug messages per batch, newest first; an editor gets 1,000 a second."""

Equip = Callable[[Mapping[str, Any]], tuple[Registry, RunOptions]]
"""Builds the registry and run options from the main process's settings."""


class Share:
    """Handles the main process's commands until the link closes."""

    def __init__(self, link: Link, equip: Equip) -> None:
        self._link, self._equip = link, equip
        self._events = _Events(link)
        self._turn = asyncio.Lock()
        self._listening = AsyncExitStack()  # open until the process exits
        self._run: Run
        self._changes: Changes | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._viewer: Viewer | None = None
        link.handlers |= {
            "start": self._start, "deploy": self._deploy, "park": self._park, "stop": self.stop,
            "inject": self._inject, "context": self._context, "reading": self._reading,
            "debug": self._events.set_debug_wanted, "beat": self._beat, "inspect": self._inspect,
        }  # fmt: skip

    async def _start(
        self, setup: Mapping[str, Any], entries: list[Entry], values: list[Value]
    ) -> list[dict[str, Any]]:
        def prepare(run: Run) -> None:
            lasting = [name for name, is_lasting in setup["stores"].items() if is_lasting]
            self._run, self._changes = run, Changes(run.contexts, lasting)
            self._changes.put(values)

        async with self._turn:
            registry, options = self._equip(setup)
            network = options.services[HttpServer].settings
            server = ChildServer(self._link, network, setup["port"], setup["root"], setup["scheme"])
            await self._listening.enter_async_context(server.open())
            options = replace(
                options,
                services={**options.services, HttpServer: server},
                context_stores=dict.fromkeys(setup["stores"]),
                default_store=setup["default"],
                observer=self._events,
                prepare=prepare,
            )
            run = await start(FlowDocument(entries), registry, options)
            collector.begin(lambda: run.queued)
            self._send_values()
            return self._problems()

    async def _deploy(
        self, entries: list[Entry], kind: DeployKind, values: list[Value]
    ) -> list[dict[str, Any]]:
        async with self._turn:
            assert self._changes is not None, "a share starts first"
            self._changes.put(values)
            stopped = (await self._run.deploy(FlowDocument(entries), kind)).stopped
            self._events.stopped(stopped)
            collector.freeze_deployed(len(stopped), self._run.node_count)
            self._send_values(whole=True)
            return self._problems()

    async def _park(self, entries: list[Entry]) -> None:
        async with self._turn:
            self._events.stopped(await park(self._run, {entry["id"]: entry for entry in entries}))
            self._events.flush()
            self._send_values(whole=True)

    async def stop(self) -> None:
        """Stop the flows, and send their final values and events."""
        async with self._turn:
            if self._changes is not None:
                await self._run.stop()
                self._send_values(whole=True)
                self._events.flush()
                self._changes = None

    def _problems(self) -> list[dict[str, Any]]:
        nodes = dict.fromkeys(problem.node for problem in self._run.problems)
        return [asdict(problem) for id in nodes for problem in self._run.reasons(id)]

    def _inject(self, id: str, msg: Message) -> None:
        if self._changes is not None and self._run.plan_of(id) is not None:
            self._run.send(id, msg)

    async def _context(self, fields: dict[str, Any]) -> dict[str, Any]:
        async with self._turn:
            answer = ContextQuery(**fields).answer(self._run)
            self._send_values()
            return answer

    async def _inspect(self, number: int, frame: dict[str, Any]) -> dict[str, Any]:
        from vgd_kernel.features.nodered.editor.viewer import Viewer  # only with an open editor

        self._viewer = self._viewer or Viewer(number)
        self._viewer.follow(None if self._changes is None else self._run)
        return await self._viewer.questions.frame(frame)

    async def _beat(self) -> None:
        """Respond, which shows that the event loop is running."""

    async def _reading(self) -> dict[str, Any]:
        return {"process": read_process(), "run": self._run.meter.read(LATENCY_BOUNDS_S)}

    def _send_values(self, *, whole: bool = False) -> None:
        if self._timer is not None:
            self._timer.cancel()
        if self._changes is None:
            return
        began_s = time.perf_counter()
        if values := self._changes.poll(whole=whole):
            self._link.notify("values", values)
        pause_s = max(VALUES_S, IDLE_SHARE * (time.perf_counter() - began_s))
        self._timer = asyncio.get_running_loop().call_later(pause_s, self._send_values)


class _Events:
    """Batches the run's events for the main process, with values encoded for editors."""

    def __init__(self, link: Link) -> None:
        self.wants_debug = False
        self._link = link
        self._statuses: dict[str, list[Any]] = {}
        self._logs: list[LogRecord] = []
        self._debug: deque[DebugMessage] = deque(maxlen=MAX_DEBUG_MESSAGES)
        self._timer: asyncio.TimerHandle | None = None

    def set_debug_wanted(self, is_wanted: bool) -> None:
        self.wants_debug = is_wanted

    def __call__(self, event: Event) -> None:
        if isinstance(event, StatusChanged):
            shown = (event.fill, event.shape, event.text)
            self._statuses[event.node] = [event.node, *shown, event.time_s]
        elif isinstance(event, LogRecord):
            self._logs.append(event)
        elif isinstance(event, DebugMessage):
            self._debug.append(event)
        if self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(EVENTS_S, self.flush)

    def stopped(self, nodes: tuple[str, ...]) -> None:
        for id in nodes:
            self(StatusChanged(id, "", "", "", 0.0))

    def flush(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        statuses, logs, debug = self._statuses, self._logs, list(self._debug)
        self._timer, self._statuses, self._logs = None, {}, []
        self._debug.clear()
        self._link.notify(
            "events",
            list(statuses.values()),
            [[each.level, each.node, each.text, each.msgid, each.time_s] for each in logs],
            [_shown(event) for event in debug] if self._link.is_ready else [],
        )


def _shown(event: DebugMessage) -> list[Any]:
    topic = event.msg.get("topic", UNDEFINED)
    if topic is not UNDEFINED and not isinstance(topic, str):
        topic = encode(topic)
    return [event.node, event.name, topic, encode(event.value), event.property, event.time_s]


class LinkLog(logging.Handler):
    """Forwards log records to the main process, from any thread."""

    def __init__(self, link: Link) -> None:
        super().__init__()
        self._link, self._loop = link, asyncio.get_running_loop()

    def emit(self, record: logging.LogRecord) -> None:
        if not self._loop.is_closed():
            text = self.format(record)
            self._loop.call_soon_threadsafe(self._link.notify, "log", record.levelno, text)
