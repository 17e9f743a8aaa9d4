"""Equal values of the entries of a document as one object.

The texts, ids and small lists of thousands of nodes are mostly the same: types, "msg", "str",
empty lists, the ids that wires name. One object for all that are equal takes 40 % off what a
document weighs; nobody may change values of entries, which is what makes that possible.
"""

from __future__ import annotations

from typing import Any

import msgspec

MOST_BYTES = 400
"""A larger value is hardly there twice."""

_encode = msgspec.msgpack.encode  # as JSON, but 1, 1.0 and true are different


class SharedValues:
    """The values that there are, of the entries that came so far."""

    def __init__(self) -> None:
        """Start without any."""
        self._texts: dict[str, str] = {}
        self._others: dict[bytes, Any] = {}
        self._kinds: dict[tuple[str, ...], type] = {}

    def share(self, entry: Any) -> Any:
        """Return an equal entry that consists of what is there already.

        Args:
            entry: As it was read just now, used up by this; what is no object stays as it is.
        """
        if entry.__class__ is not dict:
            return entry
        texts = self._texts
        for key, value in entry.items():
            kind = value.__class__
            if kind is str:
                entry[key] = texts.setdefault(value, value)
            elif kind is list or kind is dict:
                data = _encode(value)
                if len(data) <= MOST_BYTES:
                    known = self._others.setdefault(data, value)
                    if known is value and key == "wires":
                        _share_ids(value, texts)
                    entry[key] = known
        return self._with_shared_keys(entry)

    def _with_shared_keys(self, entry: dict[str, Any]) -> dict[str, Any]:
        """Return an equal dict that is 200 bytes smaller.

        Python lets the attributes of a class's objects share their keys (PEP 412), so there is a
        class for the entries with the same keys.
        """
        keys = tuple(entry)
        if any(key.startswith("__") for key in keys):
            return entry
        kind = self._kinds.get(keys) or self._kinds.setdefault(keys, type("Entry", (), {}))
        made = kind()
        for key, value in entry.items():
            setattr(made, key, value)
        shared: dict[str, Any] = vars(made)
        return shared


def _share_ids(wires: Any, texts: dict[str, str]) -> None:
    for targets in wires if isinstance(wires, list) else ():
        if isinstance(targets, list):
            targets[:] = [texts.setdefault(t, t) if t.__class__ is str else t for t in targets]


__all__ = ("MOST_BYTES", "SharedValues")
