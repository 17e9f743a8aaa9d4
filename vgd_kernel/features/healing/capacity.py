"""Cluster capacity: how much more load it can handle, which resource runs out first, and when.

Usage is assumed to grow in proportion to an evenly spread load. The usage of idle workers counts as
load, so the factor of a quiet cluster is too low.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Literal

from vgd_kernel.features.healing.forecasts import DAY_S
from vgd_kernel.features.healing.incidents import Json
from vgd_kernel.model.trends import fit

LEAST_DAYS = 5
"""Minimum number of daily peaks for forecasting a date."""

LONGEST_S = 365 * DAY_S

_MONTHS = (
    "January", "February", "March", "April", "May", "June", "July", "August", "September",
    "October", "November", "December",
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class Use:
    """The usage of a resource across the cluster.

    Attributes:
        resource: The resource.
        levels: The total usage of all workers by time, over several weeks.
        limit: The total that is available.
    """

    resource: Literal["memory", "cpu"]
    levels: Mapping[float, float]
    limit: float


def capacity(uses: Sequence[Use], now: float) -> Json:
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
    elif max(len(days) for _, days in peaks) < LEAST_DAYS:
        advice = f"a forecast needs {LEAST_DAYS} days of history"
    else:
        advice = "at the current growth rate, that is more than a year away"
    times = f"{factor:.1f}" if factor < 10 else f"{factor:.0f}"
    first = "CPU" if resource == "cpu" else resource
    sentence = (
        f"This cluster can handle {times} times today's load; {first} runs out first; {advice}."
    )
    return {"sentence": sentence, "factor": factor, "resource": resource, "add_by": add_by}


def _daily_peaks(use: Use, now: float) -> dict[int, float]:
    """Return the highest level of each 24 hours, by how many days ago."""
    peaks: defaultdict[int, float] = defaultdict(float)
    for time, level in use.levels.items():
        if time <= now:
            day = int((now - time) / DAY_S)
            peaks[day] = max(peaks[day], level)
    return dict(peaks)


def _left_s(use: Use, peaks: Mapping[int, float]) -> float | None:
    """Return when the daily peak reaches the limit; None when that is unknown or far off."""
    if len(peaks) < LEAST_DAYS:
        return None
    trend = fit([(-day * DAY_S, peaks[day]) for day in sorted(peaks, reverse=True)])
    left_s = trend.left_s(use.limit)[1]
    return left_s if left_s < LONGEST_S and trend.low >= 0 else None


def _date(time: float, now: float) -> str:
    """Return a month, with the day when it is near and the year when it might be this one."""
    date = datetime.fromtimestamp(time, UTC)
    month = _MONTHS[date.month - 1]
    if time - now < 45 * DAY_S:
        return f"{date.day} {month}"
    return month if time - now < 300 * DAY_S else f"{month} {date.year}"
