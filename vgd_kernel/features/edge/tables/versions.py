"""The version of one row, and how two of them merge. No I/O, no clock.

Every value carries a *stamp*: a time of the hybrid clock in microseconds, and its author. Of two
values of a column the later stamp wins. A delete has a stamp, too, and removes all values before
it, as in Cassandra. So `merge` takes a maximum everywhere: whatever the order of meetings, and
however often they are repeated, all who have heard of the same writes have the same row.

``seen`` is a version vector: the last stamp of each author that has gone into the row. A value that
loses against a version which had not seen it was written *apart*: that is a conflict. Conflicts
travel in the row, so every worker ends with the same log.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple, Self

PRESENCE = ""
"""The column that an insert writes besides its values: a row may have nothing but its key."""

MOST_CONFLICTS = 20
"""Conflicts that a row remembers; the newest stay."""

MOST_LOGGED_CHARACTERS = 2000
"""A longer text is cut in the log."""


class Stamp(NamedTuple):
    """When and by whom something was written; the author breaks ties."""

    time_us: int
    author: str


class Cell(NamedTuple):
    """A value as SQLite holds it, with its stamp."""

    stamp: Stamp
    value: Any


class Conflict(NamedTuple):
    """Two writes that were made apart.

    Attributes:
        winner: The later one.
        loser: The earlier one.
        column: Where they met.
        kind: ``overwritten``: two values; ``deleted``: a value lost against a delete; ``revived``:
            a write brought a deleted row back, without the loser's value, which the delete took.
    """

    winner: Cell
    loser: Cell
    column: str
    kind: Literal["overwritten", "deleted", "revived"]


NEVER = Stamp(0, "")


@dataclass(frozen=True, slots=True)
class Version:
    """All that is known of a row; it exists while it has cells."""

    cells: Mapping[str, Cell] = field(default_factory=dict)
    deleted: Stamp = NEVER
    seen: Mapping[str, int] = field(default_factory=dict)
    conflicts: tuple[Conflict, ...] = ()

    @property
    def latest_us(self) -> int:
        """The time of its last write."""
        return max(self.seen.values(), default=0)

    def has_seen(self, stamp: Stamp) -> bool:
        """Tell whether a write has gone into it."""
        return self.seen.get(stamp.author, 0) >= stamp.time_us

    def written(self, values: Mapping[str, Any] | None, stamp: Stamp) -> Version:
        """Return the version after the row has got these values, or was deleted (None).

        Only what differs counts as written. The stamp is later than `latest_us`.
        """
        seen = {**self.seen, stamp.author: stamp.time_us}
        if values is None:
            return Version({}, stamp, seen, self.conflicts) if self.cells else self
        changed = {
            column: Cell(stamp, value)
            for column, value in {**values, **({} if self.cells else {PRESENCE: 1})}.items()
            if value != (self.cells[column].value if column in self.cells else None)
        }
        cells = {**self.cells, **changed}
        return Version(cells, self.deleted, seen, self.conflicts) if changed else self

    def to_text(self) -> str:
        """Return it as JSON."""
        parts = [self.cells, self.deleted, self.seen, self.conflicts]
        return json.dumps(parts, separators=(",", ":"), sort_keys=True, ensure_ascii=False)

    @classmethod
    def from_text(cls, text: str) -> Self:
        """Read what `to_text` wrote."""
        cells, deleted, seen, conflicts = json.loads(text)
        return cls(
            {column: _cell(cell) for column, cell in cells.items()},
            Stamp(*deleted),
            seen,
            tuple(Conflict(_cell(won), _cell(lost), *rest) for won, lost, *rest in conflicts),
        )


def merge(one: Version, other: Version) -> Version:
    """Return the version that has heard of the writes of both; their order does not matter."""
    deleted = max(one.deleted, other.deleted)
    cells: dict[str, Cell] = {}
    for column, cell in (*one.cells.items(), *other.cells.items()):
        if cell.stamp > deleted and (column not in cells or _rank(cell) > _rank(cells[column])):
            cells[column] = cell
    authors = one.seen.keys() | other.seen.keys()
    seen = {name: max(one.seen.get(name, 0), other.seen.get(name, 0)) for name in authors}
    fresh = (*_losses(one, other, cells), *_losses(other, one, cells))
    return Version(cells, deleted, seen, _newest((*one.conflicts, *other.conflicts, *fresh)))


def _losses(side: Version, other: Version, cells: Mapping[str, Cell]) -> Iterator[Conflict]:
    """Yield the values of one side that the merge drops without their writers knowing it."""
    # its writes that came after a delete of which it knew nothing
    reviving = [cell.stamp for cell in side.cells.values() if cell.stamp > other.deleted]
    for column, cell in side.cells.items():
        winner = cells.get(column)
        if column == PRESENCE or cell.value == (winner.value if winner else None):
            continue
        if not other.has_seen(cell.stamp):
            if winner is None:
                yield Conflict(Cell(other.deleted, None), _cut(cell), column, "deleted")
            else:
                yield Conflict(_cut(winner), _cut(cell), column, "overwritten")
        elif winner is None and reviving and not side.has_seen(other.deleted):
            lost = _cut(Cell(other.deleted, cell.value))
            yield Conflict(Cell(max(reviving), None), lost, column, "revived")


def _newest(conflicts: Iterable[Conflict]) -> tuple[Conflict, ...]:
    """Return one entry for each write that lost; workers may have seen it lose against several."""
    ordered = sorted(conflicts, key=lambda c: (_rank(c.winner), _rank(c.loser), c.column, c.kind))
    last = {(conflict.loser.stamp, conflict.column): conflict for conflict in ordered}
    return tuple(last[entry] for entry in sorted(last)[-MOST_CONFLICTS:])


def _rank(cell: Cell) -> tuple[Stamp, str]:
    """Order cells; the value counts only where two machines have one name and one time."""
    return cell.stamp, repr(cell.value)


def _cut(cell: Cell) -> Cell:
    if isinstance(cell.value, str) and len(cell.value) > MOST_LOGGED_CHARACTERS:
        return Cell(cell.stamp, cell.value[: MOST_LOGGED_CHARACTERS - 1] + "…")
    return cell


def _cell(data: list[Any]) -> Cell:
    return Cell(Stamp(*data[0]), data[1])
