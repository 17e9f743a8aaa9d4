"""What can be seen of a run from outside: counts, metrics, accounts, recordings, statuses."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Mapping
from functools import cached_property
from typing import Any

from vgd_kernel.engine import diagnosis
from vgd_kernel.engine.accounting import FlowAccount, account
from vgd_kernel.engine.barrier import AfterHandled, Barriers
from vgd_kernel.engine.commons import Commons
from vgd_kernel.engine.compile import NodePlan
from vgd_kernel.engine.counters import NodeCounters
from vgd_kernel.engine.folder_use import FolderUse
from vgd_kernel.engine.hooks import Hooks
from vgd_kernel.engine.lineage import Ancestor, Lineage
from vgd_kernel.engine.meter import Meter
from vgd_kernel.engine.metrics import Metrics, NodeMetrics
from vgd_kernel.engine.node_context import World
from vgd_kernel.engine.recorder import Recorder
from vgd_kernel.engine.reports import Observer
from vgd_kernel.engine.running_node import RunningNode
from vgd_kernel.engine.scheduler import Scheduler
from vgd_kernel.engine.starting import Starter
from vgd_kernel.engine.tally import Tally
from vgd_kernel.model.errors import Problem
from vgd_kernel.model.events import StatusChanged
from vgd_kernel.model.faults import Fault

_LOOK_S = 0.02


class Observed:
    """The part of a `Run` that looks and changes nothing."""

    hooks: Hooks
    meter: Meter
    _folder: FolderUse
    _lineage: Lineage
    _metrics: Metrics
    _nodes: dict[str, RunningNode]
    _scheduler: Scheduler
    _starter: Starter
    _world: World

    @property
    def problems(self) -> tuple[Problem, ...]:
        """What was left out, and why; and which input files are missing."""
        left_out = (p for problems in self._starter.left_out.values() for p in problems)
        return (*self._world.plan.problems, *left_out, *self._folder.problems)

    def reasons(self, node_id: str) -> tuple[Problem, ...]:
        """Return why a node did not start and drops its messages; nothing when it takes them."""
        if node_id in self._nodes:
            return self._starter.left_out.get(node_id, ())
        return diagnosis.left_out(self._world).get(node_id, ())

    def faults(self) -> tuple[Fault, ...]:
        """Return the nodes that do not work now: left out, failed, or still starting."""
        return (*self._folder.faults(), *diagnosis.faults(self._world))

    def start_failures(self) -> list[Fault]:
        """Return the nodes that were left out or could not start; ask before the run stops.

        A run with any has not done all of its work. See `wait_started` for those still starting.
        """
        return [fault for fault in self.faults() if fault.kind in ("left-out", "not-started")]

    async def wait_started(self) -> None:
        """Wait until every node is ready or has failed; at most `START_LIMIT_S`."""
        while any(fault.kind == "starting" for fault in self.faults()):  # noqa: ASYNC110
            await asyncio.sleep(_LOOK_S)  # a first message ends a start too, and has no event

    def obstacle(
        self, node_id: str, is_end: diagnosis.IsEnd, *, is_certain: bool = True
    ) -> Fault | None:
        """Return a left-out node between a node and its ends; see `diagnosis.obstacle`."""
        return diagnosis.obstacle(self._world, node_id, is_end, is_certain=is_certain)

    @property
    def node_count(self) -> int:
        """How many nodes run."""
        return len(self._nodes)

    @property
    def queued(self) -> int:
        """How many messages (and due timers) wait in the queue."""
        return self._scheduler.pending

    @cached_property
    def _barriers(self) -> Barriers:
        world = self._world
        return Barriers(self._scheduler, world.activity, world.clock, lambda: self.node_count)

    @property
    def after_handled(self) -> AfterHandled:
        """Call when messages, and all that came of them, are handled; see `Barriers.after`."""
        return self._barriers.after

    @property
    def handled(self) -> int:
        """How many messages (and due timers) were handled in all."""
        return self._scheduler.handled - self._barriers.passed

    @property
    def commons(self) -> Commons:
        """What nodes share and offer, the streams that they write, and work to give up."""
        return self._world.commons

    def observe(self, observer: Observer) -> Callable[[], None]:
        """Hand every event of the run to an observer; return what ends that."""
        return self._world.reports.observe(observer)

    def plan_of(self, node_id: str) -> NodePlan | None:
        """Return what was planned for a node, None when it does not run."""
        node = self._nodes.get(node_id)
        return None if node is None else node.plan

    def counters(self) -> dict[str, NodeCounters]:
        """Return the counts of all running nodes, by id."""
        received = {id: node.extra for id, node in self._nodes.items()}
        for node in self._nodes.values():
            for wires, port in zip(node.plan.wires, node.ports, strict=False):
                for id in wires:
                    received[id] += port.sent_since_wired
        return {
            id: NodeCounters(received[id], node.sent, node.errors)
            for id, node in self._nodes.items()
        }

    def seen_by(self, id: str) -> Any:
        """Return a preview of a message that came to a node lately; None when there is none."""
        return self._metrics.seen_by(id)

    def tally(self) -> Tally:
        """Return counts for who looks at them again and again, until it is closed."""
        return Tally(self._world, self._scheduler, self._starter.owner)

    def metrics(
        self,
        ids: Iterable[str] | None = None,
        counts: Mapping[str, NodeCounters] | None = None,
    ) -> dict[str, NodeMetrics]:
        """Return counts, rates, durations, sizes and shares of time of nodes (all), by id.

        Args:
            ids: Of which nodes; all when absent.
            counts: The counts of now, of who has them; looked up when absent.
        """
        return self._metrics.of_nodes(ids, counts)

    def snapshot(self) -> dict[str, Any]:
        """Return node states and context stores: plain data, for `RunOptions.snapshot`."""
        return self._world.contexts.snapshot()

    def accounting(self) -> dict[str, FlowAccount]:
        """Return what each tab takes of memory and time, by id."""
        return account(self._world, self._scheduler.waiting())

    def record(self, *, limit: int = 10_000) -> Recorder:
        """Record every delivery from now on, the newest ``limit``, until the recorder stops."""
        return Recorder(self.hooks, self._nodes, self._world.contexts, self._world.clock, limit)

    def lineage(self, msgid: str) -> tuple[Ancestor, ...]:
        """Return from which messages and nodes an id comes: itself, its parent, and so on."""
        return self._lineage.of(msgid)

    def statuses(self) -> dict[str, StatusChanged]:
        """Return the last status of each node that has set one, by id."""
        return dict(self._world.reports.statuses)

    async def idle(self, timeout_s: float | None = None) -> bool:
        """Wait until nothing goes on any more without somebody who does something.

        What is queued or running counts, and what a node holds for a time (delay, rate limit,
        trigger, a join with a timeout): it is due. What is held until other messages come (half a
        group of a join) or until a person lets it go (a breakpoint) does not count, nor does what
        is repeated for ever (an inject interval) or comes from outside.

        Args:
            timeout_s: Longest wait; None: as long as it takes.

        Returns:
            False when the time was over first.
        """
        return await self._world.activity.wait_idle(timeout_s)

    async def settled(self, timeout_s: float | None = None) -> bool:
        """Wait until nothing is queued or running; timers may be due (virtual time stands still).

        Args:
            timeout_s: Longest wait; None: as long as it takes.

        Returns:
            False when the time was over first.
        """
        return await self._world.activity.wait_settled(timeout_s)


__all__ = ("Observed",)
