"""A server and three workers that were given no address; the path between two of them is cut.

The workers are real processes and find the server by mDNS on loopback. The wires from ``a`` to
``b`` lead through a proxy that, once cut, swallows every byte without a word.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import tempfile
import time
from collections.abc import AsyncIterator, Callable, Iterator
from pathlib import Path
from typing import Any
from unittest.mock import patch

from figures import Row, fault_count, worst_of
from patience import PATIENCE_S
from processes import VGD, Processes
from servers import run_platform, settings_of
from waiting import until

from mesh.members import Cable
from vgd_kernel.app import Platform
from vgd_kernel.features.deployments.control import wiring_publisher
from vgd_kernel.features.mesh.snapshot import Connection
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.settings import identity_folder, security_folder

FLOW = [
    {"id": "tab", "type": "tab", "label": "relayed"},
    {"id": "in", "type": "change", "z": "tab", "rules": [], "wires": [["out"]],
     "vgd": {"placement": {"labels": {"is": "a"}}}},
    {"id": "out", "type": "debug", "z": "tab", "active": True, "complete": "payload", "wires": [],
     "vgd": {"placement": {"labels": {"is": "b"}}}},
]  # fmt: skip

"""For anything to happen on a machine that is busy."""


class Scene:
    """Numbered messages from one worker to another.

    Attributes:
        sent: How many.
        arrived: When each was first seen at the far end, by number.
    """

    def __init__(self, platform: Platform, cable: Cable) -> None:
        self.platform, self.cable = platform, cable
        self.sent = 0
        self.arrived: dict[int, float] = {}

    async def send_until(self, claim: Callable[[Connection], bool]) -> None:
        """Send 20 messages a second until the server's picture of the wire fits, and all came."""
        async with asyncio.timeout(PATIENCE_S):
            while not any(
                link.kind == "wire" and claim(link)
                for link in (await self.platform.survey.now()).links
            ):
                await self.platform.deployments.send("relayed", "in", {"payload": self.sent})
                self.sent += 1
                await asyncio.sleep(0.05)
                self._look()
        await until(lambda: self._look() == self.sent)

    def _look(self) -> int:
        for record in self.platform.deployments.journal("relayed").recent(1000):
            if record.body.get("kind") == "debug":
                self.arrived.setdefault(int(record.body["value"]), time.monotonic())
        return len(self.arrived)


@contextlib.asynccontextmanager
async def relay_scene(folder: Path) -> AsyncIterator[Scene]:
    """Start everything, and deploy."""
    settings = settings_of(folder)
    tables = {
        "cluster": {"workers": 0, "join_port": 0},
        "mesh": {"mesh": "on", "mesh_port": 0},
    }
    authority = Authority.create(security_folder(settings) / "authority")
    authority.issue("hub", "server", identity_folder(settings))
    async with contextlib.AsyncExitStack() as stack:
        platform = await stack.enter_async_context(run_platform(folder, **tables))
        processes = Processes(folder)
        stack.callback(processes.end)
        for name in "abc":
            identity = authority.issue(name, "worker", folder / name)
            processes.start(
                "env", "VGD_MESH=on", "VGD_MDNS=true", "VGD_MESH_PORT=0",
                f"VGD_STATE_DIR={folder / f'state-{name}'}", *VGD, "worker",
                "--host", "127.0.0.1", "--identity", str(identity.folder), "--label", f"is={name}",
            )  # fmt: skip
        cards = platform.deployments.controller.machine.workers.values()
        await until(lambda: len(cards) == 3)
        (address,) = (card.wires_address for card in cards if card.name == "b")
        cable = await stack.enter_async_context(Cable(address))
        wiring_of = wiring_publisher.wiring_of

        def through_cable(*arguments: Any) -> dict[str, Any]:
            wiring = wiring_of(*arguments)
            for out in wiring["out"]:
                out["peers"] = [p and [f"tcp://{cable.address}", *p[1:]] for p in out["peers"]]
            return wiring

        stack.enter_context(patch.object(wiring_publisher, "wiring_of", through_cable))
        await platform.deployments.put("relayed", FLOW)
        describe = platform.deployments.describe
        await until(lambda: describe("relayed")["state"] == "running")
        scene = Scene(platform, cable)
        await scene.send_until(lambda link: link.state == "up" and bool(link.rate))
        yield scene


async def _cuts(count: int) -> list[Row]:
    gaps_ms, back_ms = [], []
    with tempfile.TemporaryDirectory() as folder:
        async with relay_scene(Path(folder)) as scene:
            for _ in range(count):
                first, began_s = scene.sent, time.monotonic()
                scene.cable.cut()
                await scene.send_until(lambda link: link.state == "relayed")
                gaps_ms.append((scene.arrived[first] - began_s) * 1000)
                began_s = time.monotonic()
                scene.cable.mend()
                await scene.send_until(lambda link: link.state == "up")
                back_ms.append((time.monotonic() - began_s) * 1000)
            numbers = list(scene.arrived)
    wrong = scene.sent - len(numbers) + sum(a > b for a, b in itertools.pairwise(numbers))
    return [
        worst_of("path cut: messages arrive through a third member", "ms", gaps_ms),
        worst_of("path restored: the map shows it as direct", "ms", back_ms),
        fault_count("path cut and restored: messages lost or out of order", "", wrong),
    ]


def relay_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Relaying around a broken path.

    A proxy between two of three local workers silently drops all traffic and later passes it again.
    Times are 95th percentiles. A lost or reordered message fails the run.
    """
    yield from asyncio.run(_cuts(2 if quick else 2 * repetitions))
