"""Nodes that only read share one clone of a message; nobody else can tell."""

from types import SimpleNamespace

import pytest

from vgd_kernel.engine.planning.compile import Readers
from vgd_kernel.model import FlowDocument

TAB = {"id": "tab", "type": "tab", "label": ""}


def adds(ctx):
    """Return a handler that changes what is in its message."""

    def receive(msg):
        msg["payload"].append(ctx.id)
        ctx.send(msg)

    return receive


def first_payloads(bench, *ids):
    return [bench.got[id][0]["payload"] for id in ids]


def plan(wires, *writers):
    """Return nodes of a plan, of which all but some only read."""
    return {
        id: SimpleNamespace(
            wires=(tuple(targets),),
            config=SimpleNamespace(only_reads=id not in writers),
        )
        for id, targets in wires.items()
    }


def test_a_node_reads_only_when_all_behind_it_do():
    readers = Readers(plan({"a": "bc", "b": "d", "c": "", "d": "e", "e": ""}, "e"))
    assert [id for id in "abcde" if id in readers] == ["c"]


def test_a_loop_of_nodes_that_read_reads():
    readers = Readers(plan({"a": "b", "b": "ca", "c": "", "d": "ae", "e": ""}, "e"))
    assert [id for id in "dabce" if id in readers] == ["a", "b", "c"]


@pytest.mark.asyncio
async def test_nodes_that_only_read_get_one_clone_and_others_their_own(flow, node):
    entries = [TAB, node("a", ["first", "x", "own", "y", "z", "w"]), node("first"), node("own")]
    entries += [node(id, type="look") for id in "xyz"] + [node("w", type="code")]
    async with flow(entries, code={"w": adds}, tap=["first", "own", *"xyzw"]) as bench:
        await bench.send("a", {"payload": [1]})
        first, own, x, y, z, w = first_payloads(bench, "first", "own", *"xyzw")
        assert x is y is z
        assert len({id(payload) for payload in (first, own, x, w)}) == 4
        assert (first, own, x, w) == ([1], [1], [1], [1, "w"])


@pytest.mark.asyncio
async def test_who_hands_on_to_one_that_changes_gets_a_clone_of_its_own(flow, node):
    entries = [TAB, node("a", ["first", "x", "y", "z"]), node("first"), node("w", type="code")]
    entries += [node("x", "w", type="look"), node("y", type="look"), node("z", type="look")]
    async with flow(entries, code={"w": adds}, tap="xyz") as bench:
        await bench.send("a", {"payload": [1]})
        x, y, z = first_payloads(bench, *"xyz")
        assert (x, y, z) == ([1, "w"], [1], [1])
        assert y is z


@pytest.mark.asyncio
async def test_a_deployment_parts_what_nodes_shared_even_what_is_queued(flow, node):
    entries = [TAB, node("a", ["first", "x", "y", "z"]), node("first"), node("w", type="code")]
    entries += [node(id, type="look") for id in "xyz"]
    changed = [*entries[:4], node("x", "w", type="look"), *entries[5:]]
    async with flow(entries, code={"w": adds}, tap="xyz") as bench:
        bench.run.debugger.pause()
        bench.run.send("a", {"payload": [1]})
        bench.run.debugger.step()  # of `a`: what it sent is queued
        await bench.run.deploy(FlowDocument(changed), "nodes")
        bench.run.debugger.resume()
        await bench.send("a", {"payload": [2]})
        assert [msg["payload"] for msg in bench.got["x"]] == [[1, "w"], [2, "w"]]
        assert [msg["payload"] for msg in bench.got["y"]] == [[1], [2]]
