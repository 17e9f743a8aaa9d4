"""The validation functions of "check table"."""

from typing import Any

import numpy as np
import pandas as pd


def require_columns(table: Any, names: list[str], exactly: bool = False) -> Any:
    """Return a table, after checking that it has some columns, or exactly those."""
    missing = [f'"{name}" is missing' for name in names if name not in table.columns]
    extra = [f'"{name}" is unexpected' for name in table.columns if exactly and name not in names]
    if missing or extra:
        raise ValueError(f"The table has the wrong columns: {', '.join(missing + extra)}.")
    return table


def require_row_count(table: Any, least: Any, most: Any) -> Any:
    """Return a table, after checking its number of rows; None is no limit."""
    if least is not None and len(table) < least:
        raise ValueError(f"The row count is {len(table):,}, but must be at least {least:,}.")
    if most is not None and len(table) > most:
        raise ValueError(f"The row count is {len(table):,}, but must be at most {most:,}.")
    return table


def has_empty_cell(table: Any) -> Any:
    """Return for each row whether it has a missing value or an empty string."""
    texts = table.loc[:, [dtype.kind in "OU" for dtype in table.dtypes]].astype("string")
    return table.isna().any(axis=1) | texts.isin([""]).any(axis=1)


def valid_rows(table: Any, problems: dict[str, Any], fail: bool = False) -> Any:
    """Return the rows that have none of the problems; with fail, raise if there are others."""
    is_bad = np.zeros(len(table), bool)
    for problem, flags in problems.items():
        if fail and flags.any():
            raise ValueError(f"{problem} in {flags.sum():,} of {len(table):,} rows.")
        is_bad |= flags.to_numpy(bool)
    return table[~is_bad]


def invalid_rows(table: Any, problems: dict[str, Any]) -> Any:
    """Return the rows that have a problem, with a last column that describes it."""
    texts = np.full(len(table), "", dtype=object)
    for problem, flags in problems.items():
        texts[flags.to_numpy(bool)] += f"; {problem}"
    name, is_bad = "problem", texts != ""
    while name in table.columns:
        name += "_2"
    return table[is_bad].assign(**{name: pd.array([t[2:] for t in texts[is_bad]], dtype="string")})


__all__ = ("has_empty_cell", "invalid_rows", "require_columns", "require_row_count", "valid_rows")
