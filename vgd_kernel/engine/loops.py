"""Runs the body of a loop for one item after another.

In the run that has the loop, the steps of the body do not start. They only keep what other nodes
send them, which all items share. `RunningLoop` makes a `Body` of both: a flow in which stand-ins
replace the loop's start and those senders. A `Lane` is a run of that flow, and an item is one batch
in it (`lifecycle.batches`). Bodies, tasks and outcomes can be pickled, so a lane can be anywhere.
"""

import asyncio
import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import field, replace
from typing import Any, Protocol, Self

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.execution import diagnosis
from vgd_kernel.engine.execution.node_context import NodeContext
from vgd_kernel.engine.execution.upstream import is_working
from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.engine.run import Run, RunOptions, start
from vgd_kernel.model.context import Context
from vgd_kernel.model.document.loops import Loop, outermost
from vgd_kernel.model.document.partial_runs import (
    Sends,
    called_nodes,
    dead_end,
    is_on_a_tab,
    partial_flow,
)
from vgd_kernel.model.document.pins import Pin, PinReader
from vgd_kernel.model.document.wiring import Wiring, reachable
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry, FlowDocument, strings_in
from vgd_kernel.model.message import Message
from vgd_kernel.model.node import Node
from vgd_kernel.model.registry import Registry, has_role
from vgd_kernel.model.services import StepMemory
from vgd_kernel.toolkit.python.environment import ENVIRONMENT_TYPE
from vgd_kernel.toolkit.runtime.append_log import AppendLog
from vgd_kernel.toolkit.runtime.items import Item, ItemRecord
from vgd_kernel.toolkit.runtime.platform_context import Batch, StartsAtOnce
from vgd_kernel.toolkit.runtime.reuse import Results
from vgd_kernel.toolkit.security.confinement import SANDBOX_TYPE
from vgd_kernel.toolkit.telemetry.events import Event, LogRecord, StatusChanged

_SETTINGS_OF_FLOW = (SANDBOX_TYPE, ENVIRONMENT_TYPE, "global-config")
"""The config nodes that every lane needs, although no step selects them."""


@dataclass(frozen=True, slots=True)
class Body:
    """All that the items of a loop have in common.

    Attributes:
        entries: The flow of a lane, with the values of its secrets.
        start: The node that sends an item's message.
        ends: The junctions that stand for the *collect* nodes.
        shared: The messages of each stand-in for a node outside the loop, by output.
    """

    entries: Sequence[Entry]
    start: str
    ends: Sequence[str]
    shared: Mapping[str, list[list[Message]]]


class ItemObserver(Protocol):
    """Observes the nodes of a lane, from before an item until its end."""

    def finish(self, *, has_failed: bool) -> Any:
        """Stop observing, and return the `Outcome.data`."""


@dataclass(frozen=True, slots=True)
class Task:
    """One item to run; see `Batch` for the parameters."""

    item: Item
    msg: Message
    parameters: Mapping[str, Any]
    free_text: Collection[str]
    observe: Callable[[Run], ItemObserver] | None = None


@dataclass(slots=True)
class Outcome:
    """The result of a `Task`.

    Attributes:
        results: The messages that have reached each end.
        error: Why it has failed; empty if it has not.
        step: The ID of the step that has failed, if it is known.
        exception: The cause, while it is in the process that raised it.
        notebooks: The executed copy of each notebook step, by ID.
        replaced: The files that it has replaced, if it ran in another process.
        accesses: See `Item`.
        data: The result of the task's observer.
    """

    results: dict[str, list[Message]] = field(default_factory=dict)
    error: str = ""
    step: str = ""
    exception: BaseException | None = None
    notebooks: dict[str, str] = field(default_factory=dict)
    duration_s: float = 0.0
    replaced: Sequence[tuple[str, ...]] = ()
    accesses: Sequence[Any] = ()
    data: Any = None


class Lane:
    """A run of a body, which takes one item at a time.

    Attributes:
        engine: That run. An observer of its nodes sees the tables of the current item.
    """

    engine: Run

    def __init__(self, body: Body, on_event: Callable[[Event], None]) -> None:
        """``on_event`` gets the events of the items, with the item's label in each log line."""
        self._body, self._on_event = body, on_event
        self._label = ""
        self._outcome = Outcome()
        self._memory = StepMemory()

    async def open(self, registry: Registry, options: RunOptions) -> Self:
        pins: Any = options.services.get(PinReader)  # a run with pinned steps has one

        def read_stored(pin: Pin) -> list[list[Message]]:
            node = str(pin.get("node")) if isinstance(pin, Mapping) else ""
            return self._body.shared[node] if node in self._body.shared else pins.read(pin)

        if (memory := options.services.get(StepMemory)) is not None:
            vars(self._memory).update(vars(memory), copies={})
        own = {PinReader: PinReader(read_stored), StartsAtOnce: StartsAtOnce()}
        services = {**options.services, **own, StepMemory: self._memory}
        options = replace(options, services=services, observer=self._observe)
        self.engine = await start(FlowDocument(self._body.entries), registry, options)
        self.engine.observe_errors(self._note_error)
        for end in self._body.ends:
            self.engine.tap(end, lambda msg, end=end: self._outcome.results[end].append(msg))  # type: ignore[misc]  # the default binds the variable
        return self

    async def run(self, task: Task) -> Outcome:
        outcome = self._outcome = Outcome({end: [] for end in self._body.ends})
        batch = Batch(task.msg, task.item, None, lambda *_: None, task.parameters, task.free_text)
        self._label, began_s = task.item.label, time.perf_counter()
        observer = task.observe(self.engine) if task.observe else None
        try:
            outcome.exception = await self.engine.run_batch(self._body.start, batch)
        finally:
            self._label = ""
            if observer is not None:
                outcome.data = observer.finish(has_failed=outcome.exception is not None)
        outcome.duration_s = time.perf_counter() - began_s
        outcome.notebooks = {id: str(copy) for id, copy in self._memory.copies.items()}
        self._memory.copies.clear()
        outcome.accesses = task.item.accesses
        if outcome.exception is None:
            outcome.error = outcome.step = ""  # a step may have failed only without its values
        else:
            outcome.results = {}
            outcome.error = outcome.error or error_text(outcome.exception)
        return outcome

    def _note_error(
        self, failed: str, author: str, error: str | BaseException, msg: object, is_caught: bool
    ) -> None:
        if self._label and not is_caught and not self._outcome.error:
            plan = self.engine.plan_of(author)
            self._outcome.step = author
            self._outcome.error = f'step "{plan.label if plan else author}": {error_text(error)}'

    def _observe(self, event: Event) -> None:
        if not self._label or isinstance(event, StatusChanged):
            return
        if not isinstance(event, LogRecord):
            self._on_event(event)
        elif event.level != "error":  # an error is in the outcome
            self._on_event(replace(event, text=f"{self._label}: {event.text}"))


class RunningLoop:
    """The access of a loop's start to its run.

    Attributes:
        shape: The loop's nodes.
        configs: Those of the run's nodes, by ID.
        batch: The batch that the loop itself is a step of, such as a form's.
    """

    def __init__(self, ctx: Context) -> None:
        assert isinstance(ctx, NodeContext), "only a run has the steps after a node"
        components = self._components = ctx.components
        plan = components.plan
        self.run: Run = components.run
        self.shape: Loop = plan.loops[ctx.id]
        self.flow = plan.flow
        self.configs: Mapping[str, Node] = {
            id: node.config for id, node in plan.nodes.items() if node.config is not None
        }
        self.batch = components.batches.get(ctx.id)

    def publish(self, event: Event) -> None:
        """Show the event of a lane as one of the run."""
        self._components.reports.publish(event)

    def keep(self, records: Sequence[ItemRecord]) -> None:
        """Make these the items that the run shows for the loop."""
        self._components.shared_state.items[self.shape.start] = records

    def variable(self, id: str, name: str) -> Any:
        """Return the value that a variable has for a node, apart from the items."""
        return self._components.environment_of(id).get(self.flow.nodes[id], name)

    def lane_options(self) -> RunOptions:
        """Return the options of a lane on the run's own event loop."""
        outer = self.run.options
        services = dict(outer.services)
        services.pop(Results, None)  # it keeps one result for each node
        if not self.run.is_batch and not getattr(services.get(AppendLog), "is_job", True):
            del services[AppendLog]  # a stream's would grow without end
        return RunOptions(
            name=outer.name,
            services=services,
            environment=outer.environment,
            node_time_limit_s=outer.node_time_limit_s if self.run.has_time_limit else None,
            clock=outer.clock,
            counts_by_deploy=False,
            folder=outer.folder,
            outer=self._components,
        )

    async def body(self) -> Body:
        """Wait for the inputs from outside the loop, and return what a lane needs.

        Raises:
            FlowError: A step cannot run, or an input has not arrived.
        """
        components, loop = self._components, self.shape
        left_out = diagnosis.left_out(components)
        if invalid := [id for id in (*loop.body, *loop.ends) if id in left_out]:
            raise FlowError(f"No item has run, because of a problem. {left_out[invalid[0]][0]}")
        await self._wait_for({*loop.wiring.upstream(by for by, _ in loop.inputs)} - {loop.start})
        shared: dict[str, dict[str, list[Message]]] = {}
        for sender, receiver in loop.inputs:
            _, messages = components.loop_inputs.get((sender, receiver), (0, []))
            if not messages:
                node = components.plan.nodes.get(sender)
                raise FlowError(
                    f'No item has run, because "{node.label if node else sender}" has sent nothing '
                    "to the steps of the loop."
                )
            by_receiver = shared.setdefault(outermost(self.flow, sender), {})
            by_receiver.setdefault(outermost(self.flow, receiver), []).extend(messages)
        messages_of = {id: list(by_receiver.values()) for id, by_receiver in shared.items()}
        return Body(self._entries(shared), loop.start, loop.ends, messages_of)

    async def _wait_for(self, ids: Collection[str]) -> None:
        watchers, has_progressed = self._components.activity.watchers, asyncio.Event()
        watchers[has_progressed.set] = None
        try:
            while ids and is_working(self._components, ids):
                has_progressed.clear()
                await has_progressed.wait()
        finally:
            del watchers[has_progressed.set]

    def _entries(self, receivers: Mapping[str, Iterable[str]]) -> list[Entry]:
        """Return the flow of a lane. ``receivers`` has the steps that each outside node feeds."""
        loop, entries = self.shape, {x["id"]: x for x in self._components.plan.document.entries()}
        first_steps = (outermost(self.flow, id) for id in loop.wiring.receivers(loop.start))
        entries[loop.start]["wires"] = [[*first_steps, *receivers]]
        for sender, steps in receivers.items():
            entries[sender]["wires"] = [[step] for step in steps]
        entries |= {end: dead_end(end, entries[end]) for end in loop.ends}
        document = FlowDocument(entries.values())
        enabled = {outermost(self.flow, id) for id in (*loop.body, *loop.ends)}
        enabled |= called_nodes(document, Wiring.of(document, links=True, disabled=True), enabled)
        # Other config nodes stay out, because each lane would open their connections again.
        optional = {
            id
            for id, config in self.configs.items()
            if config.spec.config and id in entries and not config.applies_to_flow
            if config.spec.type not in _SETTINGS_OF_FLOW
        }
        enabled |= {x for x in entries.keys() - optional if not is_on_a_tab(entries[x], document)}
        enabled.update(reachable(enabled, lambda x: optional.intersection(strings_in(entries[x]))))
        stand_ins: dict[str, Sends] = {loop.start: "input", **dict.fromkeys(receivers, "stored")}
        lane = partial_flow(document, enabled, stand_ins=stand_ins).by_id()
        lane[loop.start]["wires"] = entries[loop.start]["wires"]  # it starts the stand-ins too
        own = [entry for id, entry in lane.items() if id in enabled or id in stand_ins]
        if any(has_role(entry, "calls tools") for entry in own):
            from vgd_kernel.toolkit.llm.outside_text import STAND_IN, after_outside_text

            # An agent sees only the lane, and must know where outside text enters it.
            reached = after_outside_text(self.flow.nodes)
            senders = {loop.start, *(sender for sender, _ in loop.inputs)} & reached
            ids = {outermost(self.flow, id) for id in senders}
            own += [dead_end(STAND_IN + id, entries[id]) for id in sorted(ids)]
        return own
