"""The placement machine with workers of another release."""

from dataclasses import replace

import pytest
from placing import Bench, card, hosted, part

from vgd_kernel.features.deployments.control.placement_events import (
    NEVER_SEEN,
    Expired,
    FollowOn,
    Joined,
    Load,
    Lost,
    Outdated,
    Settled,
    StartOn,
    StopOn,
)
from vgd_kernel.features.deployments.group_status import group_status

NEW = replace(card("a", 3, site="x"), home="disk")
OLD = replace(NEW, port=1, version="0.1")
SPARE = card("b", 5, site="x")
SAVED = (hosted("f", 1) | {"when_alone": "here"},)


@pytest.fixture(params=["direct", "dials in later"])
def upgraded(request):
    """Give a function that restarts the server, whose worker ``a`` is then outdated."""

    def restart(running):
        bench = Bench(settled=False)
        bench.do(Load("f", 1, (part(labels={"site": "x"}),), True, 0, {"f": 1}, {"f": OLD}))
        events = [Outdated(OLD, running), Settled({}, {"f": OLD})]
        if request.param != "direct":
            away = Settled({"f": OLD}, {"f": OLD})
            events = [away, events[0], Expired(OLD.address, NEVER_SEEN)]
        return bench, [effect for event in events for effect in bench.do(event)]

    return restart


def test_a_saved_flow_stays_until_the_upgraded_worker_brings_it_back(upgraded):
    bench, effects = upgraded(SAVED)
    assert effects + bench.do(Joined(SPARE)) == []
    assert "Worker a is outdated" in bench.copy().reason
    assert bench.do(Lost(OLD.address, "it restarts", 0.0, ended=False)) == []
    assert bench.do(Joined(NEW, SAVED))[0] == FollowOn(NEW.address, "f", 1)
    assert bench.places() == {"f": NEW.address}


def test_a_new_revision_waits_and_a_stop_precedes_a_start_elsewhere(upgraded):
    bench, _ = upgraded(SAVED)
    assert bench.do(Joined(SPARE)) + bench.want(revision=2, site="x") == []
    assert bench.want(revision=2, running=False, site="x") == [StopOn(OLD.address, "f", 1)]
    assert bench.want(revision=2, site="x")[-1].address == SPARE.address


def test_a_flow_that_is_not_saved_stops_before_it_moves(upgraded):
    bench, effects = upgraded((hosted("f", 1) | {"when_alone": "once"},))
    assert effects == [StopOn(OLD.address, "f", 1)]
    assert "vgd device upgrade a" in bench.copy().reason
    assert isinstance(bench.do(Joined(SPARE))[-1], StartOn)


def test_a_saved_flow_that_already_runs_elsewhere_is_stopped():
    bench = Bench()
    bench.do(Joined(SPARE))
    bench.want()
    assert bench.do(Outdated(OLD, SAVED)) == [StopOn(OLD.address, "f", 1)]


@pytest.mark.parametrize("each", [False, True])
def test_a_rollback_that_arrives_before_the_trial_is_lost_keeps_the_flow(each):
    bench = Bench()
    bench.do(Joined(NEW))
    start = bench.want("f", 1, part(labels={"site": "x"}, each=each))[-1]
    saved = (hosted(start.name, start.epoch) | {"when_alone": "here"},)
    assert bench.do(Outdated(OLD, saved)) + bench.do(Lost(NEW.address, "", 0.0)) == []
    assert "it keeps running on a" in bench.copy(start.name).reason
    assert ("1 outdated (a)" in group_status(bench.machine.items["f"])[1]) == each
