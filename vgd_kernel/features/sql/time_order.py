"""Makes SQLite, which stores times as text, compare them as times."""

from __future__ import annotations

import re
from collections.abc import Sequence
from datetime import datetime
from typing import Any

COLLATION = "vgd_time"
COLLATE = f" COLLATE {COLLATION}"

_MIDNIGHT = "0000-00-00T00:00:00"
_DAY = re.compile(r"\d{4}-\d\d-\d\d")
_TIME = re.compile(rf"{_DAY.pattern}( \d\d:\d\d.*)?")
_COMPARES = re.compile(r"(?i)[<>=]|\b(?:between|in)\b")
_VALUE = re.compile(
    r"(?i)(?:(?P<start>(?:>=|<|\bbetween)\s*)|(?P<list>\s(?:not\s+)?in\s*\(\s*))?"
    r"""(?:'(?P<text>(?:[^']|'')*)'|\?(?P<number>\d*))"""
    # comments and names, also after AS
    r"""|\bas\s*'[^']*'|"[^"]*"|`[^`]*`|\[[^]]*]|--.*|/\*(?s:.*?)\*/"""
)
_NANOSECONDS = re.compile(r"\.\d{6}(\d*[1-9])")


def compare_times(first: str, second: str) -> int:
    """Compare ISO times, so that 2024-01-31 and 2024-01-31 00:00 equal 2024-01-31T00:00:00.

    Two times with offsets are compared as instants. Otherwise their clock times are compared.
    """
    keys: list[Any]
    try:
        keys = [datetime.fromisoformat(first), datetime.fromisoformat(second)]
    except ValueError:  # such as a month
        keys = [text.replace(" ", "T") + _MIDNIGHT[len(text) :] for text in (first, second)]
    else:
        if (keys[0].tzinfo is None) != (keys[1].tzinfo is None):
            keys = [moment.replace(tzinfo=None) for moment in keys]
        if keys[0] == keys[1]:
            keys = [_NANOSECONDS.findall(first), _NANOSECONDS.findall(second)]
    return int(keys[0] > keys[1]) - int(keys[0] < keys[1])


def collate_times(sql: str, values: Sequence[Any], *, only_days: bool = False) -> str:
    """Give the collation to literals and parameters such as ``2024-01-31`` or ``2024-01-31 13:00``.

    As text, they come before every time of that day that is stored with a ``T``. That is right
    only for a day after ``>=``, ``<`` or ``BETWEEN``, which can therefore use an index.
    """
    texts = (sql, *(value for value in values if isinstance(value, str)))
    if not (_COMPARES.search(sql) and any(map(_DAY.search, texts))):
        return sql
    highest, by_number = 0, dict(enumerate(values, 1))

    def collated(token: re.Match[str]) -> str:
        nonlocal highest
        value = token["text"]
        if token["number"] is not None:
            number = int(token["number"] or highest + 1)
            highest, value = max(highest, number), by_number.get(number)
        time = _TIME.fullmatch(value) if isinstance(value, str) else None
        if not time or (only_days if time[1] else token["start"]):
            return token[0]
        return COLLATE + token[0] if token["list"] else token[0] + COLLATE  # IN uses the left one's

    return _VALUE.sub(collated, sql)
