import asyncio
import gc

import pytest

from vgd_kernel.engine.lifecycle import gc_control
from vgd_kernel.engine.lifecycle.gc_control import (
    FULL_EACH,
    SHORT_QUEUE,
    SWEEP_EACH,
    YOUNG_OBJECTS,
    GcController,
)
from vgd_kernel.toolkit.python.garbage import without_collector

pytestmark = pytest.mark.exhaustive


class Cycle:
    """Holds itself; tells a list when it is gone."""

    def __init__(self, gone: list[str]) -> None:
        self.me = self
        self.gone = gone

    def __del__(self) -> None:
        self.gone.append("gone")


@pytest.fixture
def spared():
    thresholds = gc.get_threshold()
    made = GcController()
    yield made
    made.end()
    gc.unfreeze()
    gc.set_threshold(*thresholds)


def test_a_collector_that_nobody_spares_is_left_alone(spared):
    before = gc.get_freeze_count()
    spared.freeze_deployed(1000, 1)
    assert gc.get_freeze_count() <= before  # what is frozen still goes with its last reference


def test_what_is_there_is_looked_at_no_more_until_as_much_was_replaced_often_enough(spared):
    gone: list[str] = []
    spared.freeze()
    Cycle(gone)
    for _ in range(SWEEP_EACH):
        spared.freeze_deployed(10, 10)
        spared.collect_if_due()
        assert gone == []
    spared.freeze_deployed(1, 10)
    assert gone == []  # the deployment is not held up
    spared.collect_if_due()
    assert gone == ["gone"]


def containers() -> list[list[int]]:
    return [[] for _ in range(2 * YOUNG_OBJECTS)]


@pytest.mark.asyncio
async def test_garbage_is_collected_when_it_is_worth_it_and_the_queue_is_short(spared):
    gone: list[str] = []
    waiting = SHORT_QUEUE
    spared.begin(lambda: waiting)
    Cycle(gone)
    spared.collect_if_due()
    assert gone == []
    kept = containers()
    waiting = SHORT_QUEUE + 1
    spared.collect_if_due()
    assert gone == []
    waiting = 0
    spared.collect_if_due()
    assert gone == ["gone"]
    assert kept


@pytest.mark.asyncio
async def test_garbage_that_had_become_old_is_collected_in_the_end(spared):
    gone: list[str] = []
    spared.begin(int)
    cycle = Cycle(gone)
    gc.collect()
    del cycle
    for _ in range(FULL_EACH):
        kept = containers()
        spared.collect_if_due()
        del kept
    assert gone == ["gone"]


@pytest.mark.asyncio
async def test_it_looks_again_and_again(spared, monkeypatch):
    looks = asyncio.Event()
    monkeypatch.setattr(gc_control, "CHECK_S", 0)
    monkeypatch.setattr(spared, "collect_if_due", looks.set)
    spared.begin(int)
    for _ in range(2):
        await asyncio.wait_for(looks.wait(), 60)
        looks.clear()


def test_the_collector_rests_within_and_goes_on_after_unless_it_rested_before():
    with without_collector():
        assert not gc.isenabled()
        with without_collector():
            pass
        assert not gc.isenabled()
    assert gc.isenabled()


@pytest.mark.asyncio
async def test_memory_of_something_large_is_given_back_once_when_the_queue_is_short(
    spared, monkeypatch
):
    given: list[int] = []
    monkeypatch.setattr(gc_control, "trim_memory", lambda: given.append(waiting))
    waiting = SHORT_QUEUE + 1
    spared.note_large()
    spared.begin(lambda: waiting)
    given.clear()
    waiting = 0
    spared.collect_if_due()
    spared.collect_if_due()
    assert given == [0]
