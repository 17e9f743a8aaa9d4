"""The order in which JavaScript has the keys of an object, where it can be seen.

Source: ECMAScript 2024, section 10.1.11 (OrdinaryOwnPropertyKeys): "for each own property key P of
O such that P is an array index, in ascending numeric index order", then the others as they came.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from vgd_kernel.model.error_value import ErrorValue

_DIGITS = 10
"""The maximum length of an array index, which is below 2**32."""


def has_indices(keys: Iterable[str]) -> bool:
    """Return whether any key of an object is an integer."""
    return any(map(str.isdecimal, keys))


def in_order(value: Mapping[Any, Any]) -> Mapping[Any, Any]:
    """Return an object's enumerable properties in JavaScript's order; usually the same object.

    Array indices come first in ascending order, then the other keys in insertion order (ECMAScript
    2024, section 10.1.11).

    >>> list(in_order({"b": 1, "10": 2, "2": 3, "02": 4}))
    ['2', '10', 'b', '02']
    """
    if type(value) is ErrorValue:
        value = value.listed()
    indices = [key for key in value if type(key) is str and key.isdecimal() and _is_index(key)]
    if not indices:
        return value
    others = value.keys() - set(indices)
    keys = [*sorted(indices, key=int), *(key for key in value if key in others)]
    return {key: value[key] for key in keys}


def _is_index(key: str) -> bool:
    return key == "0" or (key[0] != "0" and len(key) <= _DIGITS and key.isascii())
