"""Converts times to the format of an existing SQLite column, and checks that decimals fit floats.

SQLite compares times as text, so a second format would defeat unique keys, groups and sorting.
These functions are also copied into exported scripts.
"""

from __future__ import annotations

import re
from decimal import Decimal
from functools import lru_cache
from typing import Any

ISO_TIME = re.compile(r"(\d{4}-\d\d-\d\d)([T ]?)([\d:.]*)(Z|[+-][\d:]+|)")
MIDNIGHT = "00:00:00.000000000"
DAY = "0000-00-00"
_ZEROS = str.maketrans("123456789", "0" * 9)
TIME_TYPE = re.compile(r"(?i)DATE|TIMESTAMP")
OTHER_DATE = re.compile(
    r"\s*(?:\d\d?([-./ ])(?:\d\d?|[A-Za-z]{3,9})\1(?:\d\d){1,2}|\d{4}([./])\d\d?\2\d\d?)(?![.\d])"
)
LOCAL_DATE = re.compile(  # also valid in Arrow
    r"^\s*(?:[0-3]?\d[-./ ](?:[0-3]?\d|[JFMASOND][A-Za-z]{2,8})[-./ ](?:19|20)\d\d"
    r"|[0-3]?\d/[0-3]?\d/\d\d|[0-3]\d\.[01]\d\.\d\d|\d\d?-[JFMASOND][A-Za-z]{2}-\d\d"
    r"|(?:19|20)\d\d(?:/\d\d?/\d\d?|\.\d\d\.\d\d)|[JFMASOND][a-z]{2,8} \d\d?, \d{4})"
    r"(?:\s*$|,? \d\d?:)"
)
DATES_AS_TEXT = (
    "Column {} stores dates that are not in ISO format as text, so SQL sorts and compares them "
    'wrongly, and formats may mix. Convert them first with "dates and text".'
)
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
    if time_format(model) == "iso" and len(str(model)) == len(DAY):  # add the separator of times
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


def time_format(cell: Any) -> str:
    """Return "iso", "number", the separator of another date format, or "" for other values."""
    if not isinstance(cell, str):
        return "number" * isinstance(cell, int | float)
    if ISO_TIME.fullmatch(cell):
        return "iso"
    return other[1] or other[2] * 2 if (other := OTHER_DATE.match(cell)) else ""


def has_local_dates(cells: Any) -> bool:
    return any(isinstance(cell, str) and LOCAL_DATE.match(cell) for cell in cells)


def time_conflict(cell: Any, stored: Any, name: str, type: str) -> str:
    """Return a warning if a cell does not suit a column with this type and this earlier value."""
    shape = (
        cell[:100].translate(_ZEROS) if isinstance(cell, str) else 0 if time_format(cell) else None
    )
    return _shape_conflict(shape, stored, name, type)


@lru_cache(256)
def _shape_conflict(cell: Any, stored: Any, name: str, type: str) -> str:
    own, usual = time_format(cell), time_format(stored)
    if own != "iso" and isinstance(cell, str) and cell.strip() and TIME_TYPE.match(type):
        return (
            f"Column {name} is stored as {type}, but SQLite keeps text such as 03/04/2024 as it "
            'is, and does not treat it as a date. Convert it first with "dates and text".'
        )
    is_mixed = bool(own and usual) and own != usual
    if own == usual == "iso":
        new, old = (ISO_TIME.findall(each)[0] for each in (cell, stored))
        if bool(new[3]) != bool(old[3]) and stored != DAY:  # which stands for no rows
            return (
                f"Column {name} now has times with and without a time zone, which SQLite's date "
                'functions take for UTC. Give them all a zone, or none, with "dates and text".'
            )
        is_mixed = {new[1], old[1]} == {"T", " "}
    elif own == "iso" and usual:
        return OTHER_FORMAT.format(name)
    if not is_mixed:
        return ""
    return (
        f"Column {name} now has several date formats, so SQL may sort and compare it wrongly. "
        "Convert the new rows to the format of the stored ones."
    )


def with_checked_times(
    rows: Any, database: Any, table: str, columns: dict[int, tuple[str, str]], warnings: list[str]
) -> Any:
    """Return rows that add each `time_conflict` to the warnings while they are inserted.

    ``columns`` has the quoted names and the stored types, by position.
    """
    models = {}
    for at, (name, type) in columns.items():
        if not re.match(r"(?i)\w*INT|REAL|DOUB|FLOA|DEC|BOOL|BLOB", type):
            stored = stored_time(database, table, name)
            if TIME_TYPE.match(type) or time_format(stored) not in ("", "number"):
                models[at] = stored

    def checked(row: Any) -> Any:
        for at, stored in models.items():
            if (text := time_conflict(row[at], stored, *columns[at])) and text not in warnings:
                warnings.append(text)
            if stored is None and time_format(row[at]):
                models[at] = row[at]
        return row

    return map(checked, rows) if models else rows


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
