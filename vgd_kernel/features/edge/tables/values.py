"""Converts between message values and SQLite column values."""

from __future__ import annotations

import contextlib
import json
import math
from collections.abc import Mapping
from datetime import date
from numbers import Integral, Real
from typing import Any

from vgd_kernel.features.edge.table_model import MAX_VALUE_BYTES, ColumnType, Schema
from vgd_kernel.model.errors import FlowError

_EXPECTED: Mapping[ColumnType, str] = {
    "text": "a string",
    "integer": "an integer of at most 64 bits",
    "number": "a finite number",
    "boolean": "true or false",
    "json": "a JSON-serializable value",
}


def to_columns(schema: Schema, row: Any) -> dict[str, Any]:
    """Convert a row to SQLite values, with the column names spelled as in the schema.

    Raises:
        FlowError: It is not an object, or has an unknown column or an invalid value.
    """
    if not isinstance(row, Mapping):
        raise FlowError(
            f"Invalid row {row!r:.80}. A row must be an object with one value per column."
        )
    spelled = {column.lower(): column for column in schema.columns}
    values = {}
    for name, value in row.items():
        if (column := spelled.get(str(name).lower())) is None:
            raise FlowError(
                f"Table {schema.name} has no column {name!r:.80}. Available columns: "
                f"{', '.join(schema.columns)}. Add it to the node's columns, or omit it."
            )
        values[column] = None if value is None else _stored(column, schema.columns[column], value)
    return values


def _stored(column: str, kind: ColumnType, value: Any) -> Any:
    try:
        stored = _convert(kind, value)
        size_bytes = len(stored.encode()) if isinstance(stored, str) else 0
    except (ValueError, TypeError, OverflowError, RecursionError):
        seen = f"a {type(value).__name__}" if kind == "json" else f"{value!r:.80}"
        raise FlowError(f"Column {column} must be {_EXPECTED[kind]}, but got {seen}.") from None
    if size_bytes > MAX_VALUE_BYTES:
        raise FlowError(
            f"The value for column {column} is {size_bytes:,} bytes, which exceeds the limit of "
            f"{MAX_VALUE_BYTES:,}. Store large values in files."
        )
    return stored


def _convert(kind: ColumnType, value: Any) -> Any:
    """Convert a value losslessly. MQTT, CSV and forms deliver numbers as strings."""
    if kind == "json":
        return json.dumps(value, ensure_ascii=False, allow_nan=False, sort_keys=True)
    if kind == "boolean":
        truth = {"true": 1, "1": 1, "false": 0, "0": 0}.get(str(value).strip().lower())
        if truth is None:
            raise ValueError(value)
        return truth
    if kind == "text" and isinstance(value, date):
        return value.isoformat()
    if isinstance(value, bool) or not isinstance(value, (str, Real)):
        raise TypeError(value)
    if kind == "text":
        return str(value)
    if kind == "integer":
        whole = int(value) if isinstance(value, (str, Integral)) else int(float(value))
        if not -(2**63) <= whole < 2**63 or (not isinstance(value, str) and whole != value):
            raise ValueError(value)
        return whole
    if not math.isfinite(number := float(value)):
        raise ValueError(value)
    return number


def from_column(kind: str, value: Any) -> Any:
    """Convert an SQLite value to a message value."""
    if kind == "boolean" and value in (0, 1):
        return bool(value)
    if kind == "json" and isinstance(value, str):
        with contextlib.suppress(ValueError):  # it was cut in the conflict log
            return json.loads(value)
    return value
