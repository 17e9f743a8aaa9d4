"""Time handling in SQL: date functions use the data's time zone, and SQLite compares times."""

from __future__ import annotations

import re
from collections.abc import Sequence
from datetime import datetime
from typing import Any
from zoneinfo import ZoneInfo

LOCAL_TIME = "vgd_local_time"

_FRACTIONAL = {
    "+03:30": "Asia/Tehran", "+04:30": "Asia/Kabul", "+05:30": "Asia/Kolkata",
    "+05:45": "Asia/Kathmandu", "+06:30": "Asia/Yangon", "+08:45": "Australia/Eucla",
    "+09:30": "Australia/Darwin", "-09:30": "Pacific/Marquesas", "-03:30": "America/St_Johns",
    "-02:30": "America/St_Johns", "+10:30": "Australia/Adelaide", "+12:45": "Pacific/Chatham",
    "+13:45": "Pacific/Chatham",
}  # fmt: skip
_NAME = r"""(?:\w+\.)?(?:\w+|"[^"]+")"""
_COLUMN = rf"(?:(?:min|max)\({_NAME}\)|{_NAME})"
_CALL = re.compile(
    r"""'[^']*'|"[^"]*"|--.*|/\*(?s:.*?)\*/|"""
    r"\b((?:date|time|datetime)\s*\(\s*|strftime\s*\(\s*'(?:[^'%]|%(?-i:[^sJ']))*'\s*,\s*)"
    rf"({_COLUMN})(?=\s*[,)])(?![^()]*'(?:utc|localtime)')",
    re.IGNORECASE,
)
_WRAPPED = re.compile(rf"(?i){LOCAL_TIME}\(({_COLUMN})\)")


def named_zone(zone: str) -> str:
    """Return an IANA name for a zone or an offset, since DuckDB takes no offsets."""
    if zone[0] not in "+-":
        return zone
    return f"Etc/GMT{-int(zone[:3]):+}" if zone.endswith(":00") else _FRACTIONAL.get(zone, zone)


def with_local_times(sql: str) -> str:
    """Pass the columns in SQLite's date functions, which convert to UTC, through `local_time`."""
    return _CALL.sub(lambda call: f"{call[1]}{LOCAL_TIME}({call[2]})" if call[1] else call[0], sql)


def as_written(name: str) -> str:
    """Return the name of a result column without the change of `with_local_times`."""
    return _WRAPPED.sub(r"\1", name)


def local_time(value: Any, zone: str) -> Any:
    """Return an ISO time with an offset as the clock time in a zone; other values as they are."""
    try:
        moment = datetime.fromisoformat(value)
    except (TypeError, ValueError):
        return value
    if moment.tzinfo is None:
        return value
    return moment.astimezone(ZoneInfo(named_zone(zone))).replace(tzinfo=None).isoformat()


# Makes SQLite, which stores times as text, compare them as times.

COLLATION = "vgd_time"
COLLATE = f" COLLATE {COLLATION}"

_MIDNIGHT = "0000-00-00T00:00:00"
_DAY = re.compile(r"\d{4}-\d\d-\d\d")
_TIME = re.compile(rf"{_DAY.pattern}( \d\d:\d\d.*)?")
_ZONED = re.compile(rf"{_DAY.pattern}T[\d:.]+(Z|[-+]\d\d:\d\d)")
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


def collate_times(
    sql: str, values: Sequence[Any], *, only_days: bool = False, stored: str | None = None
) -> str:
    """Give the collation to literals and parameters such as ``2024-01-31`` or ``2024-01-31 13:00``.

    As text, they come before every time of that day that is stored with a ``T``. That is right
    only for a day after ``>=``, ``<`` or ``BETWEEN``, which can therefore use an index.

    A time with an offset gets it unless text compares it rightly with ``stored``, a stored time.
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
        if zoned := not time and isinstance(value, str) and _ZONED.fullmatch(value):
            is_needed = stored is None or _needs_instants(stored, zoned[1])
        else:
            is_needed = bool(time and not (only_days if time[1] else token["start"]))
        if not is_needed:
            return token[0]
        return COLLATE + token[0] if token["list"] else token[0] + COLLATE  # IN uses the left one's

    return _VALUE.sub(collated, sql)


def _needs_instants(stored: str, offset: str) -> bool:
    """Return whether a stored time has an offset, unless it is UTC and spelled like the other."""
    is_same_utc = offset in ("Z", "+00:00") and stored.endswith(offset) and "T" in stored
    return bool(_ZONED.fullmatch(stored.replace(" ", "T"))) and not is_same_utc
