"""Messages that are made when their turn comes."""

import asyncio
import time

import pytest

from vgd_kernel.engine.scheduling.scheduler import CHUNK
from vgd_kernel.model import FlowDocument

pytestmark = pytest.mark.asyncio

TAB = {"id": "tab", "type": "tab", "label": ""}
COUNT = 1000


def takes_apart(made):
    """Return the code of a node that sends 1,000 numbers, then "after"."""

    def numbers():
        for number in range(COUNT):
            made.append(number)
            yield {"payload": number}

    def code(ctx):
        def receive(msg):
            ctx.send_all(numbers())
            ctx.send({"payload": "after"})

        return receive

    return code


def slow(ctx):
    """Take so long that the loop gets its turn before all is handled."""

    def receive(msg):
        time.sleep(0.00002)
        ctx.send(msg)

    return receive


def payloads(bench, id):
    return [msg["payload"] for msg in bench.got[id]]


async def test_few_are_in_memory_and_none_is_overtaken(flow, node):
    made, waiting = [], []
    entries = [TAB, node("s", "a", type="code"), node("a", "b"), node("b")]
    async with flow(entries, code={"s": takes_apart(made)}, tap="ab") as bench:
        bench.run.tap("a", lambda msg: waiting.append(len(made) - len(waiting)))
        bench.run.send("s", {})
        await bench.send("a", {"payload": "before"})
        assert payloads(bench, "a") == ["before", *range(COUNT), "after"]
        assert payloads(bench, "b") == payloads(bench, "a")
        assert max(waiting) <= CHUNK
        first, last = bench.got["a"][1], bench.got["a"][COUNT]
        assert bench.run.lineage(first["_msgid"])[1:] == bench.run.lineage(last["_msgid"])[1:] != ()


@pytest.mark.parametrize("other", ["s", "a", "b"])
async def test_a_deployment_meanwhile_loses_none_of_a_node_that_goes_on(flow, node, other):
    code = {"s": takes_apart([]), "a": slow}
    entries = [TAB, node("s", "a", type="code"), node("a", "b", type="code"), node("b")]
    async with flow(entries, code=code, tap="ab") as bench:
        bench.run.send("s", {})
        while not bench.got["a"]:
            await asyncio.sleep(0)
        handled = len(bench.got["a"])
        assert handled < COUNT
        changed = [entry | {"name": "new"} if entry["id"] == other else entry for entry in entries]
        await bench.run.deploy(FlowDocument(changed), "nodes")
        assert await bench.run.idle(60)
        expected = [*range(COUNT), "after"]
        assert payloads(bench, "a") == (expected[:handled] if other == "a" else expected)


async def test_another_wire_and_a_hook_meanwhile_change_nothing_of_what_was_sent(flow, node):
    code = {"s": takes_apart([]), "a": slow}
    entries = [TAB, node("s", "a", type="code"), node("a", type="code"), node("b")]
    async with flow(entries, code=code, tap="ab") as bench:
        bench.run.send("s", {})
        while not bench.got["a"]:
            await asyncio.sleep(0)
        rewired = [TAB, node("s", ["a", "b"], type="code"), *entries[2:]]
        await bench.run.deploy(FlowDocument(rewired), "nodes")
        sent = []
        bench.run.hooks.add("onSend", sent.extend)
        assert await bench.run.idle(60)
        assert payloads(bench, "a") == [*range(COUNT), "after"]
        assert bench.got["b"] == sent == []
