"""A flow on three of several workers under load, and the handles by which faults are made."""

from __future__ import annotations

import asyncio
import os
import shutil
import signal
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, contextmanager, suppress
from pathlib import Path
from subprocess import Popen
from time import monotonic
from typing import Any
from unittest.mock import patch

from ports import free_port
from processes import Processes
from servers import start_platform
from waiting import until

from faults import stations
from faults.cables import Cables
from faults.verdict import Id, Life, complaints
from vgd_kernel.app import Platform
from vgd_kernel.features.deployments.control import placement_state
from vgd_kernel.features.deployments.lease import LEASE_CHECK_S
from vgd_kernel.features.deployments.service import Deployments

STATIONS = ("source", "middle", "sink")
WORKERS = 5
"""One for each station, and some that wait for the death of another."""

RECOVERY_LIMIT_S = 400.0
"""This only ends a trial that replays messages forever. Finding a poison message in a backlog can
take six worker starts and two replays of 30 s."""

STILL_S = 0.5
"""A source that has not sent for so long waits for others; it ticks every 20 ms."""

NAME = "trial"


def flow() -> list[dict[str, Any]]:
    """Return source, middle and sink, each on a worker of its own."""

    def code(take: str) -> str:
        return f"import stations\ntake = stations.{take}\ndef handle(msg):\n    return take(msg)\n"

    def apart(other: str) -> dict[str, Any]:
        return {"vgd": {"placement": {"apart": other}}}

    python = {"type": "function", "language": "python", "z": "tab"}
    return [
        {"id": "tab", "type": "tab"},
        {"id": "source", "type": "group", "z": "tab", "nodes": ["tick", "number"], **apart("sink")},
        {"id": "tick", "type": "inject", "z": "tab", "g": "source", "repeat": "0.02",
         "props": [], "wires": [["number"]]},
        {"id": "number", **python, "g": "source", "wires": [["middle"]],
         "func": code("Source().take")},
        {"id": "middle", **python, **apart("source"), "wires": [["sink"]],
         "func": code("hand_on")},
        {"id": "sink", **python, **apart("middle"), "wires": [[]],
         "func": code("write_down")},
    ]  # fmt: skip


class Trial:
    """What faults are made with.

    Attributes:
        folder: Working directory of the workers.
        cables: Between the workers.
        platform: The server, in this process.
        stranded: The messages that were on their way when a sending worker froze.
    """

    def __init__(self, folder: Path, **cluster: Any) -> None:
        self.folder = folder
        self._cluster = cluster
        self.cables = Cables()
        self.platform: Platform
        self.stranded: set[Id] = set()
        self._processes = Processes(folder)
        self._port = free_port()
        self._scheduler: Popen[bytes]
        self._workers: dict[str, Popen[bytes]] = {}
        self._killed: set[int] = set()
        self._arrived: list[tuple[Id, float, float]] = []
        self._read = 0

    # parts that come and go

    async def start_scheduler(self) -> None:
        """Start the Dask scheduler, always on the same port."""
        self._scheduler = await asyncio.to_thread(self._processes.scheduler, self._port)

    def kill_scheduler(self) -> None:
        """End the Dask scheduler without a word."""
        self._scheduler.kill()
        self._scheduler.wait()

    async def start_server(self) -> None:
        """Start the server."""
        cluster = {"scheduler": f"tcp://127.0.0.1:{self._port}", **self._cluster}
        self.platform = await start_platform(
            self.folder, cluster=cluster, healing={"healing": "on"}
        )

    async def _keep_workers(self) -> None:
        """Start every worker, and again when it has died, as systemd would."""
        while True:
            for name in (f"worker-{number}" for number in range(WORKERS)):
                if name not in self._workers or self._workers[name].poll() is not None:
                    scratch = self.folder / "scratch"
                    self._workers[name] = self._processes.worker(
                        self._port, name, "--ephemeral", "--scratch", str(scratch)
                    )
            await asyncio.sleep(0.1)

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Start all, deploy the flow, and end all."""
        shutil.copy(stations.__file__, self.folder)
        keeping = None
        try:
            # this suite kills more workers than a flow may lose that is to be trusted
            with self.cables.laid(), patch.object(placement_state, "LOSSES_ALLOWED", 1000):
                keeping = asyncio.ensure_future(self._keep_workers())
                await self.start_scheduler()
                await self.start_server()
                await self.spare()
                await self.service.put(NAME, flow())
                await self.goes_on()
                yield
                keeping.cancel()
                await self.platform.stop()
        finally:
            if keeping is not None:
                keeping.cancel()
            await self.cables.close()
            self._processes.end()

    # what is there

    @property
    def service(self) -> Deployments:
        """The deployments of the present server."""
        return self.platform.deployments

    async def spare(self) -> None:
        """Wait until there is a worker that no station needs."""
        await until(lambda: len(self.service.workers()["workers"]) > len(STATIONS))

    def tells(self, text: str) -> bool:
        """Tell whether the log of the deployment has a text."""
        return any(text in row.body["text"] for row in self.service.journal(NAME).read("log"))

    def pid_of(self, station: str) -> int:
        """Return the process that a station runs in."""
        parts = self.service.describe(NAME)["partitions"]
        host = next(part["worker"] for part in parts if part["name"] == station)
        return self._workers[host].pid

    def signal(self, station: str, number: signal.Signals) -> None:
        """Send a signal to the worker of a station."""
        pid = self.pid_of(station)
        self._killed.add(pid)
        os.kill(pid, number)

    @contextmanager
    def wish(self, *names: str, text: str = "") -> Any:
        """Let files lie in the folder while the block runs; see `stations`."""
        for name in names:
            (self.folder / name).write_text(text, "utf-8")
        try:
            yield
        finally:
            for name in names:
                (self.folder / name).unlink(missing_ok=True)

    # messages

    def arrived(self) -> list[tuple[Id, float, float]]:
        """Return id, time of sending and of arrival of all that the sink wrote down."""
        with suppress(FileNotFoundError), (self.folder / "arrived").open("rb") as file:
            file.seek(self._read)
            for line in file:
                if not line.endswith(b"\n"):
                    break
                self._read += len(line)
                life, number, sent_s, arrived_s = line.split()
                self._arrived.append(((int(life), int(number)), float(sent_s), float(arrived_s)))
        return self._arrived

    def outstanding(self, life: Life) -> set[Id]:
        """Return the messages that a life had sent, and that have not arrived or been dropped."""
        sent = {(life.id, number) for number in range(1, life.sent + 1)}
        return sent - {id for id, _, _ in self.arrived()} - self.aside()

    async def goes_on(self) -> float:
        """Wait for a message that is sent from now on; return the seconds until it arrived."""
        now = monotonic()
        async with asyncio.timeout(RECOVERY_LIMIT_S):
            while not self.arrived() or self.arrived()[-1][1] <= now:
                await self._next_arrival()
        return next(arrived_s for _, sent_s, arrived_s in self.arrived() if sent_s > now) - now

    async def _next_arrival(self) -> None:
        """Wait for any message; if none comes, fail with the deployment's state and log."""
        count = len(self._arrived)
        try:
            await until(lambda: len(self.arrived()) > count, "a message at the sink")
        except AssertionError as error:
            error.add_note(f"The deployment: {self.service.describe(NAME)}")
            for row in self.service.journal(NAME).read("log"):
                error.add_note(row.body["text"])
            raise

    def lives(self) -> list[Life]:
        """Return what each life of the source has sent."""
        found = []
        for path in self.folder.glob("life-*"):
            row = path.read_text("utf-8").split()
            if not row:
                continue  # it has not sent yet
            pid, sent, began_s, ended_s = row
            killed = int(pid) in self._killed
            id = int(path.name.removeprefix("life-"))
            found.append(Life(id, int(sent), float(began_s), float(ended_s), killed))
        return sorted(found, key=lambda life: life.id)

    @property
    def logged_bytes(self) -> int:
        """The size of the logs of wires."""
        with suppress(FileNotFoundError):
            return sum(it.stat().st_size for it in self.folder.glob("scratch/wires/*/*.segment"))
        return 0

    @property
    def stands_still(self) -> bool:
        """Whether the source has to wait."""
        return monotonic() - self.lives()[-1].ended_s > STILL_S

    async def complaints(self) -> list[str]:
        """Let the source rest, wait until all has arrived, and return what does not hold."""
        with self.wish("rest"):
            await until((self.folder / "resting").exists)
            await until(self._all_arrived)
            return complaints(
                self.lives(),
                [id for id, _, _ in self.arrived()],
                aside=self.aside(),
                stranded=self.stranded,
                overlap_s=LEASE_CHECK_S,
            )

    def aside(self) -> set[Id]:
        """Return the messages that killed the worker of the sink each time."""
        rows = (path.read_text("utf-8").split() for path in self.folder.glob("poisoned-*"))
        return {(int(life), int(number)) for life, number in rows}

    def _all_arrived(self) -> bool:
        last = self.lives()[-1]
        return any(id == (last.id, last.sent) for id, _, _ in reversed(self.arrived()[-1000:]))
