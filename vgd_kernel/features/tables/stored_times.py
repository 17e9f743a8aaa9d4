"""Appends times to SQLite in the format that a column already uses. Exported scripts get a copy.

SQLite compares times as text, so a second format would defeat unique keys, groups and sorting.
"""

from __future__ import annotations

import re
from typing import Any

ISO_TIME = re.compile(r"(\d{4}-\d\d-\d\d)([T ]?)([\d:.]*)(Z|[+-][\d:]+|)")
MIDNIGHT = "00:00:00.000000000"


def with_stored_time_format(rows: Any, database: Any, table: str, columns: dict[int, str]) -> Any:
    """Return rows with the ISO times of some columns, given by position and quoted name."""
    formats = {}
    for at, name in columns.items():
        first_rows = f"SELECT {name} AS t FROM {table} LIMIT 1000"  # noqa: S608 - names are quoted
        query = f"SELECT t FROM ({first_rows}) WHERE t <> '' LIMIT 20"  # noqa: S608
        stored = [cell for (cell,) in database.execute(query).fetchall()]
        if stored and all(isinstance(cell, int | float) for cell in stored):
            raise ValueError(
                f"column {name} stores numbers, such as {stored[0]}, but the new rows have times. "
                "Convert them to the same kind of number first"
            )
        if times := [time for cell in stored if (time := ISO_TIME.fullmatch(str(cell)))]:
            separator = next((time[2] for time in times if time[2]), "")
            formats[at] = separator, min(len(time[3]) for time in times), times[0][4] == "Z"

    def formatted(row: Any) -> list[Any]:
        cells = list(row)
        for at, (separator, length, uses_z) in formats.items():
            if time := ISO_TIME.fullmatch(cells[at] or ""):
                day, own_separator, clock, zone = time.groups()
                padded = clock + MIDNIGHT[len(clock) :]
                if padded[length:] == MIDNIGHT[length:] and (length or not zone):  # loses nothing
                    clock = padded[:length]
                zone = "Z" if uses_z and zone == "+00:00" else zone
                cells[at] = day + (clock and (separator or own_separator) + clock) + zone
        return cells

    return map(formatted, rows) if formats else rows
