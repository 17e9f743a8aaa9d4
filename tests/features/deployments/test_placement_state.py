"""The placement machine: what runs where, decided without I/O."""

from dataclasses import replace

import pytest
from placing import Bench, card, hosted, part

from vgd_kernel.features.deployments.control.placement_events import (
    NEVER_SEEN,
    Expired,
    FollowOn,
    Forget,
    Joined,
    Load,
    Lost,
    Place,
    Refused,
    Rejected,
    Settled,
    Started,
    StartOn,
    StopOn,
    UpdateFailed,
)
from vgd_kernel.features.deployments.control.placement_state import LOSSES_ALLOWED, LOSSES_WITHIN_S
from vgd_kernel.features.deployments.planner import WORKER_LABEL


@pytest.fixture
def bench():
    return Bench()


def test_a_wanted_deployment_is_written_down_and_then_started(bench):
    bench.do(Joined(card("w")))
    assert bench.want() == [Place("f", 11, "h:1"), StartOn("h:1", "f", 11, 1)]
    assert bench.copy().phase == "starting"
    bench.do(Started("f", 11))
    assert bench.copy().phase == "running"


def test_without_a_worker_it_waits_and_starts_when_one_comes(bench):
    assert bench.want() == []
    assert bench.copy().phase == "waiting"
    assert bench.do(Joined(card("w"))) == [Place("f", 11, "h:1"), StartOn("h:1", "f", 11, 1)]


def test_the_reason_for_waiting_names_the_labels_and_the_workers(bench):
    bench.do(Joined(card("office", 1, site="office")))
    bench.want(site="plant-1")
    assert bench.copy().reason == (
        "no worker has site=plant-1; workers: office (site=office). "
        "It starts when one joins: vgd worker --label site=plant-1"
    )
    assert bench.do(Joined(card("p", 5, site="plant-1", size="big")))[1].address == "h:5"


def test_who_waits_is_told_of_a_worker_that_would_fit_and_is_refused(bench):
    edge = card("edge", 1, site="plant-1")
    bench.do(Rejected(edge, "it runs VisualGridDev 0.0; expected the same version."))
    bench.want(site="plant-1")
    bench.want("other", site="office")
    told = ". A suitable worker was rejected: it runs VisualGridDev 0.0"
    assert told in bench.copy().reason
    assert "refused" not in bench.copy("other").reason
    bench.do(Rejected(edge))
    assert "refused" not in bench.copy().reason


def test_the_worker_with_the_fewest_deployments_is_chosen(bench):
    bench.do(Joined(card("a", 1)))
    bench.do(Joined(card("b", 5)))
    chosen = [bench.want(name)[0].address for name in ("f1", "f2", "f3", "f4")]
    assert chosen == ["h:1", "h:5", "h:1", "h:5"]


def test_a_lost_workers_deployments_start_elsewhere_with_a_higher_epoch(bench):
    bench.do(Joined(card("a", 1)))
    bench.want()
    bench.do(Started("f", 11))
    bench.do(Joined(card("b", 5)))
    assert bench.do(Lost("h:1", "killed", 0.0)) == [
        Place("f", 12, "h:5"),
        StartOn("h:5", "f", 12, 1),
    ]


def test_a_worker_that_comes_back_with_a_stale_run_is_told_to_stop_it(bench):
    bench.do(Joined(card("a", 1)))
    bench.want()
    bench.do(Joined(card("b", 5)))
    bench.do(Lost("h:1", "cut off", 0.0))
    assert bench.do(Joined(card("a", 1), (hosted("f", 11),))) == [StopOn("h:1", "f", 11)]
    assert bench.copy().address == "h:5"


def test_a_late_answer_of_an_older_start_changes_nothing(bench):
    bench.do(Joined(card("a", 1)))
    bench.want()
    bench.want(revision=2)
    bench.do(Started("f", 11))
    assert bench.copy().phase == "starting"
    bench.do(Refused("f", 11, "too late"))
    assert bench.copy().phase == "starting"
    bench.do(Started("f", 12))
    assert bench.copy().phase == "running"


def test_a_new_revision_starts_on_the_same_worker(bench):
    bench.do(Joined(card("a", 1)))
    bench.do(Joined(card("b", 5)))
    bench.want("other")
    bench.want()
    assert bench.want(revision=2) == [Place("f", 12, "h:5"), StartOn("h:5", "f", 12, 2)]


def test_a_revision_that_runs_takes_the_next_one_in_place(bench):
    bench.do(Joined(card("a", 1)))
    bench.want()
    bench.do(Started("f", 11))
    assert bench.want(revision=2, kind="flows") == [
        Place("f", 12, "h:1"),
        StartOn("h:1", "f", 12, 2, "flows"),
    ]
    assert (bench.copy().phase, bench.copy().runs) == ("updating", 1)
    bench.do(Started("f", 12))
    assert (bench.copy().phase, bench.copy().runs) == ("running", 2)


@pytest.fixture
def refused(bench):
    """Return a bench whose deployment runs revision 1 and could not take revision 2."""
    bench.do(Joined(card("a", 1)))
    bench.want()
    bench.do(Started("f", 11))
    bench.want(revision=2)
    bench.do(UpdateFailed("f", 12, 1, "a node does not start"))
    return bench


def test_a_revision_that_cannot_be_taken_leaves_the_old_one_running_and_says_why(refused):
    item = refused.copy()
    assert (item.phase, item.runs, item.ordered) == ("running", 1, 2)
    assert item.reason == (
        "revision 2 could not be applied, so revision 1 keeps running: a node does not start"
    )
    assert refused.want(revision=2) == []


def test_after_a_loss_the_revision_that_ran_is_started_not_the_one_that_cannot(refused):
    refused.do(Joined(card("b", 5)))
    assert refused.do(Lost("h:1", "killed", 0.0))[-1] == StartOn("h:5", "f", 13, 1)
    refused.do(Started("f", 13))
    assert (refused.copy().phase, refused.copy().runs) == ("running", 1)
    assert "revision 2 could not be applied" in refused.copy().reason


def test_a_pod_keeps_its_revision_until_an_image_can_run_the_next(bench):
    labels, pandas = {WORKER_LABEL: "f"}, frozenset({"pandas"})
    bench.do(Joined(card("pod", 1, **labels)))
    bench.want(**labels)
    bench.do(Started("f", 11))
    assert bench.want("f", 2, replace(part(labels=labels), modules=pandas)) == []
    assert (bench.copy().phase, bench.copy().runs) == ("running", 1)
    assert "pod lacks pandas" in bench.copy().reason
    bench.do(Lost("h:1", "replaced", 0.0))
    assert bench.do(Joined(card("pod", 5, **labels), (), pandas))[-1] == StartOn("h:5", "f", 12, 2)


def test_a_mended_revision_is_tried_again(refused):
    assert refused.want(revision=3)[-1] == StartOn("h:1", "f", 13, 3)
    refused.do(Started("f", 13))
    assert (refused.copy().runs, refused.copy().reason) == (3, "")


def test_a_new_revision_with_other_labels_moves(bench):
    bench.do(Joined(card("a", 1)))
    bench.do(Joined(card("b", 5, site="x")))
    bench.want()
    assert bench.want(revision=2, site="x") == [
        StopOn("h:1", "f", 11),
        Place("f", 12, "h:5"),
        StartOn("h:5", "f", 12, 2),
    ]


def test_wanting_what_runs_already_does_nothing(bench):
    bench.do(Joined(card("a", 1)))
    bench.want()
    assert bench.want() == []


def test_stopping_and_forgetting_stop_the_run(bench):
    bench.do(Joined(card("a", 1)))
    bench.want()
    assert bench.want(running=False) == [StopOn("h:1", "f", 11)]
    assert bench.copy().phase == "stopped"
    bench.want()
    assert bench.do(Forget("f")) == [StopOn("h:1", "f", 12)]
    assert bench.do(Forget("f")) == []


def test_what_cannot_be_started_fails_with_the_reason_until_it_is_changed(bench):
    bench.do(Joined(card("a", 1)))
    bench.want()
    bench.do(Refused("f", 11, "no such thing"))
    assert (bench.copy().phase, bench.copy().reason) == ("failed", "no such thing")
    assert bench.do(Joined(card("b", 5))) == []
    assert bench.want(revision=2)[1] == StartOn("h:1", "f", 12, 2)


def test_a_deployment_that_ends_its_workers_is_stopped_from_doing_so(bench):
    for number in range(LOSSES_ALLOWED):
        bench.do(Joined(card("w", 10 + number)))
        if number == 0:
            bench.want()
        bench.do(Lost(f"h:{10 + number}", "crashed", float(number)))
    assert bench.copy().phase == "failed"
    assert "crashed" in bench.copy().reason
    bench.do(Joined(card("w", 99)))
    assert bench.copy().phase == "failed"
    assert bench.want()[1].address == "h:99"


def test_nobody_is_asked_for_a_worker_while_those_of_the_server_start():
    bench = Bench(own_workers=1)
    bench.want(site="plant")
    assert bench.copy().reason == "the platform's workers are starting"
    bench.do(Joined(card("local-1")))
    assert bench.copy().reason.endswith("vgd worker --label site=plant")


def test_losses_that_lie_far_apart_are_forgiven(bench):
    bench.want()
    for number in range(3 * LOSSES_ALLOWED):
        bench.do(Joined(card("w", 10 + number)))
        bench.do(Lost(f"h:{10 + number}", "crashed", number * LOSSES_WITHIN_S / 2))
    assert bench.copy().phase == "waiting"


def test_a_server_that_comes_back_takes_over_what_still_runs():
    bench = Bench(settled=False)
    bench.do(Load("f", 1, (part(labels={}),), True, 5, {"f": 11}))
    assert bench.do(Joined(card("a", 1), (hosted("f", 11),))) == [FollowOn("h:1", "f", 11)]
    assert bench.do(Settled()) == []
    assert bench.copy().phase == "running"


def test_a_server_that_comes_back_starts_what_does_not_run_any_more():
    bench = Bench(settled=False)
    bench.do(Load("f", 1, (part(labels={}),), True, 5, {"f": 11}))
    assert bench.do(Joined(card("a", 1))) == []
    assert bench.do(Settled()) == [Place("f", 12, "h:1"), StartOn("h:1", "f", 12, 1)]


@pytest.fixture
def away():
    """Return a bench of a server that has started and cannot reach the worker of f and g."""
    bench = Bench(settled=False)
    bench.do(Load("f", 1, (part(),), True, 5, {"f": 11}))
    bench.do(Load("g", 1, (part(replicas=2),), True, 5, {"g": 11, "g#1": 11}))
    bench.do(Joined(card("b", 5)))
    cut_off = card("a", 1)
    assert bench.do(Settled({"f": cut_off, "g": cut_off})) == [
        Place("g", 12, "h:5"), StartOn("h:5", "g", 12, 1),
        Place("g#1", 12, "h:5"), StartOn("h:5", "g#1", 12, 1),
    ]  # fmt: skip
    assert bench.copy().phase == "missing"
    assert bench.copy().reason.startswith("worker a is unreachable and may still be running it")
    return bench


def test_what_ran_once_on_a_worker_out_of_reach_goes_on_there_when_it_is_back(away):
    assert away.do(Joined(card("a", 1), (hosted("f", 11),))) == [FollowOn("h:1", "f", 11)]
    assert away.do(Expired("h:1", NEVER_SEEN)) == []


def test_what_ran_once_on_a_worker_out_of_reach_starts_elsewhere_when_that_has_ended(away):
    assert away.do(Expired("h:1", NEVER_SEEN)) == [
        Place("f", 12, "h:5"),
        StartOn("h:5", "f", 12, 1),
    ]


def test_a_person_can_give_up_a_worker_that_is_out_of_reach(away):
    away.want(running=False)
    assert away.want()[-1] == StartOn("h:5", "f", 12, 1)


def test_a_server_that_comes_back_gives_an_older_revision_the_newest_in_place():
    bench = Bench(settled=False)
    bench.do(Load("f", 2, (part(labels={}),), True, 5, {"f": 11}))
    assert bench.do(Joined(card("a", 1), (hosted("f", 11, 1),))) == [
        FollowOn("h:1", "f", 11),
        Place("f", 12, "h:1"),
        StartOn("h:1", "f", 12, 2),
    ]
    assert bench.copy().phase == "updating"


def test_a_server_that_comes_back_moves_what_runs_where_it_must_not():
    bench = Bench(settled=False)
    bench.do(Load("f", 1, (part(labels={"site": "x"}),), True, 5, {"f": 11}))
    assert bench.do(Joined(card("a", 1), (hosted("f", 11),))) == [StopOn("h:1", "f", 11)]
    assert bench.do(Settled()) == []
    assert bench.copy().phase == "waiting"


@pytest.mark.parametrize("stale", [hosted("f", 10), hosted("unknown", 1)])
def test_a_server_that_comes_back_stops_what_is_out_of_date(stale):
    bench = Bench(settled=False)
    bench.do(Load("f", 2, (part(labels={}),), True, 5, {"f": 11}))
    stopped = StopOn("h:1", stale["name"], stale["epoch"])
    assert bench.do(Joined(card("a", 1), (stale,))) == [stopped]
    assert bench.do(Settled())[-1] == StartOn("h:1", "f", 12, 2)


def test_what_was_stopped_stays_stopped_over_a_restart():
    bench = Bench(settled=False)
    bench.do(Load("f", 1, (part(labels={}),), False, 5, {"f": 11}))
    assert bench.do(Joined(card("a", 1), (hosted("f", 11),))) == [StopOn("h:1", "f", 11)]
    assert bench.do(Settled()) == []
    assert bench.copy().phase == "stopped"
