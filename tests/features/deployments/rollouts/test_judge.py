"""The judge on simulated rollouts, and on what fitness functions can go wrong with."""

import random

import pytest
from operations.judging import is_stopped, simulate

from vgd_kernel.features.deployments.rollouts.goals import Goal, goals_of
from vgd_kernel.features.deployments.rollouts.judge import Trial, health

BASKET = Goal("f", "basket", "value", sign=-1, expression="jsonata:payload")


def values(numbers, messages=None):
    return {
        "messages": len(numbers) if messages is None else messages,
        "values:f": len(numbers),
        "sum:f": sum(numbers),
        "squares:f": sum(number**2 for number in numbers),
    }


def judge(goal, slices, *, past=(), is_keyed=False, is_over=False, former=None):
    trial = Trial.begin([goal], [former or goal], past)
    for old, new in slices:
        trial.add([goal], old, new, 1.0)
    (check,) = trial.checks([goal], is_keyed=is_keyed, is_over=is_over)
    return check


@pytest.mark.exhaustive
@pytest.mark.parametrize("strategy", ["canary", "judged"])
def test_at_most_one_in_a_hundred_rollouts_without_a_difference_is_rolled_back(strategy):
    rng = random.Random(1)
    rates = (0.5, 100, 100, 5000) * 25
    courses = [simulate(rng, strategy, 1, rate=rate, step_s=20) for rate in rates]
    assert sum(map(is_stopped, courses)) <= 1
    assert [course.ruling for course in courses].count("passed") > 65


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("strategy", ["canary", "judged"])
def test_ten_times_the_errors_are_found_within_fifteen_seconds(strategy):
    rng = random.Random(2)
    courses = [simulate(rng, strategy, 10, rate=1000, is_steady=True) for _ in range(20)]
    assert {course.ruling for course in courses} == {"rolled back"}
    assert max(course.judged_s for course in courses) < 15


def test_too_little_traffic_is_an_answer_and_never_a_pass():
    rng = random.Random(3)
    in_place = simulate(rng, "judged", 3, rate=0.5, step_s=20)
    assert (in_place.ruling, in_place.phase) == ("too little traffic", "over")
    canary = simulate(rng, "canary", 3, rate=0.5, step_s=20)
    assert (canary.ruling, canary.phase) == ("judging", "waiting")
    assert "too little traffic" in canary.text(2)


def test_errors_that_only_moved_with_their_keys_are_not_the_fault_of_the_canary():
    past = [{"messages": 10_000, "errors": 100}]
    moved = [({"messages": 900}, {"messages": 100, "errors": 10})] * 10
    assert judge(Goal(), moved, past=past).verdict == "worse"
    assert judge(Goal(), moved, past=past, is_keyed=True).verdict != "worse"
    added = [({"messages": 900, "errors": 9}, {"messages": 100, "errors": 10})] * 10
    assert judge(Goal(), added, past=past, is_keyed=True).verdict == "worse"


@pytest.mark.parametrize(("mean", "verdict"), [(5, "worse"), (10, "passed"), (13, "better")])
def test_a_business_figure_is_compared_by_its_mean(mean, verdict):
    rng = random.Random(4)

    def baskets(mean, count):
        return values([rng.expovariate(1 / mean) for _ in range(count)])

    assert (
        judge(BASKET, [(baskets(10, 90), baskets(mean, 10)) for _ in range(100)]).verdict == verdict
    )


def test_a_rare_success_that_a_small_canary_has_not_had_yet_is_no_evidence():
    slices = [(values([1] + [0] * 99), values([0]))] * 30
    assert judge(BASKET, slices).verdict == "too little traffic"


@pytest.mark.parametrize(
    ("goal", "old", "new"),
    [
        (Goal(measure="latency", limit=45), {"timed": 90}, {"timed": 10, "slow:50": 5}),
        (Goal(measure="cost"), {"messages": 90, "cost": 0.9}, {"messages": 10, "cost": 0.2}),
        (Goal(measure="cpu"), {"messages": 90, "cpu_s": 0.09}, {"messages": 10, "cpu_s": 0.03}),
        (Goal(measure="memory", limit=5), {"bytes": 1e6}, {"bytes": 9e6}),
    ],
)
def test_latency_cost_and_resources_are_judged_too(goal, old, new):
    assert judge(goal, [(old, new)] * 60).verdict == "worse"
    assert judge(goal, [(old, old)] * 60).verdict == "passed"


def test_a_limit_that_the_old_revision_broke_as_well_is_not_held_against_the_new_one():
    goal, bad = Goal(limit=1), {"messages": 1000, "errors": 50}
    assert judge(goal, [(bad, bad)] * 5).verdict == "passed"
    assert judge(goal, [(None, bad)] * 5).text == "errors: 5 % vs. a limit of 1 %"


def test_a_value_that_vanishes_is_worse_once_the_time_is_up():
    slices = [(values([10] * 90), values([], messages=10))] * 20
    assert judge(BASKET, slices).verdict == "no data"
    check = judge(BASKET, slices, is_over=True)
    assert check.verdict == "worse"
    assert (
        check.text == "basket: no message produced a value, while the old revision had 1,800 values"
    )


def test_the_values_of_another_expression_are_not_compared():
    former = Goal("f", "basket", "value", sign=-1, expression="jsonata:payload * 100")
    check = judge(BASKET, [(values([1000] * 90), values([10] * 10))] * 20, former=former)
    assert (check.verdict, check.old) == ("passed", None)


def test_an_expression_that_fails_leaves_the_health_open_and_says_why():
    (check,) = health([BASKET], [{"messages": 50, "failures:f": 50}], {"f": "KeyError: 'total'"})
    assert (check.verdict, check.text) == (
        "no data",
        "basket: the expression failed (KeyError: 'total')",
    )


def test_errors_are_always_a_goal_and_disabled_fitness_nodes_are_none():
    flow = [
        {"id": "t", "type": "tab"},
        {"id": "a", "type": "fitness", "z": "t", "measure": "cost", "limit": "0.5", "wires": []},
        {"id": "b", "type": "fitness", "z": "t", "measure": "cpu", "d": True, "wires": []},
    ]
    assert [(goal.measure, goal.limit) for goal in goals_of(flow)] == [
        ("errors", None),
        ("cost", 0.5),
    ]
