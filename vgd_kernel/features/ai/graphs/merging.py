"""One message of the messages of parallel branches: what each changed, three ways. Pure."""

from __future__ import annotations

from typing import Any

from vgd_kernel.model.message import UNDEFINED


def merge(base: Any, earlier: Any, later: Any) -> Any:
    """Return a value with the changes of two branches; UNDEFINED stands for an absent one.

    Objects merge by key, and lists that both have added to get both additions. Of two other
    changes of one value the later one counts.

    >>> merge({"log": [0]}, {"log": [0, 1], "a": 1}, {"log": [0, 2], "b": 2})
    {'log': [0, 1, 2], 'a': 1, 'b': 2}
    """
    if _same(base, later):
        return earlier
    if _same(base, earlier):
        return later
    if isinstance(earlier, dict) and isinstance(later, dict):
        before = base if isinstance(base, dict) else {}
        merged = {
            key: merge(*(side.get(key, UNDEFINED) for side in (before, earlier, later)))
            for key in {**earlier, **later}
        }
        return {key: value for key, value in merged.items() if value is not UNDEFINED}
    start = [] if base is UNDEFINED else base
    if all(isinstance(side, list) for side in (start, earlier, later)):
        count = len(start)
        if _same(start, earlier[:count]) and _same(start, later[:count]):
            return earlier + later[count:]
    return later


def _same(one: Any, other: Any) -> bool:
    """Tell whether a value is unchanged: a clone of it counts, as do arrays, tables and NaN."""
    if one is other or type(one) is not type(other):
        return one is other
    if isinstance(one, dict):
        return one.keys() == other.keys() and all(_same(one[key], other[key]) for key in one)
    if isinstance(one, (list, tuple)):
        return len(one) == len(other) and all(map(_same, one, other))
    if hasattr(one, "equals"):
        return bool(one.equals(other))
    if hasattr(one, "tobytes"):
        return bool(one.shape == other.shape and one.tobytes() == other.tobytes())
    return (one == other) is True or (one != one and other != other)


__all__ = ("merge",)
