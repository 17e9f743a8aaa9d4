"""Backtesting: chooses the *forecast* method by each method's earlier errors. No I/O."""

import math
from bisect import bisect_left
from dataclasses import dataclass
from itertools import product
from operator import add
from typing import Any

from vgd_kernel.features.tables.time_series.series import LARGEST, Outlook, Series

CYCLES_S = {"day": 86_400.0, "week": 7 * 86_400.0, "year": 365.25 * 86_400}
"""Seasons that are tried without being configured."""

CYCLE_POINTS, SEASON_POINTS = 700, 2100
"""Most values that are remembered of a calendar cycle, and of the configured season."""

PENDING = 24
"""Most forecasts that wait for their outcome."""

MEMORY = 2000
"""Errors fade over about this many forecasts."""

CAUTION = 2.0
"""Standard errors by which a method must beat the best naive one."""

FEW_TRIALS = 30
"""With fewer, one standard error is enough for "same as last season"."""

MIN_TRIALS = 4
_NAIVE = ("last", "season", *CYCLES_S)
_SMOOTHING = 0.2
_INTERVAL = 2.5
"""In mean absolute errors: 95% of normally distributed errors."""


@dataclass(frozen=True, slots=True)
class Estimate:
    """A forecast with its interval, and the method that made it."""

    value: float
    low: float
    high: float
    method: str


class Candidates:
    """The forecasts of all methods; a view of the plain data of a series."""

    def __init__(self, series: Series, season_s: float) -> None:
        self._series, self._data = series, series.state_of("candidates")
        self._seasons = {"season": season_s} if season_s else {}
        self._seasons |= {name: each for name, each in CYCLES_S.items() if each > 1.1 * season_s}

    def add(self, time_s: float, value: float) -> None:
        self._series.add(time_s, value)
        average = self._data.get("average", value)
        self._data.update(last=[time_s, value], average=average + _SMOOTHING * (value - average))
        for name, season_s in self._seasons.items():
            times, values = self._data.setdefault(name, [[], []])
            points = SEASON_POINTS if name == "season" else CYCLE_POINTS
            if not times or time_s - times[-1] >= season_s / points:
                times.append(time_s)
                values.append(value)
                outdated = max(0, bisect_left(times, time_s - season_s) - 1)
                del times[:outdated], values[:outdated]

    def forecasts(self, ahead_s: float, trend: Outlook | None) -> dict[str, float]:
        """Return the forecast of each method that has enough history."""
        now_s, last = self._data["last"]
        forecasts = {"trend": trend.value} if trend else {}
        forecasts |= {"last": last, "average": self._data["average"]}
        if (typical := self._series.expected(now_s + ahead_s)) is not None:
            forecasts["median"] = typical
        for name, season_s in self._seasons.items():
            seasons = max(1, math.ceil(ahead_s / season_s - 0.003))  # a leap year is one season
            if (repeated := self._past(name, now_s + ahead_s - seasons * season_s)) is not None:
                forecasts[name] = repeated
                if (before := self._past(name, now_s - season_s)) is not None:
                    forecasts[f"{name} + change"] = repeated + seasons * (last - before)
                    forecasts[f"{name} + half change"] = repeated + (last - before) / 2
        return forecasts

    def _past(self, name: str, time_s: float) -> float | None:
        """Return the value nearest to a time, if there is one nearby."""
        (times, values), season_s = self._data[name], self._seasons[name]
        at = bisect_left(times, time_s)
        if at == len(times) or (at and time_s - times[at - 1] < times[at] - time_s):
            at -= 1
        is_near = abs(times[at] - time_s) <= season_s / (8 if at else 300)
        return float(values[at]) if is_near and len(times) > 2 else None


class Backtest:
    """The errors of each method at one horizon; a view of plain data."""

    def __init__(self, data: dict[str, Any], ahead_s: float) -> None:
        """Wrap the data, discarding errors that were measured at another horizon."""
        if data.get("ahead_s") != ahead_s:
            data.update(ahead_s=ahead_s, pending=[], errors={})
        self._data, self.ahead_s = data, ahead_s

    def add(self, time_s: float, value: float, forecasts: dict[str, float]) -> None:
        """Score the forecasts that are due, and remember those that were made now."""
        pending = self._data["pending"]
        while pending and pending[0][0] <= time_s:
            (due_s, earlier), (before_s, before) = pending.pop(0), self._data["last"]
            outcome = value - (value - before) * (time_s - due_s) / (time_s - before_s or 1)
            errors = {method: abs(forecast - outcome) for method, forecast in earlier.items()}
            for method, naive in product(errors, filter(errors.__contains__, _NAIVE)):
                sums = self._data["errors"].setdefault(_pair(method, naive), [0.0] * 4)
                error, baseline = errors[method], errors[naive]
                for at, term in enumerate(
                    (error, baseline, 1, min(abs(error - baseline), LARGEST) ** 2)
                ):
                    sums[at] += term - sums[at] / MEMORY
        self._data["last"] = [time_s, value]
        if not pending or time_s + self.ahead_s - pending[-1][0] >= self.ahead_s / PENDING:
            pending.append([time_s + self.ahead_s, forecasts])

    def pooled(self, other: Backtest) -> Backtest:
        """Combine the errors of two backtests, for a horizon between theirs."""
        left, right = self._data["errors"], other._data["errors"]
        errors = {name: list(map(add, left[name], right[name])) for name in left if name in right}
        return Backtest(self._data | {"errors": errors}, self.ahead_s)

    def choose(
        self, forecasts: dict[str, float], trend: Outlook | None, method: str
    ) -> Estimate | None:
        """Return the forecast of a method, or of the best one for ``auto``."""
        errors = self._data["errors"]
        tried = [name for name in forecasts if name in errors and errors[name][2] >= MIN_TRIALS]
        if method == "auto" and tried and (trend is None or "trend" in tried):
            naive = min((x for x in tried if x in _NAIVE), key=self._relative_error, default="last")
            method = min(tried, key=lambda name: self._relative_error(name, naive))
        elif method == "auto" and trend:
            is_clear = not trend.low <= forecasts["last"] <= trend.high
            if "season" in forecasts:
                method = "season"
            elif is_clear:
                method = "trend"
            else:
                method = "last"
        if method not in forecasts:
            return None
        if trend and method == "trend":
            return Estimate(trend.value, trend.low, trend.high, method)
        if method in tried:
            margin = _INTERVAL * errors[method][0] / errors[method][2]
        elif trend:
            margin = (trend.high - trend.low) / 2
        else:
            return None
        value = forecasts[method]
        return Estimate(value, value - margin, value + margin, method)

    def _relative_error(self, method: str, naive: str = "last") -> float:
        """Compare with a naive method on the same trials, adding a margin for chance."""
        if method == naive:
            return 1.0
        error, baseline, trials, squares = self._data["errors"].get(_pair(method, naive), [0] * 4)
        caution = 1 if trials < FEW_TRIALS and method in _NAIVE else CAUTION
        return float((error + caution * math.sqrt(squares)) / baseline) if baseline else math.inf


def _pair(method: str, naive: str) -> str:
    """Return the key for a method's errors in comparison with a naive method."""
    return method if naive == "last" else f"{method} against {naive}"
