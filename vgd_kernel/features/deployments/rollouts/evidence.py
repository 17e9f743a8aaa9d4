"""E-values: anytime-valid evidence that one revision differs from another.

An e-value says how much more likely the data are if there is a difference than if there is none.
Without a difference it exceeds 1/alpha in at most alpha of all rollouts, however often it is
checked (Ville's inequality); a p-value that is checked every second has no such bound.

Events (errors, slow messages): within a time slice, the new revision's share of the events should
equal its share of the messages. The likelihood ratios of all slices are multiplied, for several
effect sizes, and then averaged. Anything that affects both revisions cancels out, and the share may
change between slices.

Means (cost, business metrics): Robbins' normal mixture over the differences of the slices. The
variance is estimated from the data, so the bound is approximate.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

FACTORS = (1.6, 2.4, 4.0, 8.0, 24.0)
"""The effect sizes to test, as multiples of the tolerated difference."""

NO_EVIDENCE = (0.0,) * len(FACTORS)

_MIXTURE = 0.25
"""The variance of the mixture over differences of means, in variances of one value."""

_MAX_LOG = 69.0
"""E-values are capped at 1e30, so that they stay finite in JSON."""


class Tally(NamedTuple):
    """The count, sum and sum of squares of a set of observations.

    Attributes:
        count: How many there are: messages, or values.
        sum: Their events, or the sum of the values.
        squares: The sum of the squares of the values.
    """

    count: float = 0.0  # type: ignore[assignment]  # hides tuple.count
    sum: float = 0.0
    squares: float = 0.0

    def plus(self, other: Tally) -> Tally:
        return Tally(self.count + other.count, self.sum + other.sum, self.squares + other.squares)

    @property
    def mean(self) -> float:
        """The mean, or the rate of events; 0 without observations."""
        return self.sum / self.count if self.count else 0.0

    @property
    def variance(self) -> float:
        if self.count <= 1:
            return 0.0
        return max(0.0, (self.squares - self.sum * self.mean) / (self.count - 1))


def add_events(
    logs: Sequence[float], old: Tally, new: Tally, tolerance: float
) -> tuple[float, ...]:
    """Update the log likelihood ratios that ``new`` has more events with one more slice.

    Args:
        logs: The ratios so far, one for each of `FACTORS`.
        old: The messages and events of one revision in the slice.
        new: The same for the other revision.
        tolerance: A fraction; 0.25 tolerates 25 % more.
    """
    if old.count <= 0 or new.count <= 0:
        return tuple(logs)
    odds = (1 + tolerance) * new.count / old.count
    return tuple(
        log
        + new.sum * math.log(factor)
        - (old.sum + new.sum) * (math.log1p(factor * odds) - math.log1p(odds))
        for log, factor in zip(logs, FACTORS, strict=True)
    )


def of_events(logs: Sequence[float]) -> float:
    """Return the e-value of what `add_events` has gathered.

    >>> of_events(add_events(NO_EVIDENCE, Tally(900, 9), Tally(100, 1), 0.25)) < 1
    True
    >>> of_events(add_events(NO_EVIDENCE, Tally(900, 9), Tally(100, 10), 0.25)) > 100
    True
    """
    return sum(math.exp(min(log, _MAX_LOG)) for log in logs) / len(logs)


def of_means(excess: float, weight: float, variance: float) -> float:
    """Return the e-value that a difference of means is above 0.

    Args:
        excess: The difference.
        weight: The effective sample size: ``n * m / (n + m)``, summed over the slices.
        variance: The variance of one value; above 0.
    """
    if excess <= 0:
        return 0.0
    spread = 1 + weight * _MIXTURE
    log = (excess * weight) ** 2 * _MIXTURE / (2 * variance * spread) - math.log(spread) / 2
    return math.exp(min(log, _MAX_LOG))


def max_events(events: float) -> float:
    """Return the 99 % Poisson upper bound on the expected count, given an observed count."""
    return events + 2.4 * math.sqrt(events) + 4.6
