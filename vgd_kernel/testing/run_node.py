"""Runs one node in isolation on the real engine, and collects its outputs."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowInvalidError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.message import Message
from vgd_kernel.model.node import Node, NodeSpec, Receive
from vgd_kernel.model.registry import installed
from vgd_kernel.testing.clock import VirtualClock
from vgd_kernel.testing.engines import engines
from vgd_kernel.toolkit.telemetry.events import Event, LogRecord, StatusChanged

NODE_ID = "node"
"""Id of the node under test; collectors are ``out0``, ``out1`` and so on."""


@dataclass(frozen=True, slots=True)
class NodeOutcome:
    """The outcome of running a node.

    Attributes:
        outputs: Messages per output port, in order.
        errors: The messages of the errors that it raised or reported.
        statuses: Its statuses, in order.
        events: All other events that it emitted.
    """

    outputs: list[list[Message]]
    errors: list[str] = field(default_factory=list)
    statuses: list[StatusChanged] = field(default_factory=list)
    events: list[Event] = field(default_factory=list)

    def take(self, event: Event) -> None:
        """Record an event from the run."""
        if isinstance(event, StatusChanged):
            self.statuses.append(event)
        elif isinstance(event, LogRecord) and event.level == "error":
            self.errors.append(event.text)
        else:
            self.events.append(event)


class _Collector(Node):
    """Takes what the node under test sends."""

    spec = NodeSpec(
        type="vgd-test-collector",
        category="test",
        color="#DDDDDD",
        icon="debug",
        reaches="nothing",
        outputs=0,
    )

    def start(self, ctx: Context) -> Receive:
        """Ignore messages; they are tapped."""

        def receive(msg: Message) -> None:
            """Take a message."""

        return receive


async def run_node(
    node: Node,
    msgs: Iterable[Message],
    *,
    advance_s: float = 0.0,
    timeout_s: float = 60.0,
    options: RunOptions | None = None,
    beside: Iterable[Mapping[str, Any]] = (),
) -> NodeOutcome:
    """Run a node in isolation, in virtual time, and return the outcome.

    Args:
        node: The node under test. Its ID is ``node`` and its tab is ``tab``.
        msgs: The input messages, sent in order.
        advance_s: How far to advance the clock after the last message.
        timeout_s: The real-time timeout for tasks and threads.
        options: The run options. The clock is replaced unless it is a `VirtualClock`.
        beside: Additional flow entries, such as config nodes or the tab with its environment.

    Raises:
        FlowInvalidError: The node's config is invalid, or the node did not start.
        TimeoutError: The node was still busy after ``timeout_s``.
    """
    options = options or RunOptions()
    options = replace(options, services={**engines(), **options.services})
    clock = options.clock if isinstance(options.clock, VirtualClock) else VirtualClock()
    raw = node.to_raw()
    count = node.spec.count_outputs(raw)
    collectors = [f"out{port}" for port in range(count)]
    entry = {"id": NODE_ID, "z": "tab", **raw, "wires": [[id] for id in collectors]}
    ends = [{"id": id, "type": _Collector.spec.type, "z": "tab", "wires": []} for id in collectors]
    registry = installed().copy()
    for cls in (type(node), _Collector):
        registry.add(cls, replace=True)
    run = await start(
        FlowDocument([*beside, entry, *ends]), registry, replace(options, clock=clock)
    )
    outcome = NodeOutcome([[] for _ in collectors])
    run.observe(outcome.take)
    try:
        if run.problems:
            raise FlowInvalidError(run.problems)
        for id, messages in zip(collectors, outcome.outputs, strict=True):
            run.tap(id, messages.append)
        for msg in msgs:
            run.send(NODE_ID, msg)
            await clock.settle()
        await clock.advance(advance_s)
        if clock.next_s is None and not await run.idle(timeout_s):
            raise TimeoutError(
                f"{node.spec.type} was still running after {timeout_s:g} s. Increase timeout_s, "
                "or spawn background tasks with source=True."
            )
    finally:
        await run.stop()
    return outcome
