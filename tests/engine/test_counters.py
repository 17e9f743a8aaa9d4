"""Counts for those who look again and again."""

import random

import pytest

from vgd_kernel.engine.debugging.buffers import ValueCache
from vgd_kernel.engine.measurement.counters import POLLS_PER_ROUND
from vgd_kernel.engine.measurement.live_frames import LiveFrames
from vgd_kernel.model import FlowDocument

pytestmark = pytest.mark.asyncio


def chains(node, count, length=3):
    return [
        node(f"n{chain}.{place}", *([f"n{chain}.{place + 1}"] if place + 1 < length else []))
        for chain in range(count)
        for place in range(length)
    ]


@pytest.mark.exhaustive
async def test_a_frame_of_a_large_flow_costs_what_changed(flow, node):
    entries = chains(node, 1000)
    async with flow(entries) as bench:
        frames = LiveFrames(bench.run, ValueCache())
        frames.next_frame(whole=True)
        await bench.send("n7.0", {}, {})
        assert set(frames.next_frame()["nodes"]) == {"n7.0", "n7.1", "n7.2"}
        assert frames._tally.examined < len(entries) / POLLS_PER_ROUND + 15
        assert frames.next_frame() is None


def later(ctx):
    async def work():
        ctx.send({})

    return lambda msg: ctx.spawn(work())


def at_random(ctx):
    rng = random.Random(ctx.id)

    def receive(msg):
        if rng.random() < 0.1:
            raise ValueError("now and then")
        if rng.random() < 0.8:
            ctx.send(msg)

    return receive


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("seed", range(4))
async def test_what_is_counted_is_the_same_as_what_is_looked_up(flow, node, seed):
    rng = random.Random(seed)
    names = [f"n{number}" for number in range(20)]

    def entries():
        ahead = {name: names[index + 1 : index + 6] for index, name in enumerate(names)}
        wires = {n: rng.sample(ahead[n], min(rng.choice((1, 1, 2)), len(ahead[n]))) for n in names}
        return [node(name, wires[name], type="code") for name in names]

    code = {name: rng.choice([later, at_random]) for name in names[:-1]}
    async with flow(entries(), code=code) as bench:
        tally = bench.run.tally()
        for step in range(30):
            await bench.send(rng.choice(names), *({} for _ in range(rng.choice((1, 1, 30)))))
            if step % 10 == 9:
                await bench.run.deploy(FlowDocument(entries()), "nodes")
            tally.poll()
            assert tally.counts == bench.run.counters()


async def test_a_source_that_is_wired_to_nothing_is_found_within_a_round(flow, node):
    kept = []

    def source(ctx):
        kept.append(ctx)
        return lambda msg: None

    entries = [*chains(node, 100), node("source", [], type="code")]
    async with flow(entries, code={"source": source}) as bench:
        tally = bench.run.tally()
        tally.poll()
        kept[0].send({})  # as a socket does: nothing is queued
        found = [tally.poll() for _ in range(POLLS_PER_ROUND + 1)]
        assert {"source"} in found
        tally.close()
        await bench.send("n1.0", {})
        assert tally.counts["n1.0"].received == 0
