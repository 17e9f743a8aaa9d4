"""A pinned worker is cut off and rebooted: its flows run, and its tables are equal after the cut.

Two devices, each a process with a state folder of its own, count and write into one table. Where
network namespaces can be made, a cable is pulled, the device's certificate expires meanwhile, and
it boots without an address. Elsewhere the server ends instead.
"""

from __future__ import annotations

import asyncio
import json
import subprocess
import tempfile
import time
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AsyncExitStack, asynccontextmanager, closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from faults.islands import Islands, may_be_made
from figures import Row, fault_count, middle_of
from ports import free_port
from processes import VGD, Processes
from servers import run_platform, settings_of
from waiting import until

from vgd_kernel.features.deployments.lease import LEASE_S
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.deployments.worker.status_file import read_reports
from vgd_kernel.features.edge.table_model import Schema
from vgd_kernel.features.edge.tables.table_file import TableFile
from vgd_kernel.services.contexts.sqlite_store import ValueFile
from vgd_kernel.services.security.authority import LIFETIME_S, Authority
from vgd_kernel.services.security.identity import Identity
from vgd_kernel.settings import identity_folder, security_folder
from vgd_kernel.toolkit.distribution.placement import Placement

SHORT_LIFE_S = 20.0
"""Of the certificate of the device whose cable is pulled."""

PASSWORD = "correct-horse"

COUNT = """
import os
def handle(msg):
    count = (flow.get("count") or 0) + 1
    flow.set("count", count)
    with open({log!r}, "a") as log:
        log.write(f"{{count}} {{os.getpid()}} {{env.get('PASSWORD')}}\\n")
    if not os.path.exists({rest!r}):
        return {{"payload": [{{"id": f"{name}-{{count}}", "value": count}}, {{"id": "both", "value": count}}]}}
"""  # noqa: E501 - code of a node

TABLE = Schema.parse("counts", "value: integer", "id")


@dataclass(frozen=True, slots=True)
class Outcome:
    """What the trial has seen.

    Attributes:
        boot_s: From the start of the rebooted process to the first message of its flow.
        adoption_s: From the return of the network to the server's word that the flow runs.
        equal_s: From the last write to equal tables.
        restarts: How often the flow began again, from an older count or in another process, after
            the one start at the boot.
        lost_rows: Rows that a device had and that are missing in the end.
    """

    boot_s: float
    adoption_s: float
    equal_s: float
    restarts: int
    lost_rows: int


class Device:
    """A worker with a machine of its own."""

    def __init__(self, name: str, folder: Path, command: list[str], processes: Processes) -> None:
        self.name, self.folder = name, folder / name
        self._rest = folder / "rest"
        self._command, self._processes = command, processes
        self.process = processes.start(*command)

    def flow(self) -> list[dict[str, Any]]:
        code = COUNT.format(log=f"{self.folder}.log", rest=str(self._rest), name=self.name)
        return [
            {"id": "tab", "type": "tab"},
            {"id": "tick", "type": "inject", "z": "tab", "repeat": "0.1", "once": True,
             "onceDelay": 0, "props": [], "wires": [["count"]]},
            {"id": "count", "type": "function", "language": "python", "z": "tab", "func": code,
             "wires": [["table"]]},
            {"id": "table", "type": "table", "z": "tab", "table": "counts",
             "columns": "value: integer", "wires": [[]]},
        ]  # fmt: skip

    def ticks(self) -> list[tuple[int, int]]:
        """Return count and process of every message that had the secret."""
        log = Path(f"{self.folder}.log")
        lines = map(str.split, log.read_text().splitlines() if log.exists() else [])
        return [(int(words[0]), int(words[1])) for words in lines if words[2:] == [PASSWORD]]

    async def tick(self, times: int = 1) -> float:
        """Wait for further messages; return how long that took."""
        goal = len(self.ticks()) + times
        return await _timed(lambda: len(self.ticks()) >= goal)

    def rows(self) -> dict[str, int]:
        with closing(TableFile(self.folder / "tables.sqlite")) as tables:
            return {row["id"]: row["value"] for row in tables.read(TABLE, {})}

    def has_saved(self) -> bool:
        """Tell whether a count is on its disk."""
        (path,) = (self.folder / "workers").rglob("*.sqlite")
        with closing(ValueFile(path)) as file:
            return any(key == "count" for _, _, key in file.load())

    def report(self) -> dict[str, Any]:
        (report,) = read_reports(self.folder / "workers")
        return report

    def lose_power(self) -> None:
        self.process.kill()
        self.process.wait()

    def boot(self) -> None:
        self.process = self._processes.start(*self._command)


def alone_rows(repetitions: int, *, quick: bool) -> Iterator[Row]:
    """A device that is offline.

    Two local workers write into one table, and one is cut off and restarted. Where network
    namespaces are not available, the server stops instead. A lost row or a duplicated flow fails
    the run.
    """
    outcomes = []
    for _ in range(1 if quick else repetitions):
        with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
            outcomes.append(asyncio.run(trial(Path(name), Islands() if may_be_made() else None)))
    yield middle_of("flows run after a reboot offline", "s", [o.boot_s for o in outcomes])
    yield middle_of("flows adopted after reconnecting", "s", [o.adoption_s for o in outcomes])
    yield middle_of("tables equal after the last write", "s", [o.equal_s for o in outcomes])
    yield fault_count("flows restarted or duplicated", "", sum(o.restarts for o in outcomes))
    yield fault_count("rows lost", "", sum(o.lost_rows for o in outcomes))


async def trial(folder: Path, islands: Islands | None) -> Outcome:
    """1. deploy; 2. cut; 3. reboot; 4. mend; 5. stop and start by the server; 6. compare."""
    processes, mesh_port = Processes(folder), free_port(2)
    listen = islands.harbour if islands else "127.0.0.1"
    cluster = {"listen": listen, "workers": 0, "join_port": free_port()}
    mesh = {"mesh": "on", "mdns": False, "mesh_pace": "wan"}
    tables = {
        "store": {"state_dir": folder / "server"},
        "cluster": {**cluster, "silent_after_s": 2 if islands else 30},
        "context": {"state_interval_s": 0.2},
        "mesh": {**mesh, "mesh_port": mesh_port if islands else 0},
        "healing": {"healing": "on"},
    }
    settings = settings_of(folder, **tables)
    authority = Authority.create(security_folder(settings) / "authority")
    authority.issue("hub", "server", identity_folder(settings))
    async with AsyncExitStack() as stack, AsyncExitStack() as first_server:
        if islands:
            stack.enter_context(islands.raised("a", "b"))
        stack.callback(processes.end)
        server = await first_server.enter_async_context(_server(folder, tables))
        await until(lambda: bool(server.workers()["scheduler"]))

        await until(lambda: bool(authority.address or not islands))

        def device(name: str, port: int, bootstrap: str) -> Device:
            life_s = SHORT_LIFE_S if islands and name == "a" else LIFETIME_S
            identity = authority.issue(name, "worker", folder / name / "id", lifetime_s=life_s)
            command = [
                *(islands.command_on(name) if islands else ()), "env", "VGD_MESH=on",
                "VGD_MDNS=false", "VGD_MESH_PACE=wan", f"VGD_MESH_PORT={port}",
                f"VGD_BOOTSTRAP={bootstrap}", f"VGD_STATE_DIR={folder / name}", *VGD, "worker",
                server.workers()["scheduler"], f"--identity={identity.folder}",
                f"--label=at={name}",
            ]  # fmt: skip
            return Device(name, folder, command, processes)

        seed = f"{listen}:{mesh_port}"
        a, b = device("a", 0, seed), device("b", 0 if islands else mesh_port, seed)
        for each in (a, b):
            placement, environment = Placement(labels={"at": each.name}), {"PASSWORD": PASSWORD}
            await server.put(each.name, each.flow(), placement=placement, environment=environment)
        await asyncio.gather(a.tick(), b.tick())
        await until(lambda: "b-1" in a.rows())
        assert server.describe("a")["partitions"][0]["when_alone"] == "here"

        if islands:
            islands.pull("a")
            await until(lambda: bool(Identity(a.folder / "id").problem))
            await a.tick(round(2 * LEASE_S / 0.1))
        else:
            await first_server.aclose()
        await a.tick(5)
        await until(a.has_saved)
        a.lose_power()
        before, written = len(a.ticks()), a.rows().keys() | b.rows().keys()
        address = islands and _take_address(islands)
        a.boot()
        boot_s = await a.tick()
        await until(lambda: a.report()["is_running"])
        assert a.report()["is_alone"], a.report()
        assert a.report()["heard"]["server"].startswith("hub at "), a.report()
        assert a.ticks()[before][0] > 1, "it goes on from the state on its disk"
        files = [path for path in (a.folder / "workers").rglob("*") if path.is_file()]
        assert not any(PASSWORD.encode() in _bytes_of(path) for path in files)

        if islands and address:
            islands.plug("a")
            _ip(islands, "addr", "add", address, "dev", "eth0")
        else:
            newest = f"a-{a.ticks()[-1][0] + 5}"
            await until(lambda: newest in b.rows())  # without a server
            server = await first_server.enter_async_context(_server(folder, tables))
        adoption_s = await _until_running(server, a)
        await server.set_desired("a", running=False)
        await until(lambda: not a.report()["flows"])
        await server.set_desired("a", running=True)  # from the state that the server has
        await a.tick(3)
        written |= a.rows().keys() | b.rows().keys()
        (folder / "rest").touch()
        equal_s = await _timed(lambda: a.rows() == b.rows())
        ticks = a.ticks()[before:]
        first_count, pid = ticks[0]
        restarts = sum(tick != (first_count + n, pid) for n, tick in enumerate(ticks))
        return Outcome(boot_s, adoption_s, equal_s, restarts, len(written - a.rows().keys()))


async def _timed(claim: Callable[[], bool]) -> float:
    began_s = time.monotonic()
    await until(claim, every_s=0.01)
    return time.monotonic() - began_s


async def _until_running(server: Deployments, device: Device) -> float:
    return await _timed(lambda: server.describe(device.name)["state"] == "running")


@asynccontextmanager
async def _server(folder: Path, tables: dict[str, dict]) -> AsyncIterator[Deployments]:
    async with run_platform(folder, **tables) as platform:
        yield platform.deployments


def _bytes_of(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except FileNotFoundError:  # it was being replaced
        return b""


def _ip(islands: Islands, *words: str) -> str:
    command = (*islands.command_on("a"), "ip", *words)
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def _take_address(islands: Islands) -> str:
    """Leave the first device without an address, as before DHCP answers; return another one."""
    (interface,) = json.loads(_ip(islands, "-json", "-4", "addr", "show", "dev", "eth0"))
    _ip(islands, "addr", "flush", "dev", "eth0")
    return interface["addr_info"][0]["local"].rpartition(".")[0] + ".77/24"
