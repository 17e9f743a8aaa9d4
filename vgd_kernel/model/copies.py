"""Several clones of one message at once, as a wire to many nodes needs them.

Looking through a message costs more than copying it. So it is looked through once: a *copier* is
made for every container in it, a bound ``copy`` wherever all items are immutable, and each clone
only carries the copiers out. Measured on two cores with Python 3.11, a payload of 83 small
records: 5 us a clone of ten, against 23 us by `clone`.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from itertools import chain
from typing import Any

from vgd_kernel.model.message import IMMUTABLE, SHARED_KEYS, Message, clone, clone_value

Copier = Callable[[], Any]
"""Returns a new copy of the value that it was built for."""

_DICTS = frozenset({dict})
_copy_of_dict = dict.copy


class _IrregularError(Exception):
    """The value is not a tree of plain lists and dicts."""


def clones(msg: Message, count: int) -> list[Message]:
    """Return several clones of a message, faster than calling `clone` for each.

    Traversing a message costs more than copying it, so it is traversed once to build a `Copier` for
    each container. Measured on two cores with Python 3.11 and a payload of 83 small records, each
    of ten clones takes 5 us, against 23 us with `clone`.
    """
    nested = [
        (key, value)
        for key, value in msg.items()
        if type(value) not in IMMUTABLE and key not in SHARED_KEYS
    ]
    if not nested:
        return [msg.copy() for _ in range(count)]
    seen: set[int] = set()
    try:
        copiers = [(key, _copier(value, seen)) for key, value in nested]
    except (_IrregularError, RecursionError):
        return [clone(msg) for _ in range(count)]
    result = []
    for _ in range(count):
        copied = msg.copy()
        for key, copier in copiers:
            copied[key] = copier()
        result.append(copied)
    return result


def copier(value: Any) -> Copier:
    """Return a function that copies a constant value, as `clone_value` does."""
    if type(value) in IMMUTABLE:
        return lambda: value
    try:
        return _copier(value, set())
    except (_IrregularError, RecursionError):
        return partial(clone_value, value)


def _copier(value: Any, seen: set[int]) -> Copier:
    """Return the copier of a container. ``seen`` holds the IDs of the containers visited so far.

    Raises:
        _IrregularError: The container occurs twice, or is neither a list nor a dict.
    """
    kind = type(value)
    if (kind is not dict and kind is not list) or id(value) in seen:
        raise _IrregularError
    seen.add(id(value))
    kinds = set(map(type, value.values() if kind is dict else value))
    if kinds <= IMMUTABLE:
        copier: Copier = value.copy
        return copier
    return _dict_copier(value, seen) if kind is dict else _list_copier(value, kinds, seen)


def _dict_copier(value: dict[Any, Any], seen: set[int]) -> Copier:
    copiers = [
        (key, _copier(item, seen)) for key, item in value.items() if type(item) not in IMMUTABLE
    ]

    def copier() -> dict[Any, Any]:
        copied = value.copy()
        for key, copy in copiers:
            copied[key] = copy()
        return copied

    return copier


def _list_copier(value: list[Any], kinds: set[type], seen: set[int]) -> Copier:
    if kinds == _DICTS and IMMUTABLE.issuperset(
        map(type, chain.from_iterable(map(dict.values, value)))
    ):
        known = len(seen)
        seen.update(map(id, value))
        if len(seen) != known + len(value):
            raise _IrregularError
        return lambda: list(map(_copy_of_dict, value))
    copiers = [
        (index, _copier(item, seen))
        for index, item in enumerate(value)
        if type(item) not in IMMUTABLE
    ]

    def copier() -> list[Any]:
        copied = value.copy()
        for index, copy in copiers:
            copied[index] = copy()
        return copied

    return copier
