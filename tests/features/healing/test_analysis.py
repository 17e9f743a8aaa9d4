"""What is a symptom, and what is a flow's normal work."""

import pytest
from rounds import Loop, flow, working

from vgd_kernel.features.healing.analysis import Analysis
from vgd_kernel.features.healing.causes import cause_of
from vgd_kernel.features.healing.readings import CircuitReading, WorkerReading
from vgd_kernel.model.errors import MessageError, ThrownError


@pytest.mark.parametrize("share", [0.1, 0.5, 1.0])
def test_a_flow_whose_errors_are_its_normal_work_is_neither_restarted_nor_rolled_back(share):
    loop = Loop()
    loop.play(20, flow(failing=share))
    loop.play(20, flow(failing=1.0))
    loop.play(20, flow(failing=1.0, revision=2, last_good=1))
    assert not loop.healer.incidents


def test_an_incident_outlasts_a_server_restart_until_messages_succeed():
    loop = working()
    loop.play(20, flow(failing=1.0, cause="input"))
    loop.analysis = Analysis()
    loop.play(20, flow(failing=1.0, cause="input"))
    assert loop.incident.closed is None
    loop.play(20, flow())
    assert loop.incident.closed


def test_short_bursts_of_errors_are_no_symptom():
    loop = working()
    for _ in range(10):
        loop.play(2, flow(failing=1.0))
        loop.play(5, flow())
    assert not loop.healer.incidents


def test_a_node_that_fails_on_only_some_messages_is_not_restarted_unasked():
    loop = working()
    assert loop.play(20, flow(failing=0.4)) == []
    assert loop.states() == dict.fromkeys(
        ("restart_node", "restart_copy", "reset_node"), "proposed"
    )
    assert loop.incident.sentence == (
        'Node "parse" fails on 40 % of its messages (ValueError: x), up from 0 %.'
    )


def test_bad_input_is_not_a_sick_node():
    loop = working()
    loop.healer.rules["*", "*"] = "allow"
    assert loop.play(20, flow(failing=1.0, cause="input", last_good=1)) == []
    assert loop.states() == {}
    assert loop.incident.sentence.endswith("the error points to bad input, not to the node.")
    assert "check the sender" in loop.incident.needs_person


def test_a_node_is_not_restarted_unasked_for_an_error_that_input_may_have_caused():
    loop = working()
    assert loop.play(20, flow(failing=1.0, cause="unknown")) == []
    assert loop.states()["restart_node"] == "proposed"


@pytest.mark.parametrize(
    ("error", "cause"),
    [
        (ThrownError("Cannot read properties of undefined", kind="TypeError"), "input"),
        ("TypeError: Cannot read properties of undefined (reading 'kwh')", "input"),
        (KeyError("connection closed"), "input"),
        (ZeroDivisionError("division by zero"), "input"),
        (FileNotFoundError(2, "No such file or directory"), "input"),
        (MessageError("the payload is not a table"), "input"),
        (ThrownError("the sensor is offline"), "unknown"),
        (RuntimeError("no reading"), "unknown"),
        (ValueError("I/O operation on closed file."), "node"),
        (OSError(24, "Too many open files"), "node"),
        ("InterfaceError: connection already closed", "node"),
    ],
)
def test_an_error_points_to_the_input_or_to_the_node(error, cause):
    assert cause_of(error) == cause


@pytest.mark.parametrize("began", ["before the deployment", "after it"])
def test_bad_input_around_a_deployment_is_not_blamed_on_the_revision(began):
    loop = working()
    loop.play(1, flow(failing=1.0, cause="input") if "before" in began else flow(revision=2))
    assert loop.play(9, flow(failing=1.0, cause="input", revision=2, last_good=1)) == []


def test_a_revision_that_fails_where_the_one_before_worked_is_rolled_back_within_15_s():
    loop = working()
    assert loop.play(3, flow(failing=0.3, revision=2, last_good=1)) == ["roll_back"]
    assert loop.log[-1].startswith(
        "Rolled back from revision 2 to revision 1 because since revision 2"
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
    ("has_answered", "proposed"), [(True, ["open_circuit", "pause_source"]), (False, [])]
)
def test_opening_a_circuit_is_proposed_only_for_a_service_that_worked(has_answered, proposed):
    loop = working()
    for number in range(1, 40):
        circuit = CircuitReading("n", "http://erp", number * 50, 0, has_answered)
        loop.play(1, flow(failing=float(has_answered), copy={"circuits": [circuit]}))
    actions = [action for each in loop.healer.incidents.values() for action in each.actions]
    assert ([action.step.remedy for action in actions], loop.done) == (proposed, [])
    if proposed:
        sentences = [each.sentence for each in loop.healer.incidents.values()]
        assert any(each.startswith("The service at http://erp has not") for each in sentences)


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
    assert loop.log[-1].startswith('Proposed to move replica "plant" from a to b because')
