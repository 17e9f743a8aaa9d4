"""What names no machine runs on the server's workers, and never on a reserved device."""

from dataclasses import replace

import pytest
from placing import Bench, card, hosted, part

from vgd_kernel.features.deployments.control.placement_events import (
    Drain,
    Joined,
    Load,
    Lost,
    Move,
    Remind,
    Restart,
    Settled,
    Started,
)
from vgd_kernel.features.deployments.planner import WORKERS_START
from vgd_kernel.services.cluster.card import CARD_KEY, unreserved

EDGE = card("edge", 1, gpu=1, site="hall")
OWN = replace(card("local", 3), embedded=True)


def bench_with(*cards, **options):
    bench = Bench(**options)
    for each in cards:
        bench.do(Joined(each))
    return bench


def test_a_part_without_placement_waits_for_the_servers_workers():
    bench = bench_with(EDGE, own_workers=1)
    bench.want(
        "f", 1, part(replicas=2), part("in", labels=EDGE.labels), part("gpu", resources={"GPU": 1})
    )
    assert bench.copy().reason == WORKERS_START
    bench.do(Joined(OWN))
    assert bench.places() == {"f": "h:3", "f#1": "h:3", "f/in": "h:1", "f/gpu": "h:1"}


@pytest.mark.parametrize(
    "event", [Lost("h:3", "killed", 0), Drain("h:3"), Move("f"), Restart("f", "h:1")]
)
def test_nothing_moves_it_to_a_device(event):
    bench = bench_with(EDGE, OWN, own_workers=1)
    bench.want()
    bench.do(Started("f", 11))
    bench.do(event)
    assert bench.places()["f"] in ("h:3", "waiting")


APART = (part(), part("second", apart="main"))
OTHER = replace(card("local-2", 5), embedded=True)


def test_a_part_that_must_be_apart_waits_for_a_starting_or_restarting_worker():
    bench = bench_with(EDGE, OWN, own_workers=2)
    (first_wait,) = (each for each in bench.want("f", 1, *APART) if isinstance(each, Remind))
    assert bench.copy("f/second").reason == WORKERS_START
    bench.do(Joined(OTHER))
    assert bench.places() == {"f": "h:3", "f/second": "h:5"}
    bench.do(Lost("h:5", "killed", 0))
    bench.do(first_wait.event)
    assert bench.places() == {"f": "h:3", "f/second": "waiting"}
    bench.do(Joined(replace(OTHER, port=7)))
    assert bench.places() == {"f": "h:3", "f/second": "h:7"}


@pytest.mark.parametrize("own_workers", [1, 2])
def test_it_uses_a_device_if_the_servers_workers_are_too_few_or_overdue(own_workers):
    bench = bench_with(EDGE, OWN, own_workers=own_workers)
    waits = [each for each in bench.want("f", 1, *APART) if isinstance(each, Remind)]
    assert len(waits) == own_workers - 1
    for wait in waits:
        bench.do(wait.event)
    assert bench.places() == {"f": "h:3", "f/second": "h:1"}


def test_a_central_node_that_is_added_to_a_devices_flow_runs_on_the_server():
    bench = bench_with(EDGE, OWN)
    bench.want(site="hall")
    bench.want("f", 2, part(), part("in", labels=EDGE.labels))
    assert bench.places() == {"f": "h:3", "f/in": "h:1"}


@pytest.mark.parametrize("still_running", [(hosted("f", 11),), ()])
def test_a_stored_deployment_stays_on_its_device_until_that_is_drained(still_running):
    bench = Bench(settled=False, own_workers=1)
    bench.do(Load("f", 1, (part(),), True, 10, {"f": 11}, {"f": EDGE}))
    for event in (Joined(OWN), Joined(EDGE, still_running), Settled({}, {"f": EDGE})):
        bench.do(event)
    bench.want("f", 2)
    bench.want("f", 2, running=False)
    bench.want("f", 2)
    assert bench.places() == {"f": "h:1"}
    bench.do(Drain("h:1"))
    assert bench.places() == {"f": "h:3"}


def test_a_reserved_device_takes_only_what_names_its_labels():
    bench = bench_with(replace(EDGE, reserved=True))
    bench.want("f", 1, part(), part("in", labels=EDGE.labels), part("gpu", resources={"GPU": 1}))
    assert bench.places() == {"f": "waiting", "f/in": "h:1", "f/gpu": "waiting"}
    assert "(edge) are reserved" in bench.copy().reason
    bench.do(Joined(card("plain", 5)))
    assert bench.places()["f"] == "h:5"


def test_tasks_without_labels_avoid_reserved_and_outdated_workers():
    cards = {"a": replace(EDGE, reserved=True), "b": OWN, "c": replace(OWN, version="0.1")}
    workers = {address: {CARD_KEY: each.to_json()} for address, each in cards.items()}
    assert unreserved({"workers": {**workers, "plain Dask": {}}}) == ["b", "plain Dask"]
