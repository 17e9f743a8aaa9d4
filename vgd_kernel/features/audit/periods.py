"""Parses time ranges such as ``yesterday``, ``last week``, ``3 days`` and ``2026-12``.

``last week`` is the calendar week from Monday to Sunday, while ``7 days`` and ``past week`` end
now. Phrases are parsed as naive wall-clock times, which `bounds` interprets in the local zone.
"""

import contextlib
import math
import re
from datetime import datetime, timedelta

from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.units.times import parse_duration

_WEEKDAYS = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
_MONTHS = (
    "january", "february", "march", "april", "may", "june", "july", "august", "september",
    "october", "november", "december",
)  # fmt: skip
_UNITS = ("minute", "hour", "day", "week", "month", "year")
_SHORT = {"min": "minute", "h": "hour", "d": "day", "w": "week", "y": "year"}
_UNIT = f"({'|'.join((*_UNITS, *_SHORT))})s?"

Period = tuple[datetime, datetime]
"""The start (inclusive) and the end (exclusive)."""


def period(words: str, now: datetime) -> Period:
    """Parse a phrase into a time range; raise `FlowError` if it is invalid.

    >>> [f"{moment:%a %d %b}" for moment in period("last week", datetime(2026, 12, 26, 9))]
    ['Mon 14 Dec', 'Mon 21 Dec']
    """
    try:
        if re.search(r"\d ?M\b", words):  # "M" could mean months or minutes
            raise ValueError(words)
        return _period(" ".join(words.lower().split()), now)
    except ValueError, OverflowError:
        raise FlowError(
            f"Could not parse the time {words[:80]!r}. Use a phrase such as today, yesterday, "
            "monday, 'last week', 'this month', '3 days' or '2 weeks ago', or a date such as "
            "2026-12, 2026-12-24 or '2026-12-24 18:00'."
        ) from None


def bounds(
    now_s: float, *, since: str = "", until: str = "", during: str = ""
) -> tuple[float, float]:
    """Return the start and end in epoch seconds, which are infinite if unspecified.

    Args:
        since: Start with this period. All three arguments also accept epoch seconds.
        until: End with this period, or at its start if it is counted back from now.
        during: Stay within this period.

    Raises:
        FlowError: A phrase is invalid, or the end is before the start.
    """
    now = datetime.fromtimestamp(now_s)  # noqa: DTZ006 - the wall clock is meant

    def seconds(words: str) -> tuple[float, float]:
        if re.fullmatch(r"\d{9,11}(\.\d+)?", words):
            return float(words), float(words)
        first, after = period(words, now)
        return first.timestamp(), math.inf if after == now else after.timestamp()

    begin, end = seconds(during) if during else (-math.inf, math.inf)
    if since:
        begin = max(begin, seconds(since)[0])
    if until:
        first, after = seconds(until)
        end = min(end, first if math.isinf(after) else after)
    if end < begin:
        raise FlowError(
            "The time range ends before it starts. Set since to an earlier time than until."
        )
    return begin, end


def _period(words: str, now: datetime) -> Period:
    words = {"today": "this day", "yesterday": "last day", "now": "0 minutes"}.get(words, words)
    if named := re.fullmatch(rf"(this|last) {_UNIT}", words):
        return _whole(_unit(named[2]), now, back=int(named[1] == "last"))
    if ago := re.fullmatch(rf"(\d+|an?) ?{_UNIT} ago", words):
        unit, count = _unit(ago[2]), int(ago[1]) if ago[1].isdecimal() else 1
        if unit in ("minute", "hour"):
            return (_shifted(now, unit, -count),) * 2
        return _whole(unit, now, back=count)
    if span := re.fullmatch(rf"(?:(?:the )?(?:last|past) )?(\d+|(?<=past )) ?{_UNIT}", words):
        return _shifted(now, _unit(span[2]), -int(span[1] or 1)), now
    name = words.removeprefix("last ")
    for unit, names, present in (
        ("day", _WEEKDAYS, now.weekday()),
        ("month", _MONTHS, now.month - 1),
    ):
        for number, each in enumerate(names):
            if name in (each, each[:3]):
                back = (present - number) % len(names)
                if not back and name != words:  # on a Monday, "last monday" is a week ago
                    back = len(names)
                return _whole(unit, now, back=back)
    with contextlib.suppress(ValueError):
        duration = re.sub(r"^(the )?(last|past) | ago$", "", words)
        first = _shifted(now, "second", -parse_duration(duration, allow_bare=False))
        return first, first if words.endswith(" ago") else now
    return _dated(words)


def _dated(text: str) -> Period:
    if not re.match(r"(19[7-9]|2\d\d)\d(-|$)", text):
        raise ValueError(text)
    for unit, rest in (("year", "-01-01"), ("month", "-01"), ("day", "")):
        if re.fullmatch(r"\d{4}-\d\d-\d\d", text + rest):
            return _whole(unit, datetime.fromisoformat(text + rest), back=0)
    moment = datetime.fromisoformat(text.upper())
    return moment, moment


def _unit(text: str) -> str:
    return _SHORT.get(text, text)


def _whole(unit: str, now: datetime, *, back: int) -> Period:
    """Return the calendar day, week or other unit that is ``back`` units before the current one."""
    first = now.replace(second=0, microsecond=0)
    if unit != "minute":
        first = first.replace(minute=0, hour=now.hour if unit == "hour" else 0)
    if unit == "week":
        first -= timedelta(days=now.weekday())
    if unit in ("month", "year"):
        first = first.replace(day=1, month=now.month if unit == "month" else 1)
    return _shifted(first, unit, -back), _shifted(first, unit, 1 - back)


def _shifted(moment: datetime, unit: str, count: float) -> datetime:
    if unit in ("month", "year"):
        year, month = divmod(
            moment.year * 12 + moment.month - 1 + int(count) * 12 ** (unit == "year"), 12
        )
        first = moment.replace(year=year, month=month + 1, day=1)
        last = (first + timedelta(days=31)).replace(day=1) - timedelta(days=1)
        shifted = first.replace(day=min(moment.day, last.day))
    else:
        shifted = moment + timedelta(**{f"{unit}s": count})
    if shifted.year < 1971:  # some systems have no earlier time stamps
        raise ValueError(shifted)
    return shifted
