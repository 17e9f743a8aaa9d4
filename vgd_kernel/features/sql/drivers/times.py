"""Lets SQL's date functions use the data's time zone."""

import re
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


def named_zone(zone: str) -> str:
    """Return an IANA name for a zone or an offset, since DuckDB takes no offsets."""
    if zone[0] not in "+-":
        return zone
    return f"Etc/GMT{-int(zone[:3]):+}" if zone.endswith(":00") else _FRACTIONAL.get(zone, zone)


def with_local_times(sql: str) -> str:
    """Pass the columns in SQLite's date functions, which convert to UTC, through `local_time`."""
    return _CALL.sub(lambda call: f"{call[1]}{LOCAL_TIME}({call[2]})" if call[1] else call[0], sql)


def local_time(value: Any, zone: str) -> Any:
    """Return an ISO time with an offset as the clock time in a zone; other values as they are."""
    try:
        moment = datetime.fromisoformat(value)
    except TypeError, ValueError:
        return value
    if moment.tzinfo is None:
        return value
    return moment.astimezone(ZoneInfo(named_zone(zone))).replace(tzinfo=None).isoformat()
