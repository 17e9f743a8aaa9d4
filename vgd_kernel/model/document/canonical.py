"""Canonical JSON for flows, so that Python and TypeScript write identical bytes."""

from collections.abc import Mapping
from typing import Any

_FIRST = ("id", "type", "z", "g", "d", "name", "label")
_LAST = ("x", "y", "w", "h", "wires", "vgd")


def canonical_value(value: Any) -> Any:
    """Return JSON data with sorted keys, and with integral floats as ints.

    A shared (Yjs) document holds only floats and unordered maps. This makes every replica save the
    same text.
    """
    if isinstance(value, float) and value.is_integer() and abs(value) < 2**53:
        return int(value)
    if isinstance(value, dict):
        return {key: canonical_value(item) for key, item in sorted(value.items())}
    if isinstance(value, (list, tuple)):
        return [canonical_value(item) for item in value]
    return value


def canonical_entry(entry: Mapping[str, Any]) -> dict[str, Any]:
    """Return an entry in canonical form: id, type, tab first; position and wires last."""
    first = [key for key in _FIRST if key in entry]
    last = [key for key in _LAST if key in entry]
    middle = sorted(key for key in entry if key not in _FIRST and key not in _LAST)
    return {key: canonical_value(entry[key]) for key in (*first, *middle, *last)}


def canonical_rank(key: str) -> int:
    """Return a key's rank in the canonical order. All keys in the middle share one rank."""
    if key in _FIRST:
        return _FIRST.index(key)
    return len(_FIRST) + 1 + (_LAST.index(key) if key in _LAST else -1)
