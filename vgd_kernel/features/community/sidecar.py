"""Supervises the Node.js sidecar that runs a run's community nodes and their tabs.

It implements `model.catalog.community.Host`, and runs while there is a hosted node or an
always-loaded package. Each message from Python is a task of the run until Node.js has handled all
resulting messages, so queue limits and acknowledgments between workers cover it. If the process
dies or hangs, a new one starts with the same nodes and receives the unacknowledged messages in
order. The message, node or package at fault (see `hosted_nodes`) shows the reason and is skipped.
"""

from __future__ import annotations

import asyncio
import itertools
from collections import deque
from collections.abc import Collection, Iterable
from dataclasses import replace
from functools import partial
from os.path import exists, expanduser
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.community.context_bridge import ContextBridge
from vgd_kernel.features.community.credential_updates import Renewals
from vgd_kernel.features.community.flat_flow import flat_flow
from vgd_kernel.features.community.hosted_nodes import (
    CrashAnalyzer,
    Delivery,
    HostedNode,
    HostedNodes,
    package_in,
)
from vgd_kernel.features.community.palette.missing_packages import named_libraries
from vgd_kernel.features.community.runtime_directory import LOADING, RuntimeDirectory
from vgd_kernel.features.community.sidecar_handlers import Reports, with_live_parts
from vgd_kernel.features.community.web_routes import early_claims
from vgd_kernel.model.catalog.community import EndsWhenIdle, Guest, RunView, WatchState
from vgd_kernel.model.errors import FlowError, PlatformError, VgdError
from vgd_kernel.model.message import UNDEFINED, Message
from vgd_kernel.model.node import Node, Receive
from vgd_kernel.model.services import limits_of
from vgd_kernel.services.nodejs.process import Ending, Handlers, NodeProcess
from vgd_kernel.system.process import Restarts
from vgd_kernel.toolkit.distribution.shared_state import uses_global
from vgd_kernel.toolkit.js.kinds import overwrite
from vgd_kernel.toolkit.net.http import HttpServer
from vgd_kernel.toolkit.runtime.folders import NO_FOLDER, module_folder
from vgd_kernel.toolkit.runtime.platform_context import PlatformContext
from vgd_kernel.toolkit.security.module_rules import module_rules

if TYPE_CHECKING:
    from vgd_kernel.features.community.catalogue import Catalogue
    from vgd_kernel.features.community.packages import Package

CLOSE_S = 17.0
"""The timeout for Node.js to exit. Node-RED gives its nodes 15 s to close."""

STEADY_S = 30.0
"""A process that has run this long is restarted without delay."""


class NodeRedSidecar:
    """The Node.js process of one run. Call all methods on the run's event loop."""

    def __init__(self, catalogue: Catalogue, view: RunView) -> None:
        self._catalogue, self._view = catalogue, view
        self._loop = asyncio.get_running_loop()
        self._numbers = itertools.count(1)
        self._hosted = HostedNodes(view)
        self._deliveries = self._hosted.deliveries
        self._silence_s = catalogue.installation.settings.node_silence_s
        self._full: set[HostedNode] = set()
        self._loaded: dict[str, Package] = {}
        self._left_out: set[Package] = set()
        self._crashes = CrashAnalyzer()
        self._reports = Reports(view, self._context, self._notify)
        self._renewals = Renewals(view, catalogue.installation.secrets)
        self._process: NodeProcess | None = None
        self._contexts: ContextBridge | None = None
        self._runtime_dir: RuntimeDirectory | None = None
        self._supervisor: asyncio.Task[None] | None = None
        self._deployed = asyncio.Event()
        self._deployment = 0
        self._is_leaving = self._is_closed = self._is_watch_due = self._has_globals = False
        self._watching: WatchState | None = None
        self._idle_answers: deque[asyncio.Future[bool]] = deque()

    # Engine interface

    def admit(self, node: Node | None, ctx: PlatformContext) -> Receive | None:
        """Register a starting node. It is deployed to Node.js in `changed`."""
        hosted = self._hosted.by_id[ctx.id] = HostedNode(node, ctx, next(self._numbers))
        ctx.on_close(partial(self._dismiss, hosted))
        ctx.on_room(partial(self._on_room, hosted))
        if hosted.is_function and node is not None:  # its live values outlast it
            self._has_globals |= uses_global(node.model_dump(), in_subflow=False)
        if isinstance(node, Guest):
            ctx.offer("admin", self.ask_admin)
        self._view.report_loading(ctx.id, "waiting for Node.js")
        if hosted.is_function and (reason := self._missing_module(node)):
            self._hosted.fail(hosted, reason)  # now, because a strict start does not await Node.js

        if node is not None and node.spec.hears:
            return partial(self._reports.forward, hosted.ctx, node.spec.hears)

        async def receive(msg: Message) -> None:
            if hosted.failure:
                raise FlowError(hosted.failure)
            number = next(self._numbers)
            delivery = self._deliveries[number] = Delivery(hosted, msg, self._loop.create_future())
            try:
                if hosted.is_ready:
                    self._send(number, delivery)
                await delivery.acknowledged
            finally:
                del self._deliveries[number]
                if self._full:
                    self._regulate()

        return None if hosted.is_config else receive

    def _missing_module(self, node: Node | None) -> str:
        """Return the error of ``functions/modules.js`` for a package that is not installed."""
        if node is None or "NODE_PATH" in self._view.process_environment():
            return ""
        folder = Path(self._module_folder()).absolute()
        homes = (folder, *folder.parents, self._catalogue.installation.folders[-1])
        places = (*(home / "node_modules" for home in homes), expanduser("~/.node_modules"))  # noqa: PTH111 - never raises
        for name in named_libraries([{**node.model_dump(include={"libs"}), "type": "function"}]):
            if not any(exists(f"{place}/{name}{end}") for place in places for end in ("", ".js")):  # noqa: PTH110 - unreadable folders
                return module_rules(self._view.services().__getitem__).refusal(name) or (
                    f"Cannot find module '{name}'; expected it in the palette or below {folder}. "
                    f"Install it in the palette manager, or run: vgd palette add {name}."
                )
        return ""

    def _module_folder(self) -> str:
        limits = limits_of(self._view.services().__getitem__)
        return limits.module_folder or module_folder(self._view.folder())

    def failed_functions(self) -> dict[str, str]:
        nodes = self._hosted.by_id.copy().items()  # any thread may ask
        return {id: n.failure for id, n in nodes if n.failure and n.is_function and not n.is_banned}

    def changed(self) -> None:
        """Synchronize Node.js with the run's current nodes."""
        if self._supervisor is None or self._supervisor.done():
            if not self._hosted.by_id and not self._standing():
                return
            self._supervisor = self._loop.create_task(self._supervise())
        elif self._process is not None and not self._is_leaving:
            self._deploy(self._process)
        self._claim_early()
        self._deployed.clear()
        self._view.spawn(self.wait_started())

    def watching_changed(self) -> None:
        """Send Node.js the events to report, soon and before the next message."""
        if not self._is_watch_due:
            self._is_watch_due = True
            self._loop.call_soon(self._send_watching)

    def _send_watching(self) -> None:
        self._is_watch_due = False
        if self._process is not None and (now := self._view.watching()) != self._watching:
            self._watching = now
            flags = now.is_stepping, now.is_durable, now.is_status_heard, now.is_shown
            self._notify("watch", now.ports, now.heard, *flags, now.has_stable_ids, now.matches_ids)

    async def is_idle(self) -> bool:
        """Return whether no node in Node.js is processing a message."""
        if self._process is None:
            return True
        answer = self._loop.create_future()
        self._idle_answers.append(answer)
        self._notify("idle")
        return bool(await answer)

    def refresh(self, holder: str, msgs: Iterable[Message]) -> None:
        """Update the copies in some messages, in place, from their originals in Node.js."""
        held = list(msgs)
        if not held or self._contexts is None or not self._deployed.is_set():
            return
        first_copies: dict[int, Any] = {}  # several messages may have the same object
        for msg, changes in zip(held, self._contexts.changes(holder, held), strict=False):
            for key, value in changes:
                msg[key] = first_copies.setdefault(id(value), overwrite(msg.get(key), value))
                if value is UNDEFINED:
                    del msg[key]

    def _on_idle(self, is_idle: bool) -> None:
        if not (answer := self._idle_answers.popleft()).done():
            answer.set_result(is_idle)

    async def close(self) -> None:
        self._is_closed = True
        if self._process is not None:
            await self._leave(self._process)
        elif self._supervisor is not None:
            self._supervisor.cancel()
        if self._supervisor is not None:
            await asyncio.wait([self._supervisor])

    async def wait_started(self) -> None:
        """Wait until Node.js has started its nodes, or has failed to."""
        await self._deployed.wait()

    def _dismiss(self, hosted: HostedNode) -> None:
        del self._hosted.by_id[hosted.ctx.id]
        self._on_room(hosted, True)

    # Process lifecycle

    async def _supervise(self) -> None:
        """Keep a process running while there are hosted nodes."""
        directory = RuntimeDirectory(self._catalogue.installation, self._view.identity())
        self._runtime_dir = directory
        self._claim_early()
        restarts = Restarts(STEADY_S)
        try:
            while self._needs_process():
                restarts.started()
                ending = await self._run_process(directory)
                if ending is not None:
                    self._after_failure(ending, directory.mark())
                    if delay_s := restarts.failed():
                        self._hosted.notice(
                            "red", f"Node.js {ending.reason}; retrying in {delay_s:g} s"
                        )
                        self._deployed.set()
                        await asyncio.sleep(delay_s)
                for delivery in self._deliveries.values():
                    delivery.is_sent = False
        except (PlatformError, OSError) as error:
            self._hosted.ban(self._hosted.by_id.values(), str(error))
            self._leave_out(self._standing().values(), str(error))
        finally:
            self._runtime_dir = None
            await directory.close()
            self._deployed.set()
        if self._needs_process():  # nodes were added in the meantime
            self._supervisor = None
            self.changed()

    def _needs_process(self) -> bool:
        return not self._is_closed and bool(self._hosted.admitted() or self._standing())

    def _standing(self) -> dict[str, Package]:
        """Return the packages that are loaded whether or not a node uses them."""
        names, installed = self._view.standing_packages(), self._catalogue.packages()
        return {k: v for k, v in installed.items() if k in names and v not in self._left_out}

    def _leave_out(self, packages: Collection[Package], reason: str) -> None:
        if packages:
            self._left_out.update(packages)
            names = ", ".join(package.name for package in packages)
            self._view.log("error", f"Could not load {names}: {reason}")

    async def _run_process(self, directory: RuntimeDirectory) -> Ending | None:
        """Run one process. Return how it exited, or None if it was asked to stop."""
        environment = self._view.process_environment()
        if self._catalogue.installation.runtime() is None:
            self._view.log(
                "info", "Installing Node-RED's runtime from npm. This happens only once."
            )
            self._hosted.notice("blue", "installing Node-RED's runtime")
        launch = await asyncio.to_thread(directory.launch, environment)
        launch = replace(launch, folder=self._directory(launch.folder))
        launch = directory.relay("web").handover.attach(launch)  # the thread may outlive `close`
        self._hosted.notice()
        contexts = self._contexts = ContextBridge(self._view, directory.journal)
        handlers: Handlers = {
            **contexts.handlers(),
            "idle": self._on_idle,
            **self._reports.handlers(),
            "send": self._on_send,
            "pass": self._on_pass,
            **self._renewals.handlers(),
            "ack": self._on_ack,
            "deployed": self._on_deployed,
            "uncaught": self._on_uncaught,
            "module.refusal": module_rules(self._view.services().__getitem__).refusal,
            "claim": self._on_claim,
        }
        process = self._process = NodeProcess(launch, handlers, partial(self._view.log, "info"))
        self._loaded, self._is_leaving = {}, False
        contexts.process, self._watching = process, None
        if EndsWhenIdle in self._view.services():
            process.notify("awaitLateWork")
        if self._crashes.has_failed:
            process.notify("markAll")
        try:
            self._deploy(process)
            ending = await asyncio.shield(process.ended)
        finally:
            process.kill()
            self._process = self._contexts = None
            self._hold_messages()
            contexts.close()
            while self._idle_answers:
                self._on_idle(False)
        return None if self._is_leaving else ending

    def _directory(self, user_folder: Path | None) -> Path | None:
        """Return the working directory for Node.js, which is that of the run's other nodes."""
        if (folder := self._view.folder()) is not NO_FOLDER:
            return folder.directory if folder.path.is_dir() else user_folder
        return None

    def _hold_messages(self) -> None:
        for hosted in self._hosted.by_id.values():
            hosted.is_ready = False

    async def _leave(self, process: NodeProcess) -> None:
        self._is_leaving = True
        self._hold_messages()
        process.notify("stop")
        await process.stop(CLOSE_S)

    def _deploy(self, process: NodeProcess) -> None:
        nodes = self._hosted.admitted()
        names = {hosted.package for hosted in nodes.values()}
        standing = self._standing()
        required = self._catalogue.needed(names) | standing
        needed = {k: v for k, v in required.items() if k in names or v not in self._left_out}
        if any(self._loaded.get(name, package) != package for name, package in needed.items()):
            self._is_leaving = True  # Node.js cannot unload the old version
            self._view.spawn(self._leave(process))
            return
        process.silence_s = LOADING * self._silence_s
        self._loaded |= needed
        marks = {id: hosted.mark() for id, hosted in nodes.items()}
        entries, credentials = flat_flow(self._view, marks)
        written = [
            {k: v for k, v in e.items() if k != "credentials"} for e in self._view.document()
        ]
        sources = {name: str(package.source) for name, package in needed.items()}
        self._deployment = next(self._numbers)
        self._send_watching()
        surroundings: dict[str, Any] = {"document": written, "moduleFolder": self._module_folder()}
        surroundings["isRedeployed"] = self._view.is_redeployed()
        process.notify("deploy", self._deployment, entries, credentials, sources, surroundings)
        process.read(True)
        if not (nodes or standing or self._has_globals):
            self._is_leaving = True
            self._view.spawn(self._leave(process))

    def _after_failure(self, ending: Ending, mark: str) -> None:
        last = "" if ending.is_hung else "".join(f" Last output: {o}" for o in ending.output[-1:])
        self._view.log("error", f"Node.js {ending.reason} and is restarting.{last}")
        suspect, is_guilty = self._crashes.judge(ending, mark, self._loaded.values())
        self._hosted.blame(ending, suspect, is_guilty=is_guilty)
        self._view.release_locks(self._hosted.by_id)
        if is_guilty and suspect and suspect.kind == "package" and suspect.name in self._loaded:
            reason = f"Node.js {ending.reason} in its code. Update or remove it."
            self._leave_out([self._loaded[suspect.name]], reason)

    # Calls from Node.js

    def _on_deployed(self, number: int, failures: dict[str, str], unmet: dict[str, str]) -> None:
        if number != self._deployment or self._is_leaving or self._process is None:
            return
        self._process.silence_s = self._silence_s
        self._hosted.started(failures, unmet)
        for each, delivery in self._deliveries.items():
            if not delivery.is_sent and not delivery.acknowledged.done():
                self._send(each, delivery)
        self._deployed.set()
        self._regulate()

    def _on_send(self, id: str, port: int, cause: int, msg: Message) -> None:
        if not self._is_repeated(cause):
            self._reports.send(id, port, msg)

    def _on_pass(self, sender: str, id: str, cause: int, msg: Message) -> None:
        if not self._is_repeated(cause):
            self._reports.deliver(sender, id, msg)

    def _is_repeated(self, number: int) -> bool:
        """Return whether a message will be redelivered, because its node has stopped."""
        delivery = self._deliveries.get(number)
        has_stopped = delivery is None or delivery.acknowledged.cancelled()
        return bool(number and has_stopped and self._watching and self._watching.is_durable)

    def _on_ack(self, numbers: list[int]) -> None:
        for delivery in map(self._deliveries.get, numbers):
            if delivery is not None and not delivery.acknowledged.done():
                delivery.acknowledged.set_result(None)

    def _on_uncaught(self, node: str, package: str, text: str, stack: str) -> None:
        nodes = self._hosted.of(node, package or package_in(stack, self._loaded.values()))
        for hosted in nodes:
            self._hosted.show(hosted, text)
        if not nodes:
            self._view.log("error", f"Uncaught exception in Node.js: {stack or text}")

    def _claim_early(self) -> None:
        nodes = self._hosted.admitted()
        for claim in early_claims(e for id, e in self._view.entries().items() if id in nodes):
            self._on_claim(claim, "")

    def _on_claim(self, claim: list[Any], package: str) -> None:
        nodes = self._hosted.of(package=package) if package else list(self._hosted.by_id.values())
        try:
            server = self._view.services().get(HttpServer)
            if server is None and claim[0] not in ("only", "admin"):
                raise FlowError("This run has no HTTP server. Run the flow with vgd run.")
            if server is not None and self._runtime_dir is not None:
                self._runtime_dir.claim(claim, server)
        except VgdError as error:
            for hosted in nodes:
                self._hosted.show(hosted, str(error))
            if not nodes:
                self._view.log("error", f"{package or 'Node.js'}: {error}")

    def _context(self, id: str) -> PlatformContext | None:
        hosted = self._hosted.by_id.get(id)
        return self._view.context(id) if hosted is None else hosted.ctx

    # messages

    def _notify(self, *call: Any) -> None:
        if self._process is not None:
            self._process.notify(*call)

    def _send(self, number: int, delivery: Delivery) -> None:
        if self._is_watch_due:
            self._send_watching()
        delivery.is_sent = True
        try:
            self._notify("input", number, delivery.hosted.ctx.id, with_live_parts(delivery.msg))
        except FlowError as error:
            delivery.acknowledged.set_exception(error)
        if self._full:
            self._regulate()

    def _on_room(self, hosted: HostedNode, has_room: bool) -> None:
        (self._full.discard if has_room else self._full.add)(hosted)
        self._regulate()

    def _regulate(self) -> None:
        """Apply backpressure by not reading from Node.js, unless a response is pending."""
        if self._process is not None:
            owes = bool(self._deliveries) or self._is_leaving or not self._deployed.is_set()
            self._process.read(owes or not self._full)

    async def ask_admin(self, method: str, path: str, body: str = "", type: str = "") -> Any:
        """Forward a request from a node's original form to its package's admin routes."""
        if self._standing().keys() - self._loaded.keys():
            self.changed()
        await self._deployed.wait()
        if self._runtime_dir is None:
            raise FlowError("Node.js is not running. Check the node's status.")
        return await self._runtime_dir.relay("admin").ask(method, path, body, type)
