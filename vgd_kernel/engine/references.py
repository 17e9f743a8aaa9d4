"""Which entries of a document name which others in their fields, wires aside.

Kept between deployments: reading all fields of 25,000 nodes takes longer than all the rest of
a small deployment.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from itertools import compress, islice
from operator import is_not
from typing import Any

Entries = Mapping[str, Mapping[str, Any]]
"""A document: id to entry."""

_NO_REFERENCE = frozenset({"z", "id", "wires"})


class References:
    """An index of the entries that refer to each ID in their fields, excluding wires.

    It is reused between deployments, because scanning the fields of 25,000 nodes takes longer than
    the rest of a small deployment.
    """

    def __init__(self, entries: Entries) -> None:
        self._entries = entries
        self._users: dict[str, set[str]] = {}
        self._add(entries, entries)

    def _add(self, ids: Iterable[str], known: Collection[str]) -> None:
        for id in ids:
            for name in names_in(self._entries[id]):
                if name in known:
                    self._users.setdefault(name, set()).add(id)

    def users(self, ids: Iterable[str]) -> set[str]:
        """Return the IDs of the entries that refer to any of the given IDs."""
        return {user for id in ids for user in self._users.get(id, ())}

    def move(self, entries: Entries, touched: Iterable[str], gone: set[str]) -> None:
        """Update the index for a new document.

        ``touched`` are the changed entries. ``gone`` are the removed ones, which may still be
        referenced.
        """
        before, self._entries = self._entries, entries
        known = entries.keys() | gone if gone else entries
        if len(entries) != len(before) - len(gone):  # new ids, which others may name already
            self._users = {}
            self._add(entries, known)
            return
        for id in (*touched, *gone):
            for name in names_in(before[id]):
                self._users.get(name, set()).discard(id)
        self._add(touched, known)


def other_entries(entries: Entries, known: Entries) -> list[str]:
    """Return the IDs of entries that are not the same object as in ``known``, by position.

    An insertion or removal shifts all later entries, so the caller must compare their contents.
    """
    other = list(compress(entries, map(is_not, entries.values(), known.values())))
    return other + list(islice(entries, len(known), None))


def names_in(entry: Mapping[str, Any]) -> Iterator[str]:
    """Yield the field values that could be IDs; as in Node-RED, ``["x"]`` counts as ``"x"``."""
    for key, value in entry.items():
        if value.__class__ is list and len(value) == 1:
            value = value[0]
        if value.__class__ is str and key not in _NO_REFERENCE:
            yield value
