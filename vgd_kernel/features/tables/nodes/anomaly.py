"""The anomaly node: detects outliers in a stream of numbers or in a table."""

import math
from itertools import count
from typing import Any, Literal

from pydantic import Field

from vgd_kernel.features.tables.time_series.series import (
    MIN_VALUES,
    WARMUP,
    Series,
    baseline_of,
    score_of,
)
from vgd_kernel.features.tables.time_series.stream_node import (
    STREAM_FORM,
    Points,
    SeriesTable,
    StreamNode,
)
from vgd_kernel.model import Context, Message, NodeSpec, Phrase, Receive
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
        summary=(Phrase("[{column}, ]threshold {threshold}"),),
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

    def start(self, ctx: Context) -> Receive:
        suppressed = count(1)

        def handle(msg: Message, series: Series, time_s: float, value: float) -> None:
            verdict = msg["anomaly"] = self._classify(series, time_s, value)
            if verdict.pop("alarm"):
                ctx.emit([None, msg])
            elif verdict["reason"] and self.others == "suppress":
                ctx.status("yellow", "ring", f"{next(suppressed):,} suppressed")
            else:
                ctx.emit(msg)

        return self.receiver(ctx, handle, self._classify_table)

    async def _classify_table(self, ctx: Context, table: SeriesTable) -> tuple[Any, Any]:
        import pandas as pd

        frame = table.frame
        verdicts: list[dict[str, Any]] = [_UNSCORED] * len(frame)
        for points in table.series():
            series = Series({}, self.window, self.season_s)
            position, initial = 0, None
            async for row, time_s, value in self.replay(ctx, points, series):
                if not series.count and not self.season_s:
                    initial = self._initial_baseline(points, position)
                verdicts[row] = self._classify(series, time_s, value, initial)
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
        return baseline_of(points.values[start:end]) if end - start >= MIN_VALUES else None

    def _early_baseline(
        self, series: Series, time_s: float, value: float
    ) -> tuple[float, float] | None:
        """Return a baseline during warmup, but only if the value is far outside its uncertainty."""
        if self.method == "fixed" or not (baseline := series.baseline(time_s, EARLIEST)):
            return None
        deviation = max(baseline[1], self.noise) * (WARMUP / series.count) ** 1.5
        is_extreme = score_of(value - baseline[0], deviation) > self.threshold
        return baseline if is_extreme and (deviation or series.count >= MIN_VALUES) else None

    def _classify(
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


EPISODE_GAP = 10
"""This many normal values in a row end an episode."""

WIDTH = 3
"""A spike has at most this many anomalies, and ends after this many calm values."""

CALM, BORDERLINE = 3.5, 6.0
"""Scores between these are rare in Gaussian noise, and common in a heavy-tailed series."""

BURST_WEIGHT = 0.25
"""Weight of a value in a longer burst, where that of a borderline value is 1."""

STEADY_SHARE, BY_CHANCE = 0.008, 2
"""A steady series has at most this share of such values, plus this number."""

MEMORY, BACKGROUND = 1000, 200
"""The number of values that the share covers, and that a spike is compared with."""

MAX_SPIKES = 30
"""More spikes than this within `MEMORY` values are part of the signal, like a periodic task."""


class Spikes:
    """Detects isolated spikes, which raise an alarm even if they recur.

    On a steady series, most anomalies are such spikes. The more often a series comes close to the
    threshold, or stays beyond it, the further a spike must stand out from recent nonspike values.
    The constants were chosen on the tuning half of the benchmark ``series``.
    """

    def __init__(self, data: dict[str, Any]) -> None:
        """Wrap the state dict, which starts empty and is updated in place."""
        if not data:  # run, normal and calm count values in a row
            data.update(count=0, share=0.0, background=[], starts=[])
            data.update(anomalies=0, run=0, normal=0, calm=0)
        self._data = data

    @property
    def is_in_spike(self) -> bool:
        """Whether the last value was an anomaly that is not yet part of a longer burst."""
        return bool(0 < self._data["run"] <= WIDTH)

    def add(self, size: float, score: float, *, is_anomaly: bool) -> bool:
        """Learn a value's distance from the expected one; return whether it begins a spike."""
        data = self._data
        data["count"] += 1
        if is_anomaly and not data["run"]:
            recent = [at for at in data["starts"][-MAX_SPIKES:] if at > data["count"] - MEMORY]
            data["starts"] = [*recent, data["count"]]
        begins = is_anomaly and not data["anomalies"] and self._stands_out(size)
        data["run"] = data["run"] + 1 if is_anomaly else 0
        data["normal"] = 0 if is_anomaly else data["normal"] + 1
        data["calm"] = 0 if is_anomaly or score > CALM else data["calm"] + 1
        data["anomalies"] += is_anomaly
        if data["normal"] >= EPISODE_GAP or data["anomalies"] <= WIDTH <= data["calm"]:
            data["anomalies"] = 0
        if is_anomaly:
            weight = BURST_WEIGHT if data["run"] > WIDTH else 0
        else:
            weight = 1 if CALM < score <= BORDERLINE else 0
        data["share"] += (weight - data["share"]) / min(data["count"], MEMORY)
        data["background"].append(0.0 if self.is_in_spike else size)
        del data["background"][:-BACKGROUND]
        return begins

    def _stands_out(self, size: float) -> bool:
        data = self._data
        if len(data["starts"]) > MAX_SPIKES:
            return False
        share: float = max(0.0, data["share"] - BY_CHANCE / min(data["count"], MEMORY))
        return score_of(size, max(data["background"], default=0.0)) > (share / STEADY_SHARE) ** 2


BLOCK, BLOCKS = 50, 100
"""The extremes of each block of values are remembered, for this many blocks."""

RECURRENCES = 2
"""An extreme is normal once this many blocks have reached it."""

EXTREME_SCORE = 5.0
"""The score of a recurring extreme, just below the default threshold."""

ISOLATION = 2.0
"""A block's extreme counts as at most this multiple of the next one: lone spikes stay unusual."""

WARMUP_BLOCKS = 4
"""Blocks before shifts of the average are scored."""

SMOOTHING = 0.1
"""Weight of a new distance in the moving average that reveals small, lasting shifts."""

_AVERAGE_DEVIATION = math.sqrt(SMOOTHING / (2 - SMOOTHING))
"""Standard deviation of that average, for noise whose own is 1."""


class Extremes:
    """Adaptive anomaly score, based on the extremes that a series has repeatedly reached.

    Real measurements have heavy tails, so they often exceed a multiple of the typical deviation.
    This method widens the deviation until recurring extremes raise no alarm, unless they are
    isolated spikes. The constants were chosen on the tuning half of the benchmark ``series``.
    """

    def __init__(self, data: dict[str, Any]) -> None:
        """Wrap the state dict, which starts empty and is updated in place."""
        if not data:  # the tracks: value above, value below, average above, average below
            data.update(count=0, average=0.0, block=[[]] * 4, blocks=[], recurring=[0.0] * 4)
        self._data = data

    def score(self, distance: float, deviation: float, *, is_spike: bool) -> float:
        """Score and learn a value's signed distance from the expected one."""
        data = self._data
        score = self._track(0, distance, deviation)
        if not is_spike:  # it would linger in the average, and look like a shift
            data["average"] += SMOOTHING * (distance - data["average"])
        average = data["average"]
        shift = self._track(2, average, deviation * _AVERAGE_DEVIATION)
        if len(data["blocks"]) >= WARMUP_BLOCKS and average:
            # a value that is back to normal is not blamed for those before it
            score = max(score, shift * min(1.0, distance / average))
        data["count"] += 1
        if data["count"] % BLOCK == 0:
            self._end_block()
        return score

    def _track(self, first: int, distance: float, deviation: float) -> float:
        track, size, block = first + (distance < 0), abs(distance), self._data["block"]
        extreme = max(self._data["recurring"][track], EXTREME_SCORE * deviation)
        block[track] = sorted([*block[track], size])[-2:]
        return score_of(size, extreme / EXTREME_SCORE)

    def _end_block(self) -> None:
        data = self._data
        extremes = [min(top[1], ISOLATION * top[0]) if top[1:] else 0.0 for top in data["block"]]
        blocks = data["blocks"] = [*data["blocks"][1 - BLOCKS :], extremes]
        data["block"] = [[]] * 4
        if len(blocks) >= RECURRENCES:
            data["recurring"] = [sorted(track)[-RECURRENCES] for track in zip(*blocks, strict=True)]
