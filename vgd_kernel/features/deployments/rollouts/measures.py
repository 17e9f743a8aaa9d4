"""Statistical tests that compare rates and latencies of two revisions. No I/O, no clock.

A *score* is the log likelihood ratio of a difference beyond a tolerance, less a penalty for having
fitted its size, so that its exponential can be read like an e-value. The variance comes from the
data, which makes that approximate; ``tests/bench/operations/judging.py`` measures the error rates.
"""

import math
from collections.abc import Mapping

from pydantic import BaseModel, Field

from vgd_kernel.features.deployments.probe import seconds_of

MIN_MESSAGES = 5
"""Fewer messages or events than these prove nothing."""

QUANTILES = (0.5, 0.9)
"""The latencies that are compared."""


def always_fails(failures: float, messages: float, old_messages: float) -> bool:
    """Return whether a revision is broken although the old one had too few messages to compare.

    >>> always_fails(20, 20, 0), always_fails(3, 3, 0), always_fails(10, 20, 0)
    (True, False, False)
    """
    return old_messages < 2 * MIN_MESSAGES <= messages and failures >= 0.9 * messages


def score(
    more: tuple[float, float], fewer: tuple[float, float], factor: float, variance: float = 0.0
) -> float:
    """Return the score that one rate is more than ``factor`` times another.

    Args:
        more: The events and messages of the higher rate.
        fewer: The events and messages of the lower rate.
        factor: The tolerated ratio.
        variance: The events' variance as a multiple of their count, if it is known to be large.

    >>> score((10, 10), (0, 90), 1.1) > 20, score((11, 100), (90, 900), 1.1)
    (True, 0.0)
    """
    (events, count), (other_events, other_count) = more, fewer
    total = events + other_events
    if events <= 0 or min(count, other_count) <= 0:
        return 0.0
    expected, seen = factor * count / (factor * count + other_count), events / total
    if seen <= expected:
        return 0.0
    log = events * math.log(seen / expected)
    if other_events > 0:
        log += other_events * math.log((1 - seen) / (1 - expected))
    rate = total / (count + other_count)
    variance = max(variance, 1 - rate, 0.25 * max(1.0, rate))
    return max(0.0, log / variance - math.log1p(total / variance) / 2)


def loss_score(old: Rate, new: tuple[float, float], factor: float) -> float:
    """Return the score that fewer messages reach an end that each one reaches at most once.

    `score` assumes Poisson counts, and needs twice the traffic if nearly all used to arrive. This
    is the binomial likelihood ratio; the null rates are those of Farrington and Manning (1990).

    >>> loss_score(Rate(messages=50, events=50), (60, 120), 1.25) > 12
    True
    """
    (a, m), (b, n) = (min(old.events, old.messages), old.messages), new
    if a * n <= factor * b * m:
        return 0.0
    half = (factor * (m + b) + a + n) / (2 * factor * (m + n))
    rate = half - math.sqrt(max(0.0, half**2 - (a + b) / (factor * (m + n))))
    cells = (
        (a, m * factor * rate),
        (m - a, m - m * factor * rate),
        (b, n * rate),
        (n - b, n - n * rate),
    )
    log = sum(
        seen * math.log(seen / expected) for seen, expected in cells if min(seen, expected) > 0
    )
    return max(0.0, log - math.log1p(a + b) / 2)


class Rate(BaseModel):
    """Events per message in one revision, with the sums that show how they vary between slices."""

    messages: float = 0.0
    events: float = 0.0
    slices: int = 0
    event_squares: float = 0.0
    products: float = 0.0
    message_squares: float = 0.0

    def add(self, messages: float, events: float) -> None:
        self.messages += messages
        self.events += events
        self.slices += bool(messages or events)
        self.event_squares += events * events
        self.products += events * messages
        self.message_squares += messages * messages

    @property
    def mean(self) -> float:
        """Events per message."""
        return self.events / self.messages if self.messages > 0 else 0.0

    @property
    def variance(self) -> float:
        """1 for independent events; about their number for events that come in bursts."""
        if self.events <= 0 or self.slices < 2:
            return 0.0
        mean = self.mean
        residuals = self.event_squares - 2 * mean * self.products + mean**2 * self.message_squares
        return residuals / self.events * self.slices / (self.slices - 1)


class Share(BaseModel):
    """The rate at which messages reach an end, or get a class of HTTP status.

    Attributes:
        before: The old revision before the rollout.
        swing: The factor by which its most unusual slice then differed from its mean.
        longer_swings: The same for periods of two, three and more slices.
        old: The old revision since then.
        new: The new revision.
        expected: The events that the new one would have had at the old one's rate in each slice.
    """

    before: Rate = Field(default_factory=Rate)
    swing: float = 1.0
    longer_swings: list[float] = Field(default_factory=list)
    old: Rate = Field(default_factory=Rate)
    new: Rate = Field(default_factory=Rate)
    expected: float = 0.0

    @property
    def comparable_swing(self) -> float:
        """The swing of periods with as many messages as the new revision has had.

        One bad slice of the old revision does not excuse minutes of the new one.
        """
        length = int(self.before.slices * self.new.messages / max(1.0, self.before.messages))
        return [self.swing, *self.longer_swings][: max(1, length)][-1]


class Times(BaseModel):
    """The latencies of one revision.

    Attributes:
        buckets: Samples by bucket; see `vgd_kernel.features.deployments.probe`.
        untimed: Samples whose entry was not seen: they entered earlier, or lost their ID.
    """

    buckets: dict[int, float] = Field(default_factory=dict)
    untimed: float = 0.0

    def add(self, buckets: Mapping[int, float], untimed: float = 0.0) -> None:
        self.untimed += untimed
        for bucket, count in buckets.items():
            self.buckets[bucket] = self.buckets.get(bucket, 0.0) + count

    @property
    def count(self) -> float:
        return sum(self.buckets.values())

    @property
    def is_complete(self) -> bool:
        """Whether enough messages were timed for the samples to include the slow ones."""
        return self.untimed < self.count / 3

    def quantile(self, share: float) -> float:
        """Return the seconds that a share of the samples does not exceed; 0 without samples."""
        left = share * self.count
        for bucket in sorted(self.buckets):
            left -= self.buckets[bucket]
            if left <= 1e-9:
                return seconds_of(bucket + 0.5)
        return 0.0

    def above(self, seconds: float) -> float:
        """Return the number of samples that took longer."""
        return sum(count for bucket, count in self.buckets.items() if seconds_of(bucket) > seconds)


class Latency(BaseModel):
    """One latency in both revisions."""

    old: Times = Field(default_factory=Times)
    new: Times = Field(default_factory=Times)

    def slowdown(self, *, is_in_place: bool) -> tuple[float, float]:
        """Return the highest score that a quantile has grown beyond its margin, and the quantile.

        The margin is a quarter, but at least 0.5 s and at most 1 s. Without a revision beside it, a
        bad time looks like a bad revision, so the latency must grow by half, and by 1 s.
        """
        best = 0.0, QUANTILES[0]
        old_count, new_count = self.old.count, self.new.count
        if old_count < MIN_MESSAGES:
            return best
        for share in QUANTILES:
            usual_s = self.old.quantile(share)
            margin_s = max(1.0, usual_s / 2) if is_in_place else min(max(0.5, usual_s / 4), 1.0)
            slow = self.new.above(usual_s + margin_s), new_count
            own = score(slow, ((1 - share) * old_count, old_count), 1.2)
            best = max(best, (own, share), key=lambda pair: pair[0])
        return best
