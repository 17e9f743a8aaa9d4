"""Both ends of a wire over a network that fails, in whatever order; no socket, no clock."""

from collections import deque
from dataclasses import dataclass, field

import pytest
from hypothesis import event, given, settings
from hypothesis import strategies as st

from vgd_kernel.features.deployments.wires.frames import Data, Open
from vgd_kernel.features.deployments.wires.inlet import Ended, Handled, Inlet, Received, Reply, Take
from vgd_kernel.features.deployments.wires.outlet import MAX_DEFERRED, Outlet
from vgd_kernel.features.deployments.wires.outlet_events import (
    Backpressure,
    Batch,
    Begin,
    Bounds,
    Connected,
    Deferral,
    Disconnected,
    Enqueued,
    Loss,
    Overdue,
    Retry,
    Secured,
    Send,
    SettledUpTo,
    Sync,
    Synced,
)

SMALL = Bounds(window_bytes=40, memory_bytes=60, disk_bytes=200, group_bytes=8, tries=3)


def parcel(number):
    return (b"%04d" % number,)


@dataclass
class Receiver:
    """One life of the receiving end."""

    inlet: Inlet
    got: list[int] = field(default_factory=list)
    open: list[tuple[Take, list[int]]] = field(default_factory=list)


class World:
    """A sender, the lives of its receiver, a network and a disk."""

    def __init__(self, bounds=SMALL, policy="wait", poison=()):
        self.bounds = bounds
        self.outlet = Outlet(bounds, policy)
        self.sender = 1
        self.lives = [Receiver(Inlet("life 1"))]
        self.poison = set(poison)
        self.there, self.back = deque(), deque()  # what is on its way
        self.connection = 0
        self.disk = {}
        self.stored = self.released = 0
        self.disk_work = deque()
        self.handled = set()
        self.lost = []
        self.pressed = self.is_deferring = False
        self.given = 0

    @property
    def receiver(self):
        return self.lives[-1]

    def tell(self, what):
        for effect in self.outlet.handle(what):
            self.carry_out(effect)
        self.outlet.check()

    def carry_out(self, effect):
        match effect:
            case Begin(attempt):
                self.there.append((Open(1, "wire", "0", 1, str(self.sender), attempt), []))
            case Send(batch):
                frame = Data(1, batch.first, batch.count, self.outlet.settled)
                self.there.append((frame, list(batch.parcels)))
            case Sync():
                assert not self.disk_work
                self.disk_work.append(effect)
            case Loss():
                self.lost.append(effect)
            case Backpressure(full):
                assert full != self.pressed
                self.pressed = full
            case Deferral(on):
                assert on != self.is_deferring
                self.is_deferring = on
            case SettledUpTo(upto) | Secured(upto) if self.outlet.policy == "wait":
                gone = {int(data) for lost in self.lost for (data,) in lost.parcels}
                if isinstance(effect, Secured):
                    gone |= self.disk.keys()
                assert set(range(1, upto + 1)) <= self.handled | gone, "acknowledged too early"

    # what can happen

    def give(self, count, may_defer=False):
        first = self.given + 1
        self.given += count
        self.tell(Enqueued([parcel(number) for number in range(first, first + count)], may_defer))

    def trickle(self, _=0):
        self.give(1, may_defer=True)

    def time_out(self, _=0):
        self.tell(Overdue())

    def connect(self, which=0):
        self.connection += 1
        self.there.clear()
        if which % 2 == 0:  # else what was said last is heard after the new connection
            self.back.clear()
        self.tell(Connected())

    def disconnect(self, _=0):
        self.connection += 1
        self.there.clear()
        self.back.clear()
        self.tell(Disconnected())

    def deliver(self, _=0):
        if self.there:
            frame, parcels = self.there.popleft()
            route = b"%d" % self.connection
            self.receive(self.receiver.inlet.handle(Received(route, frame)), parcels)

    def receive(self, effects, parcels=()):
        for effect in effects:
            if isinstance(effect, Reply):
                if effect.route == b"%d" % self.connection:
                    self.back.append(effect.frame)
                continue
            numbers = [int(data) for (data,) in parcels[effect.skip :]]
            self.receiver.got += numbers
            self.receiver.open.append((effect, numbers))
            if self.poison & set(numbers):
                self.die()
                return

    def lose_frame(self, _=0):
        if self.there:
            self.there.popleft()

    def reply(self, _=0):
        if self.back:
            self.tell(self.back.popleft())

    def handle(self, which):
        if self.receiver.open:
            take, numbers = self.receiver.open.pop(which % len(self.receiver.open))
            self.handled.update(numbers)
            self.receive(self.receiver.inlet.handle(Handled(take)))

    def die(self, which=0):
        self.lives.append(Receiver(Inlet(f"life {len(self.lives) + 1}")))
        self.connect(which)

    def leave(self, _=0):
        self.receive(self.receiver.inlet.handle(Ended()))
        self.lives.append(Receiver(Inlet(f"life {len(self.lives) + 1}")))
        self.disconnect()
        self.connect()

    def restart(self, _=0):
        """Kill the sender; its source brings again what was not safe."""
        self.sender += 1
        self.disk_work.clear()
        self.outlet, self.pressed = Outlet(self.bounds, "wait", self.log()), False
        self.is_deferring = False
        missing, self.given = self.given - self.stored, self.stored
        self.disconnect()
        if missing:
            self.give(missing)

    def log(self, fetched=(), error=""):
        return Synced(self.stored, self.released, 4 * len(self.disk), fetched, error)

    def write(self, which):
        if not self.disk_work:
            self.tell(Retry())
            return
        sync, is_full = self.disk_work.popleft(), which % 5 == 4
        self.released = max(self.released, sync.release)
        self.stored = max(self.stored, self.released)
        if sync.trim_bytes is not None:
            self.released = max(self.released, self.stored - sync.trim_bytes // 4)
        for batch in () if is_full else sync.batches:
            self.disk.update(enumerate(batch.parcels, batch.first))
            self.stored = batch.last
        self.disk = {number: data for number, data in self.disk.items() if number > self.released}
        fetched = []
        if sync.fetch_after is not None:
            numbers = [number for number in self.disk if number > sync.fetch_after][:5]
            fetched = [Batch.of(numbers[0], [self.disk[n] for n in numbers])] if numbers else []
        self.tell(self.log(fetched, "full" if is_full and sync.batches else ""))

    def settle(self):
        """Let everything work until nothing is left to do."""
        self.connect()
        for _ in range(10_000):
            self.tell(Retry())
            if not (self.there or self.back or self.receiver.open or self.disk_work):
                return
            self.deliver()
            self.reply()
            self.handle(0)
            self.write(0)
        raise AssertionError("it goes on for ever")


STEPS = ("connect", "disconnect", "deliver", "reply", "handle", "die", "leave", "write", "give")
STEPS += ("restart", "write", "lose_frame", "trickle", "trickle", "time_out")
WEIGHTS = ("give", "give", "deliver", "deliver", "deliver", "reply", "reply", "handle", "handle")
steps = st.lists(
    st.tuples(st.sampled_from(STEPS + WEIGHTS), st.integers(1, 9)), min_size=5, max_size=150
)


@settings(max_examples=200, deadline=None)
@given(steps=steps)
def test_whatever_fails_nothing_is_lost_or_comes_twice_to_one_life_and_the_order_holds(steps):
    world = World()
    for step, number in steps:
        getattr(world, step)(number)
    world.settle()
    everything = set(range(1, world.given + 1))
    gone = {int(data) for lost in world.lost for (data,) in lost.parcels}
    assert world.handled | gone == everything
    assert world.outlet.settled == world.given
    assert world.disk == {}
    assert not world.pressed
    for life in world.lives if world.sender == 1 else ():
        assert life.got == sorted(set(life.got)), "in order, none twice"
    event(f"{min(9, len(world.lives))} lives, {len(gone)} set aside")


@settings(max_examples=50, deadline=None)
@given(count=st.integers(1, 200), culprit=st.integers(0, 199), tries=st.integers(2, 5))
def test_a_message_that_kills_its_receiver_is_found_and_set_aside_alone(count, culprit, tries):
    culprit = 1 + culprit % count
    bounds = Bounds(window_bytes=10_000, group_bytes=400, tries=tries)
    world = World(bounds, poison=[culprit])
    world.connect()
    world.give(count)
    world.settle()
    assert [lost.parcels for lost in world.lost] == [[parcel(culprit)]]
    assert f"crashed {tries} times" in world.lost[0].reason
    assert world.handled == set(range(1, count + 1)) - {culprit}
    assert len(world.lives) == tries + 1


def test_a_message_that_is_acknowledged_promptly_is_never_written_nor_safe_before():
    world = World()
    world.settle()
    for number in range(1, 4):
        world.trickle()
        world.deliver()
        assert (world.outlet.safe, list(world.disk_work)) == (number - 1, [])
        world.handle(0)
        world.reply()
        assert world.outlet.safe == number
        assert not world.disk_work[0].batches
        world.write(0)


@pytest.mark.parametrize(
    "interrupt",
    [
        World.time_out,
        World.disconnect,
        World.connect,
        lambda world: world.give(MAX_DEFERRED, may_defer=True),
        lambda world: world.tell(Enqueued([(bytes(Bounds().group_bytes),)], may_defer=True)),
    ],
    ids=["late", "disconnected", "another receiver", "many", "large"],
)
def test_a_deferred_write_happens_when_no_prompt_acknowledgment_is_expected(interrupt):
    world = World(Bounds())
    world.settle()
    world.trickle()
    interrupt(world)
    world.write(0)
    assert world.outlet.safe == world.outlet.last
    world.trickle()
    assert world.disk_work, "the next one does not wait for a receiver that is behind"


def test_a_write_does_not_wait_for_a_receiver_in_a_cycle():
    world = World()
    world.outlet.is_looped = True
    world.settle()
    world.trickle()
    assert world.disk_work


def test_a_lost_batch_is_sent_again_without_a_new_connection():
    world = World()
    world.settle()
    for _ in range(4):
        world.give(1)
    world.deliver()
    world.lose_frame()
    while world.there or world.back:
        world.deliver()
        world.reply()
    assert world.receiver.got == [1, 2, 3, 4]


def test_after_a_death_a_thousand_suspects_need_no_thousand_round_trips():
    world = World(Bounds(window_bytes=100_000, group_bytes=100_000))
    world.connect()
    world.give(1000)
    world.settle()
    world.give(1000)
    world.deliver()
    world.die()
    frames = 0
    while world.outlet.settled < 2000:
        frames += len(world.there)
        world.deliver()
        world.reply()
        world.handle(0)
    assert frames < 100


@pytest.mark.parametrize(
    ("policy", "kept"),
    [
        ("drop-newest", range(1, 31)),
        ("drop-oldest", range(73, 101)),
        ("fail", range(94, 101)),
        ("wait", range(1, 101)),
    ],
)
def test_a_log_at_its_limit_obeys_the_policy_of_the_flow_and_losses_are_counted(policy, kept):
    world = World(Bounds(memory_bytes=60, disk_bytes=120, group_bytes=16), policy)
    for _ in range(100):
        world.give(1)
        while world.disk_work:
            world.write(0)
    assert world.pressed is (policy == "wait")
    assert world.outlet.safe == (30 if policy == "wait" else world.outlet.last)
    world.settle()
    assert sorted(world.handled) == list(kept)
    assert sum(lost.count for lost in world.lost) == 100 - len(kept)


def test_a_full_disk_secures_nothing_and_loses_only_what_memory_cannot_hold():
    world = World(Bounds(memory_bytes=20, overflow_bytes=100, group_bytes=16))
    for _ in range(40):
        world.give(1)
        world.write(4)
    assert (world.outlet.safe, world.pressed) == (0, True)
    assert "full" in world.outlet.obstacle
    assert sum(lost.count for lost in world.lost) == 14
    for _ in range(20):
        world.write(0)
    assert (world.outlet.safe, world.pressed, world.outlet.obstacle) == (26, False, "")


def test_the_log_of_a_looped_wire_takes_messages_beyond_its_limit_while_sources_wait():
    world = World(SMALL)
    world.outlet.is_looped = True
    for _ in range(70):
        world.give(1)
        world.write(0)
    assert (world.outlet.safe, world.pressed) == (70, True)
