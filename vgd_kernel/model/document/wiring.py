"""Reads the wires and links of flow entries, and recognizes tabs, groups and subflows.

`Wiring` is the index of a flow's senders and receivers. Other functions order a node's senders.
"""

import math
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from graphlib import CycleError, TopologicalSorter
from typing import Any

from vgd_kernel.model.flow import FlowDocument

STRUCTURAL_TYPES = frozenset({"tab", "group", "subflow"})
"""The types of entries that are not nodes."""


def is_structural(type_name: str) -> bool:
    """Return whether a type is a tab, group or subflow, which the registry does not have."""
    return type_name in STRUCTURAL_TYPES or type_name.startswith("subflow:")


def is_node(entry: Mapping[str, Any]) -> bool:
    """Return whether an entry is drawn on the canvas, which config nodes are not."""
    return "wires" in entry or ("x" in entry and "y" in entry)


def wires_of(entry: Mapping[str, Any]) -> Iterator[tuple[int, str]]:
    """Yield (port, target id) for every well-formed wire of an entry."""
    wires = entry.get("wires")
    if not isinstance(wires, list):
        return
    for port, targets in enumerate(wires):
        if not isinstance(targets, list):
            continue
        for target in targets:
            if isinstance(target, str):
                yield port, target


def reachable[T](starts: Iterable[T], following: Callable[[T], Iterable[T]]) -> list[T]:
    """Return the starts and all that ``following`` leads to, each once and the nearest first."""
    ordered = list(dict.fromkeys(starts))
    visited = set(ordered)
    for source in ordered:
        for target in following(source):
            if target not in visited:
                visited.add(target)
                ordered.append(target)
    return ordered


class Wiring:
    """An immutable index of which nodes send to which, by ID.

    Each neighbor is listed once, in the order of the edges. An unknown ID has no neighbors.
    """

    def __init__(self, edges: Iterable[tuple[str, str]]) -> None:
        """Index pairs of a sender and a receiver."""
        self._senders: dict[str, list[str]] = {}
        self._receivers: dict[str, list[str]] = {}
        for sender, receiver in dict.fromkeys(edges):
            self._senders.setdefault(receiver, []).append(sender)
            self._receivers.setdefault(sender, []).append(receiver)

    @classmethod
    def of(cls, document: FlowDocument, *, links: bool, disabled: bool) -> Wiring:
        """Index a flow's wires, with or without its links and its disabled nodes."""
        entries = {entry["id"]: entry for entry in document if disabled or not entry.get("d")}
        edges = [(id, target) for id, entry in entries.items() for _, target in wires_of(entry)]
        if links:
            for id, targets in links_of(document).items():
                edges += [(id, target) for target in sorted(targets)]
        return cls((id, target) for id, target in edges if id in entries and target in entries)

    def senders(self, id: str) -> Sequence[str]:
        return self._senders.get(id, ())

    def receivers(self, id: str) -> Sequence[str]:
        return self._receivers.get(id, ())

    def upstream(self, ids: Iterable[str], *, until: Container[str] = ()) -> list[str]:
        """Return some nodes and all that lead to them, the nearest first.

        The search includes the nodes in ``until`` that it reaches, but does not go past them.
        """
        return reachable(ids, lambda id: () if id in until else self.senders(id))

    def downstream(self, ids: Iterable[str]) -> list[str]:
        """Return some nodes and all that they lead to, the nearest first."""
        return reachable(ids, self.receivers)


def in_flow_order(entries: Iterable[Mapping[str, Any]]) -> list[str]:
    """Return the IDs of entries, each after its senders. With a loop, they keep their order."""
    by_id = {entry["id"]: entry for entry in entries}
    sorter = TopologicalSorter[str](dict.fromkeys(by_id, ()))
    for id, entry in by_id.items():
        for _, target in wires_of(entry):
            sorter.add(target, id)
    try:
        return [id for id in sorter.static_order() if id in by_id]
    except CycleError:
        return list(by_id)


def in_input_order(
    senders: Iterable[str], entries: Mapping[str, Mapping[str, Any]], order: Any = None
) -> list[str]:
    """Sort the senders of a node as its ``order`` lists them, and the others from the top down."""
    senders = list(senders)
    listed = listed_places(senders, entries, order if isinstance(order, list) else [])

    def rank(id: str) -> tuple[float, ...]:
        places = (entries[id].get(axis) for axis in "yx")
        position = [each if isinstance(each, int | float) else 0 for each in places]
        return listed.get(id, math.inf), *position

    return sorted(senders, key=rank)


def inputs_of(id: str, entries: Mapping[str, Mapping[str, Any]]) -> list[str]:
    """Return the nodes that are wired to one, in the order in which it reads them."""
    senders = (each for each in entries if any(to == id for _, to in wires_of(entries[each])))
    return in_input_order(senders, entries, entries[id].get("order"))


def listed_places(
    senders: Sequence[str], entries: Mapping[str, Mapping[str, Any]], order: Sequence[Any]
) -> dict[str, int]:
    """Map each sender to its index in a node's ``order`` field, where it has one.

    A listed node that is no sender stands for the unlisted senders that follow it, so that a step
    which is added to the end of a branch keeps that branch's place. In a running flow, a subflow's
    instance stands for the nodes in it.
    """
    places = {}
    for id in senders:
        around = reachable([id], lambda each: [str(entries.get(each, {}).get("z"))])
        if listed := [each for each in around if each in order]:
            places[id] = order.index(listed[0])
    for index, start in enumerate(order):
        reached = [start] if isinstance(start, str) else []
        for id in reached:
            if id in senders:
                places.setdefault(id, index)
            else:
                reached += {to for _, to in wires_of(entries.get(id, {})) if to not in reached}
    return places


def links_of(document: FlowDocument) -> dict[str, set[str]]:
    """Return the virtual wires: id of each ``link out`` to the ids of its ``link in`` nodes.

    A link counts when either end declares it, as in Node-RED.
    """
    targets: dict[str, set[str]] = {}
    for entry in document:
        links = entry.get("links")
        if not isinstance(links, list):
            continue
        for other in links:
            if entry["type"] == "link out" and entry.get("mode", "link") == "link":
                targets.setdefault(entry["id"], set()).add(str(other))
            elif entry["type"] == "link in" and other in document:
                source = document.entry(str(other))
                if source["type"] == "link out" and source.get("mode", "link") == "link":
                    targets.setdefault(source["id"], set()).add(entry["id"])
    return targets


def calls_by_name(entry: Mapping[str, Any]) -> bool:
    """Return whether a node chooses the *link in* node for a message while the flow runs."""
    if entry["type"] == "link call":
        return entry.get("linkType") == "dynamic"
    return entry["type"] == "function" and "linkcall" in str(entry.get("func", ""))


def returns(entry: Mapping[str, Any]) -> bool:
    """Return whether a node gives messages back to their caller."""
    return bool(entry["type"] == "link out" and entry.get("mode") == "return")
