"""The loop's own clock."""

import asyncio
import time
import weakref

import pytest

from vgd_kernel.engine.scheduling.clock import Clock, LoopClock

pytestmark = pytest.mark.asyncio


class Message:
    """Something that can be watched."""


async def test_it_is_the_loop_s_time_and_alarm():
    loop = asyncio.get_running_loop()
    clock: Clock = LoopClock(loop)
    rung = asyncio.Event()
    clock.call_at(clock.now(), rung.set)
    await asyncio.wait_for(rung.wait(), 60)
    assert loop.time() <= clock.now() <= loop.time()
    assert time.time() <= clock.time() <= time.time()


async def rung(clock, *, after_s=0.0):
    """Wait for an alarm that rings when all before it have rung."""
    last = asyncio.Event()
    clock.call_at(clock.now() + after_s, last.set)
    await asyncio.wait_for(last.wait(), 60)


async def test_alarms_ring_in_the_order_of_their_times_and_then_of_the_calls():
    clock = LoopClock(asyncio.get_running_loop())
    now, order = clock.now(), []
    for name, delay_s in (("c", 0.002), ("a", 0), ("d", 0.002), ("b", 0.001)):
        clock.call_at(now + delay_s, order.append, name)
    await rung(clock, after_s=0.003)
    assert order == ["a", "b", "c", "d"]


async def test_an_earlier_alarm_does_not_wait_for_a_later_one():
    clock = LoopClock(asyncio.get_running_loop())
    late = clock.call_at(clock.now() + 3600, print)
    await rung(clock)
    late.cancel()


async def test_cancelled_alarms_do_not_ring_and_are_not_kept(monkeypatch):
    monkeypatch.setattr("vgd_kernel.engine.scheduling.clock.MAX_CANCELED", 2)
    clock = LoopClock(asyncio.get_running_loop())
    heard = []
    alarms = [clock.call_at(clock.now(), heard.append, number) for number in range(7)]
    message = Message()
    kept = weakref.ref(message)
    clock.call_at(clock.now() + 3600, heard.append, message).cancel()
    del message
    for alarm in alarms[1:]:
        alarm.cancel()
        alarm.cancel()
    await rung(clock)
    assert heard == [0]
    assert kept() is None


async def test_an_alarm_rings_again_when_its_call_says_so_until_it_is_cancelled():
    clock, heard = LoopClock(asyncio.get_running_loop()), []

    def ring():
        heard.append(clock.now())
        if len(heard) == 3:
            alarm.cancel()
        return heard[-1] + 0.001

    alarm = clock.call_each(clock.now(), ring)
    for _ in range(5):
        await rung(clock, after_s=0.002)
    assert len(heard) == 3
    assert heard[1] - heard[0] >= 0.001


async def test_what_an_alarm_asks_for_comes_after_the_others_and_its_error_stops_nobody():
    loop = asyncio.get_running_loop()
    clock, heard, errors = LoopClock(loop), [], []
    loop.set_exception_handler(lambda loop, context: errors.append(context["exception"]))

    def fail():
        raise ValueError

    def again():
        heard.append("first")
        clock.call_at(clock.now() + 0.001, heard.append, "third")

    now = clock.now()
    for call in (fail, again, lambda: heard.append("second")):
        clock.call_at(now, call)
    await rung(clock)
    await rung(clock, after_s=0.002)
    assert heard == ["first", "second", "third"]
    assert [type(error) for error in errors] == [ValueError]


async def test_what_alarms_want_soon_comes_after_them_and_before_the_loop_turns():
    loop = asyncio.get_running_loop()
    clock, heard = LoopClock(loop), []

    def ring():
        loop.call_soon(heard.append, "a turn later")
        clock.call_soon(lambda: heard.append("soon"))

    clock.call_at(clock.now(), ring)
    clock.call_at(clock.now(), heard.append, "alarm")
    await rung(clock)
    clock.call_soon(lambda: heard.append("without an alarm"))
    await asyncio.sleep(0)
    assert heard == ["alarm", "soon", "a turn later", "without an alarm"]


async def test_timers_of_nodes_ring_in_real_time(flow, node):
    def delays(ctx):
        return lambda msg: ctx.after(0.02, ctx.send, msg)

    entries = [node("d", "b", type="code"), node("b")]
    async with flow(entries, code={"d": delays}, tap=["b"]) as bench:
        began = time.monotonic()
        await bench.send("d", {})
        assert time.monotonic() - began >= 0.02
        assert len(bench.got["b"]) == 1
