"""In which order messages are handled: as in Node-RED, and faster only where nobody can tell.

The rule: **every delivery is handled when its turn comes in the one queue of the run, so a node
sees all that the deliveries before its own have done, and nothing of those behind it.** It holds
for whatever two nodes can share, since no node has to be known for it. Three shortcuts keep it:

* Deliveries to one node that stand in the queue in a row are handled together
  (`Scheduler.take_next`), in their order. Between them no other node has its turn, so there is
  nobody who could tell. Functions that share an isolate hand messages over inside of it only while
  nothing else waits in the queue, and by a queue of the same order.
* A switch takes turns (`turns.in_turns`): Node-RED's puts itself behind what a message caused
  before it takes up the next one. It need not where `Order.free` says so: there the others do the
  same things in the same order.
* JavaScript that sees nothing but values of its message and the clock may run before its turn
  (`nodes/function/_javascript/ahead`); what comes of it waits for the turn, and is dropped when
  these values, or the time, are others then.

`Order.free` is the second shortcut's proof, from the wires alone. Call a node *plain* when what it
does to a message comes from that message alone, is done at once, concerns nothing else, and gives
each output one message at most. The other nodes are *telling*, and so are ends of wires, where
somebody may look; but not sources, nor what a source calls directly or by a chain of plain nodes
without switches: that happens when the world outside likes. Switches are free where **the first
switch on the way to each telling node is the same one, these ways are equally long, and all behind
that switch is a tree**, unless messages may come there that hold objects of a context. With turns,
the first switch takes up a message when the one before it is a wire ahead; it stays so, wire by
wire, hence no later switch is busy when a message comes. Without turns the queue lets all messages
take one wire before any takes the next. Either way the messages come to the nodes that are equally
far behind the first switch in the same order, each with all its copies in the order of the wires;
and all that tell are equally far. (Errors of plain nodes, which nothing in the run hears then, may
be logged earlier.)
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Mapping
from functools import cached_property

from vgd_kernel.engine.compile import NodePlan

MOST_TELLING = 16
"""With more telling nodes no switch is free: in large flows they are found after a few looks."""

_READS_CONTEXT = re.compile(
    r"(?:flow|global|context)\s*\.\s*get|'(?:flow|global)'|(?:flow|global)Context"
)
"""In the text of an entry: code, the type of a value, or JSONata."""

Before = Mapping[str, list[NodePlan]]
"""The node at the beginning of each way to a node, by id."""


class Order:
    """What the wires of a plan say about turns, found when it is asked for."""

    def __init__(self, nodes: Mapping[str, NodePlan]) -> None:
        """Take the nodes of a plan, by id."""
        self._nodes = nodes

    @cached_property
    def free(self) -> frozenset[str]:
        """Ids of the nodes that need not take turns."""
        telling = self._telling()
        if not telling:
            return frozenset()
        before: dict[str, list[NodePlan]] = defaultdict(list)
        for node in self._nodes.values():
            for wires in node.wires:
                for id in wires:
                    before[id].append(node)
        telling = {id for id in telling if not _is_called(id, before)}
        if any(id not in telling and _lends(node) for id, node in self._nodes.items()):
            return frozenset()
        first = _first_switch(next(iter(telling)), before) if telling else ""
        return self._free_from(first, telling, before) if first else frozenset()

    def _telling(self) -> set[str]:
        """Return the telling nodes that others than sources lead to; none when they are many."""
        telling: set[str] = set()
        for node in self._nodes.values():
            if node.config is None or node.config.spec.hears:
                return set()
            if node.config.spec.inputs == 0 and not _is_plain(node):
                continue
            after = {id: self._nodes[id] for wires in node.wires for id in wires}
            telling.update(
                id for id, each in after.items() if not (any(each.wires) and _is_plain(each))
            )
            if len(telling) > MOST_TELLING:
                return set()
        return telling

    def _free_from(self, first: str, telling: set[str], before: Before) -> frozenset[str]:
        """Return the plain nodes from a switch on, if all that tell are equally far behind it."""
        free, row, is_told = {first}, {first}, False
        while row:
            after = Counter(id for each in row for wires in self._nodes[each].wires for id in wires)
            if any(count < len(before[id]) for id, count in after.items()) or first in after:
                return frozenset()  # another way leads there
            if not telling.isdisjoint(after):
                if not telling <= after.keys():
                    return frozenset()
                is_told = True
            row = set(after)
            if any(after[id] > 1 for id in row - telling):
                return frozenset()
            free |= row - telling
        return frozenset(free) if is_told else frozenset()


def _first_switch(id: str, before: Before) -> str:
    """Return the first switch on a way to a node, back to where ways meet; none is ``""``."""
    first, way = "", {id}
    while (node := before[id][0]).id not in way and _is_plain(node):
        id = node.id
        way.add(id)
        if _takes_turns(node):
            first = id
        if len(before[id]) != 1:
            break
    return first


def _is_called(id: str, before: Before) -> bool:
    """Tell whether one source alone leads to a node, by a chain of plain nodes without switches."""
    way = {id}
    while len(before[id]) == 1:
        node = before[id][0]
        if sum(map(len, node.wires)) > 1 or _takes_turns(node) or node.id in way:
            return False
        if not _is_plain(node):
            return node.config is not None and node.config.spec.inputs == 0
        id = node.id
        way.add(id)
    return False


def _lends(node: NodePlan) -> bool:
    """Tell whether what a node sends may hold an object that stays in a context as well."""
    return not _is_plain(node) and _READS_CONTEXT.search(str(node.entry)) is not None


def _takes_turns(node: NodePlan) -> bool:
    return getattr(node.config, "takes_turns", False)


def _is_plain(node: NodePlan) -> bool:
    """Tell whether what a node does comes from its message alone, and concerns nothing else."""
    config = node.config
    return config is not None and getattr(config, "sees_only_message", config.spec.passes_through)
