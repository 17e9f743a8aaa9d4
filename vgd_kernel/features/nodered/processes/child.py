"""Supervises one child process from the main process: starts, deploys to and restarts it."""

import asyncio
import logging
import socket
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any, Protocol

from vgd_kernel.engine.planning.differences import DeployKind
from vgd_kernel.features.nodered.processes.http_proxy import ChildRoutes
from vgd_kernel.features.nodered.processes.link import Link, LinkError
from vgd_kernel.features.nodered.processes.values import Value
from vgd_kernel.model.errors import Problem
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.services.network.http_server import FlowHttpServer
from vgd_kernel.system.process import Restarts, describe_exit, kill_group, start
from vgd_kernel.system.tasks import wait_for_event
from vgd_kernel.toolkit.js.debug_encoding import Encoded
from vgd_kernel.toolkit.telemetry.events import DebugMessage, Event, LogRecord, StatusChanged

logger = logging.getLogger(__name__)

COMMAND_TIMEOUT_S = 120.0
"""A process that takes longer to start, deploy or stop is killed; 25,000 nodes start in 10 s."""

QUERY_TIMEOUT_S = 5.0
"""The timeout for queries; after it, the main process responds without this child."""

BEAT_S, HUNG_BEATS = 1.0, 30
"""A process that misses this many heartbeats is considered hung, and is replaced. Beats are counted
instead of seconds, so that a stall in the main process does not kill a child."""

STEADY_S = 60.0
"""A process that ran this long is restarted immediately; others back off for up to 30 s."""


class Parent(Protocol):
    """The main process's interface for a child."""

    @property
    def wants_debug(self) -> bool:
        """Whether any client is viewing debug messages."""

    def opening(self, number: int) -> tuple[Mapping[str, Any], list[Entry], list[Value]]:
        """Return a process's current startup data: its setup, entries and context values."""

    def take_values(self, number: int, values: list[Value]) -> None:
        """Store a process's context changes."""

    def observe(self, event: Event) -> None:
        """Handle an event from a child's run."""


class Child:
    """Keeps one child process running until `stop`.

    Attributes:
        number: Its number in the plan.
        pid: 0 while no process is running.
        link: The connection to the process; closed while none is running.
        routes: Its HTTP and WebSocket paths.
        problems: The reasons why some of its nodes did not start.
        started: Set when the first process has started its flows, or has failed to.
    """

    def __init__(
        self, number: int, command: Sequence[str], parent: Parent, server: FlowHttpServer
    ) -> None:
        """Start the process; ``command`` gets the file descriptor of its link as an argument."""
        self.number = number
        self.pid = self.restarts = 0
        self.link = Link()
        self.routes = ChildRoutes(server)
        self.problems: tuple[Problem, ...] = ()
        self.started = asyncio.Event()
        self._command, self._parent = command, parent
        self._with_status: set[str] = set()
        self._orders = 0  # commands awaiting a response
        self._leaving = asyncio.Event()
        self._supervisor = asyncio.ensure_future(self._supervise())

    async def deploy(self, entries: list[Entry], kind: DeployKind, values: list[Value]) -> None:
        """Deploy new entries; a process that is down gets them when it restarts."""
        self._take_problems(await self._send_command("deploy", entries, kind, values))

    async def park(self, entries: list[Entry]) -> None:
        """Stop the nodes that the entries disable, and collect their values."""
        await self._send_command("park", entries)

    async def query(self, *call: Any) -> dict[str, Any] | None:
        """Return the response to a query, or None if the process is down or busy."""
        try:
            answer: dict[str, Any] = await asyncio.wait_for(self.link.ask(*call), QUERY_TIMEOUT_S)
        except LinkError, TimeoutError:
            return None
        return answer

    async def stop(self) -> None:
        """Stop the flows, collect their final values, and stop the process."""
        self._leaving.set()
        await self._send_command("stop")
        self.link.close()
        await self._supervisor
        self.routes.settle()

    async def _send_command(self, *call: Any) -> Any:
        """Return the response to a command, or None if the process is down or was killed."""
        link = self.link
        self._orders += 1
        try:
            return await asyncio.wait_for(link.ask(*call), COMMAND_TIMEOUT_S)
        except (LinkError, TimeoutError) as error:
            if self.pid and not link.closed.done():
                why = str(error) or f"no response within {COMMAND_TIMEOUT_S:g} s"
                logger.error("Process %d failed to %s its flows: %s", self.number, call[0], why)
                link.close()
            return None
        finally:
            self._orders -= 1

    def _take_problems(self, problems: list[dict[str, Any]] | None) -> None:
        self.problems = tuple(Problem(**fields) for fields in problems or ())

    async def _supervise(self) -> None:
        pacing = Restarts(STEADY_S)
        while not self._leaving.is_set():
            pacing.started()
            try:
                ending = await self._run()
            except OSError as error:
                ending = f"could not be started ({error})"
            finally:
                self.started.set()
            if self._leaving.is_set():
                return
            self.restarts += 1
            delay_s = pacing.failed()
            when = f"in {delay_s:g} s" if delay_s else "now"
            text = f"Process {self.number} {ending}; its flows will restart {when}"
            self._parent.observe(LogRecord("error", "", text, "", time.time()))  # editors show it
            await wait_for_event(self._leaving, delay_s)

    async def _run(self) -> str:
        """Run one process until it exits, and describe its exit."""
        near, far = socket.socketpair()
        with near, far:
            process = await start([*self._command, str(far.fileno())], pass_fds=(far.fileno(),))
            far.close()
            link = Link(self._handlers())
            try:
                await asyncio.get_running_loop().create_connection(lambda: link, sock=near.dup())
                near.close()
                is_hung = await self._serve(link, process.pid)
            finally:
                self.pid = 0
                link.close()
                kill_group(process.popen)  # including its nodes' subprocesses
                self.routes.detach()
                for id in tuple(self._with_status):
                    self._on_events([[id, "", "", "", 0.0]], [], [])
                code = await process.wait()
        if is_hung:
            return f"did not respond for {HUNG_BEATS * BEAT_S:g} s and was killed"
        return describe_exit(code)

    async def _serve(self, link: Link, pid: int) -> bool:
        """Start its flows and wait until the link closes, or return True when the process hangs."""
        if self._leaving.is_set():
            return False
        self.link, self.pid = link, pid
        self.routes.attach(link)
        link.notify("debug", self._parent.wants_debug)
        self._take_problems(await self._send_command("start", *self._parent.opening(self.number)))
        if not link.closed.done():
            self.routes.settle(is_final=False)
        self.started.set()
        return await self._hangs(link)

    async def _hangs(self, link: Link) -> bool:
        beat: asyncio.Task[None] | None = None
        missed = 0

        async def ask() -> None:
            with suppress(LinkError):
                await link.ask("beat")

        while not link.closed.done():
            if beat is not None and not beat.done():
                if (missed := missed + 1) >= HUNG_BEATS:
                    return True
            elif not self._orders:  # a deployment may hold the loop for `COMMAND_TIMEOUT_S`
                beat, missed = asyncio.ensure_future(ask()), 0
            await asyncio.wait([link.closed], timeout=BEAT_S)
        return False

    def _handlers(self) -> dict[str, Callable[..., None]]:
        return {
            "events": self._on_events,
            "log": lambda level, text: logger.log(level, "%s", text),
            "values": lambda values: self._parent.take_values(self.number, values),
        }

    def _on_events(self, statuses: list[Any], logs: list[Any], debug: list[Any]) -> None:
        observe = self._parent.observe
        for fields in statuses:
            (self._with_status.add if any(fields[1:4]) else self._with_status.discard)(fields[0])
            observe(StatusChanged(*fields))
        for fields in logs:
            observe(LogRecord(*fields))
        for node, name, topic, value, *rest in debug:
            shown = Encoded(topic) if isinstance(topic, dict) else topic
            msg = {} if topic is UNDEFINED else {"topic": shown}
            observe(DebugMessage(node, name, msg, Encoded(value), *rest))
