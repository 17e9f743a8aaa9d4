"""The recorded form of values, as `steps` describes it, and the identity of the user's objects."""

import copy
import datetime
import decimal
import dis
import os
import re
import weakref
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import lru_cache
from itertools import islice
from pathlib import PurePath
from types import BuiltinFunctionType, CodeType, FunctionType, ModuleType
from typing import Any

import numpy as np
import pandas as pd
from pandas.api.extensions import ExtensionArray, ExtensionDtype

from vgd_kernel.features.tables.watching.recording.snapshots import copy_table
from vgd_kernel.features.tables.watching.steps import Call, Column, Opaque, Operation, Step

TABLES = (pd.DataFrame, pd.Series)
ARRAYS = (np.ndarray, ExtensionArray)
_CONTAINERS = (list, tuple, set, frozenset)
_IMMUTABLE = (
    *(type(None), type(...), type(pd.NA), type(pd.NaT), int, float, complex, str, bytes, range),
    *(datetime.date, datetime.time, datetime.timedelta, datetime.tzinfo, decimal.Decimal),
    *(np.generic, np.dtype, ExtensionDtype, pd.Period, pd.Interval, pd.offsets.BaseOffset),
    *(PurePath, re.Pattern),
)
_ARRAY_ACCESSORS = frozenset({"array", "asarray", "to_numpy", "values"})
_OWN_PACKAGES = (
    "vgd_kernel.features.tables.watching.",
    "vgd_kernel.features.tables.notebook.watch",
    "vgd_kernel.features.tables.lineage.",
)
# Larger or deeper containers are data, such as parsed JSON, and searching them would be slow.
_MAX_ITEMS = 1000
_MAX_DEPTH = 3


@dataclass(frozen=True, slots=True)
class Pending:
    """A pandas object between two tables, such as a grouping or ``df.loc``."""

    receiver: Step | Column
    calls: tuple[Call, ...]


@dataclass(frozen=True, slots=True)
class OfPandas(Opaque):
    """A module, function or other object of pandas, and the path of an Excel reader or writer."""

    path: str | None = None


Known = Step | Column | Pending | Opaque

ANSWER = Opaque("answer")
"""Stands for a watch and all that is taken from it, so that a question does not add steps."""


class Objects:
    """Maps the user's objects to what they were recorded as, without keeping them alive."""

    def __init__(self) -> None:
        self._entries: dict[int, tuple[weakref.ref[Any], Known]] = {}

    def get(self, value: Any) -> Known | None:
        entry = self._entries.get(id(value))
        return entry[1] if entry is not None and entry[0]() is value else None

    def set(self, value: Any, recorded: Known) -> None:
        key, entries = id(value), self._entries
        entries[key] = weakref.ref(value, lambda _: entries.pop(key, None)), recorded

    def clear(self) -> None:
        self._entries.clear()


def is_a(value: Any, types: type | tuple[type, ...]) -> bool:
    """Like `isinstance`, which would run the ``__class__`` property of a proxy."""
    return issubclass(type(value), types)


def is_of_pandas(recorded: Any) -> bool:
    """Tell whether the methods of a recorded value, or its own call, are those of pandas."""
    return recorded is ANSWER or isinstance(recorded, Step | Column | Pending | OfPandas)


def is_intermediate(value: Any) -> bool:
    """Tell whether a result of pandas is an object such as a grouping, an indexer or ``.str``."""
    is_internal = type(value).__module__.startswith(("pandas.core.", "pandas.api.typing"))
    is_data = is_a(value, (*TABLES, *ARRAYS, *_IMMUTABLE, pd.Index, list))
    return is_internal and not is_data and hasattr(type(value), "__weakref__")


def capture(value: Any, known: Callable[[Any], Any], depth: int = 0) -> Any:
    """Return a value's recorded form. ``known`` gives that of tables and pending objects.

    Arrays and Series still share their memory; see `with_own_memory`.
    """
    if is_a(value, _IMMUTABLE):
        return value
    if (recorded := known(value)) is not None:
        return recorded
    if is_a(value, (*ARRAYS, pd.Index)):
        return value[...] if type(value) is np.ndarray else _view(value)
    if is_a(value, pd.Grouper) or type(value) is pd.NamedAgg:
        return _specification(value)
    if type(value) is slice:
        bounds = (value.start, value.stop, value.step)
        return slice(*(capture(each, known, _MAX_DEPTH) for each in bounds))
    if is_a(value, dict) and (keys := _items(dict.keys(value), known, depth)) is not None:
        items = _items(dict.values(value), known, depth)
        return describe(value) if items is None else dict(zip(keys, items, strict=True))
    if is_a(value, (*_CONTAINERS, type({}.values()), type({}.keys()))):
        container = next((each for each in _CONTAINERS if is_a(value, each)), list)
        items = _items(value, known, depth)
        return describe(value) if items is None else container(items)
    return describe(value)


def _view(value: Any) -> Any:
    return describe(value) if is_a(value, np.ndarray) else value.view()


def _specification(value: Any) -> Any:
    if type(value) is pd.NamedAgg:
        function = value.aggfunc if is_a(value.aggfunc, str) else describe(value.aggfunc)
        return pd.NamedAgg(value.column, function)  # type: ignore[arg-type]  # never called
    return copy.copy(value)


def _items(values: Any, known: Callable[[Any], Any], depth: int) -> list[Any] | None:
    types = set(map(type, values))
    if all(issubclass(each, _IMMUTABLE) for each in types):
        return list(values)
    is_searched = len(values) <= _MAX_ITEMS or any(issubclass(each, TABLES) for each in types)
    if depth >= _MAX_DEPTH or not is_searched:
        return None
    return [capture(each, known, depth + 1) for each in values]


def describe(value: Any) -> Opaque:
    """Name a value that is not kept."""
    named = (
        value if is_a(value, (type, FunctionType, BuiltinFunctionType, np.ufunc)) else type(value)
    )
    module = vars(value).get("__name__") if type(value) is ModuleType else None
    module = module or getattr(named, "__module__", None)
    if str(module).startswith(_OWN_PACKAGES):
        return ANSWER
    if str(module).partition(".")[0] != "pandas":
        return Opaque(named.__name__, callable(value))
    path = None
    if is_a(value, pd.ExcelWriter):
        path = os.fspath(value)
    elif is_a(value, pd.ExcelFile):
        path = vars(value).get("_io")
    return OfPandas(named.__name__, callable(value), path if isinstance(path, str) else None)


def contents(value: Any, depth: int = 0) -> Iterator[Any]:
    """Yield a value, or those in its lists, tuples and dicts."""
    if not is_a(value, (list, tuple, dict)):
        yield value
    elif depth < _MAX_DEPTH:
        items = dict.values(value) if is_a(value, dict) else value
        has_tables = is_a(next(iter(items), None), TABLES)
        for item in items if has_tables else islice(items, _MAX_ITEMS if not depth else 100):
            yield from contents(item, depth + 1)


def reachable(value: Any, names: Mapping[str, Any], visited: set[int]) -> Iterator[Any]:
    """Yield a value's contents, and for a function of the user, those of the globals it names."""
    for item in contents(value):
        yield item
        if _is_own_function(item, names) and id(item) not in visited:
            visited.add(id(item))
            for name in _global_names(item.__code__):
                yield from reachable(item.__globals__.get(name), names, visited)


def may_take_arrays(attributes: Iterable[str], used: list[Any], names: Mapping[str, Any]) -> bool:
    """Tell whether unwatched code, or a function that it uses, asks for a table's array."""
    functions = (each for each in used if _is_own_function(each, names))
    inner = (
        name for each in functions for code in codes_in(each.__code__) for name in code.co_names
    )
    return not _ARRAY_ACCESSORS.isdisjoint([*attributes, *inner])


def _is_own_function(value: Any, names: Mapping[str, Any]) -> bool:
    return type(value) is FunctionType and value.__module__ == names.get("__name__")


@lru_cache(maxsize=1024)  # a function may be called in a loop
def _global_names(code: CodeType) -> tuple[str, ...]:
    # Attributes are among co_names too, and `df.sales` must not be taken for the table `sales`.
    instructions = (each for inner in codes_in(code) for each in dis.get_instructions(inner))
    return tuple(each.argval for each in instructions if each.opname == "LOAD_GLOBAL")


def codes_in(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from codes_in(constant)


def transform(recorded: Any, change: Callable[[Any], Any]) -> Any:
    """Apply a function to each table, array and index in a recorded value, call or operation."""
    match recorded:
        case Operation():
            parts = ("args", "kwargs", "receiver", "pending", "assignments")
            return replace(recorded, **{n: transform(getattr(recorded, n), change) for n in parts})
        case Call():
            args, kwargs = transform((recorded.args, recorded.kwargs), change)
            return replace(recorded, args=args, kwargs=kwargs)
        case Column(values=values) if values is not None:
            changed = change(values)
            return replace(recorded, values=None if isinstance(changed, Opaque) else changed)
        case Pending():
            return Opaque(recorded.calls[-1].name)
        case dict():
            return dict(zip(recorded, transform(list(recorded.values()), change), strict=True))
        case list() | tuple() if type(recorded) in (list, tuple):
            if all(issubclass(each, _IMMUTABLE) for each in set(map(type, recorded))):
                return recorded
            return type(recorded)(transform(each, change) for each in recorded)
        case np.ndarray() | ExtensionArray() | pd.Index():
            return change(recorded)
    return recorded


def with_own_memory(recorded: Any) -> Any:
    def copied(value: Any) -> Any:
        if isinstance(value, TABLES):
            return copy_table(value, is_deep=True)
        return value if isinstance(value, pd.Index) else value.copy()

    return transform(recorded, copied)


def without_data(recorded: Any) -> Any:
    return transform(recorded, describe)


def data_in(recorded: Any) -> list[Any]:
    data: list[Any] = []
    transform(recorded, data.append)
    return data


def steps_in(recorded: Any) -> Iterator[Step]:
    """Yield the steps that a recorded value refers to."""
    for item in contents(recorded):
        item = item.receiver if isinstance(item, Pending) else item
        item = item.step if isinstance(item, Column) else item
        if isinstance(item, Step):
            yield item
