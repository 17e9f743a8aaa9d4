"""The course of a rollout, look by look, and the figures of a history."""

import pytest
from pydantic import ValidationError

from vgd_kernel.features.deployments.rollouts.goals import Goal
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan
from vgd_kernel.features.deployments.rollouts.outcomes import (
    DAY_S,
    Day,
    Outcome,
    figures,
    last_good,
)
from vgd_kernel.features.deployments.rollouts.state import (
    RECALL_AFTER_S,
    START_LIMIT_S,
    Observation,
    RolloutState,
)

GOALS = [Goal()]
CLEAN = {"old": {"messages": 900}, "new": {"messages": 100}}
SETTLED = {"is_shifted": True, "is_drained": True}


def course(strategy="canary", **plan):
    plan = RolloutPlan(strategy=strategy, **plan)
    return RolloutState(plan=plan, base=1, sources=("in",) if plan.splits else ())


def play(course, *looks):
    """Return phase and share after each look."""
    steps = []
    for look in looks:
        course.step(look, GOALS)
        steps.append((course.phase, course.share))
    return steps


def test_a_good_canary_goes_through_its_shares_and_hands_the_messages_back_when_all_is_updated():
    canary = course(duration_s=30)
    looks = [
        Observation(1),
        *[Observation(10, **{**CLEAN, "new": {"messages": 200}})] * 3,
        Observation(1),
        Observation(1, is_shifted=True),
    ]
    looks += [
        Observation(1, is_ready=False),
        Observation(1),
        Observation(1, is_shifted=True),
        *[Observation(1, **SETTLED)] * 2,
    ]
    assert play(canary, *looks) == [
        ("judging", 10), ("judging", 25), ("judging", 50), ("handing over", 100),
        ("handing over", 100), ("updating", 100), ("updating", 100), ("returning", 0),
        ("returning", 0), ("returning", 0), ("over", 0),
    ]  # fmt: skip
    assert (canary.ruling, canary.is_recalled) == ("passed", False)


def test_time_in_which_the_metrics_are_away_does_not_count():
    canary = course(duration_s=30)
    assert play(canary, Observation(1), *[Observation(5)] * 100)[-1] == ("judging", 10)
    assert canary.progress == 0


def test_an_ab_test_without_a_winner_waits_for_a_person():
    test = course("ab", duration_s=10)
    assert play(test, Observation(1), *[Observation(1, **CLEAN)] * 20)[-1] == ("waiting", 50)
    assert "neither is better" in test.text(2)
    test.finish("ada")
    assert (test.phase, test.ruling) == ("handing over", "accepted")


def test_a_canary_that_finds_no_worker_is_switched_in_place_and_then_given_up():
    canary = course()
    late = Observation(START_LIMIT_S + 1, is_ready=False, obstacle="no worker has GPU=1")
    play(canary, late)
    assert (canary.sources, canary.phase) == ((), "starting")
    assert "no worker has GPU=1" in canary.note
    play(canary, late)
    assert (canary.ruling, canary.phase) == ("rolled back", "over")


def test_what_a_canary_that_hangs_has_not_acknowledged_is_recalled():
    canary = course()
    play(canary, Observation(1))
    canary.abort("ada")
    play(canary, Observation(RECALL_AFTER_S - 1))
    assert not canary.is_recalled
    play(canary, Observation(2))
    assert canary.is_recalled


def test_a_course_is_the_same_after_the_store():
    canary = course(key="topic")
    play(canary, Observation(1), Observation(1, **CLEAN))
    assert RolloutState.model_validate_json(canary.model_dump_json()) == canary


@pytest.mark.parametrize(
    "plan",
    [
        "blue-green",
        {"strategy": "canary", "shares": [50, 10]},
        {"strategy": "canary", "shares": [100]},
        {"strategy": "canary", "key": "a["},
        {"strategy": "judged", "key": "topic"},
        {"strategy": "judged", "duration_s": float("inf")},
        {"duration_s": 5},
    ],
)
def test_a_plan_that_makes_no_sense_is_refused(plan):
    with pytest.raises(ValidationError):
        RolloutPlan.model_validate(plan)


def outcome(number, day, **fields):
    fields.setdefault("days", {day: Day(watched_s=1000)})
    return Outcome(flow="plant", revision=number, created=day * DAY_S, **fields)


HISTORY = [
    outcome(1, 0, verdict="failed", incidents=[(0, 9999)]),
    outcome(
        2,
        95,
        days={95: Day(watched_s=7000, down_s=10, unhealthy_s=1000)},
        incidents=[(95 * DAY_S, 10)],
    ),
    outcome(3, 96, verdict="rolled back", incidents=[(96 * DAY_S, 30)]),
    outcome(4, 96, restores=2),
    outcome(5, 99, verdict="passed"),
]


def test_the_figures_count_the_last_days_and_no_rollback_as_a_deployment():
    assert figures(HISTORY, 100 * DAY_S, 10) == {
        "days": 10, "deployments": 3, "deployments_per_day": 0.3, "failed": 1,
        "change_failure_rate": 1 / 3, "incidents": 2, "mttr_s": 20, "availability": 0.999,
        "healthy": 0.9,
    }  # fmt: skip
    nothing = figures(HISTORY, 200 * DAY_S, 10)
    assert nothing["availability"] is nothing["mttr_s"] is nothing["change_failure_rate"] is None


def test_the_last_good_revision_is_no_failed_one_and_not_the_same_flow_again():
    assert [last_good(HISTORY[:count]) for count in range(1, 6)] == [None, None, 2, None, 4]
