"""Live frames: what a canvas is told."""

import pytest

from vgd_kernel.engine.debugging.buffers import ValueCache
from vgd_kernel.engine.measurement.live_frames import (
    FEW_EVENTS,
    FRAMES_PER_SECOND,
    MAX_EVENTS,
    LiveFrames,
)
from vgd_kernel.testing import VirtualClock

pytestmark = pytest.mark.asyncio


def show(ctx):
    return lambda msg: ctx.debug(msg, msg["payload"], "payload")


def fail(ctx):
    return lambda msg: ctx.error("no", msg)


@pytest.fixture
def shown(flow, node):
    return flow(
        [node("out", type="code"), node("bad", type="code")], code={"out": show, "bad": fail}
    )


async def test_large_values_are_shown_in_part_and_found_by_their_number(shown):
    async with shown as bench:
        values = ValueCache()
        frames = LiveFrames(bench.run, values)
        await bench.send("out", {"payload": list(range(5000)), "topic": "t"})
        (event,) = frames.next_frame()["events"]
        assert (event["value"]["$vgd"], event["value"]["size"]) == ("array", 5000)
        assert values.find(event["ref"], ["msg", "topic"]) == "t"
        assert values.find(event["ref"], ["value", 4999]) == 4999


async def test_more_messages_than_a_frame_holds_are_counted_and_errors_stay(shown):
    async with shown as bench:
        frames = LiveFrames(bench.run, ValueCache())
        await bench.send("bad", {})
        await bench.send("out", *({"payload": number} for number in range(3 * MAX_EVENTS)))
        frame = frames.next_frame()
        kinds = [event["kind"] for event in frame["events"]]
        assert kinds == ["log", *["debug"] * MAX_EVENTS]
        assert frame["dropped"] == 2 * MAX_EVENTS
        assert frame["events"][-1]["value"] == 3 * MAX_EVENTS - 1


async def test_of_many_messages_less_is_shown_of_each(shown):
    async with shown as bench:
        frames = LiveFrames(bench.run, ValueCache())
        sizes = []
        for count in (1, FEW_EVENTS + 1):
            await bench.send("out", *({"payload": list(range(1000))} for _ in range(count)))
            sizes.append(len(frames.next_frame()["events"][-1]["value"]["start"]))
        assert sizes[0] > 2 * sizes[1]


async def test_a_source_that_falls_silent_is_told_of(flow, node):
    clock = VirtualClock()

    def ticks(ctx):
        ctx.every(0.1, lambda: ctx.now() < 5 and ctx.send({}))

    entries = [node("t", "out", type="code"), node("out")]
    async with flow(entries, code={"t": ticks}, clock=clock) as bench:
        frames, rates = LiveFrames(bench.run, ValueCache()), []
        for _ in range(8 * FRAMES_PER_SECOND):
            await clock.advance(1 / FRAMES_PER_SECOND)
            metrics = (frames.next_frame() or {}).get("metrics", {})
            if "t" in metrics:
                rates.append(metrics["t"]["ports"][0]["rate"])
        assert rates[0] == pytest.approx(10, abs=1)
        assert rates[-1] == 0
