"""Replicas are spread over the server's own workers again after a failover."""

from dataclasses import replace

import pytest
from placing import Bench, card

from vgd_kernel.features.deployments.control.placement_events import Joined, Lost, Started


def own(name, port):
    return replace(card(name, port), embedded=True)


def kill(bench, address):
    bench.do(Lost(address, "killed", 0.0, cause="stopped", active=frozenset()))


@pytest.fixture
def crowded():
    bench = Bench(own_workers=2)
    bench.do(Joined(own("local-1", 1)))
    bench.do(Joined(own("local-2", 3)))
    for name in "abcd":
        bench.want(name)
    kill(bench, "h:3")
    for name in "abcd":
        bench.do(Started(name, bench.copy(name).epoch))
    assert set(bench.places().values()) == {"h:1"}
    return bench


def test_only_displaced_replicas_move_to_a_worker_that_is_back(crowded):
    (reminder,) = crowded.do(Joined(own("local-2", 5)))
    crowded.do(reminder.event)
    assert crowded.places() == {"a": "h:1", "b": "h:5", "c": "h:1", "d": "h:5"}


def test_the_wait_starts_over_when_the_worker_restarts_again(crowded):
    (reminder,) = crowded.do(Joined(own("local-2", 5)))
    kill(crowded, "h:5")
    crowded.do(Joined(own("local-2", 7)))
    assert crowded.do(reminder.event) == []


def test_nothing_moves_to_another_machine(crowded):
    assert crowded.do(Joined(card("device", 5))) == []
