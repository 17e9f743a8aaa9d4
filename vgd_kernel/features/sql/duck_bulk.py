"""Turns an ``INSERT … VALUES`` for many rows into one ``INSERT … SELECT``, for DuckDB."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from itertools import accumulate
from typing import Any

import pyarrow

from vgd_kernel.features.sql.statements import Statement, tokens_of

SOURCE = "vgd_rows"

_SCALARS = (int, float, str, bytes, date, time, timedelta, Decimal)
_ROW_BY_ROW = frozenset({"select", "from", "default", "complete"})
"""A subquery may read the rows before it, and a chat model must not be asked twice."""


def as_select(statement: Statement) -> str | None:
    """Return the statement with `SOURCE` in place of its one row; None if it has another form."""
    text = statement.with_marks(f" {SOURCE}.p{at} " for at in range(len(statement.keys)))
    tokens = tokens_of(text, "duckdb")
    words = [token.lower() for token in tokens]
    if statement.verb != "insert" or words.count("values") != 1 or _ROW_BY_ROW & {*words}:
        return None
    at = words.index("values")
    try:
        start = words.index("(", at)
        end = start + list(accumulate((w == "(") - (w == ")") for w in words[start:])).index(0)
    except ValueError:
        return None
    head, row, tail = map("".join, (tokens[:at], tokens[start + 1 : end], tokens[end + 1 :]))
    if SOURCE in tail or tail.lower().split()[:2] not in ([], ["on", "conflict"]):
        return None
    return f"{head} SELECT {row} FROM {SOURCE} {tail}"  # noqa: S608 - the node's own SQL


def as_table(rows: Sequence[Sequence[Any]]) -> Any:
    """Return rows as an Arrow table; None if that would convert a value."""
    arrays = {}
    for at, cells in enumerate(zip(*rows, strict=True)):
        kinds = set(map(type, cells)) - {type(None)}
        if len(kinds) > 1 or not all(issubclass(kind, _SCALARS) for kind in kinds):
            return None
        if any(issubclass(kind, (datetime, time)) for kind in kinds):
            zoned = {cell.tzinfo is not None for cell in cells if cell is not None}
            if True in zoned and (len(zoned) > 1 or time in kinds):
                return None
        try:
            arrays[f"p{at}"] = pyarrow.array(cells)
        except (pyarrow.ArrowException, OverflowError, TypeError):
            return None
    return pyarrow.table(arrays)
