"""A column of CSV as numbers, however its country writes them, so that filters can compare."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Mapping


def _pattern(point: str, thousands: str) -> re.Pattern[str]:
    whole = rf"0|[1-9]\d{{0,14}}|[1-9]\d{{0,2}}(?:[{thousands}' ]\d{{3}}){{1,4}}"  # 007 is a code
    return re.compile(rf"(-?(?:{whole}))(?:[{point}](\d+))?([eE][+-]\d\d?)?", re.A)


_STYLES = (_pattern(".", ","), _pattern(",", "."))


def typed_column(name: str, cells: Mapping[int, str]) -> dict[int, str | int | float]:
    """Return the cells by row, numbers as numbers; the whole column decides what 1.234 is.

    >>> typed_column("price", {2: "1.234", 3: "9,5", 4: "n/a"})
    {2: 1234, 3: 9.5, 4: 'n/a'}

    Raises:
        ValueError: Nothing in the column tells what a number means.
    """
    readings = [{row: _read(text, style) for row, text in cells.items()} for style in _STYLES]
    failures = [sum(isinstance(value, str) for value in each.values()) for each in readings]
    if failures[0] == failures[1]:
        for row, text in cells.items():
            if readings[0][row] != readings[1][row]:
                raise ValueError(
                    f'"{text}" in row {row} of the column {name} may have a decimal sign or a '
                    "thousands separator; save the table as .xlsx, or without separators and "
                    "with a fourth decimal"
                )
    return readings[failures.index(min(failures))]


def _read(text: str, style: re.Pattern[str]) -> str | int | float:
    match = style.fullmatch(unicodedata.normalize("NFKC", text).replace("−", "-"))
    if match is None:
        return text
    whole = re.sub(r"[^\d-]", "", match[1])
    return float(f"{whole}.{match[2] or 0}{match[3] or ''}") if match[2] or match[3] else int(whole)


__all__ = ("typed_column",)
