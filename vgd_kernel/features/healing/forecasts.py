"""Forecasts when a resource will reach its limit, and the capacity of the cluster. No I/O.

The slope and its range are those of `vgd_kernel.toolkit.units.trends`. A forecast is urgent only
when even the flattest slope of the range reaches the limit soon.
"""

import math
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from statistics import fmean, median
from typing import Literal

from vgd_kernel.features.healing.incidents import Json
from vgd_kernel.toolkit.units.times import format_duration
from vgd_kernel.toolkit.units.trends import Trend, fit

Resource = Literal["memory", "disk", "cpu"]

MINUTE_S, HOUR_S, DAY_S = 60.0, 3600.0, 86400.0

POINTS = 36
"""A window is reduced to this many medians; two thirds of them must be present."""

_FILLING = (
    (18 * MINUTE_S, 20 * MINUTE_S),
    (36 * MINUTE_S, 2.75 * HOUR_S),
    (HOUR_S, 4 * HOUR_S),
    (3 * HOUR_S, 6 * HOUR_S),
    (3 * DAY_S, DAY_S),
)

WINDOWS: Mapping[Resource, Sequence[tuple[float, float]]] = {
    "memory": _FILLING,
    "disk": _FILLING,
    "cpu": ((3 * HOUR_S, HOUR_S), (3 * DAY_S, DAY_S)),
}
"""Pairs of lookback window and warning horizon. Load rises every morning and falls again, so a rise
over some hours is trusted less for CPU than for memory."""

FRESH_START = 0.75
"""A drop below this share of the previous level restarts a memory or disk trend."""

SLOT_S = 900.0
"""Quiet times are chosen in slots of 15 minutes."""


def rising(
    times: Sequence[float], values: Sequence[float], *, now: float, window_s: float, fills: bool
) -> Trend | None:
    """Return the trend of the last window; None if it does not rise or has too few samples.

    Samples after ``now`` come from a clock that was set back, and are ignored. With ``fills``, the
    trend restarts when the level drops, as when a disk is emptied.
    """
    step_s = window_s / POINTS
    bins: defaultdict[int, list[float]] = defaultdict(list)
    for time, value in zip(times, values, strict=True):
        if 0 <= now - time < window_s:
            bins[int((now - time) / step_s)].append(value)
    points = [(-age * step_s, median(bins[age])) for age in sorted(bins, reverse=True)]
    if fills:
        falls = (n for n in range(1, len(points)) if points[n][1] < FRESH_START * points[n - 1][1])
        points = points[max(falls, default=0) :]
    is_current = bool(points) and points[-1][0] >= -2 * step_s
    if not is_current or len(points) < POINTS * 2 / 3 or points[-1][1] <= points[0][1]:
        return None
    trend = fit(points)
    return trend if trend.slope > 0 else None


@dataclass(frozen=True, slots=True)
class Forecast:
    """The forecast for a worker's rising resource.

    Attributes:
        time: The time of the forecast, in seconds since 1970.
        horizon_s: How far ahead this trend is trusted.
    """

    resource: Resource
    worker: str
    time: float
    trend: Trend
    limit: float
    horizon_s: float

    @property
    def is_urgent(self) -> bool:
        """Whether even its flattest slope reaches the limit within the horizon."""
        return self.trend.left_s(self.limit)[2] <= self.horizon_s

    @property
    def clause(self) -> str:
        earliest, likeliest, latest = self.trend.left_s(self.limit)
        what = "load" if self.resource == "cpu" else self.resource
        ending = f"{span(latest)} at the latest" if latest < math.inf else "possibly never"
        return (
            f"the {what} of {self.worker} will reach its limit in about {span(likeliest)} "
            f"({span(earliest)} at the earliest, {ending})"
        )

    def to_json(self, series: str) -> Json:
        """Return it as the REST API shows it, with the name of the series that it continues."""
        earliest, reached, latest = (
            self.time + left_s if left_s < math.inf else None
            for left_s in self.trend.left_s(self.limit)
        )
        return {
            "kind": self.resource,
            "worker": self.worker,
            "series": series,
            "labels": {"worker": self.worker},
            "time": self.time,
            "value": self.trend.value,
            "limit": self.limit,
            "slope": self.trend.slope,
            "slope_low": self.trend.low,
            "slope_high": self.trend.high,
            "reached": reached,
            "earliest": earliest,
            "latest": latest,
            "is_urgent": self.is_urgent,
            "sentence": f"{self.clause[0].upper()}{self.clause[1:]}.",
        }


def most_relevant(forecasts: Sequence[Forecast]) -> Forecast | None:
    """Return a resource's most urgent forecast, or else that of the longest window."""
    urgent = [forecast for forecast in forecasts if forecast.is_urgent]
    if urgent:
        return min(urgent, key=lambda forecast: forecast.trend.left_s(forecast.limit)[1])
    sure = (f for f in forecasts if f.trend.left_s(f.limit)[1] <= 30 * f.horizon_s)
    return max(sure, key=lambda forecast: forecast.horizon_s, default=None)


def until_quiet_s(traffic: Mapping[float, float], *, now: float, within_s: float) -> float:
    """Return how long to wait for the quietest time of day that comes soon enough.

    Args:
        traffic: Messages a second by time, of the last days.
        now: Seconds since 1970.
        within_s: The longest wait; it is also the answer when nothing is known of the traffic.
    """
    slots: defaultdict[int, list[float]] = defaultdict(list)
    for time, rate in traffic.items():
        slots[int(time % DAY_S / SLOT_S)].append(rate)
    begins = range(int(now / SLOT_S), int((now + min(within_s, DAY_S)) / SLOT_S) + 1)
    rates = {n: fmean(seen) for n in begins if (seen := slots.get(n % int(DAY_S / SLOT_S)))}
    if len(rates) < len(begins) / 2:
        return within_s
    return max(0.0, min(rates, key=rates.__getitem__) * SLOT_S - now)


def span(seconds: float) -> str:
    """Format a duration in minutes, hours or days.

    >>> span(100), span(11_000), span(400_000)
    ('2 min', '3 h', '5 days')
    """
    return format_duration(max(seconds, MINUTE_S), ("days", "h", "min"))


# Cluster capacity: how much more load it can handle, which resource runs out first, and when.
#
# Usage is assumed to grow in proportion to an evenly spread load. The usage of idle workers counts
# as load, so the factor of a quiet cluster is too low.

MIN_DAYS = 5
"""Minimum number of daily peaks for forecasting a date."""

MAX_FORECAST_S = 365 * DAY_S

_MONTHS = (
    "January", "February", "March", "April", "May", "June", "July", "August", "September",
    "October", "November", "December",
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class Usage:
    """The usage of a resource across the cluster.

    Attributes:
        resource: The resource.
        levels: The total usage of all workers by time, over several weeks.
        limit: The total that is available.
    """

    resource: Literal["memory", "cpu"]
    levels: Mapping[float, float]
    limit: float


def capacity(uses: Sequence[Usage], now: float) -> Json:
    """Return ``factor``, ``resource``, ``add_by`` and a ``sentence`` that says all three."""
    peaks = [(use, _daily_peaks(use, now)) for use in uses if use.limit > 0]
    factors = {use.resource: use.limit / days[0] for use, days in peaks if days.get(0, 0) > 0}
    if not factors:
        sentence = "The cluster's capacity is unknown, because no worker has been measured yet."
        return {"sentence": sentence, "factor": None, "resource": "", "add_by": None}
    resource = min(factors, key=factors.__getitem__)
    factor = factors[resource]
    dates = {use.resource: left for use, days in peaks if (left := _left_s(use, days)) is not None}
    add_by = None
    if factor <= 1:
        add_by, advice = now, "add a worker now"
    elif dates:
        resource = min(dates, key=dates.__getitem__)
        add_by = now + dates[resource]
        advice = f"add a worker by {_date(add_by, now)}"
    elif max(len(days) for _, days in peaks) < MIN_DAYS:
        advice = f"a forecast needs {MIN_DAYS} days of history"
    else:
        advice = "at the current growth rate, that is more than a year away"
    times = f"{factor:.1f}" if factor < 10 else f"{factor:.0f}"
    first = "CPU" if resource == "cpu" else resource
    sentence = (
        f"This cluster can handle {times} times today's load; {first} runs out first; {advice}."
    )
    return {"sentence": sentence, "factor": factor, "resource": resource, "add_by": add_by}


def _daily_peaks(use: Usage, now: float) -> dict[int, float]:
    """Return the highest level of each 24 hours, by how many days ago."""
    peaks: defaultdict[int, float] = defaultdict(float)
    for time, level in use.levels.items():
        if time <= now:
            day = int((now - time) / DAY_S)
            peaks[day] = max(peaks[day], level)
    return dict(peaks)


def _left_s(use: Usage, peaks: Mapping[int, float]) -> float | None:
    """Return when the daily peak reaches the limit; None when that is unknown or far off."""
    if len(peaks) < MIN_DAYS:
        return None
    trend = fit([(-day * DAY_S, peaks[day]) for day in sorted(peaks, reverse=True)])
    left_s = trend.left_s(use.limit)[1]
    return left_s if left_s < MAX_FORECAST_S and trend.low >= 0 else None


def _date(time: float, now: float) -> str:
    """Return a month, with the day when it is near and the year when it might be this one."""
    date = datetime.fromtimestamp(time, UTC)
    month = _MONTHS[date.month - 1]
    if time - now < 45 * DAY_S:
        return f"{date.day} {month}"
    return month if time - now < 300 * DAY_S else f"{month} {date.year}"
