"""Counts of nodes for who looks at them again and again: a look costs what happened since the last.

The queue tells which nodes handled something. What a node received is the sum over the wires that
lead to it, so a node whose counts changed leads to those that it is wired to, and to those that
are wired to it: a task or a foreign callback sends without being handled. What no wire tells of (a
source that is wired to nothing) is found by going round all nodes, a small part each look.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from itertools import chain, islice
from typing import Any

from vgd_kernel.engine.counters import NodeCounters
from vgd_kernel.engine.ports import Target
from vgd_kernel.engine.running_node import RunningNode
from vgd_kernel.engine.scheduler import Scheduler
from vgd_kernel.engine.world import World

LOOKS_A_ROUND = 20
"""Looks in which every node is looked at once, whatever happened: a second of live frames."""


class Tally:
    """Counts of all nodes of a run, up to the last look. All calls on the run's loop.

    Attributes:
        counts: Node id to its counts; entries are replaced, never changed.
        examined: How many nodes the last look looked at.
    """

    def __init__(
        self, world: World, scheduler: Scheduler, owner: Callable[[Target], RunningNode | None]
    ) -> None:
        """Listen to the queue until `close`.

        Args:
            world: What the nodes share.
            scheduler: The queue of the run.
            owner: Returns the node that a target belongs to.
        """
        self._world = world
        self._scheduler = scheduler
        self._owner = owner
        self._plan: Any = None
        self._sources: dict[str, list[tuple[RunningNode, int]]] = {}
        self._round: list[str] = []
        self._handled: dict[str, None] = {}
        self._deliveries = 0
        self.counts: dict[str, NodeCounters] = {}
        self.examined = 0
        scheduler.listen(self._hear)

    def close(self) -> None:
        """Listen no more."""
        self._scheduler.forget(self._hear)

    def look(self) -> set[str]:
        """Bring `counts` up to date; return the ids of the nodes that have other ones now."""
        nodes, counts = self._world.nodes, self.counts
        whole = self._plan is not self._world.plan
        if whole:
            self._learn()
        whole = whole or self._deliveries >= len(nodes)
        due = list(nodes if whole else chain(self._handled, self._next_of_round()))
        self._handled.clear()
        self._deliveries = self.examined = 0
        changed = set()
        while due:
            node = nodes.get(due.pop())
            if node is None:
                continue
            self.examined += 1
            now, before = self._count(node), counts.get(node.id)
            if now == before:
                continue
            counts[node.id] = now
            changed.add(node.id)
            if not whole:
                due.extend(chain.from_iterable(node.plan.wires))
                due.extend(source.id for source, _ in self._sources[node.id])
        return changed

    def _hear(self, targets: Iterable[Target], count: int) -> None:
        """Note whose targets were called; not one by one when there are more than nodes."""
        self._deliveries += count
        if self._deliveries < len(self._world.nodes):
            owners = map(self._owner, targets)
            self._handled.update((node.id, None) for node in owners if node is not None)

    def _learn(self) -> None:
        """Take a new plan: who is wired to whom."""
        self._plan, nodes = self._world.plan, self._world.nodes
        self._sources = {id: [] for id in nodes}
        for node in nodes.values():
            for port, wires in enumerate(node.plan.wires):
                for id in wires:
                    self._sources[id].append((node, port))
        for id in self.counts.keys() - nodes.keys():
            del self.counts[id]

    def _next_of_round(self) -> list[str]:
        size = -(-len(self._world.nodes) // LOOKS_A_ROUND)
        if not self._round:
            self._round = list(self._world.nodes)
        part = list(islice(reversed(self._round), size))
        del self._round[-size:]
        return part

    def _count(self, node: RunningNode) -> NodeCounters:
        received = node.extra
        for source, port in self._sources[node.id]:
            if port < len(source.ports):
                received += source.ports[port].sent_since_wired
        return NodeCounters(received, node.sent, node.errors)
