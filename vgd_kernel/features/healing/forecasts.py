"""When a level will reach its limit, with a range. Pure.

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
"""A window is boiled down to so many medians; two thirds of them must be there."""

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
"""How far to look back, each with how far it then warns ahead. Load rises every morning and falls
again, so a rise of some hours is believed less than one of memory."""

FRESH_START = 0.75
"""Memory or disk that falls below this share of what it was was emptied, and starts afresh."""

SLOT_S = 900.0
"""A quiet time is one of the quarters of an hour of the day."""


def rising(
    times: Sequence[float], values: Sequence[float], *, now: float, window_s: float, fills: bool
) -> Trend | None:
    """Return the trend of the last window; None when it does not rise or too little is known.

    Args:
        times: Of the samples; those after ``now`` are of a clock that was put back, and left out.
        values: The samples.
        now: On the same clock.
        window_s: How far to look back.
        fills: The level is a filling, which starts afresh when it is emptied.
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
    """A resource of a worker that is rising.

    Attributes:
        resource: Which one.
        worker: Its name.
        time: When this was made, in seconds since 1970.
        trend: How it rises.
        limit: Where it ends.
        horizon_s: How far this trend is believed.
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
        """What is expected, in words."""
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
    """Of the forecasts of one resource return the most urgent, else that of the longest window."""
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
    """Return a duration as people say it.

    >>> span(100), span(11_000), span(400_000)
    ('2 min', '3 h', '5 days')
    """
    return format_duration(max(seconds, MINUTE_S), ("days", "h", "min"))
