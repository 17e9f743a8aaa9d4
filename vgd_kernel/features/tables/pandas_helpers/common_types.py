"""Finds a common type for columns, and uses it to append, unpivot and choose between them.

It follows from the columns' types. Rows matter only where that type would change a value.
"""

import contextlib
import json
from graphlib import TopologicalSorter
from itertools import pairwise
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.arithmetic import to_decimal
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import STRING_TYPES, as_objects
from vgd_kernel.features.tables.pandas_helpers.decimals import (
    cast_checked,
    common_digits,
    decimal_digits,
    decimal_floats,
    is_arrow_decimal,
)
from vgd_kernel.features.tables.pandas_helpers.gaps import allow_gaps


def common_dtype(*columns: Any) -> Any:
    """Return a type for the values of all columns; object if there is none."""
    dtypes = [each.dtype for each in columns]
    if len(set(dtypes)) == 1:
        return dtypes[0]
    if all(each == "category" for each in dtypes) and (shared := common_categories(dtypes)):
        return shared
    kinds = {"d" if is_arrow_decimal(each) else each.dtype.kind for each in columns}
    if kinds == {"M"}:  # times with and without a zone are read off the clock
        zones = [getattr(getattr(each, "pyarrow_dtype", each), "tz", None) for each in dtypes]
        units = (x for x in ("ns", "us", "ms") if any(f"[{x}" in each.name for each in dtypes))
        unit: Any = next(units, "s")
        return pd.DatetimeTZDtype(unit, zones[0]) if all(zones) else np.dtype(f"M8[{unit}]")
    if kinds == {"O"} and all(isinstance(each, pd.ArrowDtype) for each in dtypes):
        return pd.ArrowDtype(common_arrow_type([each.pyarrow_dtype for each in dtypes]))
    cells = [allow_gaps(each.head(0)).reset_index(drop=True).reindex([0]) for each in columns]
    dtype = pd.concat(cells).dtype if "d" not in kinds else np.dtype("O")
    if kinds <= set("iud") and dtype.kind not in "iu":
        import pyarrow as pa

        return pd.ArrowDtype(pa.decimal128(*common_digits(*columns)))
    if kinds <= set("iudf") and "d" in kinds:
        return np.dtype("float64")
    is_plain = all(isinstance(each, np.dtype) for each in dtypes)
    return getattr(dtype, "numpy_dtype", dtype) if is_plain else dtype


def common_categories(dtypes: list[Any]) -> Any:
    """Return a type with all categories, in their declared order; None if the types conflict."""
    dtypes = [each for each in dtypes if len(each.categories)] or dtypes[:1]
    if len({(each.ordered, each.categories.inferred_type) for each in dtypes}) > 1:
        return None
    labels = dtypes[0].categories.append([each.categories for each in dtypes[1:]]).unique()
    if not dtypes[0].ordered:
        return pd.CategoricalDtype(labels.sort_values())
    order = common_order([list(each.categories) for each in dtypes])
    return pd.CategoricalDtype(pd.Index(order, labels.dtype), ordered=True) if order else None


def common_order(orders: list[Any]) -> list[Any]:
    """Return all labels in an order that agrees with each of some orders; [] if there is none."""
    sorter: Any = TopologicalSorter(dict.fromkeys(sorted(set().union(*orders)), ()))
    for low, high in sorted({pair for order in orders for pair in pairwise(order)}):
        sorter.add(high, low)
    try:
        return list(sorter.static_order())
    except ValueError:  # a cycle
        return []


def common_arrow_type(kinds: list[Any]) -> Any:
    """Return Arrow's common type, in which dates are also timestamps; raise if there is none."""
    import pyarrow as pa

    kinds = [each for each in kinds if each != pa.null()] or kinds
    if all(map(pa.types.is_struct, kinds)):
        fields = [field for each in kinds for field in each]
        types = {x.name: [y.type for y in fields if y.name == x.name] for x in fields}
        return pa.struct({name: common_arrow_type(own) for name, own in types.items()})
    if all(pa.types.is_list(each) or pa.types.is_large_list(each) for each in kinds):
        return pa.list_(common_arrow_type([each.value_type for each in kinds]))
    if any(map(pa.types.is_timestamp, kinds)):
        kinds = [each for each in kinds if not pa.types.is_date(each)]
    schemas = [pa.schema({"": each}) for each in kinds]
    return pa.unify_schemas(schemas, promote_options="permissive")[0].type


def as_type(values: Any, dtype: Any) -> Any:
    """Convert a column to a type that `common_dtype` has found."""
    if values.dtype == (dtype := pd.api.types.pandas_dtype(dtype)):
        return values
    if not values.count():
        return pd.Series(None, values.index, dtype)
    if isinstance(dtype, pd.ArrowDtype):
        import pyarrow as pa

        array = pa.array(values)
        cast = cast_checked(array, dtype.pyarrow_dtype)
        if array.type.num_fields and not cast.cast(array.type).equals(array):
            raise ValueError("nested values would change")
        return pd.Series(pd.arrays.ArrowExtensionArray(cast), values.index)
    if dtype.kind == "M" and not hasattr(dtype, "tz") and "date32" not in values.dtype.name:
        values = values.dt.tz_localize(None)
    return (decimal_floats(values) if is_arrow_decimal(values) else values).astype(dtype)


def fits_floats(values: Any) -> bool:
    """Return whether floats hold all integers or decimals of a column."""
    if values.dtype.kind not in "iuO":
        return True
    scale = 0 if values.dtype == object else (decimal_digits(values) or (0, 0))[1]
    is_long = (decimal_floats(values).abs() >= 10.0 ** (15 - scale)) | (values.dtype == object)
    return all(to_decimal(float(cell)) == cell for cell in values[is_long].dropna().tolist())


def common_type(*columns: Any) -> list[Any]:
    """Return columns in their common type, or as Python objects if that would change a value.

    A column without values counts only if it has a type, and that suits the others.
    """
    if len({each.dtype for each in columns}) == 1:
        return list(columns)
    filled = [each for each in columns if each.count()]
    typed = [x for x in columns if x.dtype.name not in ("object", "null[pyarrow]") or x.count()]
    for chosen in filter(None, (typed, filled or typed[:1])):
        has_gaps = len(chosen) < len(columns)
        with contextlib.suppress(ValueError, TypeError, NotImplementedError):
            dtype = common_dtype(*(allow_gaps(x.head(0)) if has_gaps else x for x in chosen))
            if dtype != "object" and (dtype.kind != "f" or all(map(fits_floats, filled))):
                return [as_type(each, dtype) for each in columns]
    is_time = all(each.dtype.name.startswith("datetime64") for each in columns)
    fine = [each for each in columns if is_time and each.dt.unit == "ns"]
    if fine and not any(each.dt.nanosecond.any() for each in fine):  # "ns" ends in 2262
        return common_type(*(each.dt.as_unit("us") for each in columns))
    return [as_objects(each.to_frame()).iloc[:, 0].astype(object) for each in columns]


def choose_cells(condition: Any, then: Any, otherwise: Any) -> Any:
    """Return one of two cells for each row; ``where`` fails on lists and structs."""
    both = pd.concat(common_type(then, otherwise))
    return both.take(np.arange(len(then)) + np.where(condition, 0, len(then))).set_axis(then.index)


def other_spellings(*tables: Any) -> dict[int, dict[str, str]]:
    """Map the names that an earlier table has only in another case to those, by table."""
    renames: dict[int, dict[str, str]] = {}
    spellings: dict[str, set[str]] = {}
    for at, table in enumerate(tables):
        own: dict[str, set[str]] = {}
        for name in table.columns if len(table) else ():
            own.setdefault(str(name).casefold(), set()).add(name)
        for key, names in own.items():
            if names.isdisjoint(spellings.setdefault(key, names)):
                renames.setdefault(at, {})[min(names)] = min(spellings[key])
    return renames


def append_tables(*tables: Any) -> Any:
    """Like `append_rows`, but refuse names that would match except for their case."""
    for at, names in other_spellings(*tables).items():
        raise ValueError(f"Column names differ only in case. In table {at + 1}, rename {names}.")
    return append_rows(*tables)


def append_rows(*tables: Any) -> Any:
    """Return tables one below the other, with their columns matched by name."""
    if len({tuple(table.dtypes.items()) for table in tables}) == 1:
        return pd.concat(tables, ignore_index=True)
    columns = {}
    for name in dict.fromkeys(name for table in tables for name in table.columns):
        parts = [t[name] if name in t else pd.Series(None, t.index, object) for t in tables]
        notes = (json.loads(table.attrs.get(STRING_TYPES, "{}")) for table in tables)
        is_declared = any(each.get(name) == "double" for each in notes)
        if not is_declared and any(x.dtype.kind != "f" and x.count() for x in parts):
            # pandas gives floats to a column without values
            parts = [x.astype(object) if x.dtype == "f8" and not x.count() else x for x in parts]
        parts = [each for each in parts if len(each) or each.dtype != object] or parts
        columns[name] = pd.concat(common_type(*parts), ignore_index=True)
    return pd.DataFrame(columns, copy=False)


def melt_columns(table: Any, id_vars: list[str], value_vars: Any = None, **names: str) -> Any:
    """Turn columns into rows."""
    chosen = value_vars or list(table.columns.drop(id_vars))
    result = table.melt(id_vars, chosen, **names)
    if table[chosen].dtypes.nunique() > 1:
        parts = [table[name].to_frame("value") for name in chosen]
        result[names["value_name"]] = append_rows(*parts)["value"]
    return result


__all__ = (
    "append_rows",
    "append_tables",
    "as_type",
    "choose_cells",
    "common_order",
    "common_type",
    "fits_floats",
    "melt_columns",
    "other_spellings",
)
