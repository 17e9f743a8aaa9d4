"""The one form in which a flow is written, the same bytes from Python and from TypeScript."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

_FIRST = ("id", "type", "z", "g", "d", "name", "label")
_LAST = ("x", "y", "w", "h", "wires", "vgd")


def canonical_number(value: Any) -> Any:
    """Return JSON data with whole floats as ints and sorted keys.

    A shared (Yjs) document holds only floats and unordered maps: this makes the saved text the
    same from whatever replica it comes.
    """
    if isinstance(value, float) and value.is_integer() and abs(value) < 2**53:
        return int(value)
    if isinstance(value, dict):
        return {key: canonical_number(item) for key, item in sorted(value.items())}
    if isinstance(value, (list, tuple)):
        return [canonical_number(item) for item in value]
    return value


def canonical_entry(entry: Mapping[str, Any]) -> dict[str, Any]:
    """Return an entry in canonical form: id, type, tab first; position and wires last."""
    first = [key for key in _FIRST if key in entry]
    last = [key for key in _LAST if key in entry]
    middle = sorted(key for key in entry if key not in _FIRST and key not in _LAST)
    return {key: canonical_number(entry[key]) for key in (*first, *middle, *last)}


def canonical_rank(key: str) -> int:
    """Return where a field stands in the canonical form; those in the middle share a place."""
    if key in _FIRST:
        return _FIRST.index(key)
    return len(_FIRST) + 1 + (_LAST.index(key) if key in _LAST else -1)
