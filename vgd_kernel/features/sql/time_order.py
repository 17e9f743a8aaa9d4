"""Makes SQLite, which stores times as text, compare them as times."""

from __future__ import annotations

import re
from collections.abc import Sequence
from datetime import datetime
from typing import Any

COLLATION = "vgd_time"
COLLATE = f" COLLATE {COLLATION}"

_MIDNIGHT = "0000-00-00T00:00:00"
_SPACED = re.compile(r"\d{4}-\d\d-\d\d \d\d:\d\d")
_COMPARES = re.compile(r"(?i)[<>=]|\bbetween\b")
_VALUE = re.compile(r"""'((?:[^']|'')*)'|\?(\d*)|"[^"]*"|`[^`]*`|\[[^]]*]|--.*|/\*(?s:.*?)\*/""")
_NANOSECONDS = re.compile(r"\.\d{6}(\d*[1-9])")


def compare_times(first: str, second: str) -> int:
    """Compare ISO times, so that 2024-01-31 and 2024-01-31 00:00 equal 2024-01-31T00:00:00.

    Two times with offsets are compared as instants. Otherwise their clock times are compared.
    """
    keys: Sequence[Any]
    try:
        keys = datetime.fromisoformat(first), datetime.fromisoformat(second)
    except ValueError:  # such as a month
        keys = [text.replace(" ", "T") + _MIDNIGHT[len(text) :] for text in (first, second)]
    else:
        if (keys[0].tzinfo is None) != (keys[1].tzinfo is None):
            keys = [moment.replace(tzinfo=None) for moment in keys]
        if keys[0] == keys[1]:
            keys = _NANOSECONDS.findall(first), _NANOSECONDS.findall(second)
    return int(keys[0] > keys[1]) - int(keys[0] < keys[1])


def collate_spaced_times(sql: str, values: Sequence[Any]) -> str:
    """Give the collation to literals and parameters such as ``2024-01-31 13:00``.

    As text, they come before every time of that day that is stored with a ``T``.
    """
    texts = (sql, *(value for value in values if isinstance(value, str)))
    if not (_COMPARES.search(sql) and any(map(_SPACED.search, texts))):
        return sql
    highest, by_number = 0, dict(enumerate(values, 1))

    def collated(token: re.Match[str]) -> str:
        nonlocal highest
        value = token[1]
        if token[2] is not None:
            number = int(token[2] or highest + 1)
            highest, value = max(highest, number), by_number.get(number)
        return token[0] + COLLATE * bool(isinstance(value, str) and _SPACED.match(value))

    return _VALUE.sub(collated, sql)


__all__ = ("COLLATE", "COLLATION", "collate_spaced_times", "compare_times")
