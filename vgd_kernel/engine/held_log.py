"""Stores a list of held items as one row each, so a write costs only as much as the change."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Mapping
from itertools import islice
from typing import Any, cast

from vgd_kernel.model.holding import Backlog

Encode = Callable[[Any], bytes | None]
"""Returns the bytes of an item, or None if it cannot be stored."""

Changes = dict[str, bytes | None]

_HEAD = "-"
"""Key of a `Backlog`'s head; it sorts before the numbers."""


def pieces_of(values: Mapping[str, Any]) -> list[Any]:
    """Return the items of a stored log, in order."""
    return [*values.get(_HEAD, ()), *(values[key] for key in sorted(values) if key != _HEAD)]


class HeldLog:
    """Diffs one node's held items against storage, which has one row per item.

    A write therefore costs only as much as the change.
    """

    def __init__(self, stored: Iterable[str] = ()) -> None:
        """``stored`` has the keys of existing rows, which will be replaced."""
        self._stale = set(stored)
        self._rows: deque[tuple[Any, int]] = deque()  # an item or a digest, and its number
        self._head: bytes | None = None

    def __bool__(self) -> bool:
        """Return whether anything is stored."""
        return bool(self._rows or self._stale or self._head)

    def invalidate(self, keys: Iterable[str]) -> None:
        """Write everything again next time, because the write of these keys failed."""
        self._stale.update(keys, (_key(number) for _, number in self._rows), (_HEAD,))
        self._rows, self._head = deque(), None

    def changes(self, held: Callable[[], Iterable[Any]], encode: Encode) -> Changes:
        """Return the values to write, with None for those to delete."""
        changes: Changes = dict.fromkeys(self._stale)
        self._stale = set()
        if isinstance(held, Backlog):
            head = list(held.head())
            if (data := encode(head) if head else None) != self._head:
                changes[_HEAD] = self._head = data
            self._follow(held, encode, changes)
        else:
            encoded = [data for data in map(encode, held()) if data is not None]
            self._match(((hash(data), data) for data in encoded), _digest, bytes, changes)
        return changes

    def _follow(self, backlog: Backlog, encode: Encode, changes: Changes) -> None:
        def write(item: Any) -> bytes | None:
            return encode(backlog.to_piece(item))

        items, rows = cast("Any", backlog.items()), self._rows
        first = next(iter(items), rows)
        gone = next((index for index, row in enumerate(rows) if row[0] is first), len(rows))
        added = len(items) - len(rows) + gone
        newest = list(islice(reversed(items), max(0, added) + 1))
        if added < 0 or (gone < len(rows) and newest[-1] is not rows[-1][0]):
            self._match(((item, item) for item in items), id, write, changes)
            return
        number = rows[-1][1] if gone < len(rows) else 0
        for _ in range(gone):
            changes[_key(rows.popleft()[1])] = None
        for item in reversed(newest[:added]):
            number += 1
            rows.append((item, number))
            changes[_key(number)] = write(item)

    def _match(
        self,
        pairs: Iterable[tuple[Any, Any]],
        identify: Callable[[Any], int],
        write: Callable[[Any], bytes | None],
        changes: Changes,
    ) -> None:
        """Renumber all items; a known one keeps its number if the order allows that."""
        known = {identify(mark): number for mark, number in self._rows}
        rows: deque[tuple[Any, int]] = deque()
        last = 0
        for mark, item in pairs:
            number = known.get(identify(mark), 0)
            if number <= last:
                number = last + 1
                changes[_key(number)] = write(item)
            rows.append((mark, last := number))
        for number in {row[1] for row in self._rows} - {row[1] for row in rows}:
            changes[_key(number)] = None
        self._rows = rows


def _digest(mark: Any) -> int:
    return mark if isinstance(mark, int) else id(mark)  # an item, if the node had a `Backlog`


def _key(number: int) -> str:
    return f"{number:012x}"
