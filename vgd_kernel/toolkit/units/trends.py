"""Estimates the linear trend of a time series, with a range (Theil-Sen).

The slope is Theil and Sen's: the median of the slopes between all pairs of points, so spikes and
bursts do not bend it. Its range is the middle half of those slopes. See Sen, "Estimates of the
regression coefficient based on Kendall's tau", 1968.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import combinations
from statistics import median


@dataclass(frozen=True, slots=True)
class Trend:
    """The current value, and the median, low and high slopes per second."""

    value: float
    slope: float
    low: float
    high: float

    def left_s(self, limit: float) -> tuple[float, float, float]:
        """Return the time to a limit: earliest, likeliest, latest; infinite for never."""
        room = max(0.0, limit - self.value)
        earliest, likeliest, latest = (
            room / slope if slope > 0 else math.inf for slope in (self.high, self.slope, self.low)
        )
        return earliest, likeliest, latest


def fit(points: Sequence[tuple[float, float]]) -> Trend:
    """Return the trend of two or more points, given as time and value in rising time."""
    slopes = sorted((b - a) / (b_s - a_s) for (a_s, a), (b_s, b) in combinations(points, 2))
    quarter = len(slopes) // 4
    value = median(value for _, value in points[-3:])
    return Trend(value, median(slopes), slopes[quarter], slopes[-1 - quarter])
