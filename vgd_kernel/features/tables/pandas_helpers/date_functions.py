"""The calendar arithmetic of the ``dt`` namespace, with the results of polars."""

import re
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.times import (
    add_days,
    add_months,
    first_instants,
    period_start,
)

NANOSECONDS = {
    "ns": 1, "us": 10**3, "ms": 10**6, "s": 10**9, "m": 60 * 10**9, "h": 3600 * 10**9,
    "d": 86_400 * 10**9,
}  # fmt: skip
_INTERVAL_PART = r"([0-9]{1,12})(ns|us|ms|mo|[smhdwqy])"


def parse_interval(text: str) -> tuple[int, int, int, int] | None:
    """Return the months, weeks, days and nanoseconds of an interval such as ``-1y6mo``."""
    if not re.fullmatch(f"[-+]?(?:{_INTERVAL_PART})+", text):
        return None
    counts = dict.fromkeys([*NANOSECONDS, "w", "mo", "q", "y"], 0)
    for count, unit in re.findall(_INTERVAL_PART, text):
        counts[unit] += -int(count) if text.startswith("-") else int(count)
    months = counts["mo"] + 3 * counts["q"] + 12 * counts["y"]
    elapsed = sum(counts[unit] * size for unit, size in NANOSECONDS.items() if unit != "d")
    return months, counts["w"], counts["d"], elapsed


def _with_microseconds(times: Any) -> Any:
    """Return dates or durations in a unit that is at least as fine as polars' default."""
    return times if times.dt.unit == "ns" else times.dt.as_unit("us")


def offset_dates(dates: Any, intervals: Any) -> Any:
    """Add intervals: months and days on the local calendar, and then elapsed time.

    An invalid interval gives an empty cell.
    """
    dates = _with_microseconds(dates)
    if isinstance(intervals, str) and len(dates):
        positions, distinct = np.zeros(len(dates), "intp"), pd.Index([intervals])
    else:
        positions, distinct = pd.factorize(pd.Series(intervals, dates.index))
    parsed = [*map(parse_interval, distinct), None]  # -1 is the position of an empty cell
    is_valid = np.array([each is not None for each in parsed])[positions]
    months, weeks, days, elapsed = np.array([each or (0, 0, 0, 0) for each in parsed], "int64").T
    moved = add_months(dates, pd.Series(months[positions], dates.index)) if months.any() else dates
    if weeks.any() or days.any():
        moved = add_days(moved, pd.Series((7 * weeks + days)[positions], dates.index))
    if elapsed.any():
        spans = pd.Series(elapsed).astype("timedelta64[ns]").dt.as_unit(dates.dt.unit)
        moved = moved + spans.array.take(positions)
    return moved.astype(dates.dtype).where(is_valid)


def truncate_dates(dates: Any, every: str) -> Any:
    """Round down on the local clock to a multiple of an interval, counted from 1970."""
    dates = _with_microseconds(dates)
    interval = parse_interval(every)
    assert interval, "the formula has checked it"
    months, weeks, days, elapsed = interval
    if not (months or weeks):
        elapsed += days * NANOSECONDS["d"]
        hours, rest = divmod(elapsed, NANOSECONDS["h"])
        return period_start(dates, f"{elapsed}ns" if rest else f"{hours}h").astype(dates.dtype)
    local = dates.dt.tz_localize(None).to_numpy()
    if months:  # the calendar is slow, so each day is looked up once
        positions, distinct = pd.factorize(local.astype("datetime64[D]").view("int64"))
        starts = distinct.view("datetime64[D]").astype(f"datetime64[{months}M]")
        starts = starts.astype(local.dtype)[positions]
    else:
        monday = np.timedelta64(4, "D")  # the first one of 1970
        starts = (local - monday).astype(f"datetime64[{weeks}W]") + monday
    return first_instants(pd.Series(starts.astype(local.dtype), dates.index), dates.dt.tz)


def round_dates(dates: Any, every: str) -> Any:
    """Round to the nearest multiple of an interval. As in polars, half a month is 14 days."""
    dates = _with_microseconds(dates)
    interval = parse_interval(every)
    assert interval, "the formula has checked it"
    months, weeks, days, elapsed = interval
    length = (28 * months + 7 * weeks + days) * NANOSECONDS["d"] + elapsed
    half = np.timedelta64(length // 2 // NANOSECONDS[dates.dt.unit], dates.dt.unit)
    return truncate_dates(dates + half, every)


def month_edge(dates: Any, edge: str) -> Any:
    """Move dates to the ``start`` or ``end`` of their month, and keep the time of day."""
    dates = _with_microseconds(dates)
    day = 1 if edge == "start" else dates.dt.days_in_month
    return add_days(dates, day - dates.dt.day).astype(dates.dtype)


def in_leap_year(dates: Any) -> Any:
    """Test whether dates are in a year with February 29."""
    return dates.dt.is_leap_year.astype("boolean").mask(dates.isna())


def subseconds(dates: Any, unit: str) -> Any:
    """Return the whole units since the last full second."""
    nanoseconds = dates.dt.microsecond.astype("Int64") * 1000 + dates.dt.nanosecond.astype("Int64")
    return nanoseconds // NANOSECONDS[unit]


def time_of_day(dates: Any) -> Any:
    """Return the local time without the date."""
    import pyarrow as pa

    times = pa.array(dates.dt.tz_localize(None).dt.as_unit("us")).cast(pa.time64("us"))
    return pd.Series(pd.arrays.ArrowExtensionArray(times), dates.index)


def _count_units(ticks: Any, tick: str, unit: str) -> Any:
    """Convert integers to another unit, rounding down."""
    if NANOSECONDS[unit] > NANOSECONDS[tick]:
        return ticks // (NANOSECONDS[unit] // NANOSECONDS[tick])
    factor = NANOSECONDS[tick] // NANOSECONDS[unit]
    if (ticks.abs() > 2**63 // factor).any():
        raise OverflowError(f"the number of {unit} does not fit in 64 bits")
    return ticks * factor


def _ticks(times: Any) -> Any:
    """Return the integers that dates or durations are stored as."""
    numbers = times.array.view("int64").copy()
    return pd.Series(pd.arrays.IntegerArray(numbers, times.isna().to_numpy()), times.index)


def since_epoch(dates: Any, unit: str) -> Any:
    """Return the whole units since 1970."""
    return _count_units(_ticks(dates), dates.dt.unit, unit)


def total_units(spans: Any, unit: str, fractional: bool = False) -> Any:
    """Return durations in a unit, rounded toward zero. Numbers are days, as ``date - date`` is."""
    if spans.dtype.kind != "m":
        microseconds = np.round(spans.astype("float64") * 864e8)
        nearest = microseconds.round(-3)  # from 70 years on, a float is off by microseconds
        is_noise = (microseconds - nearest).abs() <= microseconds.abs() / 2e15
        microseconds = microseconds.mask(is_noise, nearest)
        ticks, tick = microseconds.astype("Int64"), "us"
    else:
        ticks, tick = _ticks(spans), spans.dt.unit
    if fractional:
        return ticks.astype("float64") * NANOSECONDS[tick] / NANOSECONDS[unit]
    return _count_units(ticks.abs(), tick, unit) * np.sign(ticks)


__all__ = (
    "in_leap_year",
    "month_edge",
    "offset_dates",
    "parse_interval",
    "round_dates",
    "since_epoch",
    "subseconds",
    "time_of_day",
    "total_units",
    "truncate_dates",
)
