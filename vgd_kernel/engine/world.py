"""What all nodes of a run share."""

from __future__ import annotations

import random
from collections.abc import (
    Awaitable,
    Callable,
    Iterator,
    Mapping,
    Sequence,
)
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.engine.activity import Activity
from vgd_kernel.engine.clock import Clock
from vgd_kernel.engine.commons import Commons
from vgd_kernel.engine.compile import Plan
from vgd_kernel.engine.contexts import Contexts
from vgd_kernel.engine.custody import Custody
from vgd_kernel.engine.limits import Limits
from vgd_kernel.engine.lineage import Ancestor
from vgd_kernel.engine.links import Links
from vgd_kernel.engine.order import Order
from vgd_kernel.engine.ports import Inbox
from vgd_kernel.engine.readers import Readers
from vgd_kernel.engine.reports import Reports
from vgd_kernel.engine.running_node import RunningNode
from vgd_kernel.engine.scheduler import Scheduler
from vgd_kernel.engine.timers import Timers
from vgd_kernel.model.message import Message
from vgd_kernel.model.witness import Witness

Closer = Callable[[], Awaitable[None] | None]


@dataclass(slots=True)
class World:
    """What all nodes of a run share; a deployment changes the plan, and what follows from it.

    Attributes:
        run_id: Id of the run.
        plan: What runs.
        readers: Ids of the nodes by which no message is changed.
        order: Which nodes need not take turns.
        nodes: The running nodes, by id.
        clock: The run's time.
        rng: The run's random numbers.
        activity: Tasks.
        timers: Timers.
        reports: Events, statuses, errors.
        contexts: Context stores and node states.
        links: Calls of link in nodes.
        limits: How much may wait in each flow.
        services: Protocol to implementation.
        new_id: Returns a fresh id, 16 hex digits.
        new_ids: Returns what makes so many of them, for what is handled now.
        source_id: Returns the id of a message that a node sends on its own.
        send_all: Sends messages to port 0 of a node, each when its turn comes.
        fire: Returns what takes due timers of a node.
        queue: What is handled next.
        lineage: Returns from which messages and nodes an id comes.
        run_name: Name of the run.
        closers: What nodes want called at stop, in order of registration.
        run_closers: The same, for what outlasts deployments.
        commons: What nodes share and offer.
        custody: Of the messages that sources expect an acknowledgement for.
        witnesses: Id of a message to who waits for what becomes of it.
        hooks_read_payloads: Tells whether a hook may look into messages.
    """

    run_id: str
    plan: Plan
    readers: Readers
    order: Order
    nodes: dict[str, RunningNode]
    clock: Clock
    rng: random.Random
    activity: Activity
    timers: Timers
    reports: Reports
    contexts: Contexts
    links: Links
    limits: Limits
    services: Mapping[type, Any]
    new_id: Callable[[], str]
    new_ids: Callable[[], Callable[[int], list[str]]]
    source_id: Callable[[RunningNode], str]
    send_all: Callable[[RunningNode, Iterator[Message]], None]
    fire: Callable[[RunningNode], Inbox]
    queue: Scheduler
    lineage: Callable[[str], Sequence[Ancestor]]
    run_name: str = ""
    closers: list[tuple[RunningNode, Closer]] = field(default_factory=list)
    run_closers: list[tuple[RunningNode, Closer]] = field(default_factory=list)
    custody: Custody = field(init=False)
    commons: Commons = field(default_factory=Commons)
    witnesses: dict[str, Witness] = field(default_factory=dict)
    hooks_read_payloads: Callable[[], bool] = bool
