"""The part ``series``: anomaly and forecast on the Numenta Anomaly Benchmark.

``NAB_FOLDER`` names a checkout of it. ``--quick`` never reads the held-out half.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from statistics import geometric_mean
from typing import Any

import numpy as np
import pandas as pd
from figures import Measure, Row, middle_of

from series.nab import HALVES, Labeled, read_half, score
from vgd_kernel.features.tables.nodes.anomaly import Anomaly
from vgd_kernel.features.tables.nodes.forecast import Forecast
from vgd_kernel.testing import FakeContext

FORECAST_ROWS, AHEAD_ROWS = 3000, 12
DAY_S = 86_400


def _alarms(series: Labeled, **fields: Any) -> list[int]:
    ctx = FakeContext(outputs=2)
    receive = Anomaly(**fields).start(ctx)
    for row, value in enumerate(series.table["value"].tolist()):
        receive({"payload": value, "row": row})
    return [msg["row"] for msg in ctx.sent[1]]


def _z_score_alarms(series: Labeled) -> list[int]:
    values = series.table["value"]
    past = values.shift().expanding(20)
    return np.flatnonzero((values - past.mean()).abs() > 6 * past.std()).tolist()


def _anomaly_rows(half: str, all_series: list[Labeled]) -> Iterator[Row]:
    detectors = {
        "default": _alarms,
        "fixed, every anomaly": lambda each: _alarms(each, method="fixed", alarms="value"),
        "z-score above 6": _z_score_alarms,
    }
    for name, detect in detectors.items():
        result, title = score((each, detect(each)) for each in all_series), f"{half}, {name}"
        yield Row(f"{title}: NAB score", "points", result.points)
        yield Row(f"{title}: false", "alarms", result.false_alarms)
        yield Row(f"{title}: undetected", f"of {result.windows}", result.missed)


def _forecast_errors(series: Labeled) -> pd.Series:
    """Return the mean absolute errors in the last two thirds, on the rows that all forecast."""
    values = series.table.groupby("timestamp")["value"].last().head(FORECAST_ROWS)
    values.index = times_s = values.index.as_unit("s").astype("int64")
    ahead_s = AHEAD_ROWS * int(np.median(np.diff(times_s)))
    forecasts = {
        "last value": values.to_numpy(),
        "same time yesterday": values.reindex(times_s + ahead_s - DAY_S).to_numpy(),
    }
    for name, method in (("default", "auto"), ("trend", "trend")):
        receive = Forecast(time="at", ahead_s=ahead_s, method=method).start(FakeContext())
        msgs = [{"payload": value, "at": time_s * 1000} for time_s, value in values.items()]
        for msg in msgs:
            receive(msg)
        forecasts[name] = [msg["forecast"] and msg["forecast"]["value"] for msg in msgs]
    errors = pd.DataFrame(forecasts).sub(values.reindex(times_s + ahead_s).to_numpy(), axis=0)
    return errors.iloc[len(values) // 3 :].dropna().abs().mean()


def _forecast_rows(half: str, all_series: list[Labeled]) -> Iterator[Row]:
    real = [each for each in all_series if each.name.startswith("real")]
    errors = pd.DataFrame(map(_forecast_errors, real)).dropna()
    errors["the better naive one"] = errors[["last value", "same time yesterday"]].min(axis=1)
    title, default = f"{half}, forecast", errors.pop("default")
    for name, other in errors.items():
        yield middle_of(f"{title}: error / {name}", "times", [geometric_mean(default / other)])
    ratios = default / errors["the better naive one"]
    yield Row(f"{title}: series lost to it", f"of {len(ratios)}", sum(ratios > 1))
    yield middle_of(f"{title}: worst series", "times", [float(ratios.max())])


def _later_rows(folder: Path) -> Iterator[Row]:
    """Forecast the rows after those on which the backtest was tuned."""
    whole = (each for half in HALVES for each in read_half(folder, half))
    rests = (replace(each, table=each.table.iloc[FORECAST_ROWS:]) for each in whole)
    yield from _forecast_rows("later rows", [each for each in rests if len(each.table) >= 1000])


def series_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """The Numenta Anomaly Benchmark.

    `NAB_FOLDER` names a checkout of NAB. In the order of their paths, its 58 series alternate
    between a tuning half, on which the defaults were chosen, and a held-out half. The score is
    NAB's standard profile at the default threshold. The held-out half was used to compare three
    detectors, so it is not an independent test.

    Forecasts look 12 rows ahead on the first 3,000 rows of each real series, with no season
    configured. Only rows that every method can forecast count. Ratios are geometric means, lower is
    better, and *the better naive one* is chosen in hindsight. The margin of the backtest was chosen
    on both halves, and *later rows* are its independent test: rows 3,001 to 6,000 of the series
    that have at least 4,000.
    """
    if not (folder := os.environ.get("NAB_FOLDER")):
        print("Skipped: set NAB_FOLDER to a checkout of the Numenta Anomaly Benchmark.")
        return
    for half in HALVES[:1] if quick else HALVES:
        all_series = read_half(Path(folder), half)[:: 10 if quick else 1]
        yield from _anomaly_rows(half, all_series)
        yield from _forecast_rows(half, all_series)
    if not quick:
        yield from _later_rows(Path(folder))


PARTS: dict[str, Measure] = {"series": series_rows}
