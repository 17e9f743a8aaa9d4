"""Row versions and their last-writer-wins merge (a CRDT). No I/O and no clock.

Every value has a *stamp*: a hybrid logical clock time in microseconds, and its author. For each
column, the later stamp wins. A delete also has a stamp, and removes all earlier values, as in
Cassandra. `merge` only takes maximums, so it is commutative and idempotent: workers that have seen
the same writes have the same row.

``seen`` is a version vector with each author's latest stamp in the row. A value that loses to a
version that had not seen it was written concurrently, which is a conflict. Conflicts are stored in
the row, so every worker ends up with the same log.
"""

import json
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple, Self

PRESENCE = ""
"""A hidden column that every insert writes, because a row may have only its key."""

MAX_CONFLICTS = 20
"""The number of most recent conflicts stored per row."""

MAX_LOGGED_CHARACTERS = 2000
"""Longer strings are truncated in the conflict log."""


class Stamp(NamedTuple):
    """The time and author of a write. The author breaks ties."""

    time_us: int
    author: str


class Cell(NamedTuple):
    """A value as SQLite holds it, with its stamp."""

    stamp: Stamp
    value: Any


class Conflict(NamedTuple):
    """Two concurrent writes.

    Attributes:
        winner: The later write.
        loser: The earlier write.
        column: The column that both affected.
        kind: ``overwritten``: two values. ``deleted``: a value lost to a delete. ``revived``: a
            write restored a deleted row, without the loser's value, which the delete removed.
    """

    winner: Cell
    loser: Cell
    column: str
    kind: Literal["overwritten", "deleted", "revived"]


NEVER = Stamp(0, "")


@dataclass(frozen=True, slots=True)
class Version:
    """The replicated state of a row. The row exists while it has cells."""

    cells: Mapping[str, Cell] = field(default_factory=dict)
    deleted: Stamp = NEVER
    seen: Mapping[str, int] = field(default_factory=dict)
    conflicts: tuple[Conflict, ...] = ()

    @property
    def latest_us(self) -> int:
        """The time of its last write."""
        return max(self.seen.values(), default=0)

    def has_seen(self, stamp: Stamp) -> bool:
        """Return whether a write has been merged into this version."""
        return self.seen.get(stamp.author, 0) >= stamp.time_us

    def written(self, values: Mapping[str, Any] | None, stamp: Stamp) -> Version:
        """Return the version after writing these values, or after a delete for None.

        Only changed values count as written. The stamp must be later than `latest_us`.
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
        parts = [self.cells, self.deleted, self.seen, self.conflicts]
        return json.dumps(parts, separators=(",", ":"), sort_keys=True, ensure_ascii=False)

    @classmethod
    def from_text(cls, text: str) -> Self:
        cells, deleted, seen, conflicts = json.loads(text)
        return cls(
            {column: _cell(cell) for column, cell in cells.items()},
            Stamp(*deleted),
            seen,
            tuple(Conflict(_cell(won), _cell(lost), *rest) for won, lost, *rest in conflicts),
        )


def merge(one: Version, other: Version) -> Version:
    """Return the version with the writes of both. The argument order does not matter."""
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
    """Yield the conflicts for one side's values that lose to a concurrent write."""
    # this side's writes that are later than the other side's delete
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
    """Return one conflict per losing write, which may have lost against several others."""
    ordered = sorted(conflicts, key=lambda c: (_rank(c.winner), _rank(c.loser), c.column, c.kind))
    last = {(conflict.loser.stamp, conflict.column): conflict for conflict in ordered}
    return tuple(last[entry] for entry in sorted(last)[-MAX_CONFLICTS:])


def _rank(cell: Cell) -> tuple[Stamp, str]:
    """Return a cell's sort key. The value matters only if author and time are equal."""
    return cell.stamp, repr(cell.value)


def _cut(cell: Cell) -> Cell:
    if isinstance(cell.value, str) and len(cell.value) > MAX_LOGGED_CHARACTERS:
        return Cell(cell.stamp, cell.value[: MAX_LOGGED_CHARACTERS - 1] + "…")
    return cell


def _cell(data: list[Any]) -> Cell:
    return Cell(Stamp(*data[0]), data[1])
