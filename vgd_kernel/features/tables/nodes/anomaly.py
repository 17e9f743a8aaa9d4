"""The anomaly node: detects outliers in a stream of numbers or in a table."""

from __future__ import annotations

import math
from collections.abc import Mapping
from itertools import count
from typing import Any, Literal

from pydantic import Field

from vgd_kernel.features.tables.nodes._extremes import Extremes
from vgd_kernel.features.tables.nodes._series import FEWEST, WARMUP, Series, baseline_of, score_of
from vgd_kernel.features.tables.nodes._series_table import Points, SeriesTable
from vgd_kernel.features.tables.nodes._spikes import EPISODE_GAP, Spikes
from vgd_kernel.features.tables.nodes._streams import STREAM_FORM, StreamNode
from vgd_kernel.model import Context, Message, NodeSpec, Receive
from vgd_kernel.model.form import hint

EARLIEST = 5
"""Values that a stream needs before an extreme one is detected."""

_COLUMNS = {"expected": "float64", "score": "float64", "reason": "string", "alarm": "bool"}
_UNSCORED = {"expected": None, "score": None, "reason": None, "alarm": False}


class Anomaly(StreamNode):
    """Detects anomalies in a stream of numbers, separately for each topic, or in a table.

    A value is an anomaly if it is outside a limit, or if its distance from the median of recent
    values exceeds *threshold* times their deviation. With a *season*, it is compared with the same
    time in past seasons, so a nightly pattern is normal. A lasting change also becomes normal. To
    detect slow drift, use *forecast*.

    The **fixed** method raises an alarm for every episode. The **adaptive** method does so for each
    separate spike of a steady series and for a small shift of the average. In a bursty series, or
    one with over 30 spikes in 1,000 values, anomalies of a recurring size raise no alarm.

    **Input**: a number, or a numeric string, in `payload`. Anything else (NaN, null, other strings)
    raises an error that a *catch* node can handle, and is not added to the history. `msg.reset`
    clears the series of its topic, or all series.

    **Output 2**: alarms. By default these are the first anomaly of an episode, which ends after 10
    normal values, and every value outside a limit. **Output 1**: normal values. Anomalies that
    raise no alarm are suppressed and counted in the status. To receive them, set **Alarms** to
    *Every anomaly*, or **Other anomalies** to *Send to output 1*. A node that was saved before
    these fields existed keeps the fixed method and sends every anomaly to output 2.

    `msg.anomaly` has the `expected` value, the `score` (the distance in deviations) and the
    `reason`: `above`, `below`, `deviation` or null. For the first 20 values of a stream, after the
    first season if there is one, `expected` and `score` are null and only the limits apply, except
    that the adaptive method detects extreme values from the sixth on.

    **A table** is analyzed on its own, in the order of time. Output 1 sends it with the columns
    `expected`, `score`, `reason` and `alarm`, and output 2 sends the rows with an alarm, if any.

    The history of up to 1,000 topics survives restarts of a deployment.
    """

    spec = NodeSpec(
        type="anomaly",
        category="data",
        color="#B8D8BA",
        icon="bolt",
        reaches="nothing",
        outputs=2,
        output_labels=("usual", "unusual"),
        keeps=True,
        roles=("stream",),
        tags=("outlier", "spike", "detect", "stream", "sensor", "alarm", "time series"),
        form={
            "property": hint("Property msg."),
            "method": hint(labels={"adaptive": "Adaptive", "fixed": "Fixed"}),
            "alarms": hint(
                labels={
                    "auto": "Once per episode, and every value outside a limit",
                    "episode": "Once per episode",
                    "value": "Every anomaly",
                }
            ),
            "others": hint(
                labels={"suppress": "Suppress", "pass": "Send to output 1"},
                when={"alarms": ["auto", "episode"]},
            ),
            "threshold": hint(half=True),
            "noise": hint(half=True),
            **STREAM_FORM,
        },
    )

    threshold: float = Field(
        default=6,
        gt=0,
        lt=1000,
        title="Threshold",
        description="In multiples of the typical deviation. Lower values flag more anomalies.",
    )
    noise: float = Field(
        default=0,
        ge=0,
        allow_inf_nan=False,
        title="Minimum deviation",
        description="For sensors that rarely change, enter their resolution.",
    )
    method: Literal["adaptive", "fixed"] = Field(default="adaptive", title="Method")
    alarms: Literal["auto", "episode", "value"] = Field(default="auto", title="Alarms")
    others: Literal["suppress", "pass"] = Field(
        default="suppress",
        title="Other anomalies",
        description="Messages with an anomaly that raises no alarm. A table keeps all of its rows.",
    )

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Keep the routing of a node that was saved with all of its fields, before episodes."""
        is_old = raw.keys() >= {"type", "threshold", "noise", "gap_s"} and "alarms" not in raw
        return {"method": "fixed", "alarms": "value", **raw} if is_old else dict(raw)

    def start(self, ctx: Context) -> Receive:
        suppressed = count(1)

        def handle(msg: Message, series: Series, time_s: float, value: float) -> None:
            verdict = msg["anomaly"] = self._judge(series, time_s, value)
            if verdict.pop("alarm"):
                ctx.emit([None, msg])
            elif verdict["reason"] and self.others == "suppress":
                ctx.status("yellow", "ring", f"{next(suppressed):,} suppressed")
            else:
                ctx.emit(msg)

        return self.receiver(ctx, handle, self._judge_table)

    async def _judge_table(self, ctx: Context, table: SeriesTable) -> tuple[Any, Any]:
        import pandas as pd

        frame = table.frame
        verdicts: list[dict[str, Any]] = [_UNSCORED] * len(frame)
        for points in table.series():
            series = Series({}, self.window, self.season_s)
            position, initial = 0, None
            async for row, time_s, value in self.replay(ctx, points, series):
                if not series.count and not self.season_s:
                    initial = self._initial_baseline(points, position)
                verdicts[row] = self._judge(series, time_s, value, initial)
                position += 1
            if verdicts[points.rows[-1]]["score"] is None:
                table.warnings.append("A series is too short to score, so only the limits apply.")
        added = pd.DataFrame(verdicts, frame.index, list(_COLUMNS)).astype(_COLUMNS)
        is_alarm = added["alarm"].to_numpy()
        while added.columns.isin(frame.columns).any():
            added = added.add_prefix("anomaly_")
        frame = pd.concat([frame, added], axis=1)
        return frame, frame[is_alarm]

    def _initial_baseline(self, points: Points, start: int) -> tuple[float, float] | None:
        """Return the baseline of the first rows of a series, which are compared with each other."""
        end, times_s = start + 1, points.times_s
        last = min(start + WARMUP, len(times_s))
        while end < last and not 0 < self.gap_s < times_s[end] - times_s[end - 1]:
            end += 1
        return baseline_of(points.values[start:end]) if end - start >= FEWEST else None

    def _early_baseline(
        self, series: Series, time_s: float, value: float
    ) -> tuple[float, float] | None:
        """Return the baseline of a few values, if this one is far beyond its uncertainty."""
        if self.method == "fixed" or not (baseline := series.baseline(time_s, EARLIEST)):
            return None
        deviation = max(baseline[1], self.noise) * (WARMUP / series.count) ** 1.5
        is_extreme = score_of(value - baseline[0], deviation) > self.threshold
        return baseline if is_extreme and (deviation or series.count >= FEWEST) else None

    def _judge(
        self,
        series: Series,
        time_s: float,
        value: float,
        initial: tuple[float, float] | None = None,
    ) -> dict[str, Any]:
        expected = score = None
        episode, is_notable, is_spike = series.state_of("episode"), True, False
        baseline = series.baseline(time_s) or initial or self._early_baseline(series, time_s, value)
        if baseline:
            expected, deviation = baseline[0], max(baseline[1], self.noise)
            distance = 0.0 if math.isclose(value, expected) else value - expected
            score = score_of(distance, deviation)
            if self.method == "adaptive":
                spikes, is_anomaly = Spikes(series.state_of("spikes")), score > self.threshold
                is_spike = spikes.add(abs(distance), score, is_anomaly=is_anomaly)
                extremes = Extremes(series.state_of("extremes"))
                adapted = extremes.score(distance, deviation, is_spike=spikes.is_in_spike)
                is_notable = is_spike or adapted > self.threshold
                if is_notable and not is_anomaly:  # a shift: only its first value is marked
                    score = score if "deviation" in episode else adapted
                    episode["normal"] = -1
        elif self.method == "adaptive":
            Spikes(series.state_of("spikes")).add(0.0, 0.0, is_anomaly=False)
        series.add(time_s, value)
        reason = self._reason(value, score)
        if reason == "deviation":
            is_new = (is_notable or reason in episode) and _begins_episode(episode, reason)
            is_alarm = is_new or is_spike or self.alarms == "value"
        else:
            is_alarm = _begins_episode(episode, reason) or bool(reason and self.alarms != "episode")
        return {"expected": expected, "score": score, "reason": reason, "alarm": is_alarm}

    def _reason(self, value: float, score: float | None) -> str | None:
        if self.upper is not None and value > self.upper:
            return "above"
        if self.lower is not None and value < self.lower:
            return "below"
        return "deviation" if score is not None and score > self.threshold else None


def _begins_episode(episode: dict[str, Any], reason: str | None) -> bool:
    """Track the episode; crossing a limit raises a new alarm even during an episode."""
    if reason is None:
        episode["normal"] = episode.get("normal", 0) + 1
        if episode["normal"] >= EPISODE_GAP:
            episode.clear()
        return False
    is_new = reason not in episode
    episode.update({"normal": 0, "deviation": True, reason: True})
    return is_new
