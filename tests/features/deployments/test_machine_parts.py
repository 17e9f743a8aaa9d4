"""The placement machine with deployments that run as several copies, and what always holds."""

from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from placing import Bench, card, hosted, part

from vgd_kernel.features.deployments.control.placement_events import (
    Drain,
    Expired,
    FollowOn,
    Forget,
    Joined,
    Lost,
    Move,
    Place,
    Refused,
    Restart,
    SetDesiredState,
    Settled,
    Started,
    StartOn,
    StopOn,
    UpdateFailed,
)
from vgd_kernel.features.deployments.replicas import copy_id, deployment_of


@pytest.fixture
def bench():
    return Bench()


def test_each_partition_runs_where_its_placement_lets_it(bench):
    bench.do(Joined(card("a", 1)))
    bench.do(Joined(card("b", 5, site="x")))
    effects = bench.want("f", 1, part(), part("p", labels={"site": "x"}))
    assert effects == [
        Place("f", 11, "h:1"), StartOn("h:1", "f", 11, 1),
        Place("f/p", 11, "h:5"), StartOn("h:5", "f/p", 11, 1),
    ]  # fmt: skip
    bench.do(Started("f", 11))
    assert bench.machine.items["f"].phase == "starting"
    bench.do(Started("f/p", 11))
    assert bench.machine.items["f"].phase == "running"


def test_a_deployment_is_as_well_as_its_worst_copy_and_says_which(bench):
    bench.do(Joined(card("a", 1)))
    bench.want("f", 1, part(), part("p", labels={"site": "x"}))
    bench.do(Started("f", 11))
    item = bench.machine.items["f"]
    assert item.phase == "waiting"
    assert item.reason.startswith("p: no worker has site=x")


def test_replicas_come_and_go_while_the_others_run_on(bench):
    bench.do(Joined(card("a", 1)))
    bench.do(Joined(card("b", 5)))
    bench.want("f", 1, part(replicas=1))
    assert bench.want("f", 1, part(replicas=3))[1::2] == [
        StartOn("h:5", "f#1", 11, 1),
        StartOn("h:1", "f#2", 11, 1),
    ]
    assert bench.want("f", 1, part(replicas=2)) == [StopOn("h:1", "f#2", 11)]
    assert bench.want("f", 1, part(replicas=3))[-1].epoch == 12
    assert bench.places() == {"f": "h:1", "f#1": "h:5", "f#2": "h:1"}


def test_resources_are_taken_while_a_copy_runs_and_free_for_others_afterwards(bench):
    bench.do(Joined(card("a", 1, gpu=1)))
    bench.want("f", 1, part(resources={"GPU": 1}))
    assert bench.want("g", 1, part(resources={"GPU": 1})) == []
    assert "no worker has 1 GPU free" in bench.copy("g").reason
    assert bench.want("f", running=False) == [
        StopOn("h:1", "f", 11),
        Place("g", 11, "h:1"),
        StartOn("h:1", "g", 11, 1),
    ]


def test_a_drained_worker_hands_its_copies_over_when_another_fits(bench):
    bench.do(Joined(card("a", 1)))
    bench.want()
    bench.do(Started("f", 11))
    assert bench.do(Drain("h:1")) == []
    assert bench.copy().reason.startswith("it stays on a, which is being drained: all workers are")
    assert bench.want("g") == []
    assert bench.places() == {"f": "h:1", "g": "waiting"}
    assert StopOn("h:1", "f", 11) in bench.do(Joined(card("b", 5)))
    assert bench.places() == {"f": "h:5", "g": "h:5"}
    assert list(bench.machine.copies_on("h:1")) == []
    assert bench.copy().reason == ""


def test_a_worker_that_is_not_drained_any_more_is_used_again(bench):
    bench.do(Joined(card("a", 1)))
    bench.want()
    bench.do(Drain("h:1"))
    assert bench.want("g") == []
    bench.do(Drain("h:1", on=False))
    assert bench.places() == {"f": "h:1", "g": "h:1"}
    assert bench.copy().reason == ""


def test_what_waits_goes_on_where_it_ran_when_that_worker_is_back(bench):
    bench.do(Joined(card("a", 1)))
    bench.want()
    bench.do(Started("f", 11))
    bench.do(Lost("h:1", "cut off", 0.0))
    assert bench.do(Joined(card("a", 1), (hosted("f", 11),))) == [FollowOn("h:1", "f", 11)]
    assert bench.copy().phase == "running"


NAMES = st.sampled_from(["f", "g"])


def test_what_must_run_once_waits_until_an_unreachable_worker_has_paused(bench):
    for name, port in (("a", 1), ("b", 5)):
        bench.do(Joined(card(name, port)))
    bench.want()
    bench.do(Started("f", 11))
    assert bench.do(Lost("h:1", "no heartbeat for 2 s", 7.0, ended=False)) == []
    assert bench.machine.items["f"].phase == "missing"
    assert "worker a is unreachable (no heartbeat for 2 s)" in bench.copy().reason
    assert bench.want(revision=2) == []
    assert bench.do(Expired("h:1", 3.0)) == [], "the end of an earlier lease"
    assert bench.do(Expired("h:1", 7.0))[-1] == StartOn("h:5", "f", 12, 2)
    assert bench.do(Joined(card("a", 1), (hosted("f", 11),))) == [StopOn("h:1", "f", 11)]


def test_a_worker_that_is_back_before_its_lease_is_over_goes_on(bench):
    for name, port in (("a", 1), ("b", 5)):
        bench.do(Joined(card(name, port)))
    bench.want()
    bench.do(Started("f", 11))
    bench.do(Lost("h:1", "no heartbeat for 2 s", 7.0, ended=False))
    assert bench.do(Joined(card("a", 1), (hosted("f", 11),))) == [FollowOn("h:1", "f", 11)]
    assert bench.do(Expired("h:1", 7.0)) == []
    assert bench.places() == {"f": "h:1"}


def test_a_copy_with_others_of_its_kind_is_replaced_at_once(bench):
    for name, port in (("a", 1), ("b", 5), ("c", 9)):
        bench.do(Joined(card(name, port)))
    bench.want("f", 1, part(replicas=2))
    assert bench.do(Lost("h:1", "no heartbeat", 0.0, ended=False))[-1].address == "h:9"


IDS = st.sampled_from(
    [copy_id(name, part, n) for name in "fg" for part in ("main", "p") for n in (0, 1)]
)
PORTS = st.sampled_from([1, 5, 9])
LABELS = st.sampled_from([{}, {"site": "x"}])


def test_a_flow_runs_where_the_modules_are_that_its_nodes_need(bench):
    bench.do(Joined(card("a", 1), modules=frozenset({"numpy"})))
    needs = (replace(part(), modules=frozenset({"numpy", "pandas"})),)
    bench.want("f", 1, *needs)
    assert "a lacks pandas" in bench.copy().reason
    bench.do(Joined(card("b", 5), modules=frozenset({"numpy", "pandas"})))
    assert bench.places() == {"f": "h:5"}


def test_a_copy_is_moved_to_another_worker_that_fits_unless_it_is_tied_to_others(bench):
    bench.do(Joined(card("a", 1)))
    bench.want()
    bench.want("g", 1, part(), part("p", apart="main"))
    for id in ("f", "g"):
        bench.do(Started(id, 11))
    assert bench.do(Move("f")) == []
    bench.do(Joined(card("b", 5)))
    assert bench.do(Move("f")) == [
        StopOn("h:1", "f", 11), Place("f", 12, "h:5"), StartOn("h:5", "f", 12, 1)
    ]  # fmt: skip
    assert bench.do(Move("g")) == []


def test_a_copy_is_restarted_in_its_place_or_on_the_worker_that_is_named_if_it_fits():
    bench = Bench()
    bench.do(Joined(card("a", site="x")))
    bench.want(site="x")
    bench.do(Started("f", 11))
    assert bench.do(Restart("f")) == [
        StopOn("h:1", "f", 11), Place("f", 12, "h:1"), StartOn("h:1", "f", 12, 1)
    ]  # fmt: skip
    bench.do(Started("f", 12))
    bench.do(Joined(card("b", 5)))
    bench.do(Joined(card("c", 7, site="x")))
    assert bench.do(Restart("f", "h:5")) == []
    assert bench.do(Restart("f", "h:7"))[-1] == StartOn("h:7", "f", 13, 1)
    bench.do(Refused("f", 13, "no"))
    assert isinstance(bench.do(Restart("f"))[-1], StartOn)


TIMES = st.sampled_from([1.0, 2.0])
EPOCHS = st.integers(10, 14)
PARTS = st.lists(
    st.builds(
        lambda name, labels, gpu, replicas: part(
            name, labels=labels, resources={"GPU": gpu}, replicas=replicas
        ),
        st.sampled_from(["main", "p"]), LABELS, st.integers(0, 1), st.integers(1, 2),
    ),
    min_size=1, unique_by=lambda part: part.name,
).map(tuple)  # fmt: skip
EVENTS = st.one_of(
    st.builds(SetDesiredState, NAMES, st.integers(1, 2), PARTS, st.booleans(), st.just(10)),
    st.builds(Forget, NAMES),
    st.just(Settled()),
    st.builds(lambda port, on: Drain(f"h:{port}", on), PORTS, st.booleans()),
    st.builds(
        lambda port, labels, runs: Joined(
            card(f"w{port}", port, **labels), tuple(hosted(n, e) for n, e in runs.items())
        ),
        PORTS, LABELS, st.dictionaries(IDS, EPOCHS),
    ),
    st.builds(lambda port, *rest: Lost(f"h:{port}", "gone", *rest), PORTS, TIMES, st.booleans()),
    st.builds(lambda port, now: Expired(f"h:{port}", now), PORTS, TIMES),
    st.builds(Move, IDS),
    st.builds(Started, IDS, EPOCHS),
    st.builds(Refused, IDS, EPOCHS, st.just("no")),
    st.builds(UpdateFailed, IDS, EPOCHS, st.just(1), st.just("no")),
)  # fmt: skip


@settings(max_examples=100, deadline=None)
@given(st.lists(EVENTS, max_size=30))
def test_whatever_happens_a_copy_runs_on_one_known_worker_or_waits(events):
    bench = Bench(settled=False)
    epochs = {}
    for event in events:
        if isinstance(event, Joined) and event.card.address in bench.machine.workers:
            continue  # the driver opens one link to a worker
        for effect in bench.do(event):
            if isinstance(effect, Place):
                assert effect.epoch > epochs.get(effect.name, 0)
                epochs[effect.name] = effect.epoch
        if isinstance(event, Forget):
            epochs = {id: epoch for id, epoch in epochs.items() if deployment_of(id) != event.name}
