"""Parses cron expressions of crontab and Node-RED's inject node, and computes their times.

An expression has five fields (minute hour day month weekday), six (seconds first) or seven (the
year last), or is an alias such as ``@daily``. All fields accept ``*``, ``,``, ``-`` and ``/``, and
ranges may wrap around midnight, the weekend and the new year. Days accept ``?`` (any), ``L`` (the
last), ``15W`` (the weekday nearest to the 15th), ``FRI#2`` (the second Friday) and ``FRIL``.

If a day field starts with a star (``*/2``), crontab requires a day to match both day fields, and
Node-RED either one. They also handle daylight saving time differently; see `next_time`.
"""

import math
import re
from bisect import bisect_left
from calendar import monthrange
from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import datetime, timedelta, tzinfo
from functools import lru_cache, partial

from vgd_kernel.model.errors import ExpressionError

ALIASES = {
    "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *",
    "@weekly": "0 0 * * 0", "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@hourly": "0 * * * *",
}  # fmt: skip
"""Aliases for expressions."""

MAX_YEARS = 50
"""How far ahead to search. February 29 falls on a given weekday every 28 years."""


_MONTHS = ("JAN", "FEB", "MAR", "APR", "MAY", "JUN", "JUL", "AUG", "SEP", "OCT", "NOV", "DEC")
_WEEKDAYS = ("SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT")
_ITEM = re.compile(r"(?:(\*)|(\w+)(?:-(\w+))?)(?:/(\d+))?")
_NTH = re.compile(r"(.+)#([1-5])")


@dataclass(frozen=True, slots=True)
class CronField:
    """The allowed values of one field of a cron expression.

    Attributes:
        name: Its name in error messages.
        example: The expected values, for error messages.
        names: The names of its values, in uppercase.
        turns: Whether a range may wrap around from the last value to the first.
        ends_with_7: Whether a range may end with 7 for Sunday, so that 0-7 is every day. In
            Node-RED's library, 0-7 is only Sunday.
    """

    name: str
    first: int
    last: int
    example: str
    names: tuple[str, ...] = ()
    turns: bool = True
    ends_with_7: bool = False

    def values(self, item: str) -> list[int]:
        """Return the values of an item without suffixes, in its order; raise ValueError."""
        match = _ITEM.fullmatch(item)
        if match is None:
            raise ValueError(item)
        star, begin, end, step = match.groups()
        if star:
            values = list(range(self.first, self.last + 1))
        else:
            first = self._value(begin)
            last = first if end is None else self._value(end)
            if end is None and step is not None:
                last = self.last + self.ends_with_7
            values = self._range(first, last)
        return values[:: int(step or 1)]  # a step of 0 is a ValueError, too

    def _range(self, first: int, last: int) -> list[int]:
        if self.ends_with_7 and last == 7 != first:
            return [value % 7 for value in range(first, 8)]
        if self.names is _WEEKDAYS:
            first, last = first % 7, last % 7
        if first <= last:
            return list(range(first, last + 1))
        if not self.turns:
            raise ValueError("the range ends before it starts")
        return [*range(first, self.last + 1), *range(self.first, last + 1)]

    def _value(self, text: str) -> int:
        if text in self.names:
            return self.names.index(text) + self.first
        value = int(text) if text.isascii() and text.isdecimal() else -1
        if not self.first <= value <= self.last + (self.names is _WEEKDAYS):
            raise ValueError(text)
        return value


SECOND = CronField("second", 0, 59, "0 to 59")
MINUTE = CronField("minute", 0, 59, "0 to 59, such as 30 or */15")
HOUR = CronField("hour", 0, 23, "0 to 23, such as 6 or 8-18")
DAY = CronField("day of the month", 1, 31, "1 to 31, L, or a day with W, such as 15W", turns=False)
MONTH = CronField("month", 1, 12, "1 to 12, or JAN to DEC", _MONTHS)
WEEKDAY = CronField(
    "weekday", 0, 6, "0 to 7, or SUN to SAT, such as MON-FRI or FRI#2", _WEEKDAYS, ends_with_7=True
)
WEEKDAY_OF_NODE_RED = replace(WEEKDAY, ends_with_7=False)
YEAR = CronField("year", 1970, 2199, "1970 to 2199", turns=False)


@dataclass(frozen=True, slots=True)
class Days:
    """The days of a month that a day field matches.

    Attributes:
        days: Days by number.
        nearest: Days whose nearest weekday (Monday to Friday) matches.
        weekdays: Days of the week, where 0 is Sunday.
        nth: Pairs of a weekday and its occurrence in the month.
        last: Weekdays whose last occurrence in the month matches.
        last_day: The last day of the month matches.
        last_weekday: The last day from Monday to Friday matches.
    """

    days: frozenset[int] = frozenset()
    nearest: frozenset[int] = frozenset()
    weekdays: frozenset[int] = frozenset()
    nth: frozenset[tuple[int, int]] = frozenset()
    last: frozenset[int] = frozenset()
    last_day: bool = False
    last_weekday: bool = False

    def of(self, year: int, month: int) -> set[int]:
        before, length = monthrange(year, month)  # weekday of the first, Monday is 0
        days = {day for day in self.days if day <= length}
        days |= {_nearest(min(day, length), before, length) for day in self.nearest}
        if self.last_day:
            days.add(length)
        if self.last_weekday:
            days.add(_nearest(length, before, length))
        if not (self.weekdays or self.nth or self.last):
            return days
        for day in range(1, length + 1):
            weekday = (before + day) % 7
            if (
                weekday in self.weekdays
                or (weekday, (day + 6) // 7) in self.nth
                or (weekday in self.last and day + 7 > length)
            ):
                days.add(day)
        return days


def _nearest(day: int, before: int, length: int) -> int:
    """Return the weekday (Monday to Friday) of the same month that is nearest to a day."""
    weekday = (before + day) % 7
    moved = day + {0: 1, 6: -1}.get(weekday, 0)
    if moved < 1:
        return moved + 3  # the month starts on a Saturday, so take the Monday
    if moved > length:
        return moved - 3  # the month ends on a Sunday, so take the Friday
    return moved


def read_numbers(field: CronField, text: str) -> set[int]:
    """Return the values of a field, or raise ValueError."""
    return {value for item in text.split(",") for value in field.values(item)}


def read_days(field: CronField, items: list[str]) -> Days:
    """Return the days that the items of a day field match, or raise ValueError."""
    plain, nearest, last = set[int](), set[int](), set[int]()
    nth = set[tuple[int, int]]()
    names = set[str]()
    for item in items:
        if field is DAY and item in ("L", "LW"):
            names.add(item)
        elif field is DAY and item.endswith("W"):
            nearest.update(field.values(item[:-1]))
        elif field is not DAY and item.endswith("L"):
            last.update(field.values(item[:-1]))
        elif field is not DAY and (match := _NTH.fullmatch(item)):
            nth.update((weekday, int(match[2])) for weekday in field.values(match[1]))
        else:
            plain.update(field.values(item))
    return Days(
        days=frozenset(plain if field is DAY else ()), nearest=frozenset(nearest),
        weekdays=frozenset(plain if field is not DAY else ()), nth=frozenset(nth),
        last=frozenset(last), last_day="L" in names, last_weekday="LW" in names,
    )  # fmt: skip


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


def _read[Value](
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


def next_time(cron: Cron, after: float, zone: tzinfo | None = None) -> float | None:
    """Return the next matching epoch time in a zone, or None if there is none in 50 years.

    On a day with a DST change, crontab runs a fixed hour and minute once, at the next time that
    exists, and stars follow elapsed time. Node-RED (cronosjs 1.7) runs once at the end of a skipped
    hour, and ignores a repeated hour.

    Args:
        after: Seconds since the epoch. The result is later.
        zone: The time zone. Defaults to the local one.
    """
    here = datetime.fromtimestamp(after, zone)
    if cron.follows:
        return _following(cron, after, zone)
    local: datetime | None = here.replace(tzinfo=None, fold=0)
    if cron.node_red and here.fold:
        local = here.replace(tzinfo=None, fold=0, minute=59, second=59)
    while local is not None and (local := cron.next_local(local)) is not None:
        moment = _first_moment(local, zone, whole_hour=cron.node_red)
        if moment > after:  # in a repeated hour, only the first occurrence counts
            return moment
    return None


def _first_moment(local: datetime, zone: tzinfo | None, *, whole_hour: bool) -> float:
    """Return the first occurrence of a local time, or of the next one that exists."""
    if whole_hour and not _exists(local, zone):
        local = local.replace(minute=0, second=0)
    while not _exists(local, zone):
        local += timedelta(minutes=1)
    return local.replace(tzinfo=zone).timestamp()


def _exists(local: datetime, zone: tzinfo | None) -> bool:
    moment = local.replace(tzinfo=zone).timestamp()
    return datetime.fromtimestamp(moment, zone).replace(tzinfo=None, fold=0) == local


def _following(cron: Cron, after: float, zone: tzinfo | None) -> float | None:
    """Return the next matching time, including those in a repeated hour."""
    while True:
        ahead = _offset(after, zone)
        local = datetime.fromtimestamp(after, zone).replace(tzinfo=None)
        candidate = cron.next_local(local)
        if candidate is None:
            return None
        # `local` has only microseconds, so the sum may fall just short of its second
        moment = float(round(after + (candidate - local).total_seconds()))
        change = _change(after, moment, zone)
        if change is None:
            return moment
        # The clock shows other times after the change, so search again from just before it.
        first = datetime.fromtimestamp(change, zone).replace(tzinfo=None, fold=0)
        assert _offset(change, zone) != ahead
        if cron.next_local(first - timedelta(seconds=1)) == first:
            return float(change)
        after = float(change)


def _offset(moment: float, zone: tzinfo | None) -> timedelta | None:
    return datetime.fromtimestamp(moment, zone).astimezone(zone).utcoffset()


def _change(begin: float, end: float, zone: tzinfo | None) -> int | None:
    """Return the first second with a different UTC offset, or None if it does not change."""
    ahead = _offset(begin, zone)
    day = 86_400.0
    low = begin
    while low < end:
        high = min(end, low + day)
        if _offset(high, zone) != ahead:
            break
        low = high
    else:
        return None
    first, last = int(low), int(high) + 1
    while last - first > 1:
        middle = (first + last) // 2
        if _offset(middle, zone) == ahead:
            first = middle
        else:
            last = middle
    return last
