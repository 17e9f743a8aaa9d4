"""Simulated rollouts: the product's course and judge, on errors that a seed gives."""

from __future__ import annotations

import math
import random

from vgd_kernel.features.deployments.rollouts.course import Course, Look
from vgd_kernel.features.deployments.rollouts.goals import Goal
from vgd_kernel.features.deployments.rollouts.judge import Trial
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan, Strategy
from vgd_kernel.features.deployments.rollouts.readings import PAST_S

BASE_RATE = 0.005
"""Share of the messages at which the old revision errs."""


def simulate(
    rng: random.Random,
    strategy: Strategy,
    factor: float,
    *,
    rate: float = 100,
    step_s: float = 1,
    is_steady: bool = False,
) -> Course:
    """Return the course of a rollout with the default plan, at its verdict or the end of its time.

    Every 20 s the errors of both revisions change together (what they call has good and bad
    times), and those of each by itself (so has its worker).

    Args:
        rng: Gives the errors.
        strategy: ``judged`` or ``canary``.
        factor: The new revision errs so many times as often.
        rate: Messages a second.
        step_s: Time between two looks.
        is_steady: There are no good and bad times, only chance.
    """
    goals, plan = [Goal()], RolloutPlan(strategy=strategy)
    common_sigma, own_sigma = (0.0, 0.0) if is_steady else (0.5, 0.3)
    lucks = [
        _around_one(rng, common_sigma) * _around_one(rng, own_sigma)
        for _ in range(int(PAST_S / 20))
    ]
    past = [
        {"messages": rate * 20, "errors": _poisson(rng, rate * 20 * BASE_RATE * luck)}
        for luck in lucks
    ]
    course = Course(
        plan=plan,
        base=1,
        sources=("source",) if plan.splits else (),
        trial=Trial.begin(goals, goals, past),
    )
    course.step(Look(0.0), goals)
    old_luck = new_luck = 1.0
    while course.phase == "judging":
        if course.judged_s % 20 == 0:
            common = _around_one(rng, common_sigma)
            old_luck, new_luck = (common * _around_one(rng, own_sigma) for _ in range(2))
        new = rate * step_s * (course.share / 100 if plan.splits else 1)
        old = rate * step_s - new
        stable = {"messages": old, "errors": _poisson(rng, old * BASE_RATE * old_luck)}
        canary = {"messages": new, "errors": _poisson(rng, new * BASE_RATE * new_luck * factor)}
        course.step(Look(step_s, old=stable if plan.splits else None, new=canary), goals)
    return course


def _around_one(rng: random.Random, sigma: float) -> float:
    return math.exp(rng.gauss(-(sigma**2) / 2, sigma))


def _poisson(rng: random.Random, mean: float) -> int:
    if mean > 50:
        return max(0, round(rng.gauss(mean, math.sqrt(mean))))
    count, product, limit = 0, rng.random(), math.exp(-mean)
    while product > limit:
        count, product = count + 1, product * rng.random()
    return count


__all__ = ("BASE_RATE", "simulate")
