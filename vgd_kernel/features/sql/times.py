"""Lets SQL's date functions use the data's time zone, and warns of dates used as numbers."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from datetime import date, datetime, time, timedelta
from functools import lru_cache
from typing import Any
from zoneinfo import ZoneInfo

from vgd_kernel.features.sql.statements import Statement, words_of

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
_ADVICE = {
    "sqlite": "(2026-01-30 is 2026). Use julianday(), unixepoch() or date(x, '+3 days').",
    "mysql": "(1:30:00 is 13000). Use DATEDIFF(), TIMESTAMPDIFF(), + INTERVAL or TIME_TO_SEC().",
}
_ISO = re.compile(r"\d{4}-\d\d-\d\d|\d\d:\d\d:\d\d")
_MAKES = re.compile(r"(cur|current_)?(date|time)(time|stamp)?|now|timediff|date_add|date_sub")
_PASSES = re.compile(
    r"distinct|min|max|coalesce|ifnull|nullif|i?if|greatest|least|lag|lead|\w+_value|"
)
_KEYWORDS = "select|from|join|where|having|and|or|not|on|in|when|then|else|by|between|interval|as"
_GROUP = re.compile(rf"(?:\b(?!(?:{_KEYWORDS}) )(\w+) )?\( ([^()]*)\) ")
_INTERVAL = re.compile(r"[-+] interval (- )?\S+ ([-+*/] \S+ )*\S+ |\binterval \S+ \S+ \+ ")
_CASE = re.compile(r"\bcase (?:(?:then|else) (§\w+) |(?!case )\S+ )*?end ")
_COMPARE = r"(?:[<>=!] |not |between |in )+"
_AS_NUMBER = re.compile(rf"§(\w+) (?:[-+*/%]|{_COMPARE}\d)|(?:[-+*/%] |\b\d+ {_COMPARE})§(\w+)")
_ITEM = re.compile(r"(?:^|, |select |distinct )§(\w+) (?:(?:as )?(\w+) )??(?=,|select |$)")
_COLUMN_LIST = re.compile(r"\( ([^()]*) \) as \( select (.*?) from ")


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
    except (TypeError, ValueError):
        return value
    if moment.tzinfo is None:
        return value
    return moment.astimezone(ZoneInfo(named_zone(zone))).replace(tzinfo=None).isoformat()


def time_warnings(
    statement: Statement, values: Sequence[Any], columns: Iterable[str], dialect: str
) -> set[str]:
    """Return the warnings for a statement, given the lowercase names of its date columns."""
    marks, names = [], set(columns)
    for key, value in zip(statement.keys, values, strict=True):
        if isinstance(value, date | time | timedelta) or (type(value) is str and _ISO.match(value)):
            names.add(name := f":{key}".lower() if isinstance(key, str) else f"? number {key + 1}")
            marks.append(f' "{name}" ')
        else:
            marks.append(" 0 " if isinstance(value, int | float) else " ? ")
    misused = _misused(statement.with_marks(marks), frozenset(names), dialect)
    return {f'This database calculates with "{x}" as digits {_ADVICE[dialect]}' for x in misused}


@lru_cache(64)
def _misused(sql: str, names: frozenset[str], dialect: str) -> set[str]:
    """Reduce each parenthesis, from the inside out, to ``§name`` if it is a time, or else ``_``."""
    originals = words_of(sql, dialect)
    words = [re.sub(r"\W", "_", word) if word[1:] else word for word in originals]
    spelled, misused = dict(zip(words, originals, strict=True)), set[str]()
    times = {x for x in spelled if spelled[x] in names or re.match("current_(date|time)", x)}
    known, wrong_cast = set(times), "(?!text|n?(var)?char)" + "(?!date|time)" * (dialect == "mysql")

    def reduce(group: re.Match[str]) -> str:
        call, inner = (group[1] or ""), _INTERVAL.sub("", group[2])
        outer = _CASE.sub(lambda case: f"{case[1] or '_'} ", inner)
        misused.update(map("".join, _AS_NUMBER.findall(f"{inner}, {outer}")))
        items = _ITEM.findall(re.sub(r"\bfrom .*?(?=select |$)", "", outer))
        known.update(alias for _, alias in items if alias and call != "cast")
        is_cast = call == "cast" and re.match(rf"§\w+ as {wrong_cast}", outer)
        if items and (is_cast or call in ("sum", "avg", "total", "round", "abs")):
            misused.add(items[0][0])
        elif items and (call == "cast" or _PASSES.fullmatch(call) or _MAKES.fullmatch(call)):
            return f"§{items[0][0]} "
        rest = "0 " if not call and inner[:1].isdigit() else "_ "
        return f"§{call} " if _MAKES.fullmatch(call) else "" if call == "over" else rest

    for listed, selected in _COLUMN_LIST.findall(" ".join(words)):  # WITH c (a, b) AS (SELECT …
        pairs = zip(listed.split(" , "), re.split(r" , (?![^(]*\))", selected), strict=False)
        known.update(name for name, item in pairs if not times.isdisjoint(item.split()))
    while True:  # until no new alias turns up
        times, count = set(known), 1
        text = " ".join(["(", *("§" * (word in times) + word for word in words), ") "])
        text = re.sub(r"§(\w+ \()|(?<=\bas )§", r"\1", text)  # a function, an alias or a type
        while count:
            text, count = _GROUP.subn(reduce, text)
        if known == times:
            return {spelled[name] for name in misused}
