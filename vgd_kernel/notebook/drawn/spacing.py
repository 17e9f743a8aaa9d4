"""Moves overlapping nodes apart after canvas changes are merged with the flow from the code."""

from collections.abc import Iterable, Iterator

from vgd_kernel.model.document.geometry import MIN_HEIGHT, node_width
from vgd_kernel.model.document.layout import STEP_X, STEP_Y, is_placed
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.revisions.wires import wires_in


class Spacing:
    """Moves the nodes of a merged flow until none hides another node or a wire that passes it.

    What the code alone or the user alone has arranged stays as it is. Lower rows move down with a
    node, because some nodes read their inputs from top to bottom.
    """

    def __init__(self, entries: Iterable[Entry], drawn: set[str], rewired: set[str]) -> None:
        """Take the flow, the nodes that the canvas placed, and those that the merge rewired."""
        self._entries = [
            e for e in entries if is_placed(e) and "wires" in e and e["type"] != "comment"
        ]
        self._nodes = nodes = {entry["id"]: dict(entry) for entry in self._entries}
        self._wires = [
            (nodes[wire.source], nodes[wire.target])
            for wire in sorted(wires_in(nodes.values()))
            if wire.target in nodes
        ]
        self._drawn, self._moved = drawn & nodes.keys(), rewired & nodes.keys()

    def moves(self) -> dict[str, tuple[float, float]]:
        for source, target in self._wires:
            self._push(source, target, {source["id"]})
        for _ in self._nodes:
            node = min(self._in_the_way(), key=_reading_order, default=None)
            if node is None:
                break
            lower = [e for e in self._nodes.values() if e.get("z") == node.get("z")]
            for each in (node, *(e for e in lower if e["y"] > node["y"])):
                each["y"] += STEP_Y
            self._moved.add(node["id"])
        moved = (node for e in self._entries if (node := self._nodes[e["id"]]) != e)
        return {node["id"]: (node["x"], node["y"]) for node in moved}

    def _are_mixed(self, *nodes: Entry) -> bool:
        """Return whether nobody has chosen the positions of these nodes relative to each other."""
        ids = {node["id"] for node in nodes}
        return len({node.get("z") for node in nodes}) == 1 and bool(
            ids & self._moved or (ids & self._drawn and ids - self._drawn)
        )

    def _push(self, source: Entry, target: Entry, path: set[str]) -> None:
        """Move the rest of a chain right if it starts too close to its source, or left of it."""
        gap = _clearance(source, target)
        is_too_close = (
            target["x"] - source["x"] < gap and abs(target["y"] - source["y"]) < MIN_HEIGHT
        )
        if is_too_close and target["id"] not in path and self._are_mixed(source, target):
            target["x"] = source["x"] + max(STEP_X, gap)
            self._moved.add(target["id"])
            for start, end in self._wires:
                if start is target:
                    self._push(start, end, path | {start["id"]})

    def _in_the_way(self) -> Iterator[Entry]:
        ids = self._drawn | self._moved
        edited, everyone = [self._nodes[id] for id in ids], self._nodes.values()
        for one in edited:
            for other in everyone:
                if one is not other and _overlap(one, other) and self._are_mixed(one, other):
                    yield max(one, other, key=_reading_order)
        for start, end in self._wires:
            for node in everyone if ids & {start["id"], end["id"]} else edited:
                if _passes(start, end, node) and self._are_mixed(start, end, node):
                    yield node


def _reading_order(node: Entry) -> tuple[float, float, str]:
    return node["y"], node["x"], node["id"]


def _clearance(one: Entry, other: Entry) -> int:
    """Return the distance between two centers at which the nodes do not touch."""
    labels = (str(node.get("name") or node["type"]) for node in (one, other))
    return sum(map(node_width, labels)) // 2


def _overlap(one: Entry, other: Entry) -> bool:
    is_in_row = abs(one["y"] - other["y"]) < MIN_HEIGHT
    return bool(is_in_row and abs(one["x"] - other["x"]) < _clearance(one, other))


def _passes(start: Entry, end: Entry, node: Entry) -> bool:
    """Return whether a wire runs behind a node."""
    if not start["x"] < node["x"] < end["x"]:
        return False
    share = (node["x"] - start["x"]) / (end["x"] - start["x"])
    return bool(abs(start["y"] + share * (end["y"] - start["y"]) - node["y"]) < MIN_HEIGHT / 2)
