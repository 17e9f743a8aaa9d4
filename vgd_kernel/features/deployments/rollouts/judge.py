"""Decides whether a revision is worse than its predecessor or its limits. No I/O, no clock.

A check is *worse* when its e-value exceeds the number of checks divided by `ALPHA`. It is *passed*
only when there was enough traffic to detect a clear difference. Until then the verdict is *too
little traffic*, or *no data* if messages arrived but none produced a value.
"""

import math
from collections.abc import Mapping, Sequence
from typing import Literal

from pydantic import BaseModel, Field

from vgd_kernel.features.deployments.rollouts.evidence import (
    NO_EVIDENCE,
    Tally,
    add_events,
    max_events,
    of_events,
    of_means,
)
from vgd_kernel.features.deployments.rollouts.goals import Counts, Goal
from vgd_kernel.features.deployments.rollouts.measures import always_fails

ALPHA = 0.01
"""The false positive rate: the share of rollouts without a difference that may be rolled back."""

MIN_EVENTS = 5
"""Fewer errors never cause a rollback, however clean the old revision was."""

MIN_VALUES = 10
"""The variance of fewer values is unreliable."""

CLEAR_FACTOR, CLEAR_RATE = 3.0, 0.01
"""A revision passes once the larger of three times the old rate and 1 % of the messages is
implausible. With no errors at all, that takes 460 messages."""

MIN_CPU_MS = 0.1
"""Handlers that run less often find colder caches; smaller differences come from that."""

MAX_SWING = 4.0
"""In place, a bad revision cannot be distinguished from a bad period, so it may be as bad as the
old one was at its worst. The cap keeps an earlier outage from excusing everything."""

LUCK, LUCK_LASTS_S = 1.4, 20.0
"""A worker has slow periods, which heavy traffic proves as surely as a bad revision. So a moderate
difference must persist: beyond the tolerance it must be a factor of e**`LUCK` (4) at first, and
that exponent falls with the square root of the time."""

_CERTAIN = 1e12
"""A limit is treated as a revision with this many observed messages."""

Verdict = Literal["worse", "better", "passed", "too little traffic", "no data"]


class Check(BaseModel):
    """The result of one fitness function; ``old`` and ``new`` are in ``unit``, None if unknown."""

    name: str
    measure: str
    verdict: Verdict
    old: float | None
    new: float | None
    unit: str
    evidence: float
    text: str


class Comparison(BaseModel):
    """The running comparison of two revisions for one goal.

    Attributes:
        old: All observations of the old revision.
        new: All observations of the new revision.
        more: The log likelihood ratios that the new one has more events.
        fewer: The log likelihood ratios that it has fewer.
        difference: The weighted sum of the differences of the means.
        weight: The sum of those weights.
        unpaired: The old and new observations since both last had messages. With little traffic, a
            slice has messages of only one revision and cannot be compared alone.
    """

    old: Tally = Tally()
    new: Tally = Tally()
    more: tuple[float, ...] = NO_EVIDENCE
    fewer: tuple[float, ...] = NO_EVIDENCE
    difference: float = 0.0
    weight: float = 0.0
    unpaired: tuple[Tally, Tally] = (Tally(), Tally())

    def add(self, goal: Goal, old: Tally, new: Tally, tolerance: float) -> Comparison:
        """Add a time slice, and return ``self``."""
        self.old, self.new = self.old.plus(old), self.new.plus(new)
        old, new = self.unpaired = self.unpaired[0].plus(old), self.unpaired[1].plus(new)
        if old.count <= 0 or new.count <= 0:
            return self
        self.unpaired = Tally(), Tally()
        if goal.counts_events:
            self.more = add_events(self.more, old, new, tolerance)
            self.fewer = add_events(self.fewer, new, old, 0.0)
        weight = old.count * new.count / (old.count + new.count)
        self.difference += weight * (new.mean - old.mean)
        self.weight += weight
        return self

    def evidence(self, goal: Goal, tolerance: float) -> tuple[float, float]:
        """Return the e-values that the new revision is worse, and that it is better."""
        if goal.counts_events:
            worse = of_events(self.more) if self.new.sum >= MIN_EVENTS else 0.0
            return worse, of_events(self.fewer)
        if min(self.old.count, self.new.count) < MIN_VALUES or not self.weight:
            return 0.0, 0.0
        excess = goal.sign * self.difference / self.weight
        floor = MIN_CPU_MS if goal.measure == "cpu" else 0.0
        margin = max(tolerance * abs(self.old.mean), floor)
        variance = self._variance()
        return (
            of_means(excess - margin, self.weight, variance),
            of_means(-excess - floor, self.weight, variance),
        )

    def is_enough(self, goal: Goal) -> bool:
        """Return whether a clear difference would have shown by now."""
        if goal.counts_events:
            clear = max(CLEAR_FACTOR * self.old.mean, CLEAR_RATE)
            return max_events(self.new.sum) <= clear * self.new.count
        if not self.old.count:  # there is only the limit
            return self.new.count >= MIN_VALUES
        if min(self.old.count, self.new.count) < MIN_VALUES or not self.weight:
            return False
        deviation = math.sqrt(self._variance())
        upper = goal.sign * self.difference / self.weight + 2.4 * deviation / math.sqrt(self.weight)
        clear = max(2 * goal.tolerance * abs(self.old.mean), deviation / 10)
        return upper <= max(clear, MIN_CPU_MS if goal.measure == "cpu" else 0.0, 1e-12)

    def _variance(self) -> float:
        # the larger one: a rare large value in a small sample must not look like certainty
        return max(self.old.variance, self.new.variance, (self.old.mean / 100) ** 2, 1e-30)


class Trial(BaseModel):
    """The accumulated evidence on a new revision.

    Attributes:
        before: The old revision's observations before the rollout, by goal.
        swings: The ratio of its worst slice to its mean in that time, by goal.
        comparisons: The comparison of both revisions since then, by goal.
        strangers: The goals that the old revision lacks or computes differently.
        messages_before: The old revision's messages before the rollout.
        old_messages: Its messages since then.
        new_messages: The new revision's messages.
        judged_s: The time over which they were counted.
        failures: Why a goal's expression fails in the new revision, by goal.
    """

    before: dict[str, Tally] = Field(default_factory=dict)
    swings: dict[str, float] = Field(default_factory=dict)
    comparisons: dict[str, Comparison] = Field(default_factory=dict)
    strangers: set[str] = Field(default_factory=set)
    messages_before: float = 0.0
    old_messages: float = 0.0
    new_messages: float = 0.0
    judged_s: float = 0.0
    failures: dict[str, str] = Field(default_factory=dict)

    @classmethod
    def begin(cls, goals: Sequence[Goal], former: Sequence[Goal], past: Sequence[Counts]) -> Trial:
        """Return a trial of the new goals, given those of the old revision and its last slices."""
        old_goals = {(goal.id, goal.expression) for goal in former}
        strangers = {
            goal.id
            for goal in goals
            if goal.measure == "memory"  # a longer-running revision has accumulated more
            or (goal.measure == "value" and (goal.id, goal.expression) not in old_goals)
        }
        return cls(
            before={goal.id: goal.total(past) for goal in goals if goal.id not in strangers},
            swings={goal.id: _swing(goal, past) for goal in goals if goal.counts_events},
            strangers=strangers,
            messages_before=sum(counts.get("messages", 0) for counts in past),
        )

    def add(self, goals: Sequence[Goal], old: Counts | None, new: Counts, seconds: float) -> None:
        """Add a time slice. Without ``old``, the baseline is the time before the rollout."""
        self.judged_s += seconds
        self.new_messages += new.get("messages", 0)
        self.old_messages += (old or {}).get("messages", 0)
        for goal in goals:
            comparison = self.comparisons.setdefault(goal.id, Comparison())
            if old is None:
                before, since = self.before.get(goal.id, Tally()), goal.observe(new)
                tolerance = (1 + goal.tolerance) * self.swings.get(goal.id, 1.0) - 1
                self.comparisons[goal.id] = Comparison().add(
                    goal, before, comparison.new.plus(since), tolerance
                )
            else:
                beside = Tally() if goal.id in self.strangers else goal.observe(old)
                comparison.add(goal, beside, goal.observe(new), goal.tolerance)

    def checks(self, goals: Sequence[Goal], *, is_keyed: bool, is_over: bool) -> list[Check]:
        """Return the current check for each goal.

        Args:
            goals: Those of the new revision.
            is_keyed: The revisions get different keys.
            is_over: The time is up: values that have not come will not come.
        """
        threshold = len(goals) / ALPHA
        return [self._check(goal, threshold, is_keyed, is_over) for goal in goals]

    def _check(self, goal: Goal, threshold: float, is_keyed: bool, is_over: bool) -> Check:
        comparison = self.comparisons.get(goal.id, Comparison())
        old, new = comparison.old, comparison.new
        worse, better = comparison.evidence(goal, goal.tolerance)
        if goal.measure == "errors" and not new.count and new.sum:
            return _check(goal, "no data", old, new, 0, f"{new.sum:,.0f} errors and no messages")
        if not new.count:
            return self._without_values(goal, old, threshold if is_over else math.inf)
        has_moved = is_keyed and self._has_moved(goal, old, new)
        change = f"{goal.show(new.mean)} vs. {goal.show(old.mean)} in the old revision"
        is_clear = not self._may_be_luck(goal, old, new)
        if worse >= threshold and is_clear and not has_moved:
            return _check(goal, "worse", old, new, worse, change)
        is_alone = goal.measure == "errors" and not self.old_messages and not is_keyed
        if is_alone and old.sum <= old.count / 2 and always_fails(new.sum, new.count, old.count):
            text = f"{goal.show(new.mean)}, and the old revision had too few messages to compare"
            return _check(goal, "worse", old, new, threshold, text)
        over = over_limit(goal, new)
        was_within = not old.count or not _is_beyond(goal, old.mean)
        if over >= threshold and was_within and not has_moved:
            return _check(goal, "worse", old, new, over, _beyond(goal, new))
        text = change if old.count else goal.show(new.mean)
        if better >= threshold and not self._may_be_luck(goal, new, old):
            return _check(goal, "better", old, new, better, text)
        if comparison.is_enough(goal):
            return _check(goal, "passed", old, new, worse, text)
        return _check(goal, "too little traffic", old, new, worse, text)

    def _without_values(self, goal: Goal, old: Tally, threshold: float) -> Check:
        """Return the check of a goal without values; *worse* if values were expected."""
        if goal.measure != "value" or not self.new_messages:
            return _check(goal, "too little traffic", old, Tally(), 0.0, "no messages yet")
        failure = self.failures.get(goal.id)
        why = f"the expression failed ({failure})" if failure else "no message produced a value"
        had = Tally(self.old_messages or self.messages_before, old.count)
        vanished = of_events(add_events(NO_EVIDENCE, Tally(self.new_messages), had, 1.0))
        if vanished >= threshold:
            why += f", while the old revision had {old.count:,.0f} values"
        return _check(
            goal, "worse" if vanished >= threshold else "no data", old, Tally(), vanished, why
        )

    def _may_be_luck(self, goal: Goal, fewer: Tally, more: Tally) -> bool:
        luck = math.exp(LUCK / math.sqrt(max(1.0, self.judged_s / LUCK_LASTS_S)))
        return goal.counts_events and more.mean < (1 + goal.tolerance) * luck * fewer.mean

    def _has_moved(self, goal: Goal, old: Tally, new: Tally) -> bool:
        """Return whether the split by key explains a difference: the total mean is unchanged."""
        before = self.before.get(goal.id, Tally())
        if before.count < MIN_VALUES or not old.count:
            return False
        both = old.plus(new)
        blamed = goal.sign * (new.mean - old.mean) * new.count
        return goal.sign * (both.mean - before.mean) * both.count < blamed / 2


def over_limit(goal: Goal, tally: Tally) -> float:
    """Return the e-value that observations break the limit of a goal; 0 when it has none."""
    worst = goal.worst_mean
    if worst is None:
        return 0.0
    limit = Tally(_CERTAIN, worst * _CERTAIN)
    return Comparison().add(goal, limit, tally, 0.0).evidence(goal, 0.0)[0]


def health(
    goals: Sequence[Goal], past: Sequence[Counts], failures: Mapping[str, str]
) -> list[Check]:
    """Check the last slices of a running flow against its goals' limits."""
    checks = []
    has_messages = any(counts.get("messages") for counts in past)
    for goal in goals:
        tally = goal.total(past)
        over = over_limit(goal, tally)
        verdict: Verdict
        if not tally.count and goal.measure == "value" and has_messages:
            failure = failures.get(goal.id)
            verdict = "no data"
            text = (
                f"the expression failed ({failure})" if failure else "no message produced a value"
            )
        elif goal.limit is None:
            continue
        elif over >= len(goals) / ALPHA:
            verdict, text = "worse", _beyond(goal, tally)
        elif tally.count < MIN_VALUES:
            verdict, text = "too little traffic", "too few messages to evaluate"
        else:
            verdict, text = "passed", goal.show(tally.mean)
        checks.append(_check(goal, verdict, Tally(), tally, over, text))
    return checks


def _swing(goal: Goal, past: Sequence[Counts]) -> float:
    mean = goal.total(past).mean
    tallies = [tally for tally in map(goal.observe, past) if tally.count and tally.sum]
    # less one deviation: a slice of few messages is high by chance
    highest = max(((t.sum - math.sqrt(t.sum)) / t.count / mean for t in tallies), default=1.0)
    return min(max(1.0, highest), MAX_SWING)


def _is_beyond(goal: Goal, mean: float) -> bool:
    return goal.worst_mean is not None and goal.sign * (mean - goal.worst_mean) > 0


def _beyond(goal: Goal, tally: Tally) -> str:
    return f"{goal.show(tally.mean)} vs. a limit of {goal.show(goal.worst_mean or 0.0)}"


def _check(
    goal: Goal, verdict: Verdict, old: Tally, new: Tally, evidence: float, text: str
) -> Check:
    return Check(
        name=goal.name,
        measure=goal.measure,
        verdict=verdict,
        old=goal.figure(old),
        new=goal.figure(new),
        unit=goal.unit,
        evidence=evidence,
        text=f"{goal.name} at {goal.node}: {text}" if goal.node else f"{goal.name}: {text}",
    )
