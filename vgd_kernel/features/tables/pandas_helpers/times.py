"""Date parsing and arithmetic in local time, and duration parsing.

It also rounds times down to periods, and adds rows for the periods that a time series lacks.
"""

import datetime
import re
import zoneinfo
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.gaps import allow_gaps

_COMMON_ZONES = (
    "Europe/Berlin", "Europe/London", "Europe/Athens", "America/New_York", "America/Chicago",
    "America/Denver", "America/Los_Angeles", "America/Anchorage", "America/Halifax",
    "America/Santiago", "Australia/Sydney", "Australia/Adelaide", "Pacific/Auckland",
)  # fmt: skip


def zone_of(moments: Any, local: Any) -> datetime.tzinfo | None:
    """Return a fixed offset, else a zone with the same clock changes; None if there is none.

    Args:
        moments: In UTC.
        local: The same rows as the clock showed them, without a zone.
    """
    moments, local = moments.dropna(), local.dropna()
    offsets = (local - moments.dt.tz_localize(None)).drop_duplicates()
    if len(offsets) < 2:
        return datetime.timezone(offsets.iloc[0].to_pytimedelta()) if len(offsets) else datetime.UTC
    examples = list(zip(moments[offsets.index], offsets, strict=True))
    known = zoneinfo.available_timezones()
    names = [name for name in _COMMON_ZONES if name in known]
    names += sorted(name for name in known if "/" in name and "Antarctica" not in name)
    for zone in map(zoneinfo.ZoneInfo, names):
        is_likely = all(at.astimezone(zone).utcoffset() == offset for at, offset in examples)
        if is_likely and (moments.dt.tz_convert(zone).dt.tz_localize(None) == local).all():
            return zone
    return None


def full_width(cells: Any, format: str) -> Any:
    """Restore a lost leading zero, and empty shorter cells; to %Y%m%d, 202411 is January 1."""
    if "%j" in format:  # its digits may precede the others
        return cells
    for run in re.finditer(r"(?:%[Yy])?(?:%[mdHIMS]){2,}(?:%[YymdHIMS])*", format):
        width, cells = len(run[0]) + 2 * run[0].count("Y"), cells.astype("string")
        start, end = r"\D" if run.start() else "^", "$" if run.end() == len(format) else ""
        if not run[0].startswith("%Y"):
            cells = cells.str.replace(rf"({start})(\d{{{width - 1}}})\b", r"\g<1>0\2", regex=True)
        cells = cells.where(cells.str.contains(rf"{start}\d{{{width}}}{end}", na=False))
    return cells


def read_times(cells: Any, format: str, utc: bool = False) -> pd.Series:
    """Parse dates in a format; 24:00 is the end of a day, and invalid cells become empty."""
    cells = full_width(cells, format)
    times: pd.Series = pd.to_datetime(cells, format=format, errors="coerce", utc=utc)
    if format == "ISO8601" and times.count() and times.min().year < 1500:  # 0830 is no year
        times = times.mask(cells.astype("string").str.fullmatch(r"(?:0\d|1[0-4])\d\d", na=False))
    if not cells[times.isna()].astype("string").str.contains(r"[ T]24:00|\d.?[AaPp]\.?[Mm]").any():
        return times
    texts = cells.astype("string")
    if format == "ISO8601":
        parts = texts.str.extract(r"^(\S* ?)(.*)")
        texts = parts[0] + plain_clocks(parts[1])
    early = texts.str.replace(r"([ T])24(:00[:.0]*(?:$|[-+Z ]))", r"\g<1>00\2", regex=True)
    parsed: pd.Series = pd.to_datetime(early, format=format, errors="coerce", utc=utc)
    return parsed.add((early != texts).to_numpy(bool, na_value=False).astype("timedelta64[D]"))


def parse_times(values: Any, format: str = "ISO8601") -> Any:
    """Parse dates. Times with UTC offsets get a zone that shows their local time, or else UTC."""
    texts, suffix = values.astype("string"), r"(:\d\d(?:\.\d+)?) ?(?:Z|[-+]\d\d(?::?\d\d)?)$"
    if "%z" in format and ":" not in format:
        suffix = r"(\d) ?(?:Z|[-+]\d\d(?::?\d\d)?)$"
    if not texts.str.contains(suffix.replace("(", "(?:", 1)).any():
        times = read_times(values, format)
        return times.dt.as_unit("us") if times.dt.unit == "s" and not times.count() else times
    moments = read_times(values, format, utc=True)
    clocks = texts.str.replace(suffix, r"\1", regex=True)
    local = read_times(clocks, format.replace("%z", "").strip())
    both = pd.DataFrame({"utc": moments.array, "local": local.array}).dropna()
    return moments.dt.tz_convert(zone_of(both["utc"], both["local"]) or "UTC")


def as_timestamps(days: Any) -> Any:
    """Convert Arrow dates, for which pandas would create an object for each cell."""
    if not isinstance(days.dtype, pd.ArrowDtype):
        return days.astype("datetime64[s]")
    import pyarrow as pa

    times = pa.array(days).to_numpy(zero_copy_only=False).astype("datetime64[s]")
    return pd.Series(times, days.index, name=days.name)


def is_time_of_day(values: Any) -> bool:
    """Return whether a column has the type TIME, or such objects."""
    is_typed = values.dtype.name.startswith(("time32", "time64"))
    return bool(is_typed or pd.api.types.infer_dtype(values) == "time")


def since_midnight(times: Any) -> Any:
    """Convert times of day to durations."""
    if not isinstance(times.dtype, pd.ArrowDtype):
        return pd.to_timedelta(times.astype("string")).astype("m8[us]")
    import pyarrow as pa

    spans = pa.array(times).cast("time64[us]", safe=False).cast("int64").cast("duration[us]")
    return pd.Series(spans.to_numpy(zero_copy_only=False), times.index, name=times.name)


def epoch_times(numbers: Any, unit: Any, origin: Any = "unix") -> Any:
    """Convert numbers to times. For floats, pandas would choose the precision by the values."""
    if numbers.dtype.kind in "iu":
        return pd.to_datetime(numbers, unit=unit, origin=origin, errors="coerce")
    fraction, whole = np.modf(numbers.to_numpy("float64", na_value=np.nan))
    size = pd.Timedelta(1, unit) // pd.Timedelta(1, "us")
    is_valid = abs(whole) < 9e18 / size
    rest = np.round(fraction * size, -3 if unit == "D" else 0)  # finer digits are binary noise
    whole, rest = (np.where(is_valid, each, 0).astype("int64") for each in (whole, rest))
    start = np.datetime64(0 if origin == "unix" else origin, "us")
    return pd.Series(start + (whole * size + rest).astype("m8[us]"), numbers.index).where(is_valid)


def count_unread(texts: Any, format: str) -> int:
    """Return how many strings with digits do not have a date format."""
    dates = read_times(texts, format, utc=True)
    return int(texts[dates.isna()].str.contains(r"\d").sum())


def expect_format(texts: Any, format: str, unread: int) -> Any:
    """Return strings, after checking that a detected date format still suits them."""
    if count_unread(texts, format) > unread:
        raise ValueError(f"Column {texts.name!r} has dates that are not in the format {format}.")
    return texts


def plain_clocks(texts: Any) -> Any:
    """Rewrite +7:30 and 7 p.m. as 7:30:00 and 19:00:00."""

    def without_half(match: Any) -> str:
        hour = int(match[1]) % 12
        if match[3] in "Pp":
            hour += 12
        return f"{hour}{match[2] or ':00'}"

    if texts.str.contains(r"[AaPp]\.?[Mm]\.?$", na=False).any():
        pattern = r"^(0?\d|1[0-2])(:[\d:.]+)?\s?([AaPp])\.?[Mm]\.?$"
        texts = texts.str.replace(pattern, without_half, regex=True)
    texts = texts.str.replace(r"^\+(\d+:)", r"\1", regex=True)
    return texts.str.replace(r"^(-?\d+:\d\d)$", r"\1:00", regex=True)


def parse_durations(values: Any) -> Any:
    """Parse durations such as 7:30, 30:00:00 or 90min. Numbers other than 0 need a unit."""
    texts = values.astype("string").str.strip()
    texts = texts.str.replace("^0$", "0:00", regex=True)
    texts = plain_clocks(texts)
    texts = texts.str.replace(r"(\d ?)d\b", r"\1D", regex=True)
    is_valid = texts.str.contains("[:A-Za-z]", na=False) & ~texts.str.contains(r"\d,\d", na=False)
    spans = pd.to_timedelta(texts.where(is_valid), errors="coerce")
    return spans if spans.count() else spans.dt.as_unit("us")


def in_zone(local: Any, zone: Any) -> Any:
    """Give local times a zone. A repeated time is the later one; a skipped one moves an hour."""
    is_summer = np.zeros(len(local), bool)
    return local.dt.tz_localize(zone, ambiguous=is_summer, nonexistent=pd.Timedelta(hours=1))


def day_spans(days: Any) -> Any:
    """Return numbers of days as durations; pandas would choose the unit by the values."""
    return pd.to_timedelta(days, unit="D").dt.round("us").dt.as_unit("us")


def add_days(dates: Any, days: Any) -> Any:
    """Add days. Whole days keep the time of day when the clocks change."""
    whole = np.trunc(days.astype("float64"))
    moved = in_zone(dates.dt.tz_localize(None) + day_spans(whole), dates.dt.tz)
    return moved.where(whole != 0, dates) + day_spans(days - whole)


def add_months(dates: Any, months: Any) -> Any:
    """Add calendar months. A day that the new month lacks becomes its last day."""
    counts, local = months.astype("float64").to_numpy(), dates.dt.tz_localize(None)
    moved = local.mask(np.isnan(counts))
    for count in np.sort(pd.unique(counts[~np.isnan(counts)])):
        if count % 1:
            raise ValueError(f"the number of months must be an integer, not {count}")
        is_chosen, offset = counts == count, pd.DateOffset(months=int(count))
        if is_chosen.all():
            moved = (local + offset).astype(local.dtype)
        else:
            moved[is_chosen] = (local[is_chosen] + offset).array
    return in_zone(moved, dates.dt.tz).where(counts != 0, dates)


def make_dates(years: Any, months: Any, days: Any) -> Any:
    """Build dates from their parts. A date with an empty or impossible part is empty."""
    parts = np.array([each.to_numpy("float64", na_value=np.nan) for each in (years, months, days)])
    year, month, day = np.nan_to_num(parts).clip(1, [[9999], [12], [31]]).astype("int64")
    starts = ((year - 1970) * 12 + month - 1).astype("datetime64[M]")
    dates = starts + (day - 1).astype("timedelta64[D]")
    is_valid = (parts == [year, month, day]).all(axis=0) & (dates.astype("datetime64[M]") == starts)
    return pd.Series(dates.astype("datetime64[us]"), years.index).where(is_valid)


def period_start(dates: Any, period: str) -> Any:
    """Round down on the local clock, keeping the zone."""
    local = dates.dt.tz_localize(None)
    if is_elapsed_period(period):
        return dates - (local - local.dt.floor(period))
    if period[0].isdigit():
        return first_instants(local.dt.floor(period), dates.dt.tz)
    return first_instants(local.dt.to_period(period).dt.start_time, dates.dt.tz)


def is_elapsed_period(period: str) -> bool:
    """Return whether a period is at most an hour, and so keeps its length when clocks change."""
    return period.endswith(("s", "min")) or period == "1h"


def first_instants(local: Any, zone: Any) -> Any:
    """Return when the clocks of a zone first reach some local times."""
    is_summer = np.ones(len(local), bool)
    return local.dt.tz_localize(zone, ambiguous=is_summer, nonexistent="shift_forward")


def fill_periods(table: Any, keys: list[str], period: str, zeros: Any, carry: bool = False) -> Any:
    """Add a row for each period that a group lacks between its first and last; time is keys[-1]."""
    *by, time = keys
    dated = table.dropna(subset=[time])
    if dated.empty:
        return table
    first, last = dated[time].min(), dated[time].max()
    too_many = ValueError("it would have over 20 million rows; choose a longer period")
    if period[0].isdigit() and (last - first) / pd.Timedelta(period) > 2e7:
        raise too_many
    frequency = {"W": "W-MON", "M": "MS", "Q": "QS", "Y": "YS"}.get(period, period)
    grid: pd.Index
    if is_elapsed_period(period):
        grid = pd.date_range(first, last, freq=frequency)
    else:
        bounds = period_start(pd.Series([first, last]).dt.tz_localize(None), period)
        local = pd.Series(pd.date_range(bounds[0], bounds[1], freq=frequency))
        grid = pd.DatetimeIndex(first_instants(local, first.tz)).unique()
    grid = grid.astype(table[time].dtype)
    groups = dated.groupby(by or np.zeros(len(dated)), dropna=False, observed=True, sort=False)
    starts, ends = (grid.searchsorted(groups[time].agg(end)) for end in ("min", "max"))
    if (ends - starts).sum() > 2e7:
        raise too_many
    rows = groups.head(1)[by].take(np.repeat(np.arange(len(starts)), ends - starts))
    rows[time] = grid[np.concatenate([np.arange(*span) for span in zip(starts, ends, strict=True)])]
    rows = pd.concat([table[keys], rows], ignore_index=True).drop_duplicates().sort_values(keys)
    is_new = rows.index >= len(table)
    sources = pd.Series(rows.index).mask(is_new).ffill().astype("int64")
    result = allow_gaps(table).take(sources).reset_index(drop=True)
    result[time] = rows[time].array
    for name in table.columns.drop(keys):
        if name in zeros:
            result.loc[is_new, name] = pd.Timedelta(0) if table[name].dtype.kind == "m" else 0
        elif not carry:
            result[name] = result[name].mask(is_new)
    return result.astype({x: own for x, own in table.dtypes.items() if not result[x].hasnans})


__all__ = (
    "add_days",
    "add_months",
    "as_timestamps",
    "count_unread",
    "day_spans",
    "epoch_times",
    "expect_format",
    "fill_periods",
    "in_zone",
    "is_elapsed_period",
    "is_time_of_day",
    "make_dates",
    "parse_durations",
    "parse_times",
    "period_start",
    "read_times",
    "since_midnight",
    "zone_of",
)
