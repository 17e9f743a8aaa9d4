"""Excel's number formats and merged cells, which change what a sheet displays."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from typing import Any, NamedTuple

_MERGED = re.compile(rb"""mergeCell\s+ref=["']([A-Z]{1,3})(\d+):[A-Z]+(\d+)""")
_TOKEN = re.compile(r'"([^"]*)"|\\(.)|\[\$([^\]-]*)[^\]]*\]|\[[^\]]*\]|[_*].|(General|.)')


class Formatted(NamedTuple):
    """A stored number and its displayed text."""

    value: Any
    shown: str

    def __str__(self) -> str:
        """Return both, so that a search finds either."""
        return f"{self.value} ({self.shown})"


def shown_rows(sheet: Any, longest_label: int) -> Iterator[list[Any]]:
    """Yield the rows of a read-only sheet; a label that is merged downward is in each of them."""
    from openpyxl.utils import column_index_from_string

    merged: dict[int, dict[int, int]] = defaultdict(dict)
    with sheet._get_source() as source:  # a read-only sheet does not list its merged cells
        for column, first, last in _MERGED.findall(source.read()):
            merged[int(first)][column_index_from_string(column.decode()) - 1] = int(last)
    labels: list[tuple[int, int, Any]] = []
    for number, cells in enumerate(sheet.iter_rows(), 1):
        row = list(map(_shown, cells))
        labels = [each for each in labels if each[1] >= number]
        for at, _, label in labels if any(each is not None for each in row) else ():
            row += [None] * (at + 1 - len(row))
            row[at] = label
        for at, last in merged.get(number, {}).items():
            # a repeated amount would be counted twice
            is_label = at < len(cells) and cells[at].data_type != "n"
            if is_label and len(str(row[at])) <= longest_label:
                labels.append((at, last, row[at]))
        yield row


def _shown(cell: Any) -> Any:
    try:
        text = type(cell.value) in (int, float) and formatted(cell.value, cell.number_format)
    except IndexError:  # the file lacks the cell's style
        text = ""
    return Formatted(cell.value, text) if text and text != str(cell.value) else cell.value


def formatted(number: float, format: str) -> str:
    """Return a number, unrounded, with its format's percent sign, unit or leading zeros, if any.

    >>> formatted(0.15, "0%"), formatted(1067, "00000"), formatted(4.5, "#,##0.00 [$€-407]")
    ('15%', '01067', '4.5 €')
    """
    if format == "General" or re.search(r"\[[<>=]", format):
        return ""
    digits, text = "", ""
    for *literals, code in _TOKEN.findall(format):
        if code == ";":
            break
        if code in ("General", *"0#?.,"):
            digits, text = digits + code, text + "\0"
        else:
            text += "".join(literals) + code
            number *= 100 if code == "%" else 1
    if set(digits) == {"0"} and str(number).isdigit() and len(str(number)) <= len(digits):
        padded = iter(str(number).zfill(len(digits)))
        return re.sub("\0", lambda _: next(padded), text).strip()
    around = re.split("\0+", text.strip())
    if len(around) != 2 or not any(around):  # also fractions and exponents
        return ""
    thousands = len(digits) - len(digits.rstrip(","))
    return f"{around[0]}{number / 1000**thousands:.15g}{around[1]}"
