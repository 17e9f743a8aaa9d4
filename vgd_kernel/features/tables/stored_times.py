"""Appends times to SQLite in the format that a column already uses. Exported scripts get a copy.

SQLite compares times as text, so a second format would defeat unique keys, groups and sorting.
"""

from __future__ import annotations

import re
from typing import Any


def with_stored_time_format(rows: Any, database: Any, table: str, columns: dict[int, str]) -> Any:
    """Return rows with the ISO times of some columns, given by position and quoted name."""
    separators = {}
    for at, name in columns.items():
        first_rows = f"SELECT {name} AS t FROM {table} LIMIT 1000"  # noqa: S608 - names are quoted
        query = f"SELECT t FROM ({first_rows}) WHERE t <> '' LIMIT 1"  # noqa: S608
        for (stored,) in database.execute(query).fetchall():
            if match := re.match(r"\d{4}-\d\d-\d\d([T ]|$)", str(stored)):
                separators[at] = match[1]

    def formatted(row: Any) -> list[Any]:
        cells = list(row)
        for at, separator in separators.items():
            if text := cells[at]:
                day, time = text[:10], text[11:] or "00:00:00"
                is_day = not separator and time == "00:00:00"
                cells[at] = day if is_day else day + (separator or text[10]) + time
        return cells

    return map(formatted, rows) if separators else rows


__all__ = ("with_stored_time_format",)
