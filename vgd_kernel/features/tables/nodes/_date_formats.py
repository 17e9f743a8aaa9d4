"""Reading a column of texts as dates: one format for the whole column, never one for each cell.

pandas' own guess reads 01/02 as January and 13/02 as February in the same column.
"""

from __future__ import annotations

import re
from collections import Counter
from typing import Literal

from vgd_kernel.features.tables.nodes._columns import converted, texts, utc
from vgd_kernel.features.tables.nodes._table import Table, literal
from vgd_kernel.features.tables.preview import FieldError

Order = Literal["auto", "day", "month", "seconds", "excel", "format"]

_LOOKED_AT = 2000
_TIME = re.compile(r"(,? +|T)\d\d?:\d\d(:\d\d(\.\d+)?)?( ?[AaPp][Mm])?$")
_NUMERIC = re.compile(r"\d\d?([./-])\d\d?\1(\d{4}|\d\d)")
_UNMISTAKABLE = (
    "%Y/%m/%d", "%Y.%m.%d", "%d %b %Y", "%d %B %Y", "%d. %B %Y", "%d-%b-%Y", "%d-%b-%y",
    "%b %d, %Y", "%B %d, %Y", "%b %d %Y", "%B %Y", "%b %Y",
)  # fmt: skip


def read_dates(table: Table, name: str, order: Order, format: str) -> str:
    """Return the code of a column as dates.

    Args:
        table: Has the column.
        name: Of the column.
        order: Which of day and month comes first; or what its numbers count; or ``format``.
        format: For ``strptime``.

    Raises:
        FieldError: Most are no dates, or day and month cannot be told apart.
    """
    if table.kind(name) == "date":
        return f"pd.to_datetime({table.column(name)})"
    if order in ("seconds", "excel"):
        unit = 'unit="s"' if order == "seconds" else 'unit="D", origin="1899-12-30"'
        source, arguments = f'pd.to_numeric({table.column(name)}, errors="coerce")', unit
    else:
        format = format if order == "format" else _guess(table, name, order)
        source, arguments = f"{texts(table, name)}.str.strip()", f"format={literal(format)}"
        arguments += "" if table.frame is None else utc(table.frame[name])
    code = f'pd.to_datetime({source}, {arguments}, errors="coerce")'
    advice = "Choose how the dates are written, or another column."
    return converted(table, name, code, "date", advice, "order")


def _guess(table: Table, name: str, order: Order) -> str:
    """Return the format that reads most of a column."""
    import pandas as pd

    if table.frame is None:
        raise FieldError(
            "the table is not known, so the format of its dates is not; expected a source that "
            "can be read. Give the format.",
            field="order",
        )
    values = table.frame[name].dropna().drop_duplicates().astype("string").str.strip()
    if len(values) > _LOOKED_AT:  # one time of each day: a log's first rows may all be 01/01
        values = values[~values.str.replace(_TIME.pattern, "", regex=True).duplicated()]
        values = values.head(_LOOKED_AT)
    time = next(iter(Counter(map(_time_format, values)).most_common(1)), ("", 0))[0]
    shapes = Counter((m[1], len(m[2])) for value in values if (m := _NUMERIC.match(value)))
    sign, digits = next(iter(shapes.most_common(1)), (("/", 4), 0))[0]
    year = "%Y" if digits == 4 else "%y"
    day_first, month_first = (
        sign.join((*two, year)) + time for two in (("%d", "%m"), ("%m", "%d"))
    )
    numeric = {"day": [day_first], "month": [month_first]}.get(order, [day_first, month_first])
    formats = [*numeric, "ISO8601", *(format + time for format in _UNMISTAKABLE)]
    read = {f: pd.to_datetime(values, format=f, errors="coerce", utc=True) for f in formats}
    best = max(formats, key=lambda format: read[format].count())
    if order == "auto" and best == day_first and sign != ".":  # with points, the day is first
        differs = (read[day_first] != read[month_first]) & read[day_first].notna()
        if read[day_first].count() == read[month_first].count() and differs.any():
            raise FieldError(
                f'in column "{name}", "{values[differs].iloc[0]}" can be read in two ways; '
                'expected to know which of day and month comes first. Choose it in "Written as".',
                field="order",
            )
    return best


def _time_format(text: str) -> str:
    if (time := _TIME.search(text)) is None:
        return ""
    gap, seconds, fraction, half = time.groups()
    clock = ("%I:%M" if half else "%H:%M") + ":%S" * bool(seconds) + ".%f" * bool(fraction)
    return gap + clock + (half[:-2] + "%p" if half else "")


__all__ = ("Order", "read_dates")
