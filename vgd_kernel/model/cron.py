"""Parses cron expressions of crontab and Node-RED's inject node, and computes their times.

An expression has five fields (minute hour day month weekday), six (seconds first) or seven (the
year last), or is an alias such as ``@daily``. All fields accept ``*``, ``,``, ``-`` and ``/``, and
ranges may wrap around midnight, the weekend and the new year. Days accept ``?`` (any), ``L`` (the
last), ``15W`` (the weekday nearest to the 15th), ``FRI#2`` (the second Friday) and ``FRIL``.

If a day field starts with a star (``*/2``), crontab requires a day to match both day fields, and
Node-RED either one. They also handle daylight saving time differently; see `next_time`.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from calendar import monthrange
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import lru_cache, partial
from typing import TypeVar

from vgd_kernel.model.cron_fields import (
    DAY,
    HOUR,
    MINUTE,
    MONTH,
    SECOND,
    WEEKDAY,
    WEEKDAY_OF_NODE_RED,
    YEAR,
    CronField,
    Days,
    read_days,
    read_numbers,
)
from vgd_kernel.model.errors import ExpressionError

Value = TypeVar("Value")

ALIASES = {
    "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *",
    "@weekly": "0 0 * * 0", "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@hourly": "0 * * * *",
}  # fmt: skip
"""Aliases for expressions."""

MAX_YEARS = 50
"""How far ahead to search. February 29 falls on a given weekday every 28 years."""


@dataclass(frozen=True, slots=True)
class Cron:
    """A parsed cron expression.

    Attributes:
        fields: Its seven fields, in uppercase.
        node_red: Whether it follows Node-RED's conventions instead of crontab's.
        seconds: The matching seconds, ascending.
        minutes: The matching minutes, ascending.
        hours: The matching hours, ascending.
        months: The matching months, from 1.
        years: The matching years, or None for all.
        in_month: The matching days of the month, or None if only the weekday decides.
        in_week: The matching weekdays, or None if only the day of the month decides.
    """

    fields: tuple[str, ...]
    node_red: bool
    seconds: tuple[int, ...]
    minutes: tuple[int, ...]
    hours: tuple[int, ...]
    months: frozenset[int]
    years: frozenset[int] | None
    in_month: Days | None
    in_week: Days | None

    @property
    def follows(self) -> bool:
        """Whether it follows elapsed time, rather than the wall clock, across DST changes."""
        return not self.node_red and any(field[0] == "*" for field in self.fields[1:3])

    def next_local(self, after: datetime) -> datetime | None:
        """Return the next naive time, ignoring DST, or None if there is none in 50 years."""
        begin = after.replace(microsecond=0, fold=0) + timedelta(seconds=1)
        year, month = begin.year, begin.month
        while year <= begin.year + MAX_YEARS:
            if month in self.months and (self.years is None or year in self.years):
                for day in sorted(self._days(year, month)):
                    date = datetime(year, month, day)  # noqa: DTZ001 - of any zone
                    if date.date() < begin.date():
                        continue
                    is_first = date.date() == begin.date()
                    if (time := self._time(begin if is_first else date)) is not None:
                        return date.replace(hour=time[0], minute=time[1], second=time[2])
            year, month = (year, month + 1) if month < 12 else (year + 1, 1)
        return None

    def count(self, begin: datetime, end: datetime) -> int:
        """Count the matches between two naive times, including ``begin`` but not ``end``."""
        total, date = 0, begin.replace(hour=0, minute=0, second=0, microsecond=0)
        while date < end:
            following = date + timedelta(days=1)
            year, month = date.year, date.month
            fits = month in self.months and (self.years is None or year in self.years)
            if fits and date.day in self._days(year, month):
                total += self._times_before(min(end, following) - date)
                total -= self._times_before(max(begin, date) - date)
            date = following
        return total

    def _times_before(self, span: timedelta) -> int:
        """Count the matches in the first ``span`` of a matching day."""
        hour, rest = divmod(math.ceil(span.total_seconds()), 3600)
        minute, second = divmod(rest, 60)
        count = bisect_left(self.hours, hour) * len(self.minutes) * len(self.seconds)
        if hour in self.hours:
            count += bisect_left(self.minutes, minute) * len(self.seconds)
            if minute in self.minutes:
                count += bisect_left(self.seconds, second)
        return count

    def _days(self, year: int, month: int) -> set[int]:
        fitting = [days.of(year, month) for days in (self.in_month, self.in_week) if days]
        if not fitting:
            return set(range(1, monthrange(year, month)[1] + 1))
        if not self.node_red and "*" in (self.fields[3][0], self.fields[5][0]):
            return set.intersection(*fitting)
        return set.union(*fitting)

    def _time(self, begin: datetime) -> tuple[int, int, int] | None:
        """Return the first matching time of day at or after ``begin``."""
        for hour in self.hours[bisect_left(self.hours, begin.hour) :]:
            if hour > begin.hour:
                return hour, self.minutes[0], self.seconds[0]
            for minute in self.minutes[bisect_left(self.minutes, begin.minute) :]:
                if minute > begin.minute:
                    return hour, minute, self.seconds[0]
                for second in self.seconds[bisect_left(self.seconds, begin.second) :]:
                    return hour, minute, second
        return None


@lru_cache(maxsize=4096)
def read_cron(text: str, *, node_red: bool = False) -> Cron:
    """Parse a cron expression, with Node-RED's conventions if ``node_red`` is set.

    Raises:
        ExpressionError: A field is invalid, or no day matches.
    """
    word = text.strip().lower()
    if word.startswith("@") and word not in ALIASES:
        raise _error(text, f"unknown alias {word}", f"one of {', '.join(ALIASES)}")
    fields = ALIASES.get(word, text).upper().split()
    if not 5 <= len(fields) <= 7:
        fields_expected = "five fields (minute hour day month weekday), such as 30 8 * * MON-FRI"
        raise _error(text, f"it has {len(fields)} fields", fields_expected)
    if len(fields) == 5:
        fields.insert(0, "0")
    if len(fields) == 6:
        fields.append("*")
    second, minute, hour, month, year = (
        _read(text, field, content, read_numbers)
        for field, content in zip(
            (SECOND, MINUTE, HOUR, MONTH, YEAR), [*fields[:3], fields[4], fields[6]], strict=True
        )
    )
    weekday = WEEKDAY_OF_NODE_RED if node_red else WEEKDAY
    in_month, in_week = (
        _read(text, field, content, partial(_matching_days, node_red=node_red))
        for field, content in ((DAY, fields[3]), (weekday, fields[5]))
    )
    cron = Cron(
        tuple(fields), node_red, tuple(sorted(second)), tuple(sorted(minute)), tuple(sorted(hour)),
        frozenset(month), None if fields[6] == "*" else frozenset(year), in_month, in_week,
    )  # fmt: skip
    begin = datetime(2000 if cron.years is None else min(year), 1, 1)  # noqa: DTZ001 - of any zone
    if cron.next_local(begin - timedelta(seconds=1)) is None:
        raise _error(text, "that day does not exist", "a day that exists in that month")
    return cron


def _read(
    text: str, field: CronField, content: str, read: Callable[[CronField, str], Value]
) -> Value:
    try:
        return read(field, content)
    except ValueError:
        seen = f"the {field.name} field is {content.lower()!r}"
        raise _error(text, seen, field.example) from None


def _matching_days(field: CronField, text: str, *, node_red: bool) -> Days | None:
    """Return the days that a field matches, or None if the other day field decides."""
    items = text.split(",")
    stars = ("*", "?", "*/1") if node_red else ("*", "?")
    named = [item for item in items if item not in stars]
    if not named or (len(named) < len(items) and not node_red):
        return None
    return read_days(field, named)


def _error(text: str, seen: str, expected: str) -> ExpressionError:
    return ExpressionError(
        f"Invalid cron expression {text!r}: {seen}; expected {expected}. Correct the expression."
    )
