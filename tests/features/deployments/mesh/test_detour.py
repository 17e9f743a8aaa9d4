"""Wires between two workers whose direct path is cut lead through a third."""

import asyncio
import contextlib
import random
from types import SimpleNamespace

import pytest
from mesh.members import Cable, lay, meshes
from waiting import until

from vgd_kernel.features.deployments.mesh import paths
from vgd_kernel.features.deployments.wires import Exchange, Peer
from vgd_kernel.features.deployments.wires.frames import Open, write

pytestmark = [pytest.mark.asyncio, pytest.mark.exhaustive]


@contextlib.asynccontextmanager
async def two_workers(folder, relays):
    """Give a wire from a to b over a cable, what has arrived, and the members."""
    async with meshes(folder) as make, contextlib.AsyncExitStack() as stack:
        a = await make("a", mesh_pace="wan")
        b, *others = [await make(name, via=a, mesh_pace="wan") for name in ("b", *relays)]
        near, far = (
            Exchange(mesh.identity.curve, "127.0.0.1", lambda key: "a", folder / f"{mesh.name}-out")
            for mesh in (a, b)
        )
        stack.push_async_callback(far.close)
        stack.push_async_callback(near.close)
        cable = await stack.enter_async_context(Cable(far.address))
        relayed = await stack.enter_async_context(Cable(far.address))
        b.announce(wires_port=int(relayed.address.rpartition(":")[2]))
        near.use_detours(a.detour)
        arrived = []
        far.receive("w", lambda batch, done: (arrived.extend(m["payload"] for m in batch), done()))
        await make.acquainted()
        wire = near.connect("w", [Peer(f"tcp://{cable.address}", far.public_key)])
        (link,) = near.links.values()
        yield SimpleNamespace(**locals())


async def test_messages_go_through_a_third_encrypted_and_return_to_the_direct_path(tmp_path):
    rng = random.Random(5)
    async with two_workers(tmp_path, ["c"]) as scene:
        sent = []

        async def send_until(condition):
            async with asyncio.timeout(60):
                while not condition():
                    for _ in range(rng.randint(1, 5)):
                        sent.append(f"confidential {len(sent)}")
                        scene.wire.send({"payload": sent[-1]})
                    await asyncio.sleep(0.01)
            await until(lambda: len(scene.arrived) >= len(sent))

        await send_until(lambda: scene.arrived and scene.link.connected and not scene.link.via)
        scene.cable.cut()
        await send_until(lambda: scene.link.via == "c")
        scene.cable.mend()
        await send_until(lambda: scene.link.connected and not scene.link.via)
        assert scene.arrived == sent
        await until(lambda: scene.link.delivered == len(sent))
        assert scene.relayed.passed
        assert b"confidential" not in scene.relayed.passed


async def test_the_member_with_the_least_latency_relays(tmp_path, monkeypatch):
    monkeypatch.setattr(paths, "GRACE_S", 30.0)  # on a busy machine, too, both are heard
    async with meshes(tmp_path) as make:
        a = await make("a", mesh_pace="wan")
        b, slow, _ = [await make(name, via=a, mesh_pace="wan") for name in ("b", "slow", "fast")]
        await make.acquainted()
        async with Cable(b.greeting.address) as cable:
            cable.delay_s = 0.1
            lay(cable, slow, b)
            await slow.paths.direct(b.id)
            slow.roster.members[b.id].probes.extend([30.0] * 5)
            assert (await a.paths.choose_relay(b.id)).name == "fast"
            avoid = [member.id for member in a.members() if member.name == "fast"]
            assert (await a.paths.choose_relay(b.id, avoid)).name == "slow"


async def test_a_beginning_that_was_overtaken_on_another_path_is_ignored(tmp_path):
    async with two_workers(tmp_path, []) as scene:
        for route, attempt in ((b"direct", 3), (b"relayed", 2)):
            scene.far._on_frames([route, write(Open(1, "other", "0.0", 1, "sender", attempt))])
        assert scene.far._opened["other", "0.0"][0] == b"direct"
