"""Moves apart nodes that overlap on the canvas after a merge of two versions of a flow.

The row of the other side's node moves below ours. Lower rows move with it, because some nodes read
their inputs from top to bottom, and a group around it grows. Overlaps within one side are kept.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from vgd_kernel.model.document.layout import is_placed
from vgd_kernel.model.flow import Entry

_WIDTH, _HEIGHT, _ROW = 240, 40, 80
"""The size of the widest node, and the distance between two rows."""

Side = Iterable[Mapping[str, Any]]


def separated(merged: Side, ours: Side, theirs: Side) -> list[Entry]:
    """Return the merged entries, with the other side's nodes moved so that none covers ours."""
    entries = [dict(entry) for entry in merged]
    placed = [entry for entry in entries if is_placed(entry)]

    def unknown_to(side: Side) -> list[Entry]:
        known = {entry["id"]: (entry.get("x"), entry.get("y")) for entry in side}
        return [
            e for e in placed if e["type"] != "group" and known.get(e["id"]) != (e["x"], e["y"])
        ]

    mine, other = unknown_to(theirs), unknown_to(ours)
    for node in sorted(other, key=lambda entry: entry["y"]):
        hidden = [each for each in mine if _overlap(each, node)]
        if not hidden:
            continue
        level = node["y"]
        step = max(each["y"] for each in hidden) + _ROW - level
        for each in (entry for entry in placed if entry.get("z") == node.get("z")):
            follows = each["y"] == level and each in other
            if follows or (each["y"] > level and each not in hidden):
                each["y"] += step
            elif each["type"] == "group" and each["y"] + each.get("h", 0) > level:
                each["h"] += step
    return entries


def _overlap(one: Entry, other: Entry) -> bool:
    is_near = abs(one["x"] - other["x"]) < _WIDTH and abs(one["y"] - other["y"]) < _HEIGHT
    return bool(is_near and one.get("z") == other.get("z"))
