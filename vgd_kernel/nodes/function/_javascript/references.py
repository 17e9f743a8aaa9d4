"""Detects in-place changes to the parts of context values that Python code has received."""

import sys
from collections import Counter
from itertools import chain
from typing import Any

import msgspec

from vgd_kernel.toolkit.values.table_values import native_value

Keys = tuple[str, ...]
"""A path below a top-level value; list indexes are strings too."""

_CONTAINERS = (dict, list, tuple, bytearray)


def _stand_in(value: Any) -> Any:
    own = native_value(value)
    return id(value) if own is value else own


_encode = msgspec.msgpack.Encoder(enc_hook=_stand_in).encode


def fingerprint(value: Any) -> object:
    """Return something that stays equal only while a value is unchanged."""
    try:
        return _encode(value)
    except TypeError, ValueError, OverflowError, RecursionError:
        return object()


def is_mutable(value: Any) -> bool:
    """Return whether a change in a value could make an engine's copy of it obsolete."""
    return isinstance(value, _CONTAINERS)


def _max_refcount(values: list[Any]) -> int:
    return max(map(sys.getrefcount, values))


_UNREFERENCED = _max_refcount([[]])


class Reference:
    """A container from a context store that Python code has received.

    Attributes:
        value: The container.
        fingerprint: The fingerprint of the content that the engines have.
        text: That content as JSON. It is empty until an engine could change it too.
    """

    __slots__ = ("_checks", "fingerprint", "text", "value")

    def __init__(self, value: Any, text: str = "") -> None:
        self.value, self.text = value, text
        self.fingerprint = fingerprint(value)
        self._checks = 0

    def take_change(self) -> bool:
        """Return whether the content has changed since the last call."""
        before, self.fingerprint = self.fingerprint, fingerprint(self.value)
        return before != self.fingerprint

    def is_held(self, owners: int) -> bool:
        """Return whether any code may still reach the container, or one inside it.

        A wrong True only costs time, so the content is searched less often as the reference ages.

        Args:
            owners: How many references to the container the store itself has.
        """
        level = [self.value]
        if _max_refcount(level) > _UNREFERENCED + 1 + owners:
            return True
        self._checks += 1
        if self._checks.bit_count() > 1:
            return True
        while level := _children(level):
            if _max_refcount(level) > _UNREFERENCED + 1:  # this also ends cycles
                return True
        return False


def _children(level: list[Any]) -> list[Any]:
    contents = (
        each.values() if isinstance(each, dict) else each
        for each in level
        if type(each) is not bytearray
    )
    return [item for item in chain.from_iterable(contents) if isinstance(item, _CONTAINERS)]


class References:
    def __init__(self) -> None:
        self.by_path: dict[Keys, Reference] = {}
        self._descendants: Counter[Keys] = Counter()

    def add(self, path: Keys, reference: Reference) -> None:
        if path not in self.by_path:
            for depth in range(len(path)):
                self._descendants[path[:depth]] += 1
        self.by_path[path] = reference

    def remove(self, path: Keys) -> None:
        del self.by_path[path]
        for depth in range(len(path)):
            self._descendants[parent := path[:depth]] -= 1
            if not self._descendants[parent]:
                del self._descendants[parent]

    def around(self, path: Keys) -> list[Keys]:
        """Return the referenced paths that equal or contain a path."""
        return [path[:depth] for depth in range(len(path) + 1) if path[:depth] in self.by_path]

    def below(self, path: Keys) -> list[Keys]:
        """Return the referenced paths strictly inside a path."""
        if path not in self._descendants:
            return []
        return [other for other in self.by_path if other[: len(path)] == path != other]
