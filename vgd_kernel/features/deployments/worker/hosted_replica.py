"""One replica on a worker: its run, saved state, wires and recorded events."""

import asyncio
import time
from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any, Self

from vgd_kernel.engine import Run, RunOptions, start
from vgd_kernel.engine.measurement.live_frames import FRAMES_PER_SECOND, LiveFrames
from vgd_kernel.engine.planning.differences import DeployKind
from vgd_kernel.features.deployments.replicas import FIRST_DEVICE, replica_of
from vgd_kernel.features.deployments.state_sync import HostedState
from vgd_kernel.features.deployments.store.state import StateKey
from vgd_kernel.features.deployments.table_chunks import read_state
from vgd_kernel.features.deployments.wires import Exchange
from vgd_kernel.features.deployments.worker.event_recorder import EventRecorder, PushRecords
from vgd_kernel.features.deployments.worker.failing_nodes import FailingNodes
from vgd_kernel.features.deployments.worker.hosted_wires import HostedWires
from vgd_kernel.features.deployments.worker.order import Order
from vgd_kernel.features.deployments.worker.saved_flow import SavedFlow
from vgd_kernel.model.checks.validation import refuse
from vgd_kernel.model.errors import FlowInvalidError, Problem, UnknownNodeError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.message import Message
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.confinement.entries import asked_by
from vgd_kernel.services.inspection import Inspection
from vgd_kernel.services.telemetry.metrics import LATENCY_BOUNDS_S
from vgd_kernel.services.telemetry.readings import Json
from vgd_kernel.toolkit.runtime.stable_ids import StableIds
from vgd_kernel.toolkit.telemetry.events import LogRecord

PushFrame = Callable[[dict[str, Any]], None]

MAX_FAULTS = 100
"""Faults of one flow that a worker reports; they travel with every heartbeat."""


class HostedFlow:
    """A running replica. Use it only on the loop that started it.

    Attributes:
        since_epoch: The epoch that it was launched with; later ones changed it in place.
        since_s: The wall-clock time of its launch.
        is_resumed: Whether the worker launched it by itself, from its disk.
        refused: Why the last order could not be applied; empty if it was.
        document: The running flow.
        recording: Its recent log lines and debug messages.
        wires: Its wires to other replicas; None without an exchange.
        on_end: Gets its name, and the last reported and the final reading of counters that end.
    """

    def __init__(
        self,
        order: Order,
        exchange: Exchange | None,
        snapshot: Mapping[str, Any] | None = None,
        saved: SavedFlow | None = None,
    ) -> None:
        self.order = order
        self.wires = HostedWires(exchange, order.name, order.epoch) if exchange else None
        self.since_epoch = order.epoch
        self.since_s = time.time()
        self.is_resumed = order.resumptions > 0
        self.refused = ""
        self._losses: list[Problem] = []  # those of unmodified nodes in the last update
        self._notes: list[Problem] = []
        self.document = FlowDocument(order.flow)
        self._stable_ids = StableIds(order.stable_ids)
        self.run: Run
        self.inspection = Inspection()
        self.inspection.revision = lambda: self.order.revision
        self.recording = EventRecorder(order.first_number)
        self.state = HostedState(
            order.state,
            interval_s=order.state_interval_s,
            volatile=[name for name, is_saved in order.stores.items() if not is_saved],
            on_warning=self.warn,
            snapshot=snapshot,
            first_version=order.first_number,
            mirror=None if saved is None else saved.mirror,
            is_on_disk=(lambda: False) if saved is None else saved.is_current,
        )
        self.on_end: Callable[[tuple[str, Json | None, Json]], None] = lambda ended: None
        self._reported: Json | None = None
        self._reported_inputs: object = None  # what that reading was computed from
        self._is_held = False
        self._failing: FailingNodes | None = None
        self._earlier_errors: dict[str, int] = {}  # by node, before this revision
        self._watchers: dict[object, PushFrame] = {}
        self._frames: LiveFrames | None = None
        self._frame_handle: asyncio.TimerHandle | None = None

    @classmethod
    async def launch(
        cls,
        order: Order,
        registry: Registry,
        options: RunOptions,
        exchange: Exchange | None = None,
        saved: SavedFlow | None = None,
    ) -> Self:
        """Start the flow of an order.

        Args:
            registry: This worker's node types.
            exchange: Sends and receives messages of other workers.
            saved: Gets every change of its state.

        Raises:
            FlowError: It cannot be started at all.
        """
        hosted = cls(order, exchange, await asyncio.to_thread(read_state, order.state), saved)
        services: dict[type, Any] = {**options.services, StableIds: hosted._stable_ids}
        if hosted.wires is not None:
            services = hosted.wires.wires.beside(services)
            hosted.wires.apply_wiring(order.wiring, order.revision)
        try:
            hosted.run = await start(
                hosted.document,
                registry,
                replace(
                    options,
                    observer=hosted.recording.observe,
                    strict=order.strict,
                    services=services,
                    persister=hosted.state.persister,
                    context_stores=dict.fromkeys(order.stores),
                    prepare=hosted._prepare,
                ),
            )
        except BaseException:
            if hosted.wires is not None:
                hosted.wires.wires.close()
            raise
        if hosted.wires is not None:
            hosted.wires.take(order.wiring, hosted.run)
        return hosted

    def _prepare(self, run: Run) -> None:
        run.custody.is_available = True
        run.meter.before_mark = self._end_counters
        self.inspection.prepare(run)
        if replica_of(self.order.name) >= FIRST_DEVICE:  # a group's totals would hide one device
            self._failing = FailingNodes(run)
        if self.wires is not None:
            self.wires.wires.prepare(run)

    def wire(self, wiring: Mapping[str, Any]) -> None:
        if self.wires is not None:
            self.wires.apply_wiring(wiring, self.order.revision)
            self.wires.take(wiring, self.run)
        # a wiring without ``out`` entries leaves the previous ones unchanged
        merged = {**wiring, "out": wiring["out"] or self.order.wiring["out"]}
        self.order = replace(self.order, wiring=merged)

    def can_take(self, order: Order) -> bool:
        """Return whether another order can be applied in place."""
        if asked_by(self.order.flow) != asked_by(order.flow) or self.order.sandbox != order.sandbox:
            return False
        if not self._stable_ids.agrees_with(order.stable_ids):
            return False
        current = (self.order.environment, self.order.stores, self.order.state_interval_s)
        return current == (order.environment, order.stores, order.state_interval_s)

    async def take(self, order: Order, kind: DeployKind) -> None:
        """Apply another order in place, restarting only the nodes that it changes.

        If that fails, the current flow keeps running under the new epoch, and `refused` says why.

        Raises:
            PlatformError: The run has stopped.
        """
        self.refused, self._losses = "", []
        order = replace(order, resumptions=self.order.resumptions)  # numbering continues
        document = FlowDocument(order.flow)
        self._stable_ids.ids = order.stable_ids
        if self.wires is not None:
            self.wires.wires.renew(order.epoch)
            self.wires.apply_wiring(order.wiring, order.revision)
        self._end_counters(is_reset=False)  # those of removed nodes are gone afterward
        errors = {id: each.errors for id, each in self.run.counters().items() if each.errors}
        try:
            deployed = await self.run.deploy(document, kind, strict=order.strict)
            if text := deployed.warning:
                action = "Check the state of these nodes."
                self._losses = [Problem("warning", "", "", "", text, "", action, "engine")]
            if order.strict:
                await self._refuse_left_out()
        except FlowInvalidError as error:
            self.refused = str(error)
            self._stable_ids.ids = self.order.stable_ids
            self.order = replace(self.order, epoch=order.epoch, when_alone=order.when_alone)
        else:
            if self._failing is not None and order.flow != self.order.flow:
                self._failing.reset()
            if order.revision != self.order.revision:
                self._earlier_errors = {id: n for id, n in errors.items() if self.run.plan_of(id)}
            self.order, self.document = order, document
            if self.wires is not None:
                self.wires.take(order.wiring, self.run)

    async def _refuse_left_out(self) -> None:
        """Restore the previous flow and raise if a node did not start."""
        try:
            refuse(self.run.problems, strict=True)
        except FlowInvalidError:
            await self.run.deploy(self.document, "nodes", strict=False)
            raise

    def measure(self, *, is_reported: bool) -> Json:
        """Return its counters since the last deployment, and its revision."""
        fed = [id for crossing in self.order.wiring["in"] for id in crossing["targets"]]
        meter = self.run.meter
        inputs = meter.fingerprint(), fed, self.order.revision
        if self._reported is not None and inputs == self._reported_inputs:
            reading = self._reported | {"counted_s": meter.since_deploy_s}
        else:
            reading = meter.read(LATENCY_BOUNDS_S, since_deploy=True, fed=fed)
            reading["revision"] = self.order.revision
        if is_reported:
            self._reported, self._reported_inputs = reading, inputs
        return reading

    def _end_counters(self, *, is_reset: bool = True) -> None:
        self.on_end((self.order.name, self._reported, self.measure(is_reported=True)))
        if is_reset:
            self._reported = None

    def counts(self) -> dict[str, int]:
        """Return how many messages its nodes have handled, how many wait, and any questions."""
        sent_away = 0 if self.wires is None else self.wires.wires.taken
        counts = {"handled": self.run.handled - sent_away, "queued": self.run.queued}
        questions = sum(len(node.open()) for node in self.run.shared_state.questions.values())
        return counts | ({"questions": questions} if questions else {})

    def faults(self) -> list[dict[str, Any]]:
        """Return the nodes that do not work as JSON, those that have failed first."""
        faults = [*self.run.faults(), *(self.wires.wires.faults() if self.wires else ())]
        if self._failing is not None:
            explained = {fault.node for fault in faults}
            faults += [fault for fault in self._failing.faults() if fault.node not in explained]
        faults.sort(key=lambda fault: fault.kind == "starting")
        return [fault.to_json() for fault in faults[:MAX_FAULTS]]

    def invalid_nodes(self) -> list[str]:
        """Return the IDs of the nodes that this run has skipped and will not try again."""
        skipped = (fault.node for fault in self.run.faults() if fault.kind == "left-out")
        return [id for id in skipped if self.run.plan_of(id) is None]

    def hold(self, *, on: bool) -> None:
        """Pause or resume the run, without overriding a pause by a user."""
        if on and not self.run.debugger.paused:
            self.run.debugger.pause()
            self._is_held = True
        elif self._is_held and not on:
            self._is_held = False
            self.run.debugger.unpause()

    def to_json(self) -> dict[str, Any]:
        """Return its name, epoch, revision, problems and faults, and any refusal."""
        return {
            "name": self.order.name,
            "epoch": self.order.epoch,
            "revision": self.order.revision,
            "problems": [
                problem.to_json() for problem in (*self.run.problems, *self._losses, *self._notes)
            ],
            "faults": self.faults(),
            "refused": self.refused,
        }

    def overview(self) -> dict[str, Any]:
        """Return its status, for ``vgd worker status``."""
        problems = [str(problem) for problem in self.run.problems]
        if self.wires:
            problems += [str(fault) for fault in self.wires.wires.faults()]
        return {
            **self.to_json(),
            "problems": problems,
            "when_alone": self.order.when_alone,
            "since": self.since_s,
            "is_resumed": self.is_resumed,
            "is_held": self._is_held,
        }

    def send(self, node: str, msg: Message) -> str:
        """Send a message to a node, given by ID or name; return the ID.

        Raises:
            UnknownNodeError: There is no such node, or it was left out.
        """
        id = str(self.document.find(node)["id"])
        if reasons := self.run.reasons(id):
            raise UnknownNodeError(
                f"The node was skipped and cannot receive messages: {reasons[0]}"
            )
        self.run.inject(id, msg)
        return id

    def status(self) -> dict[str, Any]:
        """Return counters and status of every node, as in a live frame."""
        frames = self.inspection.frames()
        whole = frames.next_frame(whole=True)
        frames.close()
        return self._of_revision(whole or {"kind": "live", "nodes": {}, "events": []})

    def _of_revision(self, frame: dict[str, Any]) -> dict[str, Any]:
        """Remove the errors of earlier revisions from a frame; nodes keep their counters."""
        for id, count in self._earlier_errors.items():
            for node in filter(None, (frame["nodes"].get(id), frame.get("metrics", {}).get(id))):
                node["errors"] = max(0, node["errors"] - count)
        return frame

    def follow(self, key: object, push: PushRecords, *, after: int) -> None:
        """Push the buffered records after a number, then every new batch, until `leave`."""
        self.recording.follow(key, push, after=after)

    def watch(self, key: object, push: PushFrame) -> None:
        """Push live frames, starting with a complete one, until `unwatch`."""
        push(self.status())
        self._watchers[key] = push
        if self._frames is None:
            self.inspection.retention.attach()
            self._frames = self.inspection.frames()
            self._frames.next_frame(whole=True)
            self._next_frame_later()

    def unwatch(self, key: object) -> None:
        self._watchers.pop(key, None)
        if not self._watchers and self._frames is not None:
            self._frames.close()
            self._frames = None
            self.inspection.retention.detach()
            if self._frame_handle is not None:
                self._frame_handle.cancel()

    def leave(self, key: object) -> None:
        """Remove all subscriptions of a server that has disconnected."""
        self.recording.leave(key)
        self.state.leave(key)
        self.unwatch(key)

    async def save(self) -> list[StateKey]:
        """Push the current state now; warn about what could not be saved, and return its keys."""
        self.run.contexts.update()
        await self.state.persister.flush(whole=True)
        self.recording.flush()  # the server closes the link next
        return [
            (store, scope, str(key)) for store, scope, key in await self.state.persister.unsaved()
        ]

    async def stop(self) -> None:
        """Stop the run, and push its last records and frame."""
        self._end_counters(is_reset=False)
        try:
            await self.run.stop()
            if self.wires is not None:
                await self.wires.settle()
            await self.state.sent()
        finally:
            if self.wires is not None:
                self.wires.wires.close()
            self.recording.flush()
            self._push_frame()
            for key in tuple(self._watchers):
                self.unwatch(key)

    def note_directory(self, directory: Path) -> None:
        """Say where relative paths start on a plain Dask worker, if a node can use files."""
        plans = filter(None, map(self.run.plan_of, self.run.contexts.flow.nodes))
        self._notes = []
        configs = (plan.config for plan in plans if plan.config is not None)
        if any(config.uses_folder() or any(config.input_files()) for config in configs):
            seen = f"Relative paths start in the directory of the Dask worker, at {directory}"
            action = (
                "If the flow's files are elsewhere, start the worker there or use absolute paths."
            )
            self._notes = [Problem("warning", "", "", "", seen, "", action, "file")]
            self.warn(f"{seen}. {action}")

    def warn(self, text: str) -> None:
        self.recording.observe(LogRecord("warn", "", text, "", time.time()))

    def _next_frame_later(self) -> None:
        loop = asyncio.get_running_loop()
        self._frame_handle = loop.call_later(1 / FRAMES_PER_SECOND, self._on_frame_time)

    def _on_frame_time(self) -> None:
        self._push_frame()
        if self._frames is not None:
            self._next_frame_later()

    def _push_frame(self) -> None:
        frame = self._frames.next_frame() if self._frames is not None else None
        if frame is not None:
            self._of_revision(frame)
            for push in tuple(self._watchers.values()):
                push(frame)
