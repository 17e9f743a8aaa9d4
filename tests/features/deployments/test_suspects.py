"""Only the flow that ends workers is charged: the placement machine in a simulated cluster."""

import heapq
import itertools
from collections import Counter
from dataclasses import replace

import pytest
from placing import Bench, card, part

from vgd_kernel.features.deployments.control.placement_events import (
    Busy,
    Joined,
    Lost,
    Remind,
    Started,
    StartOn,
)
from vgd_kernel.features.deployments.control.placement_state import LOSSES_ALLOWED

FLOWS = [f"f{number}" for number in range(8)]


class Cluster:
    """Workers that are replaced a second after they end, and flows that end them."""

    def __init__(self, workers, culprits, *, after_s=2.0, cause="crash", blames=lambda id: {id}):
        self.bench, self.now, self.starts = Bench(), 0.0, Counter()
        self._culprits, self._after_s, self._cause, self._blames = culprits, after_s, cause, blames
        self._due, self._numbers = [], itertools.count(1)
        for _ in range(workers):
            self._join()
        for name in FLOWS:
            self._carry_out(self.bench.want(name))

    def _later(self, delay_s, call, *arguments):
        heapq.heappush(self._due, (self.now + delay_s, next(self._numbers), call, arguments))

    def _do(self, event):
        self._carry_out(self.bench.do(event))

    def _carry_out(self, effects):
        for effect in effects:
            if isinstance(effect, Remind):
                self._later(effect.delay_s, self._do, effect.event)
            elif isinstance(effect, StartOn):
                self.starts[effect.name] += 1
                self._do(Started(effect.name, effect.epoch))
                if effect.name in self._culprits:
                    self._later(self._after_s, self.end, effect.address, self._blames(effect.name))

    def _join(self):
        number = next(self._numbers)
        self._do(Joined(card(f"w{number}", number)))

    def end(self, address, active):
        if address in self.bench.machine.workers:
            self._do(Lost(address, "it ended", self.now, cause=self._cause, active=active))
            self._later(1.0, self._join)

    def run(self, until_s):
        while self._due and self._due[0][0] <= until_s:
            self.now, _, call, arguments = heapq.heappop(self._due)
            call(*arguments)
        self.now = until_s

    def not_running(self):
        copies = map(self.bench.copy, FLOWS)
        return {copy.id: copy.phase for copy in copies if copy.phase != "running"}


@pytest.mark.parametrize("workers", [2, 3])
@pytest.mark.parametrize("cause", ["crash", "stuck"])
def test_a_flow_that_is_named_is_isolated_so_that_its_neighbors_restart_once(workers, cause):
    cluster = Cluster(workers, {"f3"}, cause=cause)
    cluster.run(600)
    assert cluster.not_running() == {"f3": "failed"}
    assert cluster.starts.pop("f3") == (1 if cause == "stuck" else LOSSES_ALLOWED)
    assert max(cluster.starts.values()) == 2
    assert not any(cluster.bench.copy(name).losses for name in cluster.starts)


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize("workers", [1, 2, 3])
@pytest.mark.parametrize("cause", ["crash", "unknown"])
@pytest.mark.parametrize("culprits", [{"f0"}, {"f2"}, {"f5"}, {"f7"}, {"f1", "f6"}])
def test_without_a_record_the_suspects_are_split_until_one_is_left(workers, cause, culprits):
    cluster = Cluster(workers, culprits, cause=cause, blames=lambda _: None)
    cluster.run(900)
    assert cluster.not_running() == dict.fromkeys(culprits, "failed")


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("workers", [1, 2])
def test_a_flow_that_failed_for_its_neighbor_comes_back(workers):
    """A thread of f4 crashes while f1, which is always at work, is in the record."""
    cluster = Cluster(workers, {"f4"}, blames=lambda _: {"f1"})
    cluster.run(900)
    assert cluster.not_running() == {"f4": "failed"}


def test_a_flow_that_seldom_ends_the_only_worker_fails_too():
    cluster = Cluster(1, {"f4"}, after_s=200)
    cluster.run(1800)
    assert cluster.not_running() == {"f4": "failed"}


def test_workers_that_are_killed_between_messages_count_against_nobody():
    cluster = Cluster(2, set(), cause="stopped")
    for _ in range(4 * LOSSES_ALLOWED):
        cluster.end(cluster.bench.copy("f0").address, frozenset())
        assert not cluster.not_running(), "they start on the other worker at once"
        cluster.run(cluster.now + 2)


def test_a_network_that_keeps_failing_counts_against_nobody():
    bench = Bench()
    bench.want("f", 1, part(when_alone="anywhere"))
    for number in range(2 * LOSSES_ALLOWED):
        bench.do(Joined(card("w")))
        bench.do(Lost("h:1", "no heartbeat", float(number), ended=False))
    assert bench.copy().phase == "waiting"


def test_a_device_names_the_flow_that_ended_it_when_it_is_back():
    bench, device = Bench(), replace(card("edge"), home="edge-home")
    bench.do(Joined(device))
    for name in ("a", "b", "c"):
        bench.want(name, 1, part(when_alone="here"))
    for number in range(LOSSES_ALLOWED):
        bench.do(Lost(device.address, "its connection closed", 5.0 * number))
        bench.do(Joined(device, at_last_exit=frozenset("b"), now=5.0 * number + 2))
    assert bench.places() == {"a": "h:1", "b": "failed", "c": "h:1"}


def test_a_busy_worker_gets_a_new_flow_only_if_no_other_fits():
    bench = Bench()
    bench.do(Joined(card("a", 1, site="x")))
    bench.do(Joined(card("b", 5)))
    bench.do(Busy("h:1", "a long call"))
    assert [bench.want(name)[0].address for name in "fg"] == ["h:5", "h:5"]
    assert bench.want("h", site="x")[0].address == "h:1"
    bench.do(Busy("h:1"))
    assert bench.want("i")[0].address == "h:1"
