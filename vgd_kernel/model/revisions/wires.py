"""Finds wires that two sides of a merge have replaced in different ways.

Merging such wires one by one would turn two steps of a chain into parallel branches, or cut it.
"""

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from vgd_kernel.model.document.wiring import wires_of

Entries = Mapping[str, Mapping[str, Any]]


class Wire(NamedTuple):
    source: str
    port: int
    target: str

    def shares_end(self, other: Wire) -> bool:
        """Return whether two wires leave the same output or enter the same node."""
        return self[:2] == other[:2] or self.target == other.target


def wires_in(entries: Iterable[Mapping[str, Any]]) -> set[Wire]:
    return {Wire(entry["id"], *wire) for entry in entries for wire in wires_of(entry)}


def contested(base: Entries, ours: Entries, theirs: Entries) -> set[str]:
    """Return the nodes whose wires must come from one side as a whole."""
    before, mine, other = (wires_in(side.values()) for side in (base, ours, theirs))
    added = [(ours, mine - before), (theirs, other - before)]
    ids: set[str] = set()
    for wire in before - mine - other:
        sides = [(side, set(filter(wire.shares_end, new))) for side, new in added]
        # a side that only deleted an end of the wire has not put anything in its place
        if sides[0][1] != sides[1][1] and all(
            new or (wire.source in side and wire.target in side) for side, new in sides
        ):
            ids |= {wire.source, *(each.source for _, new in sides for each in new)}
    return ids
