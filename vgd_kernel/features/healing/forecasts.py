"""Forecasts when a resource will reach its limit, and the capacity of the cluster. Pure.

The slope and its range are those of `vgd_kernel.model.trends`. A forecast is urgent only when even
the flattest slope of the range reaches the limit soon.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from statistics import fmean, median
from typing import Literal

from vgd_kernel.features.healing.incidents import Json
from vgd_kernel.model.times import format_duration
from vgd_kernel.model.trends import Trend, fit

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
        resource: The resource.
        worker: The worker's name.
        time: The time of the forecast, in seconds since 1970.
        trend: The fitted trend.
        limit: The resource's limit.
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
        """The forecast in words."""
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


def most_telling(forecasts: Sequence[Forecast]) -> Forecast | None:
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
