"""Copies tables, notices when they differ from their copies, and limits the copies' memory.

A copy is shallow, and pandas copies a column when the user writes to it. That would
separate the table from an array that shares its memory, so such a table is copied deeply.
"""

import sys
import weakref
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.watching.steps import Recording, Snapshot, Step, Table

_SAMPLE_COUNT = 20

Sizes = dict[Hashable, int]
"""The bytes of each block of memory, by a key that is equal for copies that share it."""


@dataclass(slots=True)
class _Held:
    step: weakref.ref[Step]
    sizes: Sizes
    is_shallow: bool = True


class Snapshots:
    """The snapshots of a recording, oldest first. ``drop`` is called before one goes."""

    def __init__(self, recording: Recording, drop: Callable[[Step], None]) -> None:
        self._recording = recording
        self._drop = drop
        self._held: weakref.WeakKeyDictionary[Snapshot, _Held] = weakref.WeakKeyDictionary()
        self._arrays: weakref.WeakValueDictionary[int, Any] = weakref.WeakValueDictionary()
        self._most_bytes = 0  # counts shared memory repeatedly
        self._exposed: set[Hashable] = set()  # all but the new snapshots are separate from these
        self._new: weakref.WeakKeyDictionary[Snapshot, _Held] = weakref.WeakKeyDictionary()

    def take(self, step: Step, table: Table, arguments: Iterable[Any] = ()) -> None:
        """Give a step a copy of its table. The copies among its arguments count as its memory."""
        self._held.pop(step.snapshot, None)
        step.snapshot.table = None
        if sum(_sizes([table]).values()) <= self._recording.max_bytes:
            step.snapshot.table = copy_table(table, is_deep=False)
        sizes = _sizes([step.table, *arguments])
        self._held[step.snapshot] = self._new[step.snapshot] = _Held(weakref.ref(step), sizes)
        self._most_bytes += sum(sizes.values())

    def expose(self, array: Any) -> None:
        """Note an array that the code has seen, and which may share a table's memory."""
        self._arrays[id(array)] = array

    def separate(self, *tables: Table) -> None:
        """Copy deeply each snapshot that shares memory with the tables or a living array."""
        exposed = set(_sizes([*tables, *self._arrays.values()]))
        candidates = list((self._new if exposed <= self._exposed else self._held).items())
        self._exposed = exposed
        self._new.clear()
        for snapshot, held in candidates if exposed else ():
            if held.is_shallow and snapshot.table is not None and exposed & held.sizes.keys():
                shared = _sizes([snapshot.table])
                snapshot.table = copy_table(snapshot.table, is_deep=True)
                own = _sizes([snapshot.table])
                held.sizes = {key: n for key, n in held.sizes.items() if key not in shared} | own
                held.is_shallow = False
                self._most_bytes += sum(own.values())

    def limit(self) -> None:
        """Drop the oldest snapshots until the others fit."""
        if self._most_bytes <= self._recording.max_bytes:
            return
        everything = list(self._held.items())
        users = Counter(key for _, held in everything for key in held.sizes)
        sizes = {key: size for _, held in everything for key, size in held.sizes.items()}
        self._most_bytes = sum(sizes.values())
        for snapshot, held in everything:
            if self._most_bytes <= self._recording.max_bytes:
                break
            if (step := held.step()) is not None:
                self._drop(step)
            snapshot.table = None
            del self._held[snapshot]
            users.subtract(held.sizes.keys())
            self._most_bytes -= sum(sizes[key] for key in held.sizes if not users[key])


def copy_table(table: Table, *, is_deep: bool) -> Table:
    if isinstance(table, pd.Series):
        return table.copy(deep=is_deep)
    # DataFrame.copy would run the code of a subclass, and copy the objects in its attrs.
    return pd.DataFrame(table, copy=is_deep)


def rows_token(table: Table) -> object:
    """Return the small object that an index shares with its views, as in `Index.is_`."""
    index: Any = table.index
    return index if index._id is None else index._id


def has_same_cells(table: Table, copy: Table) -> bool:
    """Compare a table with its copy, without calling the code of the objects in its cells."""
    if table.shape != copy.shape or table.index.names != copy.index.names:
        return False
    if isinstance(table, pd.DataFrame) and not table.columns.equals(copy.columns):
        return False
    return all(map(_has_same_values, _arrays(table), _arrays(copy)))


def _has_same_values(array: Any, copy: Any) -> bool:
    if type(array) is not type(copy) or array.dtype != copy.dtype:
        return False
    if hasattr(array, "_pa_array") and array._pa_array is copy._pa_array:
        return True
    parts = list(zip(_numpy_parts(array), _numpy_parts(copy), strict=True))
    if not parts:
        return bool(array.equals(copy))
    # The bytes of an array of objects are their addresses.
    return all(
        ours.__array_interface__ == theirs.__array_interface__ or ours.tobytes() == theirs.tobytes()
        for ours, theirs in parts
    )


def _arrays(table: Any) -> Iterable[Any]:
    """Return the columns' own arrays; the public ways make a Series or a copy of each."""
    return [table._values] if isinstance(table, pd.Series) else table._iter_column_arrays()


def _numpy_parts(array: Any) -> list[Any]:
    if isinstance(array, np.ndarray):
        return [array]
    parts = (getattr(array, name, None) for name in ("_ndarray", "_data", "_mask"))
    return [] if hasattr(array, "_pa_array") else [p for p in parts if isinstance(p, np.ndarray)]


def _sizes(values: Iterable[Any]) -> Sizes:
    sizes: Sizes = {}
    for value in values:
        for array in _arrays_with_index(value):
            sizes.update(_blocks(array))
    return sizes


def _arrays_with_index(value: Any) -> Iterator[Any]:
    if isinstance(value, pd.DataFrame | pd.Series):
        yield from _arrays(value)
        value = value.index
    if isinstance(value, pd.MultiIndex):
        yield from value.codes
    elif isinstance(value, pd.Index):
        yield from () if isinstance(value, pd.RangeIndex) else [value.array]
    elif value is not None:
        yield value


def _blocks(array: Any) -> Iterator[tuple[Hashable, int]]:
    if hasattr(array, "_pa_array"):
        buffers = (each for chunk in array._pa_array.chunks for each in chunk.buffers())
        yield from ((("arrow", each.address), each.size) for each in buffers if each is not None)
        return
    parts = _numpy_parts(array)
    if not parts:
        yield id(array), array.nbytes
    for part in parts:
        while isinstance(part.base, np.ndarray):  # a view keeps the whole array alive
            part = part.base
        yield id(part), part.nbytes + _object_bytes(part)


def _object_bytes(array: Any) -> int:
    """Estimate the memory of the objects in an array from a few of them."""
    if array.dtype != object or not array.size:
        return 0
    sample = array.flat[:: max(1, array.size // _SAMPLE_COUNT)]
    return int(sum(map(sys.getsizeof, sample)) * array.size / len(sample))
