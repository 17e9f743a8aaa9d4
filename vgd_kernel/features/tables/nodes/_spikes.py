"""Which anomalies are separate spikes, and raise an alarm even if they recur. Pure.

On a steady series most of them do. The more often a series comes close to the threshold, or stays
beyond it, the further a spike must stand out from the recent values that were not spikes. The
constants were chosen on the tuning half of the benchmark ``series``.
"""

from __future__ import annotations

from typing import Any

from vgd_kernel.features.tables.nodes._series import score_of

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

MOST_SPIKES = 30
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
            recent = [at for at in data["starts"][-MOST_SPIKES:] if at > data["count"] - MEMORY]
            data["starts"] = [*recent, data["count"]]
        begins = is_anomaly and not data["anomalies"] and self._stands_out(size)
        data["run"] = data["run"] + 1 if is_anomaly else 0
        data["normal"] = 0 if is_anomaly else data["normal"] + 1
        data["calm"] = 0 if is_anomaly or score > CALM else data["calm"] + 1
        data["anomalies"] += is_anomaly
        if data["normal"] >= EPISODE_GAP or data["anomalies"] <= WIDTH <= data["calm"]:
            data["anomalies"] = 0
        weight = BURST_WEIGHT * (data["run"] > WIDTH) if is_anomaly else CALM < score <= BORDERLINE
        data["share"] += (weight - data["share"]) / min(data["count"], MEMORY)
        data["background"].append(0.0 if self.is_in_spike else size)
        del data["background"][:-BACKGROUND]
        return begins

    def _stands_out(self, size: float) -> bool:
        data = self._data
        if len(data["starts"]) > MOST_SPIKES:
            return False
        share: float = max(0.0, data["share"] - BY_CHANCE / min(data["count"], MEMORY))
        return score_of(size, max(data["background"], default=0.0)) > (share / STEADY_SHARE) ** 2
