"""The healer: one remedy at a time, guards, rules, knowledge, and bad input."""

import json

import pytest
from rounds import Loop, flow, working

from vgd_kernel.features.healing.forecasts import Forecast
from vgd_kernel.features.healing.incidents import Incident
from vgd_kernel.features.healing.outlook import Outlook
from vgd_kernel.features.healing.readings import CircuitReading, WorkerReading
from vgd_kernel.features.healing.state_machine import Apply, Undone
from vgd_kernel.toolkit.units.trends import Trend

STUCK, WELL = flow(failing=1.0), flow()
HOUR = 720


def test_a_stuck_node_is_restarted_and_the_log_says_why_in_one_sentence():
    loop = working()
    assert loop.play(3, STUCK) == ["restart_node"]
    assert loop.log[-1] == (
        'Restarted node "parse" because it fails on all of its messages (ValueError: '
        "x), up from 0 %."
    )
    loop.play(3, WELL)
    assert loop.states() == {"restart_node": "helped"}
    assert loop.incident.closed == loop.time


def test_errors_that_outlast_a_restart_and_then_end_were_not_helped_by_it():
    loop = working()
    loop.play(5, STUCK)
    loop.play(3, WELL)
    assert loop.states() == {"restart_node": "no_help"}
    assert loop.done[0].sentence.endswith("the errors stopped on their own later.")


def test_a_remedy_that_is_approved_after_the_errors_ended_gets_no_credit():
    loop = working()
    loop.play(3, flow(failing=1.0, cause="unknown"))
    loop.play(1, WELL)
    loop.report(Apply(loop.incident.actions[0].id, "ada", loop.time))
    loop.play(3, WELL)
    assert loop.states()["restart_node"] == "unknown"


@pytest.mark.parametrize(("messages", "outcome"), [(150, "helped"), (20, "unknown")])
def test_scaling_helped_only_if_the_load_stayed(messages, outcome):
    loop = Loop()
    assert loop.play(8, flow(copy={"fullness": 1.0, "replicas": 2})) == ["scale"]
    loop.play(3, flow(messages=messages, copy={"replicas": 3}))
    assert loop.states()["scale"] == outcome


def test_an_open_circuit_gets_no_credit_for_a_service_that_came_back():
    loop = working()
    loop.play(3, flow(copy={"circuits": [CircuitReading("n", "http://erp", 50, 0, True)]}))
    loop.report(Apply(loop.incident.actions[0].id, "ada", loop.time))
    loop.play(3, WELL)
    assert loop.states()["open_circuit"] == "unknown"
    assert "the problem resolved on its own" in loop.done[0].sentence


def test_an_incident_that_an_earlier_version_stored_opens():
    step = {"remedy": "restart_node", "target": "n", "phrase": 'the node "parse"',
            "args": {"copy": "plant"}, "is_safe": True, "change": [], "delay_s": 0.0}  # fmt: skip
    action = {"id": "1.1", "step": step, "reason": "it fails", "state": "proposed", "time": 1.0,
              "by": "healing", "outcome": "", "due": None, "remark": "", "undo": {}}  # fmt: skip
    row = {"id": 1, "key": [["plant", ""], "errors", "n"], "clause": "it fails", "opened": 1.0,
           "closed": None, "needs_person": "", "actions": [action]}  # fmt: skip
    (shown,) = Incident.from_row(row).to_json()["actions"]
    assert shown["sentence"] == 'Proposed to restart the node "parse" because it fails.'


def test_the_incidents_of_a_removed_flow_end_with_it():
    loop = working()
    assert loop.play(1, flow(copy={"poison": ("n", "ValueError: x")})) == ["set_aside"]
    loop.play(3)
    assert loop.incident.closed == loop.time


def test_what_helped_is_tried_first_next_time_also_by_the_next_server():
    loop = working()
    assert loop.play(9, STUCK) == ["restart_node", "restart_copy"]
    loop.play(HOUR, WELL)
    assert loop.states() == {"restart_node": "no_help", "restart_copy": "helped"}
    rows = json.loads(json.dumps([each.to_row() for each in loop.healer.incidents.values()]))
    later = working()
    later.healer.load(map(Incident.from_row, rows), loop.time)
    assert later.play(3, STUCK) == ["restart_copy"]


def test_after_two_remedies_in_an_hour_a_person_is_asked_and_may_approve():
    loop = working()
    for _ in range(3):
        loop.play(3, STUCK)
        loop.play(8, WELL)
    assert loop.play(9, STUCK) == []
    assert len(loop.done) == 2
    assert loop.incident.needs_person == "the limit of 2 remedies per hour has been reached"
    loop.report(Apply(loop.incident.actions[0].id, "ada", loop.time))
    assert loop.done[-1].by == "ada"


@pytest.mark.parametrize(("flows", "treated"), [(20, 4), (4, 3)])
def test_when_many_fail_at_once_only_a_fifth_is_treated_but_always_three(flows, treated):
    names = [f"f{number}" for number in range(flows)]
    loop = working(*names)
    assert len(loop.play(4, *(flow(name, 1.0) for name in names))) == treated
    assert "the cause may be elsewhere" in loop.incident.needs_person


def test_a_remedy_that_did_not_help_twice_is_only_proposed():
    loop = working(heal_per_hour=100)
    for _ in range(2):
        assert len(loop.play(16, STUCK)) == 2
        loop.play(8, WELL)
    assert loop.play(16, STUCK) == []


@pytest.mark.parametrize("how", ["setting", "rule"])
def test_a_dry_run_says_once_what_it_would_do_and_does_nothing(how):
    loop = working(healing="dry-run" if how == "setting" else "on")
    if how == "rule":
        loop.healer.rules["plant", "*"] = "rehearse"
    assert loop.play(30, STUCK) == []
    assert [line[:35] for line in loop.log[1:]] == ['Dry run: would restart node "parse"']


def test_a_forbidden_remedy_is_not_even_proposed_and_the_most_specific_rule_counts():
    loop = working()
    loop.healer.rules |= {("*", "*"): "forbid", ("plant", "restart_copy"): "allow"}
    assert loop.play(30, STUCK) == ["restart_copy"]
    assert list(loop.states()) == ["restart_copy"]


def test_what_a_person_has_undone_is_not_done_again():
    loop = working()
    loop.play(3, flow(failing=0.5, revision=2, last_good=1))
    loop.play(4, flow(revision=3))
    loop.report(Undone(loop.done[0].id, "ada", loop.time))
    assert loop.play(HOUR + 9, flow(failing=0.5, revision=4, last_good=3)) == []
    assert loop.incident.needs_person == "a user undid this within the last day"


def test_two_remedies_that_undo_each_other_do_not_make_a_loop():
    """Wherever the copy is moved, its worker is full and the one that it left is at ease."""
    loop, here = Loop(heal_per_hour=100), "a"
    loop.healer.rules["*", "move_copy"] = "allow"
    for _ in range(HOUR):
        loop.workers = {name: WorkerReading(name, float(name == here)) for name in "ab"}
        hog = flow("hog", copy={"busy_cores": 0.9, "worker": here})
        if loop.play(1, hog, flow(copy={"worker": here})):
            here = loop.done[-1].step.args["to"]
            loop.play(20, WELL)
    assert len(loop.done) == 1
    assert loop.incident.needs_person == "it would undo an earlier remedy"


def test_a_metric_that_vanishes_opens_nothing_ends_nothing_and_proves_no_remedy():
    loop, vanished = working(), flow(copy={"nodes": None, "fullness": None})
    loop.play(20, vanished)
    assert not loop.healer.incidents
    loop.play(3, STUCK)
    assert loop.play(HOUR - 1, vanished) == []
    assert (loop.incident.closed, loop.states()) == (None, {"restart_node": "done"})
    loop.play(1, vanished)
    assert loop.states() == {"restart_node": "unknown"}
    assert loop.log[-1].startswith("No longer measured")


@pytest.mark.exhaustive
@pytest.mark.parametrize("jump_s", [-86400, 86400])
def test_a_clock_that_jumps_neither_lifts_a_guard_nor_holds_it_for_longer(jump_s):
    loop = working(heal_per_hour=1)
    loop.play(3, STUCK)
    loop.time += jump_s
    assert loop.play(HOUR - 1, STUCK) == []
    assert loop.play(1, STUCK) == ["restart_copy"]


def leaking(quiet_in_s):
    forecast = Forecast("memory", "a", 0.0, Trend(700, 0.03, 0.02, 0.04), 1024, 6 * 3600)
    return Outlook((forecast,), {"a": quiet_in_s})


def test_a_worker_that_leaks_is_replaced_at_the_quiet_time():
    loop = Loop()
    loop.outlook = leaking(600)
    assert loop.play(120, WELL) == []
    assert loop.log[-1] == (
        "Will replace worker a with a new one during a quiet period because the "
        "memory of a will reach its limit in about 3 h (2 h at the earliest, 4 h at "
        "the latest)."
    )
    assert loop.play(1, WELL) == ["restart_worker"]


def test_a_planned_restart_is_brought_forward_when_the_leak_grows():
    loop = Loop()
    loop.outlook = leaking(6000)
    loop.play(2, WELL)
    loop.outlook = leaking(60)
    assert loop.play(13, WELL) == ["restart_worker"]


@pytest.mark.exhaustive
@pytest.mark.parametrize("why", ["called off", "no longer expected"])
def test_a_planned_restart_does_not_happen_when_it_is(why):
    loop = Loop()
    loop.outlook = leaking(600)
    loop.play(2, WELL)
    if why == "called off":
        loop.report(Undone(loop.incident.actions[0].id, "ada", loop.time))
    else:
        loop.outlook = Outlook()
    assert loop.play(HOUR, WELL) == []


def test_rising_load_moves_a_copy_or_adds_a_worker_where_that_is_allowed():
    loop = Loop()
    loop.workers = {"a": WorkerReading("a", 0.7, is_own=True)}
    loop.outlook = Outlook((Forecast("cpu", "a", 0.0, Trend(0.7, 1e-4, 1e-4, 1e-4), 0.9, 3600),))
    flows = flow("busy", copy={"busy_cores": 0.5}), WELL
    assert loop.play(3, *flows) == []
    assert loop.log[-1].startswith('Proposed to add a worker for replica "busy" because the load')
    loop.healer.rules["*", "add_worker"] = "allow"
    assert loop.play(1, *flows) == ["add_worker"]
