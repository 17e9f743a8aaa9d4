"""Simulated rollouts: the product's course and judges, on traffic that a seed gives.

The flow answers requests and has three ends: a main one, one for a tenth of the messages, and a
rare one that gets them in bursts. Every 20 s its errors, statuses, routing and latency change for
both revisions together (its input and its services have good and bad times), and errors and latency
also for each by itself (so has its worker). Now and then a worker stalls for some seconds.
"""

from __future__ import annotations

import math
import random
from collections import Counter, defaultdict
from typing import Literal

from vgd_kernel.features.deployments.probe import SAMPLE_EVERY_S, bucket_of
from vgd_kernel.features.deployments.rollouts.behavior import Behavior
from vgd_kernel.features.deployments.rollouts.goals import Counts, Goal
from vgd_kernel.features.deployments.rollouts.judge import Trial
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan, Strategy
from vgd_kernel.features.deployments.rollouts.readings import PAST_S
from vgd_kernel.features.deployments.rollouts.service import BASELINE_S
from vgd_kernel.features.deployments.rollouts.state import Observation, RolloutState
from vgd_kernel.features.deployments.rollouts.terminal_nodes import End

BASE_RATE = 0.005
"""Share of the messages at which the old revision errs."""

Fault = Literal["", "500", "404", "drops all", "drops half", "wrong branch", "2 s slower", "raises"]

FAULTS: tuple[Fault, ...] = (
    "500", "404", "drops all", "drops half", "wrong branch", "2 s slower", "raises"
)  # fmt: skip

SHAPES = ((0.005, 0.0), (0.3, 0.0), (2.0, 0.0), (0.005, 20.0))
"""Median seconds that a message takes, and those of a delay node in its way."""

_BURST = 20
_STALLS_PER_S = 0.005


class _Revision:
    """Turns the messages that a revision gets into the counts that its workers would report."""

    def __init__(
        self, rng: random.Random, shape: tuple[float, float], factor: float, fault: Fault
    ) -> None:
        self._rng, self._factor, self._fault = rng, factor, fault
        self._median_s, self._delay_s = shape
        self._delay_s += 2.0 * (fault == "2 s slower")
        self._coming: defaultdict[float, Counter[str]] = defaultdict(Counter)
        self.timed_from_s = math.inf
        self.luck = self.common_luck = 1.0

    def slice(self, now_s: float, seconds: float, messages: int) -> Counts:
        """Take the messages from now on for some seconds; return what is counted meanwhile."""
        rng, fault, luck = self._rng, self._fault, self.luck * self.common_luck
        errors = (
            messages if fault == "raises" else self._some(messages, BASE_RATE * luck * self._factor)
        )
        passing = {"drops all": 0, "drops half": self._some(messages - errors, 0.5)}.get(
            fault, messages - errors
        )
        side = self._some(passing, 0.1 * self.common_luck)
        rare = self._some(passing - side, 0.001 * self.common_luck)
        ends = {"main": passing - side - rare, "side": side, "rare": rare * _BURST}
        if fault == "wrong branch":
            ends["main"], ends["side"] = side, ends["main"]
        counts = Counter({f"received:{end}": count for end, count in ends.items()})
        counts["status_5xx"] = passing if fault == "500" else self._some(passing, 0.002 * luck)
        not_found = self._some(passing, 0.02 * self.common_luck)
        counts["status_4xx"] = passing if fault == "404" else not_found
        usual_s = self._median_s * self.common_luck**0.4 * self.luck**0.3
        counts["timed"] = passing if self._median_s < 0.1 else 0  # handlers that are quick
        stall_s = rng.uniform(1, 3) if rng.random() < _STALLS_PER_S * seconds else 0.0
        for end, count in ends.items():
            samples = min(count, round(seconds / SAMPLE_EVERY_S))
            for number in range(drawn := min(samples, 10)):
                took_s = self._delay_s + usual_s * rng.lognormvariate(0, 0.5)
                took_s += stall_s if number < 10 * stall_s / seconds else 0.0
                key = f"took:{bucket_of(took_s)}" if now_s >= self.timed_from_s else "untimed"
                counts[f"{key}:{end}"] += samples / drawn  # type: ignore[assignment]
        self._coming[now_s + self._delay_s + usual_s + stall_s + seconds / 2] += counts
        arrived = Counter(messages=messages, errors=errors)
        for due_s in [due_s for due_s in self._coming if due_s <= now_s + seconds]:
            arrived += self._coming.pop(due_s)
        is_probed = now_s >= self.timed_from_s
        return {k: n for k, n in arrived.items() if is_probed or not k.startswith("untimed")}

    def _some(self, count: int, share: float) -> int:
        return _binomial(self._rng, count, min(1.0, share))


def simulate(
    rng: random.Random,
    strategy: Strategy,
    factor: float,
    *,
    rate: float = 100,
    step_s: float = 1,
    is_steady: bool = False,
    fault: Fault = "",
    shape: tuple[float, float] | None = None,
) -> RolloutState:
    """Return the course of a rollout with the default plan, at its verdict or the end of its time.

    Args:
        rng: Gives the traffic.
        strategy: ``judged`` or ``canary``.
        factor: The new revision errs so many times as often.
        rate: Messages a second.
        step_s: Time between two looks.
        is_steady: There are no good and bad times, only chance.
        fault: What else is wrong with the new revision.
        shape: One of `SHAPES`; a random one when absent.
    """
    goals, plan = [Goal()], RolloutPlan(strategy=strategy)
    shape = shape or rng.choice(SHAPES)
    old, new = _Revision(rng, shape, 1, ""), _Revision(rng, shape, factor, fault)
    ends = [End(name=id, old=id, new=id, waits=shape[1] > 0) for id in ("main", "side", "rare")]

    def change_luck() -> None:
        if not is_steady:
            old.common_luck = new.common_luck = _around_one(rng, 0.5)
            old.luck, new.luck = _around_one(rng, 0.3), _around_one(rng, 0.3)

    past = []
    for begin_s in range(-int(PAST_S) - 40, -40, 20):
        change_luck()
        past.append(old.slice(begin_s, 20, _poisson(rng, rate * 20)))
    old.timed_from_s = new.timed_from_s = 0 if plan.splits else -BASELINE_S
    past += [old.slice(at_s, 2, _poisson(rng, rate * 2)) for at_s in range(-40, 0, 2)]
    past = [*past[2:-20], dict(sum(map(Counter, past[-20:-1]), Counter())), past[-1]]
    course = RolloutState(
        plan=plan,
        base=1,
        sources=("source",) if plan.splits else (),
        trial=Trial.begin(goals, goals, past),
        behavior=Behavior.begin(ends, past, is_in_place=not plan.splits),
    )
    course.step(Observation(0.0), goals)
    while course.phase == "judging" or (course.phase == "waiting" and not plan.splits):
        now_s, messages = course.judged_s, _poisson(rng, rate * step_s)
        if now_s % 20 == 0:
            change_luck()
        share = _binomial(rng, messages, course.share / 100) if plan.splits else messages
        stable = old.slice(now_s, step_s, messages - share) if plan.splits else None
        course.step(Observation(step_s, old=stable, new=new.slice(now_s, step_s, share)), goals)
    return course


def is_stopped(course: RolloutState) -> bool:
    """Tell whether a revision was rolled back or held."""
    return course.ruling == "rolled back" or bool(course.held_for)


def _around_one(rng: random.Random, sigma: float) -> float:
    return math.exp(rng.gauss(-(sigma**2) / 2, sigma))


def _binomial(rng: random.Random, count: int, share: float) -> int:
    if count < 30:
        return sum(rng.random() < share for _ in range(count))
    if count * share < 10:
        return min(count, _poisson(rng, count * share))
    deviation = math.sqrt(count * share * (1 - share))
    return min(count, max(0, round(rng.gauss(count * share, deviation))))


def _poisson(rng: random.Random, mean: float) -> int:
    if mean > 50:
        return max(0, round(rng.gauss(mean, math.sqrt(mean))))
    count, product, limit = 0, rng.random(), math.exp(-mean)
    while product > limit:
        count, product = count + 1, product * rng.random()
    return count
