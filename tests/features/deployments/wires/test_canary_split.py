"""Slots that change sides, while each side takes its time over the messages."""

import asyncio
import random
from collections import Counter

import pytest

from vgd_kernel.features.deployments.canary import SLOTS
from vgd_kernel.features.deployments.wires.canary_split import Shift
from vgd_kernel.model.errors import MessageError

pytestmark = pytest.mark.asyncio


class Sides:
    """Both sides of a shift; what they were given stays in their hands until it is let go."""

    def __init__(self):
        self.order = []
        self.hands = {"home": [], "canary": []}  # messages, and what to call after them
        self.shift = Shift(
            self, lambda msg: self.take("home", msg), self.handle, lambda: list, lambda call: call()
        )

    def take(self, side, msg):
        other = self.hands["canary" if side == "home" else "home"]
        keys = {held.get("topic") for held in other if isinstance(held, dict)}
        assert msg.get("topic", "none") not in keys, "a key is in two hands"
        self.order.append((side, msg))
        self.hands[side].append(msg)

    def send(self, msg):
        if msg.get("socket"):
            raise MessageError("it cannot travel")
        self.take("canary", msg)

    def when_settled(self, call):
        if self.hands["canary"]:
            self.hands["canary"].append(call)
        return bool(self.hands["canary"])

    when_safe = when_settled

    def handle(self, send, done):
        send()
        self.hands["home"].append(done)

    def let_go(self, side, count):
        for _ in range(count):
            if self.hands[side] and callable(item := self.hands[side].pop(0)):
                item()


@pytest.mark.parametrize("seed", range(5))
async def test_no_key_is_in_two_hands_and_each_keeps_its_order(seed):
    rng, sides = random.Random(seed), Sides()
    for number in range(2000):
        sides.shift.send({"topic": rng.randrange(40), "number": number})
        if rng.random() < 0.02:
            sides.shift.set_canary_slots(rng.choice([0, 26, 128, SLOTS]), "topic")
        elif number == 0:
            sides.shift.set_canary_slots(0, "topic")
        sides.let_go(rng.choice(["home", "canary"]), rng.randrange(7))
        if rng.random() < 0.3:
            await asyncio.sleep(0)
    settled = []
    assert sides.shift.when_safe(lambda: settled.append(len(sides.order))) or not any(
        sides.hands.values()
    )
    while any(sides.hands.values()):
        for side in sides.hands:
            sides.let_go(side, 1)
        await asyncio.sleep(0)
    assert settled in ([], [2000])
    assert {side for side, _ in sides.order} == {"home", "canary"}
    assert sorted(msg["number"] for _, msg in sides.order) == list(range(2000))
    for topic in range(40):
        numbers = [msg["number"] for _, msg in sides.order if msg["topic"] == topic]
        assert numbers == sorted(numbers)


async def test_without_a_key_the_canary_gets_its_share_in_turn():
    sides = Sides()
    sides.shift.set_canary_slots(SLOTS // 4, "")
    for _ in range(SLOTS):
        sides.shift.send({})
    sides.shift.flush()
    assert Counter(side for side, _ in sides.order) == {"canary": 64, "home": 192}


async def test_a_message_that_cannot_travel_is_handled_at_home():
    sides = Sides()
    sides.shift.set_canary_slots(SLOTS, "topic")
    sides.shift.send({"socket": True})
    sides.shift.flush()
    assert sides.order == [("home", {"socket": True})]
