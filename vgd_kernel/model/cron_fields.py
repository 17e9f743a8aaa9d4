"""The fields of cron texts: what stands in them, and which days that means. Pure."""

from __future__ import annotations

import re
from calendar import monthrange
from dataclasses import dataclass, replace

_MONTHS = ("JAN", "FEB", "MAR", "APR", "MAY", "JUN", "JUL", "AUG", "SEP", "OCT", "NOV", "DEC")
_WEEKDAYS = ("SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT")
_ITEM = re.compile(r"(?:(\*)|(\w+)(?:-(\w+))?)(?:/(\d+))?")
_NTH = re.compile(r"(.+)#([1-5])")


@dataclass(frozen=True, slots=True)
class CronField:
    """The allowed values of one field of a cron expression.

    Attributes:
        name: Its name in error messages.
        first: The lowest value.
        last: The highest value.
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
        """Return the matching days of a month."""
        before, length = monthrange(year, month)  # weekday of the first, Monday is 0
        days = {day for day in self.days if day <= length}
        days |= {_nearest(min(day, length), before, length) for day in self.nearest}
        if self.last_day:
            days.add(length)
        if self.last_weekday:
            days.add(_nearest(length, before, length))
        for day in range(1, length + 1) if self.weekdays or self.nth or self.last else ():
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
    return moved + (3 if moved < 1 else -3 if moved > length else 0)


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
