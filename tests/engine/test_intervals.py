"""Lines of repeated timers, on virtual time."""

from types import CellType

import pytest

from vgd_kernel.engine.scheduling.ports import Inbox
from vgd_kernel.engine.scheduling.timers import MAX_BATCH, Interval
from vgd_kernel.testing import VirtualClock


class Bench:
    """An interval of one second, and what it has queued."""

    def __init__(self):
        self.clock = VirtualClock()
        self.pairs, self.cancelled = [], []
        self.interval = Interval(1.0, self.clock, self.pairs.extend, self.cancelled.append)

    def begin(self):
        return self.interval.begin(Inbox([], CellType()), print, ())

    def rung(self, until_s):
        """Return the timers that ring by a time, each called at once."""
        found = []
        while self.clock.ring_next(until_s):
            for timer in self.pairs[1::2]:
                found.append((self.clock.now(), timer))
                timer.waits = False
            self.pairs.clear()
        return found


@pytest.fixture
def bench():
    return Bench()


def test_each_timer_keeps_its_phase(bench):
    first = bench.begin()
    bench.rung(0.25)
    second = bench.begin()
    assert bench.rung(2.5) == [(1.0, first), (1.25, second), (2.0, first), (2.25, second)]


def test_timers_are_in_order_again_after_a_stall(bench):
    timers = []
    for tenth in range(10):
        bench.rung(tenth / 10)
        timers.append(bench.begin())
    bench.clock.ring_next(5.45)  # to the first alarm …
    bench.clock._now_s = 5.45  # … and on, as a loop does that was held up
    bench.rung(5.45)
    rung = bench.rung(6.45)
    assert [timer for _, timer in rung] == timers[5:] + timers[:5]
    assert [time_s for time_s, _ in rung] == pytest.approx([5.5 + n / 10 for n in range(10)])


def test_many_timers_ring_in_parts_at_the_same_time(bench):
    timers = [bench.begin() for _ in range(3 * MAX_BATCH)]
    parts = []
    while bench.clock.ring_next(1):
        parts.append(bench.pairs[1::2])
        bench.pairs.clear()
    assert bench.clock.now() == 1
    assert [len(part) for part in parts] == [MAX_BATCH] * 3
    assert [timer for part in parts for timer in part] == timers


def test_an_alarm_that_rings_a_little_early_counts(bench):
    timer = bench.begin()
    bench.clock._now_s = 0.999999
    assert bench.interval._ring() == 2.0
    assert bench.pairs[1::2] == [timer]


def test_a_cancelled_timer_is_dropped_when_its_time_comes(bench):
    first, second = bench.begin(), bench.begin()
    first.cancel()
    first.cancel()
    assert bench.cancelled == [first]
    assert bench.rung(2) == [(1.0, second), (2.0, second)]
    assert list(bench.interval._line) == [second]


def test_many_cancelled_timers_are_dropped_at_once(bench):
    last = bench.begin()
    for _ in range(1000):
        bench.begin().cancel()
        assert len(bench.interval._line) < 200
    assert bench.rung(1) == [(1.0, last)]


def test_an_alarm_whose_timer_is_gone_rings_for_none(bench):
    for _ in range(100):
        bench.begin().cancel()
    gone = [bench.begin() for _ in range(100)]
    bench.rung(0.5)
    timer = bench.begin()
    for each in gone:
        each.cancel()
    assert bench.rung(1.6) == [(1.5, timer)]


def test_without_timers_no_alarm_remains_and_a_new_one_rings(bench):
    for timer in (bench.begin(), bench.begin()):
        timer.cancel()
    assert bench.clock.next_s is None
    timer = bench.begin()
    assert bench.rung(1) == [(1.0, timer)]
