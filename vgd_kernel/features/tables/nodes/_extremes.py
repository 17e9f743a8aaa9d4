"""The adaptive method of *anomaly*: how far a series has repeatedly strayed before. Pure.

Real measurements have heavy tails, so a multiple of the typical deviation is exceeded all the time.
This method widens the deviation until the extremes that keep recurring raise no alarm, unless they
are separate spikes. The constants were chosen on the tuning half of the benchmark ``series``.
"""

from __future__ import annotations

import math
from typing import Any

from vgd_kernel.features.tables.nodes._series import score_of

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
