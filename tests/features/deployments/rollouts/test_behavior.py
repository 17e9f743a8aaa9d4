"""A revision is judged by what it does: simulated rollouts, and the ends of changed flows."""

import json
import random

import pytest
from operations.judging import FAULTS, SHAPES, is_stopped, simulate

from vgd_kernel.features.deployments.partitions import cut
from vgd_kernel.features.deployments.rollouts.behavior import Behavior
from vgd_kernel.features.deployments.rollouts.goals import Goal
from vgd_kernel.features.deployments.rollouts.judge import Trial
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan
from vgd_kernel.features.deployments.rollouts.state import Observation, RolloutState
from vgd_kernel.features.deployments.rollouts.terminal_nodes import End, ends_of
from vgd_kernel.toolkit.distribution.placement import Placement


@pytest.mark.exhaustive_after(5)
@pytest.mark.parametrize("strategy", ["canary", "judged", "ab"])
@pytest.mark.parametrize("fault", FAULTS)
def test_a_faulty_revision_is_rolled_back_or_held(strategy, fault):
    course = simulate(random.Random(1), strategy, 1, step_s=5, fault=fault, shape=SHAPES[0])
    assert is_stopped(course)
    assert " vs. " in (course.reason or course.held_for)
    is_held = strategy != "judged" and fault not in ("500", "raises")
    assert (course.phase == "waiting", course.share) == (is_held, 0)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("fault", ["500", "404", "drops all", "wrong branch", "raises"])
def test_with_little_traffic_a_canary_that_always_fails_gets_no_larger_share(fault):
    rng = random.Random(2)
    for rate in (0.02, 0.1, 0.5):
        course = simulate(rng, "canary", 1, rate=rate, step_s=5, fault=fault, shape=SHAPES[0])
        assert (course.stage, course.ruling == "passed") == (0, False)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("seed", [5, 8, 23, 31])
def test_a_bad_moment_of_the_old_revision_does_not_excuse_dropping_half(seed):
    rng = random.Random(seed)
    assert is_stopped(simulate(rng, "judged", 1, step_s=2, fault="drops half", shape=SHAPES[0]))


def counts(messages, reached, **more):
    return {"messages": messages, "received:out": reached, **more}


def judge_in_place(before, slices):
    past, ends = [counts(10, 10)] * (before // 10), [End(name="out", old="out", new="out")]
    course = RolloutState(
        plan=RolloutPlan(strategy="judged"),
        base=1,
        trial=Trial.begin([Goal()], [Goal()], past),
        behavior=Behavior.begin(ends, past, is_in_place=True),
    )
    while course.ruling == "judging":
        course.step(Observation(1, new=counts(*slices(course.judged_s))), [Goal()])
    return course


@pytest.mark.exhaustive
@pytest.mark.parametrize("before", [50, 120])
@pytest.mark.parametrize(("every", "is_lossy"), [(2, True), (20, False)])
def test_dropping_half_of_one_message_a_second_is_conclusive(before, every, is_lossy):
    course = judge_in_place(before, lambda at_s: (1, int(at_s % every > 0)))
    assert (course.ruling == "rolled back", course.judged_s <= 120) == (is_lossy, True)


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "slices",
    [
        pytest.param(lambda at_s: {5: (120, 0), 6: (0, 60)}.get(at_s, (4, 2)), id="a burst"),
        pytest.param(lambda at_s: (int(at_s % 4 == 0), int(at_s % 8 == 0)), id="a trickle"),
    ],
)
def test_a_revision_that_seems_to_drop_half_is_evaluated_until_that_is_proven(slices):
    assert judge_in_place(120, slices).ruling == "rolled back"


def test_nothing_passes_by_comparison_with_a_revision_that_had_no_messages():
    course = judge_in_place(0, lambda at_s: (6, 3))
    assert (course.ruling, course.judged_s) == ("too little traffic", 120)
    assert course.reason == "messages that reach out: 50 %, with nothing to compare it with"


def play(old, new, *, past=(), looks=40, end=None, **plan):
    ends = [End(name="out", old="out", new="out", **(end or {}))]
    course = RolloutState(
        plan=RolloutPlan(strategy="canary", duration_s=30, **plan),
        base=1,
        sources=("in",),
        behavior=Behavior.begin(ends, past, is_in_place=False),
    )
    for _ in range(looks):
        course = RolloutState.model_validate_json(course.model_dump_json())
        course.step(Observation(1, old=old, new=new), [Goal()])
    return course


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("before", [0, 3])
@pytest.mark.parametrize(
    ("new", "ruling"),
    [
        (counts(4, 4, status_5xx=4), "rolled back"),
        (counts(4, 0, errors=4), "rolled back"),
        (counts(4, 4, status_5xx=1), "too little traffic"),
        (counts(4, 4), "too little traffic"),
    ],
)
def test_a_revision_that_always_fails_goes_back_without_earlier_traffic(before, new, ruling):
    past, ends = [counts(before, before)], [End(name="out", old="out", new="out")]
    course = RolloutState(
        plan=RolloutPlan(strategy="judged", duration_s=30),
        base=1,
        trial=Trial.begin([Goal()], [Goal()], past),
        behavior=Behavior.begin(ends, past, is_in_place=True),
    )
    for _ in range(31):
        course.step(Observation(1, new=new), [Goal()])
    assert course.ruling == ruling
    assert ("HTTP 5xx" in course.reason) == ("status_5xx" in new)


def test_a_person_accepts_an_intended_change_afterward_or_beforehand():
    held = play(counts(900, 900), counts(100, 50))
    assert held.text(2) == (
        "Revision 2 is on hold and receives no messages, because it behaves "
        "differently: messages that reach out: 50 % vs. 100 % in the old revision. "
        "Finish the rollout to accept the change, or abort it."
    )
    held.finish("ada")
    assert (held.ruling, held.share) == ("accepted", 100)
    assert "ada accepted the changes (messages that reach out: 50 %" in held.verdict_text(2)
    assert play(counts(900, 900), counts(100, 50), accept=["outputs"]).ruling == "passed"
    assert play(counts(900, 900), counts(100, 50), accept=["latency"]).held_for


def test_fewer_errors_and_fewer_server_errors_are_no_reason_to_hold_a_canary():
    old = counts(900, 450, errors=450, status_5xx=450)
    assert play(old, counts(100, 100)).ruling == "passed"


@pytest.mark.exhaustive
def test_a_share_that_only_moved_with_its_keys_is_no_change():
    past = [counts(10_000, 9000)]
    assert play(counts(900, 900), counts(100, 0), past=past, key="topic").ruling == "passed"
    assert play(counts(900, 810), counts(100, 0), past=past, key="topic").held_for


@pytest.mark.exhaustive
def test_an_end_behind_a_batch_may_differ_but_not_stay_silent():
    end = {"aggregates": True}
    assert play(counts(900, 1), counts(100, 1), end=end).ruling == "passed"
    silent = play(counts(900, 1), counts(100, 0), end=end)
    assert (silent.phase, silent.share) == ("waiting", 10)


def test_a_rollout_that_an_earlier_version_stored_goes_on():
    plan = {"strategy": "canary", "duration_s": 30.0, "shares": [10, 25, 50], "key": ""}
    comparison = {"old": [900, 0, 0], "new": [100, 0, 0], "more": [0] * 5, "fewer": [0] * 5,
                  "difference": 0.0, "weight": 90.0}  # fmt: skip
    trial = {"comparisons": {"": comparison}, "new_messages": 100, "judged_s": 25.0}
    stored = {"plan": plan, "base": 1, "sources": ["in"], "phase": "judging", "trial": trial}
    course = RolloutState.model_validate_json(json.dumps(stored))
    for _ in range(5):
        course.step(Observation(1, old={"messages": 500}, new={"messages": 500}), [Goal()])
    assert course.ruling == "passed"


def flow(*nodes):
    entries = [
        {"id": id, "type": type, "z": "t", "name": name, "wires": [list(wires)]}
        for id, type, name, *wires in nodes
    ]
    return [{"id": "t", "type": "tab"}, *entries]


def test_ends_are_found_again_when_they_are_renamed_replaced_or_extended():
    old = flow(
        ("in", "inject", "", "a", "b", "c", "d", "gone", "log"),
        ("a", "file", "first name"), ("b", "file", "b"), ("c", "mqtt out", "c"),
        ("d", "function", "d"), ("gone", "udp out", ""), ("log", "debug", ""),
        ("status", "status", "", "shown"), ("shown", "debug", ""),
    )  # fmt: skip
    new = flow(
        ("in", "inject", "", "a", "added", "b2", "c2", "d"),
        ("a", "file", "second name"), ("added", "file", "x"), ("b2", "file", "b"),
        ("c2", "mqtt out", "other"), ("d", "function", "d", "e"), ("e", "tcp out", ""),
    )  # fmt: skip
    twins = {end.old: end.new for end in ends_of(old, new)}
    assert twins == {"a": "a", "b": "b2", "c": "c2", "d": "d", "gone": ""}


def test_ends_know_what_holds_messages_before_them_also_across_links():
    entries = flow(
        ("in", "inject", "", "wait", "batch"), ("wait", "delay", "", "jump"),
        ("jump", "link out", ""), ("land", "link in", "", "late"), ("late", "file", ""),
        ("batch", "batch", "", "sum"), ("sum", "file", ""),
    )  # fmt: skip
    entries[3]["links"] = ["land"]
    assert {end.old: (end.waits, end.aggregates) for end in ends_of(entries, entries)} == {
        "late": (True, False), "batch": (False, False), "sum": (False, True)
    }  # fmt: skip


def test_the_end_of_a_part_is_named_after_the_node_that_sends_to_the_next_part():
    on_devices = {"placement": {"labels": {"role": "pump"}}}
    entries = [
        {"id": "in", "type": "inject", "name": "sensor", "wires": [["out"]], "vgd": on_devices},
        {"id": "out", "type": "debug"},
    ]
    parts = cut(entries, Placement()).partitions
    (part,) = (part.entries for part in parts if part.placement.labels)
    assert [end.name for end in ends_of(part, part)] == ['the wire from the inject node "sensor"']
