"""`RunComponents`, the container for the nodes and subsystems of a run."""

import random
from collections.abc import (
    Awaitable,
    Callable,
    Iterator,
    Mapping,
    Sequence,
)
from dataclasses import field
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.delivery.backpressure import Backpressure
from vgd_kernel.engine.delivery.limits import Limits
from vgd_kernel.engine.delivery.lineage import Ancestor
from vgd_kernel.engine.delivery.links import Links
from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.execution.message_ends import MessageEnds
from vgd_kernel.engine.execution.shared_state import SharedRunState
from vgd_kernel.engine.execution.step_inputs import StepInputs
from vgd_kernel.engine.planning.compile import Plan, Readers
from vgd_kernel.engine.planning.environment import Environment
from vgd_kernel.engine.planning.switch_shortcuts import OrderAnalysis
from vgd_kernel.engine.reporting.event_dispatch import Reports
from vgd_kernel.engine.scheduling.activity import Activity
from vgd_kernel.engine.scheduling.clock import Clock
from vgd_kernel.engine.scheduling.ports import Inbox
from vgd_kernel.engine.scheduling.scheduler import Scheduler
from vgd_kernel.engine.scheduling.timers import Timers
from vgd_kernel.engine.state.acknowledgements import Custody
from vgd_kernel.engine.state.contexts import Contexts
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.runtime.platform_context import Batch, StreamObserver

Closer = Callable[[], Awaitable[None] | None]


@dataclass(slots=True)
class RunComponents:
    """The nodes and components of a run. A deployment replaces the plan and its derived data.

    Attributes:
        readers: The IDs of the nodes that never modify a message.
        order: The nodes that need not take turns.
        reports: Dispatches events, statuses and errors.
        links: Routes link calls.
        new_id: Returns a new ID of 16 hex digits.
        new_ids: Returns a function that creates IDs in bulk for the current delivery.
        source_id: Returns an ID for a message that a node originates.
        send_all: Sends messages to a node's port 0, creating each lazily.
        fire: Returns the inbox for a node's due timers.
        lineage: Returns the origins of a message ID.
        has_time_limit: False if a step may take as long as it needs.
        closers: The close handlers of nodes, in order of registration.
        run_closers: Close handlers that outlast deployments, and run when the run stops.
        custody: Tracks the messages whose sources expect an acknowledgement.
        message_ends: Follows the messages for which a caller waits.
        when_started: Makes a call for a node once Node-RED's runtime has started its nodes.
        step_inputs: The messages that graphs have given to their steps.
        stream_observers: The stream observer of each message, by message ID.
        hooks_need_payloads: Returns whether any hook may read payloads.
        holds_messages: Returns whether the debugger has paused any message.
        has_started_steps: The first steps have got their message.
        batch_sources: The first steps and inject nodes that were started to run the flow once.
        run_batch: Runs a batch for a source; see `PlatformContext.run_batch`.
        batches: The batch that is running, by the ID of each of its steps.
        batch_environment: The variables of those steps.
        loop_inputs: The messages that the steps of loops have got from outside, after their
            `batch_of`, by sender and step.
        run: The `Run`, from which a loop derives its lanes.
        outer: If this run is a lane of a loop, the run that has the loop.
    """

    run_id: str
    plan: Plan
    readers: Readers
    order: OrderAnalysis
    nodes: dict[str, RunningNode]
    clock: Clock
    rng: random.Random
    activity: Activity
    timers: Timers
    reports: Reports
    contexts: Contexts
    links: Links
    limits: Limits
    backpressure: Backpressure
    services: Mapping[type, Any]
    new_id: Callable[[], str]
    new_ids: Callable[[], Callable[[int], list[str]]]
    source_id: Callable[[RunningNode], str]
    send_all: Callable[[RunningNode, Iterator[Message]], None]
    fire: Callable[[RunningNode], Inbox]
    queue: Scheduler
    lineage: Callable[[str], Sequence[Ancestor]]
    run_name: str = ""
    has_time_limit: bool = True
    closers: list[tuple[RunningNode, Closer]] = field(default_factory=list)
    run_closers: list[tuple[RunningNode, Closer]] = field(default_factory=list)
    custody: Custody = field(init=False)
    message_ends: MessageEnds = field(init=False)
    when_started: Callable[[RunningNode, Callable[[], object]], None] = field(init=False)
    shared_state: SharedRunState = field(default_factory=SharedRunState)
    step_inputs: StepInputs = field(default_factory=StepInputs)
    stream_observers: dict[str, StreamObserver] = field(default_factory=dict)
    hooks_need_payloads: Callable[[], bool] = bool
    holds_messages: Callable[[], bool] = bool
    has_started_steps: bool = False
    batch_sources: set[str] = field(default_factory=set)
    run_batch: Callable[[str, Batch], Awaitable[BaseException | None]] = field(init=False)
    batches: Mapping[str, Batch] = field(default_factory=dict)
    batch_environment: Environment = field(init=False)
    loop_inputs: dict[tuple[str, str], tuple[object, list[Message]]] = field(default_factory=dict)
    run: Any = field(init=False)
    outer: RunComponents | None = None

    def environment_of(self, id: str) -> Environment:
        """Return the variables of a node, which include the parameters of its batch."""
        return self.batch_environment if id in self.batches else self.plan.environment
