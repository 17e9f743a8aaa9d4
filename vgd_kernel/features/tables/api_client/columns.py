"""Gives each increment the columns of the job's earlier ones, which JSON does not declare."""

from __future__ import annotations

from base64 import b64decode, b64encode
from collections.abc import Collection
from typing import Any

import pandas as pd
import pyarrow as pa

from vgd_kernel.features.tables.pandas_helpers.arrow_columns import (
    from_arrow,
    to_arrow,
    with_string_types,
)

_SAMPLE_ROWS = 1000
_PAGINATION = b"pagination"


def with_known_columns(frame: pd.DataFrame, schema: str, declared: Collection[str]) -> pd.DataFrame:
    """Return a table with the columns of a schema first; those without values get its types."""
    if not (known := _types(schema)):
        return frame
    nulls = from_arrow(pa.table({name: pa.nulls(len(frame), known[name]) for name in known}))
    columns = dict(nulls.items())
    for name in frame.columns:
        is_known = name in known or any(each.startswith(f"{name}.") for each in known)
        if name in known and pa.types.is_list(known[name]) and _has_only_empty_lists(frame[name]):
            cells = pa.array(frame[name], known[name], from_pandas=True)
            columns[name] = from_arrow(pa.table({name: cells}))[name]
        elif frame[name].count() or name in declared or not is_known:
            columns[name] = frame[name]
    result = pd.DataFrame(columns)
    result.attrs = frame.attrs
    with_string_types(result, [frame, nulls])
    return result


def schema_of(frame: pd.DataFrame, pagination: str = "") -> str:
    """Return a table's columns and types in the form that a watermark stores.

    Args:
        pagination: A hash of the settings that read it. As the schema's metadata, it needs no new
            column in the store.
    """
    fields = [(name, _type_of(frame[[name]])) for name in frame.columns]
    schema = pa.schema(fields, metadata={_PAGINATION: pagination} if pagination else None)
    return b64encode(schema.serialize().to_pybytes()).decode()


def names_of(schema: str) -> list[str]:
    return list(_types(schema))


def pagination_of(schema: str) -> str:
    """Return the hash that `schema_of` has stored, or an empty string."""
    return str((_parse(schema).metadata or {}).get(_PAGINATION, b"").decode())


def _has_only_empty_lists(column: pd.Series[Any]) -> bool:
    cells = column.dropna()
    return len(cells) > 0 and all(cell == [] for cell in cells)


def _type_of(column: pd.DataFrame) -> Any:
    try:
        return to_arrow(column.dropna().head(_SAMPLE_ROWS)).schema.types[0]
    except pa.ArrowException, OverflowError, TypeError, ValueError:  # its values are mixed
        return pa.null()


def _types(schema: str) -> dict[str, Any]:
    return {each.name: each.type for each in _parse(schema)}


def _parse(schema: str) -> Any:
    return pa.ipc.read_schema(pa.py_buffer(b64decode(schema))) if schema else pa.schema([])
