"""Takes periodic snapshots of the mesh on the leading server, and retains them for a day."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import math
import socket
import sqlite3
import time
from collections.abc import Callable, Iterable, Mapping
from importlib.metadata import version
from pathlib import Path
from typing import TYPE_CHECKING, Any

import msgspec
from msgspec.structs import replace

from vgd_kernel.features.deployments.replicas import deployment_of
from vgd_kernel.features.deployments.uplink.heartbeat_intervals import STANDARD
from vgd_kernel.features.mesh.builder import Report, SnapshotBuilder
from vgd_kernel.features.mesh.history import History
from vgd_kernel.features.mesh.snapshot import Connection, Machine, MeshSnapshot, PlacedPart, changes
from vgd_kernel.model.errors import FlowError, PlatformError, VgdError
from vgd_kernel.system.tasks import TaskSet, every

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.link import Link
    from vgd_kernel.features.deployments.mesh.node import Mesh
    from vgd_kernel.features.deployments.service import Deployments

FILE = "mesh.sqlite"

EVERY_S = 5.0
"""The background sampling interval. A snapshot is stored if something has changed."""

FRESH_S = 1.0
"""The maximum age of the snapshot that a request gets."""

STORE_EVERY_S = 60.0
"""How often to store a snapshot in which only metrics have changed."""

REPORT_LIMIT_S = 1.0
"""The report timeout; a slower worker is shown with its previous report."""

logger = logging.getLogger(__name__)


class Survey:
    """Takes mesh snapshots. Call all methods on the event loop that started it."""

    def __init__(
        self,
        deployments: Deployments,
        folder: Path,
        *,
        servers: Callable[[], Iterable[Mapping[str, Any]]] = tuple,
    ) -> None:
        """``folder`` is the state folder; ``servers`` lists the server group, if there is one."""
        self.snapshot = MeshSnapshot(0.0)
        self._deployments = deployments
        self._history = History(folder / FILE)
        self._servers = servers
        self._version = ""
        self._reports: dict[str, tuple[float, Report, dict[str, float]]] = {}  # by address
        self._ids: dict[str, str] = {}  # see `SnapshotBuilder.add_report`
        self._taken_s = self._stored_s = -math.inf
        self._taking = asyncio.Lock()
        self._tasks = TaskSet("survey")

    def start(self) -> None:
        """Start taking snapshots whenever a cluster is running."""
        # Worker reports are untrusted, so one round may fail and the next succeed.
        failure = "Cannot take a snapshot of the mesh"
        self._tasks.spawn(every(EVERY_S, self._survey, log_failure=failure))

    async def close(self) -> None:
        await self._tasks.close()

    async def _survey(self) -> None:
        if self._deployments.cluster.scheduler:
            await self.now()

    async def now(self) -> MeshSnapshot:
        async with self._taking:
            if time.monotonic() - self._taken_s >= FRESH_S:
                await self._take()
                self._taken_s = time.monotonic()
            return self.snapshot

    async def at(self, time_s: float) -> MeshSnapshot:
        """Return the last stored snapshot at or before a wall-clock time.

        Raises:
            FlowError: There is none so old.
            PlatformError: The history cannot be read.
        """
        snapshot: MeshSnapshot | None = await self._read(lambda: self._history.at(time_s))
        if snapshot is None:
            since = (await self.timeline())["since"]
            first = time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(since or time.time()))
            raise FlowError(
                f"There is no mesh snapshot that old. Choose a time after {first}. Snapshots are "
                "retained for a day."
            )
        return snapshot

    async def timeline(self) -> dict[str, Any]:
        """Return the start of the history and the changes since, as JSON.

        Raises:
            PlatformError: The history cannot be read.
        """
        return dict(await self._read(self._history.timeline))

    async def _read(self, read: Callable[[], Any]) -> Any:
        try:
            return await asyncio.to_thread(read)
        except sqlite3.Error as error:
            raise PlatformError(
                f"Cannot read the mesh history: {error}. Remove {FILE} from the state folder to "
                "start a new one."
            ) from None

    async def _take(self) -> None:
        if not self._version:  # first run: recall the machines from before the restart
            self._version = await asyncio.to_thread(version, "visualgriddev")
            with contextlib.suppress(PlatformError):
                self.snapshot = (
                    await self._read(lambda: self._history.at(math.inf)) or self.snapshot
                )
        links = dict(self._deployments.controller.links)
        await asyncio.gather(*map(self._ask, links.values()))
        self._reports = {at: report for at, report in self._reports.items() if at in links}
        before, self.snapshot = self.snapshot, self._build()
        events = list(changes(before, self.snapshot))
        if events or time.monotonic() - self._stored_s >= STORE_EVERY_S:
            self._stored_s = time.monotonic()
            try:
                await asyncio.to_thread(self._history.add, self.snapshot, events)
            except sqlite3.Error as error:
                logger.warning("Cannot save the mesh snapshot in %s: %s", FILE, error)

    async def _ask(self, link: Link) -> None:
        if link.card.uplink == STANDARD and not link.take_turn("mesh"):
            return
        try:
            async with asyncio.timeout(REPORT_LIMIT_S):
                report = msgspec.convert(await link.poll("mesh"), Report)
        except (VgdError, TimeoutError, msgspec.ValidationError) as error:
            logger.debug("%s did not report its connections: %s", link.card.name, error)
            return
        now_s = time.monotonic()
        last_s, last, _ = self._reports.get(link.card.address, (0.0, report, {}))
        counts = {wire.key: wire.delivered for wire in last.wires}
        rates = {
            wire.key: max(0, wire.delivered - counts.get(wire.key, 0)) / (now_s - last_s)
            for wire in report.wires
        }
        self._reports[link.card.address] = now_s, report, rates

    def _build(self) -> MeshSnapshot:
        controller, cluster = self._deployments.controller, self._deployments.cluster
        mesh: Mesh | None = getattr(cluster, "mesh", None)
        members = {} if mesh is None else _members(mesh)
        builder = SnapshotBuilder(self.snapshot, time.time())
        own = self._add_servers(builder, mesh)
        for link in controller.links.values():
            member = members.get(f"worker/{link.card.name}")
            self._add_worker(builder, own, link, member.gossip if member else "")
        for name, rejected in controller.machine.rejected.items():
            id, card = f"worker/{name}", rejected.card
            refused = Machine(id, name, "worker", "refused", rejected.why)
            builder.add(replace(refused, address=card.address, version=card.version))
        for member in members.values():
            builder.add_unlinked(member)
        builder.add_missing()
        reports = {}
        for address, (_, report, rates) in self._reports.items():
            if address in controller.links:
                id = f"worker/{controller.links[address].card.name}"
                reports[id] = report
                builder.add_report(id, report, self._ids, rates)
        builder.add_peers(reports)
        problems = [cluster.problem] if cluster.problem else []
        if mesh is not None:
            report = msgspec.convert({"neighbours": mesh.scout.measurements()}, Report)
            builder.add_report(own, report, {}, {})
            problems += mesh.scout.strangers.values()
        return builder.finish(problems, has_gossip=mesh is not None)

    def _add_servers(self, builder: SnapshotBuilder, mesh: Mesh | None) -> str:
        """Add this server and those that share its state; return its id."""
        trust = self._deployments.controller.trust
        certified = trust.identity.name if trust else socket.gethostname()
        servers = list(self._servers())
        leader = next((each["name"] for each in servers if each["role"] == "leader"), "")
        name = next((each["name"] for each in servers if each.get("is_own")), leader or certified)
        leads = name == leader or not servers
        self._ids[f"server/{certified}"] = f"server/{name}"
        address, gossip = (mesh.greeting.address, "alive") if mesh else ("", "")
        own = Machine(f"server/{name}", name, "server", leads=leads, version=self._version)
        builder.add(replace(own, address=address, gossip=gossip))
        for server in servers:
            if server["name"] == name:
                continue
            id, is_away = f"server/{server['name']}", server["role"] == "away"
            reason = server["problem"] or ("it is not responding" if is_away else "")
            other = Machine(id, server["name"], "server", "apart" if is_away else "alive", reason)
            builder.add(replace(other, address=server["host"], version=server["version"]))
            builder.link(Connection(own.id, id, "control", "down" if is_away else "up"))
        return own.id

    def _add_worker(self, builder: SnapshotBuilder, server: str, link: Link, gossip: str) -> None:
        controller, card = self._deployments.controller, link.card
        id, vitals = f"worker/{card.name}", controller.vitals[card.address]
        self._ids[card.wires_key] = id
        parts = (
            PlacedPart(deployment_of(copy.id), copy.id, copy.phase, vitals.rates.get(copy.id, 0.0))
            for copy in controller.machine.copies_on(card.address)
        )
        is_doubted = gossip in ("suspect", "dead")
        machine = Machine(
            id,
            card.name,
            "worker",
            "suspect" if is_doubted else "alive",
            "other members cannot reach it, but its link to the server is up" if is_doubted else "",
            gossip=gossip,
            address=card.address,
            version=card.version,
            labels=dict(card.labels),
            load=vitals.load,
            memory_bytes=int(vitals.memory_bytes) or None,
            is_own=card.embedded,
            parts=tuple(sorted(parts, key=lambda part: part.copy)),
        )
        builder.add(machine)
        builder.link(Connection(server, id, "control", latency_s=vitals.latency_s or None))


def _members(mesh: Mesh) -> dict[str, Machine]:
    """Return the other members as gossip knows them; for duplicate names, the latest."""
    now_s, machines = time.monotonic(), {}
    for member in sorted(mesh.roster.members.values(), key=lambda member: member.heard_s):
        id = f"{member.role}/{member.name}"
        machines[id] = Machine(
            id,
            member.name,
            "server" if member.role == "server" else "worker",
            "refused" if member.problem else "alive",
            member.problem,
            gossip=mesh.roster.state(member, now_s),
            address=member.greeting.address,
            version=member.greeting.version,
        )
    return machines
