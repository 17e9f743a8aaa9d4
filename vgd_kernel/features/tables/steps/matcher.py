"""Decides which of the tables that reach a node's inputs belong together. It does no I/O.

Tables that derive from one message share its ID, and are matched by it. Others are matched in order
of arrival. After a match by ID, only IDs count, so that a branch that fails once does not shift all
later groups.

With three or more inputs, "a match by ID" has two meanings, and flows rely on both: all tables
share the ID (`Matcher.match_all`), or any two do (`Matcher.match_pairwise`).
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, cast

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model import Message

MAX_WAITING = 100
"""The limit on waiting tables. Beyond it, an input is probably dead, and they only fill memory."""

LONG_WAIT_S = 600
"""A group's tables arrive within minutes; an older one may be left from a failure."""


@dataclass(frozen=True, eq=False)
class InputTable:
    """A message that has reached a named input."""

    input: str
    msg: Message
    since_s: float = 0

    @property
    def parts(self) -> Mapping[str, Any]:
        """Its place in a sequence, as *split* describes it; empty if it has none."""
        parts = self.msg.get("parts")
        is_part = isinstance(parts, Mapping) and "id" in parts and type(parts.get("index")) is int
        return cast("Mapping[str, Any]", parts) if is_part else {}

    def shares_id(self, other: InputTable) -> bool:
        return self.msg.get("_msgid") == other.msg.get("_msgid")


class Matcher:
    """Holds tables until each input has one.

    Attributes:
        tables: The waiting tables, oldest first.
        twins: The sets of inputs that have been matched by ID.
    """

    def __init__(self) -> None:
        self.tables: list[InputTable] = []
        self.twins: set[frozenset[str]] = set()

    def at(self, input: str) -> list[InputTable]:
        """Return the tables that wait at an input, oldest first."""
        return [table for table in self.tables if table.input == input]

    def holds(self, msg: Message) -> bool:
        return any(table.msg is msg for table in self.tables)

    def drop(self, msg: Message) -> None:
        self._take([table for table in self.tables if table.msg is msg])

    def match_all(self, table: InputTable, inputs: Sequence[str]) -> list[InputTable]:
        """Add a table; return the group that it completes, in the order of the inputs.

        An input that is listed twice contributes two tables.
        """
        self.tables.append(table)
        if len(self.tables) < len(inputs):  # saves a search for each of many inputs
            return []
        group = _oldest_group(filter(table.shares_id, self.tables), inputs)
        if group:
            self.twins.add(frozenset(inputs))
        elif not self.twins:
            group = _oldest_group(self.tables, inputs)
        return self._take(group)

    def match_sequence(self, table: InputTable) -> list[InputTable]:
        """Add a part of a sequence; return all its parts in their order, if it completes them."""
        self.tables.append(table)
        if len(self.tables) < (table.parts.get("count") or 0):
            return []
        group = self.sequence_of(table)
        if len({x.parts.get("index") for x in group}) != sequence_length(group):
            return []
        return self._take(sorted(group, key=lambda each: each.parts["index"]))

    def sequence_of(self, table: InputTable) -> list[InputTable]:
        return [each for each in self.tables if each.parts.get("id") == table.parts["id"]]

    def match_pairwise(self, table: InputTable, inputs: Sequence[str]) -> list[InputTable]:
        """Add a table; return it and its partners, which keep waiting if an input has none."""
        self.tables.append(table)
        group = [table]
        for input in inputs:
            if input != table.input and (partner := self._partner(input, group)):
                group.append(partner)
        return self._take(group) if len(group) == len(inputs) else group

    def match_reusing(self, table: InputTable, reused: str) -> list[list[InputTable]]:
        """Add a table; pair each waiting one with the latest table at the ``reused`` input.

        That table keeps waiting, for later partners, until a newer one replaces it.
        """
        if table.input == reused:
            self._take(self.at(reused))
        self.tables.append(table)
        if not (latest := self.at(reused)):
            return []
        others = self._take([other for other in self.tables if other.input != reused])
        return [[other, *latest] for other in others]

    def _partner(self, input: str, group: Sequence[InputTable]) -> InputTable | None:
        candidates = self.at(input)
        for member in group:
            pair = frozenset((input, member.input))
            if twin := next(filter(member.shares_id, candidates), None):
                self.twins.add(pair)
                return twin
            if pair in self.twins:  # these inputs have matched by ID, so arrival order is not used
                return None
        return next(iter(candidates), None)

    def _take(self, group: list[InputTable]) -> list[InputTable]:
        taken = set(group)
        self.tables = [table for table in self.tables if table not in taken]
        return group


def sequence_length(parts: Iterable[InputTable]) -> int:
    """Return the number of parts that a sequence will have, or 0 until one of them tells."""
    return max(each.parts.get("count") or 0 for each in parts)


def _oldest_group(tables: Iterable[InputTable], inputs: Sequence[str]) -> list[InputTable]:
    queues: dict[str, list[InputTable]] = {}
    for table in tables:
        queues.setdefault(table.input, []).append(table)
    group = [queues[input].pop(0) for input in inputs if queues.get(input)]
    return group if len(group) == len(inputs) else []
