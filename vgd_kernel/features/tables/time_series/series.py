"""Time series baselines, seasonality and trends for *anomaly* and *forecast*. No I/O.

Both use medians, and neither river nor statsmodels: medians need no fitting, and their state is
plain data, which moves with a deployment where a library's model would have to be pickled. The
benchmark part ``streams`` compares them with both libraries.
"""

import math
from dataclasses import dataclass
from statistics import median
from typing import Any

from vgd_kernel.toolkit.units.trends import Trend, fit

MIN_VALUES = 10
"""Minimum number of values for a meaningful spread or slope."""

WARMUP = 20
"""Values before the typical deviation is reliable."""

SLOTS = 96
"""Slots per season, each with a typical value; for a day, 15 minutes each."""

SEASONS = 5
"""Past seasons that are remembered; their median leaves out two odd ones."""

POINTS = 24
"""A window is reduced to this many medians, because fitting a slope is quadratic."""

MAX_SCORE = 1000.0
"""Score of any change in a series that never changed; JSON has no infinity."""

LARGEST = 1e150
"""Differences and slopes of numbers below it stay finite."""

_MAD_TO_SIGMA, _MEAN_TO_SIGMA = 1.4826, 1.2533
"""Convert the median and mean absolute deviation of normal noise to its standard deviation."""


@dataclass(frozen=True, slots=True)
class Outlook:
    """A forecast value with its range, the current level, and the trend per second."""

    value: float
    low: float
    high: float
    level: float
    slope: float


class Series:
    """The history of one key; wraps a state dict and updates it in place.

    With a season, the window holds residuals: values minus their seasonal component.
    """

    def __init__(self, data: dict[str, Any], window: int, season_s: float) -> None:
        if data.get("season_s") != season_s:
            data.update(season_s=season_s, times=[], residuals=[], slots={}, methods={})
        self._data, self._window, self._season_s = data, window, season_s
        self._times: list[float] = data["times"]
        self._residuals: list[float] = data["residuals"]
        self._line: tuple[Trend, float, float] | None = None

    @property
    def latest_s(self) -> float | None:
        return self._data.get("latest_s")

    @property
    def count(self) -> int:
        return len(self._residuals)

    def reset(self) -> None:
        """Clear the window, but keep the seasonal history."""
        self._times.clear()
        self._residuals.clear()
        self._data["methods"] = {}

    def state_of(self, name: str) -> dict[str, Any]:
        """Return the plain data that a method stores with the series, and that is reset with it."""
        data: dict[str, Any] = self._data.setdefault("methods", {}).setdefault(name, {})
        return data

    def add(self, time_s: float, value: float) -> None:
        self._data["latest_s"], self._line = time_s, None
        if (usual := self._usual(time_s)) is not None:
            self._times.append(time_s)
            self._residuals.append(value - usual)
            del self._times[: -self._window], self._residuals[: -self._window]
        if self._season_s:
            season, slot = self._place(time_s)
            means = self._data["slots"].setdefault(slot, [])
            if not means or means[-1][0] != season:
                means.append([season, 0.0, 0])
                del means[: -SEASONS - 1]
            _, mean, count = means[-1]
            means[-1] = [season, mean + (value - mean) / (count + 1), count + 1]

    def expected(self, time_s: float) -> float | None:
        """Return the median of the window, plus the seasonal component; None without history."""
        usual = self._usual(time_s)
        return None if usual is None or not self._residuals else usual + median(self._residuals)

    def baseline(self, time_s: float, fewest: int = WARMUP) -> tuple[float, float] | None:
        """Return the expected value and the typical deviation from it; None while it learns."""
        usual = self._usual(time_s)
        if usual is None or self.count < min(self._window, fewest):
            return None
        center, deviation = baseline_of(self._residuals)
        return usual + center, deviation

    def outlook(self, ahead_s: float) -> Outlook | None:
        """Return what is expected some time after the last value; None while it learns."""
        if len(self._times) < MIN_VALUES:
            return None
        now_s = self._data["latest_s"]
        usual_now, usual_then = self._usual(now_s), self._usual(now_s + ahead_s)
        self._line = self._line or self._fit(now_s)
        if usual_now is None or usual_then is None or self._line is None:
            return None
        trend, level, noise = self._line
        value, low, high = (
            usual_then + level + slope * ahead_s for slope in (trend.slope, trend.low, trend.high)
        )
        return Outlook(value, low - noise, high + noise, usual_now + level, trend.slope)

    def _fit(self, now_s: float) -> tuple[Trend, float, float] | None:
        """Return the trend of the window, its level now, and the noise around it."""
        pairs = zip(self._times, self._residuals, strict=True)
        values = [(time_s - now_s, residual) for time_s, residual in pairs]
        if len(points := _downsampled(values)) < 2:
            return None
        trend = fit(points)
        levels = [residual - trend.slope * time_s for time_s, residual in values]
        level, center = median(levels[-3:]), median(levels)
        return trend, level, 2 * _MAD_TO_SIGMA * median(abs(each - center) for each in levels)

    def _place(self, time_s: float) -> tuple[int, str]:
        """Return season and slot; rounded, so that values that come on the hour keep their slot."""
        season, slot = divmod(round(time_s / self._season_s * SLOTS), SLOTS)
        return season, str(slot)

    def _usual(self, time_s: float) -> float | None:
        """Return the median of this slot in past seasons, or else that of the nearest slot."""
        if not self._season_s:
            return 0.0
        slots = self._data["slots"]
        for step in (0, -1, 1, -2, 2, -3, 3, -4, 4):
            season, slot = self._place(time_s + step * self._season_s / SLOTS)
            if means := [mean for each, mean, _ in slots.get(slot, ()) if each < season]:
                return float(median(means[-SEASONS:]))
        return None


def baseline_of(values: list[float]) -> tuple[float, float]:
    """Return the median and a robust standard deviation, from the mean deviation if MAD is 0."""
    center = median(values)
    sizes = [abs(value - center) for value in values]
    return center, _MAD_TO_SIGMA * median(sizes) or _MEAN_TO_SIGMA * sum(sizes) / len(sizes)


def score_of(distance: float, deviation: float) -> float:
    """Return a distance in deviations, at most `MAX_SCORE`."""
    if not deviation:
        return MAX_SCORE if distance else 0.0
    return min(abs(distance) / deviation, MAX_SCORE)


def _downsampled(values: list[tuple[float, float]]) -> list[tuple[float, float]]:
    """Downsample to at most `POINTS` medians with distinct times."""
    size = math.ceil(len(values) / POINTS)
    parts = (values[max(0, end - size) : end] for end in range(len(values), 0, -size))
    points = dict(tuple(map(median, zip(*part, strict=True))) for part in parts)
    return sorted(points.items())
