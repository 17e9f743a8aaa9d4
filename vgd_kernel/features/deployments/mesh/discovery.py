"""Discovers mesh members and probes the neighbors periodically.

Candidate addresses come from the settings, mDNS, rumors and a file of previously known members,
which lets a machine that starts without a server find the others again.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time
from collections.abc import Awaitable, Callable, Iterable
from functools import partial
from random import SystemRandom
from typing import TYPE_CHECKING, Any

from cryptography.hazmat.primitives.hashes import SHA256

from vgd_kernel.features.deployments.mesh.gossip import Gossip, Rumor
from vgd_kernel.features.deployments.mesh.paths import DIAL_LIMIT_S, WrongPeerError
from vgd_kernel.features.deployments.mesh.roster import Member
from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.cluster.mesh_config import MeshSettings, join_address
from vgd_kernel.system.files import write_private
from vgd_kernel.system.tasks import TaskSet, wait_for_event

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.mesh.node import Mesh

ROUND_S = 1.0
"""The interval for probing neighbors, and for trying a direct path instead of a relayed one."""

RETRY_S = (0.2, 5.0)
"""The delay before an address is retried: while no member is known, and afterward."""

PAUSE_S = 0.02
"""The minimum time between scans of the roster, because rumors come in bursts."""

MAX_DIALS = 16
"""Addresses that are tried at a time."""

MAX_ANNOUNCED, ANNOUNCED_S = 1024, 60.0
"""The number and lifetime of addresses from mDNS; any host on the segment can announce more."""

MEMBERS_FILE = "members"
MAX_SAVED = 32
"""The file in the identity folder that lists member addresses, one per line, and their limit."""

logger = logging.getLogger(__name__)


class Discovery:
    """The discovery and probing loop of one member.

    Attributes:
        partners: Returns the IDs of members to probe in addition to the neighbors.
        strangers: The error for each current rumor that proved false, by the ID that it claims.
    """

    def __init__(self, mesh: Mesh, settings: MeshSettings, gossip: Gossip) -> None:
        self.partners: Callable[[], Iterable[str]] = tuple
        self.strangers: dict[str, str] = {}
        self._mesh = mesh
        self._settings = settings
        self._gossip = gossip
        self._announced: dict[str, float] = {}  # until when each is tried
        self._saved: list[str] = []
        self._failures: dict[str, str] = {}
        self._due_s: dict[tuple[str, str], float] = {}
        self._busy: set[tuple[str, str]] = set()
        self._round_s = 0.0
        self._scan_requested = asyncio.Event()
        self._dialing = asyncio.Semaphore(MAX_DIALS)
        self._tasks = TaskSet("scout")

    def scan_now(self, *, probe: bool = True) -> None:
        """Scan the roster now and, with ``probe``, probe the neighbors."""
        if probe:
            self._round_s = 0.0
        self._scan_requested.set()

    def retry(self) -> None:
        """Retry every address now, since members that refused before may now accept."""
        self._due_s.clear()
        self.scan_now()

    def measurements(self) -> list[dict[str, Any]]:
        """Return latency, loss and path to each neighbour, as JSON."""
        return [
            {"name": m.name, "role": m.role, "latency_s": m.latency_s, "loss": m.loss, "via": m.via}
            for m in self._mesh.roster.neighbors(time.monotonic(), self.partners())
            if m.probes
        ]

    async def run(self, host: str, join_port: int) -> None:
        """Run until canceled; mDNS uses the interface of ``host``."""
        with contextlib.suppress(OSError, ValueError):
            text = await asyncio.to_thread(
                (self._mesh.identity.folder / MEMBERS_FILE).read_text, "utf-8"
            )
            self._saved = text.split()[:MAX_SAVED]
        if self._settings.mdns:
            self._tasks.spawn(self._announce(host, join_port))
        try:
            while True:
                self._scan_requested.clear()
                pause_s = RETRY_S[0] if self._scan() else ROUND_S / 2
                await asyncio.sleep(PAUSE_S)
                await wait_for_event(self._scan_requested, pause_s)
        finally:
            await self._tasks.close()

    async def _announce(self, host: str, join_port: int) -> None:
        from vgd_kernel.features.deployments.mesh.mdns import announced

        mesh = self._mesh
        try:
            async with announced(
                f"{mesh.id}-{mesh.greeting.life}",
                host,
                int(mesh.greeting.address.rpartition(":")[2]),
                fingerprint=mesh.identity.authority.fingerprint(SHA256()),
                join_port=join_port,
                on_address=self._on_announced,
            ):
                await asyncio.Event().wait()
        except (OSError, RuntimeError) as error:
            logger.warning(
                "mDNS is unavailable on %s: %s. Set VGD_BOOTSTRAP to find members.", host, error
            )

    def _on_announced(self, address: str) -> None:
        self._announced[address] = time.monotonic() + ANNOUNCED_S
        self._due_s.pop(("meet", address), None)
        if len(self._announced) > MAX_ANNOUNCED:
            del self._announced[next(iter(self._announced))]
        self.scan_now(probe=False)

    def _scan(self) -> bool:
        """Start the jobs that are due; return whether no other member is reachable."""
        mesh, roster, now_s = self._mesh, self._mesh.roster, time.monotonic()
        mesh.review()
        members = roster.reachable(now_s)
        retry_s = RETRY_S[bool(members)]
        gone = [
            m.greeting.address for m in roster.members.values() if roster.state(m, now_s) != "left"
        ]
        addresses = {*self._settings.bootstrap, *self._announced, *self._saved, *gone}
        addresses -= {"", mesh.greeting.address, *(member.greeting.address for member in members)}
        for address in addresses:
            # any one bootstrap address is enough to begin with; the many others can wait
            pause_s = retry_s if address in self._settings.bootstrap else RETRY_S[1]
            self._begin(("meet", address), pause_s, partial(self._connect_to, address))
        unproven = {rumor.id: rumor for rumor in roster.unproven()}
        self.strangers = {id: text for id, text in self.strangers.items() if id in unproven}
        for rumor in unproven.values():
            self._begin(
                ("prove", rumor.id + rumor.life), RETRY_S[1], partial(self._verify_rumor, rumor)
            )
        unheard = [m for m in members if not (r := roster.rumors.get(m.id)) or not r.seems_alive]
        unheard = list(filter(self._shares_gossip, unheard))
        if unheard:  # one is enough, since it reports all members that it knows
            self._begin(
                ("join", ""), RETRY_S[0], partial(self._join, SystemRandom().choice(unheard))
            )
        if now_s >= self._round_s:
            self._round_s = now_s + ROUND_S
            self._probe_round(members, now_s)
        return not members

    def _probe_round(self, members: list[Member], now_s: float) -> None:
        mesh = self._mesh
        unwatched = [member.id for member in members if not self._shares_gossip(member)]
        if members and not mesh.greeting.gossip_port:
            self._begin(
                ("list", ""), 0.0, partial(self._fetch_members, SystemRandom().choice(members))
            )
        for member in mesh.roster.neighbors(now_s, [*self.partners(), *unwatched]):
            self._begin(("probe", member.id), 0.0, partial(self._probe, member))
        for member in members:
            if (caller := mesh.paths.existing_connection(member.id)) is not None and caller.via:
                self._begin(("direct", member.id), 0.0, partial(mesh.paths.direct, member.id))
        first = sorted(members, key=lambda member: member.role != "server")[:MAX_SAVED]
        addresses = [member.greeting.address for member in first]
        if not set(addresses) <= set(self._saved):
            self._begin(("note", ""), RETRY_S[1], partial(self._save, addresses))
        self._announced = {
            address: end_s for address, end_s in self._announced.items() if end_s > now_s
        }
        mesh.paths.drop_idle(now_s)
        mesh.roster.forget_old(now_s)
        self._due_s = {job: due_s for job, due_s in self._due_s.items() if due_s > now_s}

    def _begin(
        self, job: tuple[str, str], pause_s: float, work: Callable[[], Awaitable[object]]
    ) -> None:
        """Start a job, unless it is running or finished less than ``pause_s`` ago."""
        if job in self._busy or self._due_s.get(job, 0.0) > time.monotonic():
            return

        async def attempt() -> None:
            try:
                await work()
            except PeerError as error:
                logger.debug("%s: %s", job[0], error)
            finally:
                self._busy.discard(job)
                self._due_s[job] = time.monotonic() + pause_s

        self._busy.add(job)
        self._tasks.spawn(attempt())

    async def _connect_to(self, address: str) -> None:
        if address not in self._settings.bootstrap:
            async with self._dialing:
                await self._mesh.paths.connect_address(address)
            return
        try:
            await self._mesh.paths.connect_address(address)
        except PeerError as error:
            if not self._mesh.members() and self._failures.get(address) != str(error):
                logger.warning("%s; retrying", error)
            self._failures[address] = str(error)

    async def _verify_rumor(self, rumor: Rumor) -> None:
        paths = self._mesh.paths
        async with self._dialing:
            try:
                await paths.connect_address(rumor.address, rumor.id)
            except WrongPeerError as error:
                member = self._mesh.roster.members.get(rumor.id)
                claim = member.name if member else "a member"
                text = f"gossip reports {claim} at {rumor.address}, but {error}"
                if self.strangers.get(rumor.id) != text:
                    logger.warning("%s; ignoring the gossip", text)
                self.strangers[rumor.id] = text
            except PeerError:
                await paths.any(rumor.id)

    def _shares_gossip(self, member: Member) -> bool:
        return bool(self._mesh.greeting.gossip_port and member.greeting.gossip_port)

    async def _fetch_members(self, member: Member) -> None:
        mesh = self._mesh
        listed = await mesh.request(member, "members")
        for id in listed.keys() - {mesh.id, *(known.id for known in mesh.members())}:
            rumor = Rumor(id, "alive", str(listed[id]), "")
            self._begin(("prove", id), RETRY_S[1], partial(self._verify_rumor, rumor))

    async def _join(self, member: Member) -> None:
        caller = await self._mesh.paths.direct(member.id)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(DIAL_LIMIT_S):
                await self._mesh.probe(member, caller)  # so both have the same key
            await self._gossip.join(join_address(caller.host, member.greeting.gossip_port))

    async def _probe(self, member: Member) -> None:
        round_trip_s = None
        try:
            caller = await self._mesh.paths.any(member.id)
            async with asyncio.timeout(DIAL_LIMIT_S):
                round_trip_s = await self._mesh.probe(member, caller)
        except TimeoutError:
            self._mesh.paths.drop(member.id)
        finally:
            member.probes.append(round_trip_s)

    async def _save(self, addresses: list[str]) -> None:
        self._saved = list(dict.fromkeys(addresses + self._saved))[:MAX_SAVED]
        path, text = self._mesh.identity.folder / MEMBERS_FILE, "\n".join(self._saved) + "\n"
        try:
            await asyncio.to_thread(write_private, path, text.encode())
        except OSError as error:
            logger.debug("Cannot save the member list in %s: %s", path, error)
