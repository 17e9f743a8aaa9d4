"""Work in parallel, limits of providers, and what nodes share."""

import asyncio

import pytest

from vgd_kernel.engine.execution.shared_state import BACKLOG
from vgd_kernel.model.errors import FlowError
from vgd_kernel.testing import FakeContext

pytestmark = pytest.mark.asyncio


class Slow:
    """A node whose work on each message ends when the test says so."""

    def __init__(self, count, **options):
        self.ctx = FakeContext()
        self.begun = []
        self.ends = [asyncio.Event() for _ in range(count)]
        receive = self.ctx.parallel(self.work, **options)
        msgs = [{"_msgid": f"m{number}", "payload": number} for number in range(count)]
        self.tasks = [asyncio.ensure_future(receive(msg)) for msg in msgs]

    async def work(self, msg):
        self.begun.append(msg["payload"])
        await self.ends[msg["payload"]].wait()
        if msg["payload"] == 4:
            raise ValueError("four")
        return msg

    async def end(self, *numbers):
        for number in numbers:
            self.ends[number].set()
        for _ in range(10 * len(self.tasks)):
            await asyncio.sleep(0)
        return [msg["payload"] for msg in self.ctx.sent[0]]


async def test_no_more_are_worked_on_than_the_limit_and_results_leave_in_order():
    node = Slow(4, at_once=2)
    assert (await node.end(), node.begun) == ([], [0, 1])
    assert (await node.end(1), node.begun) == ([], [0, 1, 2])
    assert await node.end(0) == [0, 1]
    assert await node.end(3, 2) == [0, 1, 2, 3]


async def test_results_may_leave_as_they_come():
    node = Slow(3, at_once=3, in_order=False)
    assert await node.end(2) == [2]
    assert await node.end(0, 1) == [2, 0, 1]


async def test_an_error_waits_for_its_turn_and_holds_nobody_up():
    node = Slow(6, at_once=6)
    await node.end(4, 5)
    assert not node.tasks[4].done()
    assert await node.end(0, 1, 2, 3) == [0, 1, 2, 3, 5]
    assert str(node.tasks[4].exception()) == "four"


@pytest.mark.parametrize("cancelled", [0, 1, 3], ids=["at work", "finished", "waiting"])
async def test_one_message_is_given_up_and_the_others_go_on(cancelled):
    node = Slow(4, at_once=2)
    await node.end(1)
    assert node.ctx.cancel(f"m{cancelled}")
    assert await node.end(0, 2, 3) == [number for number in range(4) if number != cancelled]
    assert await asyncio.gather(*node.tasks) == [None] * 4
    assert not node.ctx.cancel(f"m{cancelled}")


async def test_a_stop_cancels_also_what_was_just_given_up():
    node = Slow(1, at_once=1)
    await node.end()
    node.ctx.cancel("m0")
    node.tasks[0].cancel()
    await node.end()
    assert node.tasks[0].cancelled()


async def test_sources_wait_while_the_backlog_is_long():
    node = Slow(BACKLOG + 1, at_once=1)
    await node.end()
    assert not node.ctx.has_room
    await node.end(*range(BACKLOG + 1))
    assert node.ctx.has_room
    await asyncio.gather(*node.tasks, return_exceptions=True)


async def test_a_provider_that_asks_for_a_pause_gets_the_longest_one():
    ctx = FakeContext()
    places = ctx.places(2)
    for delay_s in (5, 10, 1):
        places.pause(delay_s)
    entering = asyncio.ensure_future(places.__aenter__())
    for seconds, has_entered in ((9, False), (1, True)):
        ctx.advance(seconds)
        await asyncio.wait([entering], timeout=0.01)
        assert entering.done() == has_entered


async def test_what_a_node_shares_and_offers_ends_with_it():
    ctx = FakeContext(id="pool")
    ctx.share(client := object())
    ctx.offer("size", lambda: 3, reads=True)
    assert ctx.shared("pool") is client
    with pytest.raises(FlowError, match="does not support 'age'; expected one of size"):
        ctx.commons.offered("pool", "age")
    await ctx.close()
    assert (ctx.shared("pool"), ctx.commons.offers) == (None, {})


async def test_followers_hear_a_stream_that_no_wire_gets():
    ctx, heard = FakeContext(), []
    msg = {"_msgid": "m"}
    assert not ctx.pieces(msg, send=False).is_heard
    ctx.follow("m", lambda piece, payload: heard.append((piece.kind, payload)))
    with ctx.pieces(msg, send=False) as pieces:
        pieces.add("a")
        assert pieces.end({"payload": "all"}) == {"payload": "all"}
    with pytest.raises(ValueError, match="down"), ctx.pieces(msg):
        raise ValueError("down")
    assert heard == [("text", "a"), ("end", "all"), ("error", "down")]
    assert ctx.sent == [[]]
