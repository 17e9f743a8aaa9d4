"""Holds columns in Arrow's types where NumPy has no exact one, and converts them to objects.

A table of Python objects notes the former types in its ``attrs``, so that they can be restored.
"""

from __future__ import annotations

import json
import re
from typing import Any

import numpy as np
import pandas as pd

ARROW_TYPES = "arrow_types"


def is_held(kind: Any) -> bool:
    """Return whether a column of an Arrow type has that type in pandas too."""
    names = r"decimal|date|time\d|null|(\w+_)?(binary|list)|struct|map|extension<arrow.uuid"
    return bool(re.match(names, str(kind)))


def held_columns(frame: Any) -> dict[int, Any]:
    """Return the Arrow types that `is_held` accepts, by the position of their column."""
    kinds = (getattr(dtype, "pyarrow_dtype", "") for dtype in frame.dtypes)
    return {at: kind for at, kind in enumerate(kinds) if is_held(kind)}


def from_arrow(table: Any) -> Any:
    """Convert an Arrow table without changing a type or a value."""
    held = {kind: pd.ArrowDtype(kind) for kind in table.schema.types if is_held(kind)}
    frame = table.to_pandas(use_threads=len(table) > 50_000, types_mapper=held.get)
    for name, cells in zip(table.column_names, table.columns, strict=True):
        kind = str(cells.type)
        if cells.null_count and name in frame and re.fullmatch(r"u?int\d+|bool", kind):
            nullable = kind.replace("u", "U").replace("i", "I").replace("bool", "boolean")
            types = {cells.type: pd.api.types.pandas_dtype(nullable)}
            frame[name] = cells.to_pandas(types_mapper=types.get).array
    return frame


def to_arrow(frame: Any, schema: Any = None) -> Any:
    """Return the Arrow table to be written; no type depends on the size of the values."""
    import pyarrow as pa

    frame = frame.copy(deep=False)
    frame.attrs.pop(ARROW_TYPES, None)
    table = pa.Table.from_pandas(frame, schema, preserve_index=False)
    for at, kind in enumerate(table.schema.types):
        if pa.types.is_decimal128(kind) and frame.iloc[:, at].dtype == object:
            wide = table[at].cast(pa.decimal128(38, kind.scale))
            table = table.set_column(at, table.field(at).with_type(wide.type), wide)
    notes = table.schema.pandas_metadata
    for at in held_columns(frame):  # pandas cannot parse the names of these dtypes
        notes["columns"][at]["numpy_type"] = "object"
    return table.replace_schema_metadata({**table.schema.metadata, b"pandas": json.dumps(notes)})


def object_cells(array: Any) -> Any:
    """Return an Arrow array as Python objects; nested integers stay exact beside nulls."""
    return array.to_pandas(integer_object_nulls=True).to_numpy(dtype=object, copy=True)


def as_objects(frame: Any) -> Any:
    """Return a table with Decimals, dates, arrays, dicts and None instead of Arrow's types."""
    result, held = frame.copy(deep=False), held_columns(frame)
    if not held:
        return frame
    import pyarrow as pa

    for at in held:
        cells = object_cells(pa.array(frame.iloc[:, at]))
        result.isetitem(at, pd.Series(cells, frame.index, dtype=object))
    schema = pa.schema({str(frame.columns[at]): kind for at, kind in held.items()})
    result.attrs[ARROW_TYPES] = schema.serialize().to_pybytes().hex()
    return result


def as_declared(frame: Any, *sources: Any) -> Any:
    """Undo `as_objects`, of a table or its sources, where the values still fit exactly."""
    notes = [text for each in sources or [frame] if (text := each.attrs.get(ARROW_TYPES))]
    if not notes or not frame.columns.is_unique:
        return frame
    import pyarrow as pa

    result = frame.copy(deep=False)
    result.attrs.pop(ARROW_TYPES, None)
    schemas = (pa.ipc.read_schema(pa.py_buffer(bytes.fromhex(text))) for text in notes)
    for field in (field for schema in schemas for field in schema):
        if field.name not in result.columns or result[field.name].dtype != object:
            continue
        cells = frame[field.name].to_numpy(na_value=None)
        try:
            array = pa.array(cells, field.type)
        except (pa.ArrowException, TypeError, ValueError, OverflowError):
            continue
        before, after = cells.tolist(), object_cells(array).tolist()
        with np.printoptions(threshold=2**62, floatmode="unique"):  # arrays have no plain ==
            if repr(before) == repr(after) if field.type.num_fields else before == after:
                result[field.name] = pd.arrays.ArrowExtensionArray(array)
    return result


__all__ = ("as_declared", "as_objects", "held_columns")
