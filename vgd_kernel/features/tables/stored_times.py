"""Converts times to the format of an existing SQLite column, and checks that decimals fit floats.

SQLite compares times as text, so a second format would defeat unique keys, groups and sorting.
These functions are also copied into exported scripts.
"""

import re
from decimal import Decimal
from typing import Any

ISO_TIME = re.compile(r"(\d{4}-\d\d-\d\d)([T ]?)([\d:.]*)(Z|[+-][\d:]+|)")
MIDNIGHT = "00:00:00.000000000"
DAY = "0000-00-00"
OTHER_FORMAT = (
    "Column {} has another date format in the file than in the new rows, which use ISO. To match "
    "the file, convert the column to text first."
)


def fits_float(value: Decimal | None) -> bool:
    """Return whether a float preserves all digits of a decimal."""
    return value is None or not value.is_finite() or Decimal(repr(float(value))) == value


def stored_time(database: Any, table: str, name: str) -> Any:
    """Return a column's first value; of several times, the one that shows their format."""
    first_rows = f"SELECT {name} AS t FROM {table} LIMIT 1000"  # noqa: S608 - names are quoted
    query = f"SELECT t FROM ({first_rows}) WHERE t <> '' LIMIT 20"  # noqa: S608
    stored = [cell for (cell,) in database.execute(query).fetchall()]
    times = (cell for cell in stored if ISO_TIME.fullmatch(str(cell)))
    model = min(times, key=len, default=max(stored, key=lambda x: isinstance(x, str), default=None))
    if ISO_TIME.fullmatch(str(model)) and len(str(model)) == len(DAY):  # add the separator of times
        query = f"SELECT t FROM ({first_rows}) WHERE t GLOB '????-??-??[T ]*' LIMIT 1"  # noqa: S608
        return str(model) + "".join(
            cell[len(DAY)] for (cell,) in database.execute(query).fetchall()
        )
    return model


def spelled_like(cell: Any, stored: Any) -> Any:
    """Return an ISO time in the format of a stored one, as far as that loses nothing."""
    time = isinstance(cell, str) and ISO_TIME.fullmatch(cell)
    if not (time and (model := ISO_TIME.fullmatch(stored))):
        return cell
    day, separator, clock, zone = time.groups()
    padded, length = clock + MIDNIGHT[len(clock) :], len(model[3])
    if padded[length:] == MIDNIGHT[length:] and (length or not zone):
        clock = padded[:length]
    zone = "Z" if model[4] == "Z" and zone == "+00:00" else zone
    return day + (clock and (model[2] or separator) + clock) + zone


def zone_conflicts(times: Any, database: Any, table: str, name: str) -> list[str]:
    """Return a warning if new times would give a column some with a time zone and some without."""
    have_zone = {getattr(time, "tzinfo", None) is not None for time in times}
    if stored := ISO_TIME.fullmatch(str(stored_time(database, table, name))):
        have_zone.add(bool(stored[4]))
    if len(have_zone) < 2:
        return []
    return [
        f"Column {name} now has times with and without a time zone, which SQLite's date "
        'functions take for UTC. Give them all a zone, or none, with "dates and text".'
    ]


def with_stored_time_format(
    rows: Any, database: Any, table: str, columns: dict[int, str]
) -> tuple[Any, list[str]]:
    """Return rows with the ISO times of some columns, by position and quoted name; and warnings."""
    formats, warnings = {}, []
    for at, name in columns.items():
        if isinstance(stored := stored_time(database, table, name), int | float):
            raise ValueError(
                f"column {name} stores numbers, such as {stored}, but the new rows have times. "
                "Convert them to the same kind of number first"
            )
        if isinstance(stored, str) and ISO_TIME.fullmatch(stored):
            formats[at] = stored
        elif stored:
            warnings.append(OTHER_FORMAT.format(name))

    def formatted(row: Any) -> list[Any]:
        return [spelled_like(x, formats[at]) if at in formats else x for at, x in enumerate(row)]

    return map(formatted, rows) if formats else rows, warnings
