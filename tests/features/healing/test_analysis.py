"""What is a symptom, and what is a flow's normal work."""

import pytest
from rounds import Loop, flow, working

from vgd_kernel.features.healing.readings import CircuitReading, WorkerReading


@pytest.mark.parametrize("share", [0.1, 0.5, 1.0])
def test_a_flow_whose_errors_are_its_normal_work_is_neither_restarted_nor_rolled_back(share):
    loop = Loop()
    loop.play(20, flow(failing=share))
    loop.play(20, flow(failing=1.0))
    loop.play(20, flow(failing=1.0, revision=2, last_good=1))
    assert not loop.healer.incidents


def test_short_bursts_of_errors_are_no_symptom():
    loop = working()
    for _ in range(10):
        loop.play(2, flow(failing=1.0))
        loop.play(5, flow())
    assert not loop.healer.incidents


def test_a_node_that_fails_on_only_some_messages_is_not_restarted_unasked():
    loop = working()
    assert loop.play(20, flow(failing=0.4)) == []
    assert loop.states() == {"restart_node": "proposed", "restart_copy": "proposed"}
    assert loop.incident.sentence == (
        'The node "parse" fails on 40 % of its messages (ValueError: x), up from 0 %.'
    )


def test_a_revision_that_fails_where_the_one_before_worked_is_rolled_back_within_15_s():
    loop = working()
    assert loop.play(3, flow(failing=0.3, revision=2, last_good=1)) == ["roll_back"]
    assert loop.log[-1].startswith(
        "Went back from revision 2 to revision 1 because since revision 2"
    )


def test_a_revision_that_was_judged_or_is_a_way_back_is_not_rolled_back_unasked():
    loop = working()
    assert loop.play(9, flow(failing=0.3, revision=2, last_good=1, is_settled=True)) == []
    assert loop.states() == {"roll_back": "proposed"}


def test_a_rollout_in_progress_is_left_alone():
    loop = working()
    loop.play(20, flow(failing=1.0, revision=2, last_good=1, is_rolling=True))
    assert not loop.healer.incidents


@pytest.mark.parametrize(("ends_workers", "done"), [(True, ["roll_back"]), (False, [])])
def test_a_revision_that_ends_its_workers_is_rolled_back_and_not_tried_again(ends_workers, done):
    copy = {"has_failed": True, "nodes": None}
    failed = flow(revision=2, last_good=1, ends_workers=ends_workers, copy=copy)
    assert Loop().play(20, failed) == done


@pytest.mark.parametrize(
    ("calls_a_round", "has_answered", "done"),
    [(50, True, ["open_circuit"]), (1, True, []), (50, False, [])],
    ids=["hammered", "polled", "never there"],
)
def test_a_circuit_is_opened_only_to_a_service_that_worked_and_is_hammered(
    calls_a_round, has_answered, done
):
    loop = working()
    for number in range(1, 40):
        circuit = CircuitReading("n", "http://erp", number * calls_a_round, 0, has_answered)
        loop.play(1, flow(failing=float(has_answered), copy={"circuits": [circuit]}))
    assert [action.step.remedy for action in loop.done] == done


@pytest.mark.parametrize(("replicas", "done"), [(1, []), (2, ["scale"])])
def test_a_full_queue_gets_another_copy_only_where_the_author_has_several(replicas, done):
    loop = Loop()
    assert loop.play(8, flow(copy={"fullness": 1.0, "replicas": replicas})) == done
    if not done:
        assert set(loop.states()) == {"scale", "raise_limit", "pause_source"}


def test_a_flow_is_slow_only_against_its_own_usual_time():
    loop = Loop()
    loop.play(200, flow(copy={"p99_s": 2.0}))
    assert not loop.healer.incidents
    loop.play(40, flow(copy={"p99_s": 9.0}))
    assert "take 9,000 ms in a node instead of 2," in loop.incident.sentence


def test_the_lighter_copy_of_a_full_worker_is_the_one_to_move():
    loop = Loop()
    loop.workers["a"] = WorkerReading("a", 1.0)
    loop.play(14, flow("hog", copy={"busy_cores": 0.9}), flow(copy={"busy_cores": 0.1}))
    assert loop.log[-1].startswith('Proposed to move the copy "plant" from a to b because')
