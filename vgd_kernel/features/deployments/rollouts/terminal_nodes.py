"""Finds the terminal nodes (*ends*) of a flow, and matches them across revisions. No I/O."""

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping

from pydantic import BaseModel

from vgd_kernel.features.deployments.partition_map import texts_of
from vgd_kernel.features.deployments.rollouts.split_plan import running_nodes
from vgd_kernel.model.document.expand import LISTENERS
from vgd_kernel.model.document.wiring import reachable, wires_of
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import has_type, mention
from vgd_kernel.toolkit.distribution.wires import WIRE_OUT

_TIMERS = re.compile(r"setTimeout|setInterval|await|Promise|node\.(after|spawn)")


class End(BaseModel):
    """A node at which messages are counted.

    Attributes:
        name: Its name in messages to users.
        old: Its ID in the old revision.
        new: Its ID in the new revision; empty if it was removed.
        waits: In the old revision, an upstream node may hold messages for any length of time.
        aggregates: An upstream node combines or limits messages, so its share and its latency
            depend on how much traffic a revision gets.
    """

    name: str
    old: str
    new: str
    waits: bool = False
    aggregates: bool = False


class _Graph:
    """The nodes of a revision that the messages of its sources can reach."""

    def __init__(self, flow: list[Entry]) -> None:
        self.nodes = running_nodes(flow)
        self._next: defaultdict[str, set[str]] = defaultdict(set)
        for id, entry in self.nodes.items():
            self._next[id] |= {to for _, to in wires_of(entry) if to in self.nodes}
            for other in self.nodes.keys() & texts_of(entry.get("links")):
                origin, to = (other, id) if has_type(entry, "link in") else (id, other)
                self._next[origin].add(to)
        fed = {to for each in self._next.values() for to in each}
        reached = self._after(
            id
            for id, entry in self.nodes.items()
            if id not in fed and not has_type(entry, *LISTENERS)
        )
        self.aggregated = self.after(_aggregates)
        self.ends = [id for id in self.nodes if id in reached and self._is_end(id)]

    def after(self, is_start: Callable[[Entry], bool]) -> set[str]:
        """Return the IDs of the nodes downstream of those that match ``is_start``."""
        return self._after(id for id, entry in self.nodes.items() if is_start(entry))

    def name_of(self, id: str) -> str:
        """Return an end's name in verdicts. The hidden node of a wire has only an internal key."""
        senders = (sender for sender, targets in self._next.items() if id in targets)
        if has_type(self.nodes[id], WIRE_OUT) and (sender := next(senders, None)):
            return f"the wire from {mention(self.nodes[sender])}"
        return mention(self.nodes[id])

    def _after(self, ids: Iterable[str]) -> set[str]:
        targets = [to for id in ids for to in self._next[id]]
        return set(reachable(targets, self._next.__getitem__))

    def _is_end(self, id: str) -> bool:
        """Return whether a node is an end: an aggregator, or followed only by debug nodes.

        Debug nodes are ignored because they are often added and removed between revisions.
        """
        entry = self.nodes[id]
        if has_type(entry, "link in", "link out"):
            return False
        is_last = all(has_type(self.nodes[to], "debug") for to in self._next[id])
        return is_last or (_aggregates(entry) and id not in self.aggregated)


def _aggregates(entry: Entry) -> bool:
    if has_type(entry, "delay"):
        return entry.get("pauseType") in ("rate", "queue", "timed")
    if has_type(entry, "join"):
        return bool(entry.get("mode", "auto") == "custom")
    return has_type(entry, "batch", "rbe", "trigger")


def _waits(entry: Entry) -> bool:
    code = f"{entry.get('func')} {entry.get('code')}"
    return has_type(entry, "delay", "join", "sort", "link call") or bool(_TIMERS.search(code))


def ends_of(old: list[Entry], new: list[Entry]) -> list[End]:
    """Return the old revision's ends. An end that only the new one has is not compared.

    A node is matched by its ID, then by its type and name, then to a new end of its type.
    """
    before, after = _Graph(old), _Graph(new)
    twins = {id: id for id in before.ends if id in after.nodes}
    added = [id for id in after.ends if id not in before.nodes]
    for fields in (("type", "name"), ("type",)):
        for id in (id for id in before.ends if id not in twins):
            alike = (each for each in added if _same(before.nodes[id], after.nodes[each], fields))
            if twin := next(alike, ""):
                twins[id] = twin
                added.remove(twin)
    waiting = before.after(_waits)
    return [
        End(
            name=after.name_of(twins[id]) if id in twins else before.name_of(id),
            old=id,
            new=twins.get(id, ""),
            waits=id in waiting,
            aggregates=id in before.aggregated,
        )
        for id in before.ends
        if id in twins or not has_type(before.nodes[id], "debug")
    ]


def _same(one: Entry, other: Mapping[str, object], fields: Iterable[str]) -> bool:
    return all((one.get(field) or "") == (other.get(field) or "") for field in fields)
