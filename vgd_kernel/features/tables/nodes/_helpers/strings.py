"""Detects, converts and splits text columns: dtype ``str`` in pandas 3, ``object`` in pandas 2."""

from __future__ import annotations

from typing import Any

import pandas as pd


def text_is_object() -> bool:
    """Return whether pandas stores text as Python objects, as it does before version 3."""
    return not isinstance(pd.api.types.pandas_dtype("str"), pd.StringDtype)


def is_strings(values: Any) -> bool:
    """Return whether a column is text, in a dtype that this version of pandas uses for it."""
    if values.dtype == object and text_is_object():
        return pd.api.types.infer_dtype(values) == "string"
    return isinstance(values.dtype, pd.StringDtype)


def as_strings(values: Any) -> Any:
    """Convert to strings; in pandas 2, astype("str") turns an empty cell into "nan"."""
    return values.astype("string" if text_is_object() else "str")


def split_rows(table: Any, name: str, texts: Any, separator: str) -> Any:
    """Repeat each row for each part of its text. An empty cell keeps its row."""
    lists = texts.reset_index(drop=True).str.split(separator or None, regex=False)
    parts = lists.explode()
    rows = table.take(parts.index).reset_index(drop=True)
    rows[name] = as_strings(parts).str.strip().array
    return rows


__all__ = ("as_strings", "is_strings", "split_rows", "text_is_object")
