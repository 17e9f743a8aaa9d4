"""What the placement machine does with copies while their workers cannot be reached."""

from dataclasses import replace

import pytest
from placing import Bench, card, hosted, part

from vgd_kernel.features.deployments.control.placement_events import (
    Expired,
    FollowOn,
    Joined,
    Load,
    Lost,
    Move,
    Settled,
    Started,
    StartOn,
    StopOn,
)
from vgd_kernel.toolkit.distribution.placement import WHEN_ALONE, Placement

SITE = {"site": "x"}


def device(name, port):
    return replace(card(name, port, **SITE), home=name)


EDGE, REBOOTED, SPARE = device("edge", 1), device("edge", 3), device("spare", 5)


def resumed(epoch=11):
    return ({**hosted("f", epoch), "when_alone": "here"},)


def starts(effects):
    return [(e.address, e.epoch, e.when_alone) for e in effects if isinstance(e, StartOn)]


def running(*workers, **placement):
    bench = Bench()
    for worker in workers:
        bench.do(Joined(worker))
    bench.want("f", 1, part(**placement))
    bench.do(Started("f", 11))
    return bench


def cut_off(bench, now=1.0):
    return [
        *bench.do(Lost(EDGE.address, "no heartbeat", now, False)),
        *bench.do(Expired(EDGE.address, now)),
    ]


@pytest.mark.parametrize(("key", "words"), WHEN_ALONE.items())
def test_a_placement_takes_the_words_as_well_as_their_key(key, words):
    assert Placement(when_alone=words.capitalize()) == Placement(when_alone=key)


@pytest.mark.parametrize(
    ("workers", "placement", "expected"),
    [
        ([EDGE], {"labels": SITE}, "here"),
        ([EDGE], {}, "once"),
        ([EDGE, SPARE], {"labels": SITE}, "once"),
        ([card("edge", 1, **SITE)], {"labels": SITE}, "once"),
        ([replace(EDGE, resources={"GPU": 1}), SPARE], {"resources": {"GPU": 1}}, "here"),
        ([EDGE], {"labels": SITE, "replicas": 2}, "anywhere"),
        ([EDGE], {"labels": SITE, "when_alone": "once"}, "once"),
    ],
)
def test_what_only_one_machine_can_run_is_pinned_by_default(workers, placement, expected):
    bench = running(*workers, **placement)
    assert bench.machine.when_alone(bench.copy()) == expected


@pytest.mark.parametrize(("when_alone", "places"), [("here", []), ("once", [SPARE.address])])
def test_when_the_lease_is_over_only_what_is_not_pinned_starts_elsewhere(when_alone, places):
    bench = running(EDGE, SPARE, when_alone=when_alone)
    assert [address for address, _, _ in starts(cut_off(bench))] == places


def test_what_may_run_anywhere_starts_elsewhere_without_waiting_for_the_lease():
    bench = running(EDGE, SPARE, when_alone="anywhere")
    effects = bench.do(Lost(EDGE.address, "no heartbeat", 1.0, False))
    assert starts(effects) == [(SPARE.address, 12, "anywhere")]


def test_a_pinned_copy_is_adopted_after_a_reboot_and_not_started_on_a_newcomer_meanwhile():
    bench = running(EDGE, labels=SITE)
    cut_off(bench)
    assert "run here, always" in bench.copy().reason
    assert bench.do(Joined(SPARE)) == []
    assert bench.do(Joined(REBOOTED, resumed()))[0] == FollowOn(REBOOTED.address, "f", 11)
    assert bench.places() == {"f": REBOOTED.address}


def test_a_worker_that_is_back_before_its_end_was_noticed_keeps_its_copy():
    bench = running(EDGE, labels=SITE)
    assert bench.do(Joined(REBOOTED, resumed())) == [FollowOn(REBOOTED.address, "f", 11)]
    assert bench.do(Lost(EDGE.address, "closed", 1.0)) == []


def test_a_worker_that_has_missed_an_order_takes_it_in_place_and_keeps_its_state():
    bench = running(EDGE, labels=SITE)
    bench.want("f", 2, part(labels=SITE))
    cut_off(bench)
    effects = bench.do(Joined(REBOOTED, resumed(epoch=11)))
    assert starts(effects) == [(REBOOTED.address, 13, "here")]
    assert not any(isinstance(effect, StopOn) for effect in effects)


def test_a_worker_that_has_lost_its_disk_gets_its_pinned_copy_again():
    bench = running(EDGE, SPARE, when_alone="here")
    assert bench.do(Lost(EDGE.address, "closed", 1.0)) == []
    assert starts(bench.do(Joined(REBOOTED))) == [(REBOOTED.address, 12, "here")]


def test_a_person_frees_a_pinned_copy_by_stop_and_start_and_the_old_one_is_stopped():
    bench = running(EDGE, SPARE, when_alone="here")
    cut_off(bench)
    bench.want("f", 1, part(when_alone="here"), running=False)
    assert starts(bench.want("f", 1, part(when_alone="here"))) == [(SPARE.address, 12, "here")]
    assert bench.do(Joined(REBOOTED, resumed())) == [StopOn(REBOOTED.address, "f", 11)]


@pytest.mark.parametrize("is_confirmed", [True, False])
def test_a_second_machine_unpins_a_default_once_the_first_has_confirmed_it(is_confirmed):
    bench = running(EDGE, labels=SITE)
    assert starts(bench.do(Joined(SPARE))) == [(EDGE.address, 12, "once")]
    if is_confirmed:
        bench.do(Started("f", 12))
    assert bool(starts(cut_off(bench))) == is_confirmed


def test_neither_load_nor_a_bad_network_takes_a_pinned_copy_from_its_machine():
    bench = running(EDGE, SPARE, when_alone="here")
    assert bench.do(Move("f")) == []
    for second in range(10):
        cut_off(bench, float(second))
        bench.do(Joined(EDGE, resumed()))
    assert bench.places() == {"f": EDGE.address}


def test_a_server_that_starts_waits_for_the_machine_of_a_pinned_copy():
    bench = Bench(settled=False)
    bench.do(Load("f", 1, (part(when_alone="here"),), True, 10, {"f": 11}))
    bench.do(Joined(SPARE))
    assert bench.do(Settled({}, {"f": EDGE})) == []
    assert bench.do(Joined(REBOOTED, resumed())) == [FollowOn(REBOOTED.address, "f", 11)]
