"""Summarizes a table for a form: column types, examples, histograms and the first rows."""

from __future__ import annotations

import datetime
from collections.abc import Container
from typing import TYPE_CHECKING, Any

from vgd_kernel.toolkit.values.table_values import type_name

if TYPE_CHECKING:
    import pandas as pd

MAX_COLUMNS = 1000
"""Columns that a form offers."""

SHOWN_COLUMNS = 40
"""Columns that have a histogram and rows."""

SHOWN_ROWS = 30
BARS = 12

MAX_VALUES = 200
"""A form lists this many of a column's most frequent values; others must be typed."""

MAX_CELL_LENGTH = 80


def summarize(table: pd.DataFrame) -> dict[str, Any]:
    """Return ``rows`` and ``width`` (counts), ``columns`` and ``head``, as JSON data.

    A column has ``name``, ``type`` and ``example``; the first `SHOWN_COLUMNS` also ``missing``,
    ``bars`` (label and count of each) and ``range``. In ``head`` what is missing is None.
    """
    table = _with_index(table)
    columns, cells = [], []
    for position, name in enumerate(table.columns[:MAX_COLUMNS]):
        column = table.iloc[:, position]
        present = column.dropna() if position < SHOWN_COLUMNS else column.head(100).dropna()
        kind = type_name(present)
        example = cell_text(present.iloc[0]) if len(present) else ""
        facts: dict[str, Any] = {"name": str(name), "type": kind, "example": example}
        if position < SHOWN_COLUMNS:
            facts |= {"missing": len(column) - len(present), **_histogram(present, kind)}
            head = column.head(SHOWN_ROWS)
            pairs = zip(head, head.isna(), strict=True)
            cells.append([None if is_missing else cell_text(cell) for cell, is_missing in pairs])
        columns.append(facts)
    rows = [list(row) for row in zip(*cells, strict=True)]
    return {"rows": len(table), "width": table.shape[1], "columns": columns, "head": rows}


def frequent_values(table: pd.DataFrame, names: Container[str]) -> dict[str, list[tuple[str, int]]]:
    """Return the most frequent values of some columns as strings, with their counts."""
    table = _with_index(table)
    return {
        str(name): [
            (_full_text(value), int(count))
            for value, count in _counts(table.iloc[:, position].dropna()).head(MAX_VALUES).items()
        ]
        for position, name in enumerate(table.columns)
        if str(name) in names
    }


def cell_text(value: Any) -> str:
    """Return a value as a short string.

    >>> cell_text(0.1 + 0.2), cell_text(1234567.891), cell_text(datetime.datetime(2025, 3, 1))
    ('0.3', '1234567.891', '2025-03-01')
    """
    if isinstance(value, float):
        return f"{round(float(value), 4):.15g}" if abs(value) >= 1 else f"{value:.4g}"
    text = _full_text(value)
    return text if len(text) <= MAX_CELL_LENGTH else f"{text[: MAX_CELL_LENGTH - 1]}…"


def _full_text(value: Any) -> str:
    if isinstance(value, datetime.datetime):
        return str(value).removesuffix(" 00:00:00")
    return str(value).lower() if type(value).__name__ in ("bool", "bool_") else str(value)


def _with_index(table: pd.DataFrame) -> pd.DataFrame:
    """Return a table in which an index that has a name is a column."""
    is_named = any(name is not None for name in table.index.names)
    return table.reset_index(allow_duplicates=True) if is_named else table


def _counts(present: pd.Series[Any]) -> pd.Series[int]:
    is_mixed = present.dtype == object  # lists and objects in cells cannot be counted
    counts = (present.map(_full_text) if is_mixed else present).value_counts()
    return counts[counts > 0]  # a category may be unused


def _histogram(present: pd.Series[Any], kind: str) -> dict[str, Any]:
    """Return bars over the range of numbers and dates, else those of the most frequent values."""
    import numpy as np
    import pandas as pd

    if kind == "number":
        numbers = present.to_numpy(dtype=float)
        numbers = numbers[np.isfinite(numbers)]
    elif kind == "date":
        moments = pd.to_datetime(present, utc=True, errors="coerce").dropna()
        if zone := getattr(next(iter(present), None), "tzinfo", None):  # as the cells show them
            moments = moments.dt.tz_convert(zone)
        numbers = moments.dt.tz_localize(None).to_numpy(dtype="datetime64[s]").astype(float)
    else:
        counts = _counts(present)
        bars = [(cell_text(value), int(count)) for value, count in counts.head(BARS).items()]
        return {"bars": bars, "range": f"{len(counts):,} value{'' if len(counts) == 1 else 's'}"}
    if not len(numbers):
        return {"bars": [], "range": ""}
    low, high = float(numbers.min()), float(numbers.max())

    def label(number: float) -> str:
        if kind == "date":
            unit: Any = "D" if high - low > 3 * 86_400 else "m"
            return str(np.datetime64(int(number), "s").astype(f"datetime64[{unit}]"))
        return f"{number:,.0f}" if 10_000 <= abs(number) < 1e12 else f"{number:.4g}"

    if low == high:
        return {"bars": [(label(low), len(numbers))], "range": label(low)}
    step = high / BARS - low / BARS  # the difference itself may overflow
    places = np.clip((numbers / BARS - low / BARS) / (step or 1) * BARS, 0, BARS - 1).astype(int)
    bars = [
        (f"from {label(low + step * place)}", int(count))
        for place, count in enumerate(np.bincount(places, minlength=BARS))
    ]
    return {"bars": bars, "range": f"{label(low)} to {label(high)}"}
