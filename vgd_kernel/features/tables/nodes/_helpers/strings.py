"""Detects and converts text columns: dtype ``str`` in pandas 3, ``object`` in pandas 2."""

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


__all__ = ("as_strings", "is_strings", "text_is_object")
