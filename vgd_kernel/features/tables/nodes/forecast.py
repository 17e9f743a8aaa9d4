"""The forecast node: predicts future values of a stream of numbers or a table."""

from bisect import bisect_left
from dataclasses import astuple
from itertools import pairwise
from statistics import median_low
from typing import Any, Literal, Self

from pydantic import Field

from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.time_series.backtest import Backtest, Candidates, Estimate
from vgd_kernel.features.tables.time_series.series import MIN_VALUES, Outlook, Series
from vgd_kernel.features.tables.time_series.stream_node import (
    STREAM_FORM,
    Points,
    SeriesTable,
    StreamNode,
)
from vgd_kernel.model import Context, Message, NodeSpec, Phrase, Receive
from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.fields import checked
from vgd_kernel.model.form import hint

MAX_STEPS = 2000
"""Rows that are forecast for one series of a table."""

TESTED_ROWS = 500
"""The last rows of a series, on which the methods are compared."""

_TOO_SHORT = (
    f"A forecast needs {MIN_VALUES} values at different times, after the first season if any."
)


class Forecast(StreamNode):
    """Predicts a stream of numbers for each topic, or a table, and warns before it reaches a limit.

    By default it backtests several methods on the series and uses the most accurate so far: the
    last value, an average, the median, the trend (Theil-Sen), or the same time in the last
    *season*, day, week or year. Values do not have to be evenly spaced.

    **Input**: a number, or a numeric string, in `payload`. Anything else (NaN, null, other strings)
    raises an error that a *catch* node can handle, and is not added to the history. `msg.reset`
    clears the series of its topic, or all series.

    **Output 1**: the message with `msg.forecast`: the `value` expected at `time` (ms), a prediction
    interval from `low` to `high`, the `method`, the trend's `slope` per second, and `left`, the
    seconds until the trend reaches a limit (null if it does not approach one). `msg.forecast` is
    null until there are 10 values, after the first season if there is one.

    **Output 2**: the same message, sent here instead when the entire interval is outside a limit.
    By default the trend's interval counts too, because a backtest notices a new trend late.

    **A table** is analyzed on its own. Output 1 sends the future rows up to the horizon, at the
    table's spacing, with `forecast`, `low`, `high` and `method`. Output 2 sends those that are
    outside a limit, if any. Without a time column, horizon and season are numbers of rows.
    A time column of numbers from 1500 to 2200 holds years; other numbers are milliseconds.

    The history of up to 1,000 topics survives restarts of a deployment.
    """

    spec = NodeSpec(
        type="forecast",
        category="data",
        color="#B8D8BA",
        icon="chart",
        summary=(Phrase("[{column}, ]{ahead_s} s ahead"),),
        reaches="nothing",
        outputs=2,
        output_labels=("within limits", "will exceed a limit"),
        keeps=True,
        roles=("stream",),
        tags=("predict", "trend", "season", "stream", "sensor", "time series"),
        form={
            "property": hint("Property msg."),
            "ahead_s": hint(),
            "method": hint(
                labels={
                    "auto": "Best in a backtest",
                    "trend": "Trend",
                    "last": "Last value",
                    "season": "Same as last season",
                }
            ),
            **STREAM_FORM,
        },
    )

    ahead_s: float = Field(default=60, gt=0, le=1e9, title="Forecast horizon (s)")
    method: Literal["auto", "trend", "last", "season"] = Field(default="auto", title="Method")

    @checked
    def _has_season(self) -> Self:
        if self.method == "season" and not self.season_s:
            raise ValueError("a season for the method Same as last season, but season_s is 0")
        return self

    def start(self, ctx: Context) -> Receive:
        def handle(msg: Message, series: Series, time_s: float, value: float) -> None:
            candidates = Candidates(series, self.season_s)
            candidates.add(time_s, value)
            trend = series.outlook(self.ahead_s)
            forecasts = candidates.forecasts(self.ahead_s, trend)
            backtest = Backtest(series.state_of("backtest"), self.ahead_s)
            backtest.add(time_s, value, forecasts)
            if trend is None or not (estimate := backtest.choose(forecasts, trend, self.method)):
                msg["forecast"] = None
                ctx.emit(msg)
                return
            msg["forecast"] = {
                "value": estimate.value,
                "low": estimate.low,
                "high": estimate.high,
                "method": estimate.method,
                "time": round((time_s + self.ahead_s) * 1000),
                "slope": trend.slope,
                "left": self._left_s(trend),
            }
            warns = self._passes_limit(estimate)
            if warns and msg["forecast"]["left"] is None:
                msg["forecast"]["left"] = self.ahead_s
            warns |= self.method == "auto" and self._passes_limit(trend)
            ctx.emit([None, msg] if warns else msg)

        return self.receiver(ctx, handle, self._forecast_table)

    async def _forecast_table(self, ctx: Context, table: SeriesTable) -> tuple[Any, Any]:
        import pandas as pd

        parts, warns = [], list[bool]()
        for points in table.series():
            times, aheads_s = _future(table, points, self.ahead_s)
            estimates = await self._estimates(ctx, points, aheads_s)
            if not estimates:
                key = table.frame[table.key].iloc[points.rows[0]] if table.key else table.column
                table.warnings.append(f'The series "{key}" was skipped. {_TOO_SHORT}')
                continue
            part = pd.DataFrame(
                map(astuple, estimates), columns=["forecast", "low", "high", "method"]
            )
            while part.columns.isin([table.time, table.key]).any():
                part = part.add_prefix("forecast_")
            part.insert(0, table.time or "step", times)
            if table.key:
                part.insert(0, table.key, table.frame[table.key].iloc[points.rows[0]])
            parts.append(part)
            warns += map(self._passes_limit, estimates)
        if not parts:
            raise MessageError(f"The table has too little history. {_TOO_SHORT}")
        frame = pd.concat(parts, ignore_index=True)
        return frame, frame[warns]

    async def _estimates(
        self, ctx: Context, points: Points, aheads_s: list[float]
    ) -> list[Estimate]:
        """Backtest some of the horizons on the last rows; the others use their neighbors."""
        if not aheads_s:
            return []
        series, span_s = (
            Series({}, self.window, self.season_s),
            points.times_s[-1] - points.times_s[0],
        )
        testable = [each for each in aheads_s if each <= span_s / 2] or aheads_s[:1]
        spread = (round(len(testable) ** (n / 12)) for n in range(13))
        horizons = sorted({*testable[:12], *(testable[count - 1] for count in spread)})
        backtests = [Backtest({}, each) for each in horizons]
        since_s = points.times_s[-TESTED_ROWS:][0]
        async for _, time_s, value in self.replay(ctx, points, series):
            candidates = Candidates(series, self.season_s)
            candidates.add(time_s, value)
            for backtest in backtests:
                if time_s + backtest.ahead_s >= since_s:
                    trend = series.outlook(backtest.ahead_s)
                    backtest.add(time_s, value, candidates.forecasts(backtest.ahead_s, trend))
        estimates = []
        for ahead_s in aheads_s:
            at = min(bisect_left(horizons, ahead_s), len(horizons) - 1)
            is_tested = horizons[at] == ahead_s
            backtest = backtests[at] if is_tested else backtests[at].pooled(backtests[at - 1])
            trend = series.outlook(ahead_s)
            estimate = backtest.choose(candidates.forecasts(ahead_s, trend), trend, self.method)
            if estimate is None:
                return []
            estimates.append(estimate)
        return estimates

    def _passes_limit(self, outlook: Outlook | Estimate) -> bool:
        is_above = self.upper is not None and outlook.low > self.upper
        return is_above or (self.lower is not None and outlook.high < self.lower)

    def _left_s(self, outlook: Outlook) -> float | None:
        """Return the seconds until the line from now to the prediction reaches a limit."""
        rise = (outlook.value - outlook.level) / self.ahead_s
        for limit, sign in ((self.upper, 1), (self.lower, -1)):
            if limit is not None and sign * (outlook.level - limit) >= 0:
                return 0.0
        limit = self.upper if rise > 0 else self.lower
        return None if limit is None or not rise else (limit - outlook.level) / rise


def _future(table: SeriesTable, points: Points, horizon_s: float) -> tuple[Any, list[float]]:
    """Return the times of the rows to forecast, and their seconds after the last value."""
    import pandas as pd

    gaps_s = [after - before for before, after in pairwise(points.times_s) if after > before]
    if len(gaps_s) < MIN_VALUES - 1:
        return [], []
    step_s = median_low(gaps_s)
    steps = range(1, max(1, round(horizon_s / step_s)) + 1)
    if len(steps) > MAX_STEPS:
        raise FieldError(
            f"The horizon spans {len(steps):,} rows; the limit is {MAX_STEPS:,}. Shorten it, or "
            "resample the table.",
            field="ahead_s",
        )
    if horizon_s < step_s / 2 and horizon_s != Forecast.model_fields["ahead_s"].default:
        table.warnings.append(
            f"The horizon ({horizon_s:g} s) is shorter than the {step_s:,.0f} s between rows, so "
            "only the next row was forecast."
        )
    aheads_s = [step * step_s for step in steps]
    if table.times is None:
        return aheads_s, aheads_s
    past = table.times.iloc[points.rows].drop_duplicates()
    last = past.iloc[-1]
    if past.dtype.kind != "M":
        digits = 3 if past.dtype.kind == "f" else None
        return [last + round(each / table.unit_s, digits) for each in aheads_s], aheads_s
    # months and working days are not evenly spaced
    spacing = pd.DatetimeIndex(past.iloc[-30:], freq="infer").freq
    if spacing is None and step_s > 86_400:
        spacing = pd.DatetimeIndex(past.iloc[-3:], freq="infer").freq
    step = spacing or pd.Timedelta(microseconds=round(step_s * 1e6))
    times = pd.date_range(last, periods=len(steps) + 1, freq=step)[1:]
    return times, (times - last).total_seconds().tolist()
