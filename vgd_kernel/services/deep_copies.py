"""Deep copies of values and tables, and exact comparison with their originals.

The engine's own clones of tables are shallow, and pandas protects those only against its usual
ways of writing. That is not enough for a user's variable or for a result that is used again.
"""

import copy
import datetime
import decimal
import sys
from typing import Any

from vgd_kernel.model.message import IMMUTABLE

_SCALARS = IMMUTABLE | {
    datetime.date, datetime.datetime, datetime.time, datetime.timedelta, decimal.Decimal,
}  # fmt: skip
_PLAIN = frozenset({str, int, bool, bytes, type(None), datetime.date})
"""Types whose equal values are indistinguishable."""


def is_pandas(value: Any, *names: str) -> bool:
    """Return whether a value is an instance of these pandas classes, without importing it."""
    pandas = sys.modules.get("pandas")
    return any(issubclass(type(value), getattr(pandas, name, ())) for name in names)


def private_copy(value: Any) -> Any:
    """Return a deep copy; unlike `copy.deepcopy`, it also copies the objects in a table's cells.

    Raises:
        Exception: The value cannot be copied; its type decides what is raised.
    """
    return _copy(value, {})


def _copy(value: Any, memo: dict[int, Any]) -> Any:
    kind = type(value)
    if kind in _SCALARS:
        return value
    if id(value) in memo:
        return memo[id(value)]
    if kind is dict:
        mapping = memo[id(value)] = dict[Any, Any]()
        mapping.update((key, _copy(item, memo)) for key, item in value.items())
        return mapping
    if kind is list:
        items = memo[id(value)] = list[Any]()
        items.extend(_copy(item, memo) for item in value)
        return items
    if kind is tuple:
        return tuple(_copy(item, memo) for item in value)
    if is_pandas(value, "DataFrame", "Series"):
        return _copy_table(value, memo)
    return copy.deepcopy(value, memo)


def _copy_table(table: Any, memo: dict[int, Any]) -> Any:
    import numpy
    import pandas

    def copy_cells(column: Any) -> Any:
        cells = column.to_numpy()
        if not _SCALARS.issuperset(map(type, cells)):
            cells = numpy.fromiter((_copy(cell, memo) for cell in cells), object, len(cells))
        return cells

    copied = table.copy(deep=True)
    copied.attrs = copy.deepcopy(table.attrs)
    if table.ndim == 1:
        if pandas.api.types.is_object_dtype(table.dtype):
            numpy.asarray(copied.array)[:] = copy_cells(table)
        return copied
    for position, dtype in enumerate(table.dtypes):
        if pandas.api.types.is_object_dtype(dtype):
            cells = copy_cells(table.iloc[:, position])
            copied.isetitem(position, pandas.Series(cells, table.index, dtype=object, copy=True))
    return copied


def is_identical(one: Any, other: Any) -> bool:
    """Return whether two values are indistinguishable; False if that is unknown.

    Stricter than ``==``: types, order and the sign of zero count, and NaN equals itself.
    """
    kind = type(one)
    if kind is not type(other):
        return False
    if kind in _PLAIN:
        return bool(one == other)
    if kind in _SCALARS or is_pandas(one, "Timestamp", "Timedelta"):
        return repr(one) == repr(other) and getattr(one, "unit", 0) == getattr(other, "unit", 0)
    if kind in (list, tuple):
        return len(one) == len(other) and all(map(is_identical, one, other))
    if kind is dict:
        return is_identical(list(one.items()), list(other.items()))
    match kind.__module__.partition(".")[0]:
        case "numpy":
            return _is_identical_array(one, other)
        case "pandas":
            return _is_identical_pandas(one, other)
    return False


def _is_identical_array(one: Any, other: Any) -> bool:
    import numpy

    if type(one) is not numpy.ndarray and not isinstance(one, numpy.generic):
        return False
    if one.dtype != other.dtype or one.shape != other.shape:
        return False
    if one.dtype.hasobject:
        return is_identical(one.tolist(), other.tolist())
    size = one.dtype.itemsize
    if size in (1, 2, 4, 8):
        return bool(numpy.array_equal(one.view(f"u{size}"), other.view(f"u{size}")))
    return bool(one.tobytes() == other.tobytes())


def _is_identical_pandas(one: Any, other: Any) -> bool:
    import pandas

    if one is pandas.NA or one is pandas.NaT:
        return True
    if isinstance(one, pandas.Index):
        return _is_identical_index(one, other)
    if type(one) not in (pandas.DataFrame, pandas.Series) or one.shape != other.shape:
        return False
    if one.flags != other.flags or not is_identical(
        [one.attrs, one.index], [other.attrs, other.index]
    ):
        return False
    if one.ndim == 1:
        return is_identical(one.name, other.name) and _is_identical_column(one, other)
    return is_identical(one.columns, other.columns) and all(
        _is_identical_column(one.iloc[:, at], other.iloc[:, at]) for at in range(one.shape[1])
    )


def _is_identical_index(one: Any, other: Any) -> bool:
    import pandas

    if not is_identical(list(one.names), list(other.names)):
        return False
    if isinstance(one, pandas.RangeIndex):
        return bool(one.equals(other))
    if isinstance(one, pandas.MultiIndex):
        return is_identical([*one.levels, *one.codes], [*other.levels, *other.codes])
    has_same_frequency = getattr(one, "freq", None) == getattr(other, "freq", None)
    return has_same_frequency and _is_identical_column(one, other)


def _is_identical_column(one: Any, other: Any) -> bool:
    import numpy
    import pandas

    dtype = one.dtype
    if dtype != other.dtype or str(dtype) != str(other.dtype) or len(one) != len(other):
        return False
    if isinstance(dtype, numpy.dtype):
        return _is_identical_array(one.to_numpy(), other.to_numpy())
    if isinstance(dtype, pandas.CategoricalDtype):
        return is_identical(
            [dtype.categories, one.array.codes], [other.dtype.categories, other.array.codes]
        )
    if not one.array.equals(other.array):
        return False
    return dtype.kind != "f" or _is_identical_array(  # the sign of zero
        one.to_numpy(float, na_value=0.0), other.to_numpy(float, na_value=0.0)
    )
