"""Finds what a file format cannot hold: a lost value is a warning, and another form is a note."""

from __future__ import annotations

import datetime
from collections.abc import Iterator
from decimal import Decimal
from typing import Any

import numpy as np
import pandas as pd
import pyarrow as pa

from vgd_kernel.features.tables.formats.options import Format, listed, quoted
from vgd_kernel.features.tables.formats.script_writing import (
    EXACT_IN_EXCEL,
    for_excel,
    plain,
)
from vgd_kernel.features.tables.pandas_helpers import arrow_columns, strings
from vgd_kernel.features.tables.pandas_helpers.notation import NULL_MARKERS
from vgd_kernel.features.tables.steps.columns import stray_word_columns
from vgd_kernel.features.tables.steps.integers import magnitude
from vgd_kernel.features.tables.steps.table import kind_of
from vgd_kernel.toolkit.values.table_values import json_losses

_NESTED: set[type] = {list, dict, np.ndarray}
_LACKING_TYPES: dict[Format, set[type]] = {
    "csv": _NESTED | {bytes},
    "excel": _NESTED | {bytes},
    "json": {bytes},
    "jsonl": {bytes},
    "sqlite": _NESTED,
}
"""The values that cannot be read back from a format."""


def losses(frame: pd.DataFrame, format: Format) -> Iterator[str]:
    """Yield a warning for each row or column that loses information in a format."""
    if format in ("csv", "excel") and len(frame) and frame.tail(1).isna().all(axis=None):
        yield f"The last row is empty in {listed([*frame])}, so it may not be read back."
    for name, column in frame.items():
        if format == "excel":
            yield from _excel_losses(quoted(name), column)
        if format in ("json", "jsonl") and strings.is_nested(column):
            yield from json_losses(name, pa.array(column))
        elif format in _LACKING_TYPES and _cell_types(column) & _LACKING_TYPES[format]:
            yield (
                f"Column {quoted(name)} has lists, objects or bytes, which were written as text. "
                "To keep them, use Parquet."
            )


def _cell_types(column: pd.Series[Any]) -> set[type]:
    if isinstance(column.dtype, pd.ArrowDtype) and column.dtype.kind != "M":
        return set(map(type, column.dropna().head(1)))
    return set(map(type, column)) if column.dtype == object else set()


def _excel_losses(name: str, column: pd.Series[Any]) -> Iterator[str]:
    if hasattr(column.dtype, "tz"):
        yield f"Column {name} was written as local times: Excel has no time zones."
        column = column.dt.tz_localize(None)
    if column.dtype.kind == "O" and any(map(_is_rounded, column)):
        yield f"Column {name} was rounded: Excel has 15 digits. To keep all, use CSV."
    elif _has_microseconds(column):
        yield f"Column {name} was rounded: Excel has no microseconds. CSV keeps them."


def blanks(frame: pd.DataFrame, format: Format) -> Iterator[tuple[str, str | None]]:
    """Yield (column, blank) for each "", "NaN" or None, where the format writes these alike."""
    if format in ("parquet", "feather"):
        return
    for name, column in frame.items():
        if arrow_columns.stored_nans(column) is not None:
            yield str(name), "NaN"
        if format not in ("csv", "excel"):
            continue
        if column.dtype.kind in "OU" and kind_of(column) == "text":
            if column.hasnans:
                yield str(name), None
            if column.isin([""]).any():
                yield str(name), ""
        elif column.dtype == object and len(column) and not column.count():  # it may be text
            yield str(name), None


def merged_blanks(cells: set[tuple[str, str | None]]) -> Iterator[str]:
    """Yield the warnings about the columns whose `blanks` cannot be told apart."""
    if names := sorted(name for name, cell in cells if cell is None and (name, "") in cells):
        yield (
            f"Empty strings and empty cells in {listed(names)} were written alike. To keep them "
            "apart, fill the empty cells in a formula, or use Parquet."
        )
    if names := sorted(name for name, cell in cells if cell == "NaN"):
        yield f"NaN in {listed(names)} was written as an empty cell. To keep it, use Parquet."


def change_notes(frame: pd.DataFrame, format: Format) -> Iterator[str]:
    """Yield a log line for each column that is written in another form, but loses no value."""
    frame = plain(frame)
    if not frame.columns.is_unique:  # the writer refuses it
        return
    if format in ("parquet", "feather"):
        text_columns = list(arrow_columns.zoned_times(frame))
    else:
        text_columns = [name for name in frame.columns if _becomes_text(frame[name], format)]
    for name in text_columns:
        yield f"Column {quoted(name)} was written as text where the format has no type for it."
    if format == "excel":
        for name in numeric_text_columns(frame):
            yield f"The numbers in text column {quoted(name)} were written as numeric cells."
    elif format not in ("parquet", "feather"):
        for label, dtype in frame.dtypes.items():
            if "/" in (zone := str(getattr(dtype, "tz", ""))):
                yield f"Column {quoted(label)} is written without its time zone's name, {zone}."


def _becomes_text(column: pd.Series[Any], format: Format) -> bool:
    """Return whether a format with types stores some of a column's other values as text."""
    if format != "excel":
        return format == "sqlite" and column.dtype.kind == "m"
    if column.dtype.kind == "M":
        return bool((column.dt.year < 1900).any())
    if magnitude(column) >= EXACT_IN_EXCEL:
        return True
    if column.dtype.kind != "O":
        return False
    candidates = [cell for cell in column if type(cell) in (Decimal, datetime.date)]
    return str in map(type, for_excel(pd.Series(candidates, dtype=object)))


def _has_microseconds(column: pd.Series[Any]) -> bool:
    if column.dtype.kind in "Mm" and isinstance(column.dtype, np.dtype):
        return not column.dt.floor("ms").equals(column)
    cells = column.dropna() if column.dtype.kind in "MO" else ()
    return any(getattr(cell, "microsecond", 0) % 1000 for cell in cells)


def _is_rounded(cell: Any) -> bool:
    is_quotient = isinstance(cell, Decimal) and len(f"{cell:f}".partition(".")[2]) >= 12
    return is_quotient and Decimal(str(float(cell))) != cell  # other long decimals become text


def numeric_text_columns(frame: pd.DataFrame | None) -> list[str]:
    """Return the numeric columns with words; one with only NULL or NA is text in its source."""
    if frame is None:
        return []
    words = {name: frame[name].dropna().str.lower() for name in stray_word_columns(frame)}
    return [
        name
        for name, x in words.items()
        if not (x.isin(NULL_MARKERS) | x.str.contains(r"\d")).all()
    ]
