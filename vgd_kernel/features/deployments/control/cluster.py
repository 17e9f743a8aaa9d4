"""The server's sources of workers: a Dask cluster, embedded or external, and the mesh.

`Cluster` discovers workers and manages embedded ones; `lead_mesh` joins the peer-to-peer mesh as
its leading server.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from typing import TYPE_CHECKING, Protocol

from vgd_kernel.features.deployments.control.dashboard import PAGE, has_bokeh
from vgd_kernel.features.deployments.control.embedded import EmbeddedCluster
from vgd_kernel.features.deployments.control.worker_discovery import (
    CardMerger,
    DaskDirectory,
    OnCards,
)
from vgd_kernel.features.deployments.mesh.startup import open_mesh
from vgd_kernel.model.errors import PeerError, PlatformError
from vgd_kernel.services.cluster.addresses import choose_identity, local_address
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.cluster.config import ClusterSettings
from vgd_kernel.system.tasks import TaskSet, wait_for_event
from vgd_kernel.toolkit.net.loopback import is_loopback

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.control.uplinks import Uplinks
    from vgd_kernel.features.deployments.mesh.node import Mesh
    from vgd_kernel.features.deployments.mesh.roster import Member
    from vgd_kernel.features.deployments.trust import Trust
    from vgd_kernel.services.cluster.mesh_config import MeshSettings
    from vgd_kernel.services.security.identity import Identity


class Cluster(Protocol):
    """Discovers workers, and manages their processes if they are embedded.

    Attributes:
        scheduler: The Dask scheduler's address; empty until it is known.
        dashboard: The Dask dashboard's address (`PAGE` if embedded); empty without one.
        problem: Why workers cannot be discovered; empty if they can.
    """

    @property
    def scheduler(self) -> str:
        """The Dask scheduler's address."""

    @property
    def dashboard(self) -> str:
        """The Dask dashboard's address."""

    @property
    def problem(self) -> str:
        """The reason why workers cannot be discovered."""

    async def run(self, on_cards: OnCards) -> None:
        """Start, then repeatedly call ``on_cards`` with all workers' cards, until canceled."""

    async def open_dashboard(self) -> str:
        """Return the base URL of the embedded scheduler's dashboard.

        Raises:
            PlatformError: The scheduler is external or has no dashboard.
        """

    def lost(self, card: WorkerCard) -> None:
        """Handle the loss of the link to a worker."""

    async def exit_code(self, card: WorkerCard) -> int | None:
        """Return the exit code of a lost embedded worker; None if it is unknown."""

    def refused(self, card: WorkerCard, reason: str) -> None:
        """Have a worker log why the server refuses it."""

    def grow(self) -> None:
        """Start another worker, if the cluster is embedded."""

    def end(self, card: WorkerCard) -> None:
        """Stop an empty embedded worker."""

    async def close(self) -> None:
        """Stop the processes that this object started."""


class DaskCluster:
    """A Dask cluster: ``embedded`` if that is given, otherwise the one in the settings.

    Attributes:
        mesh: This server's mesh node, while it is a member.
        uplinks: Accepts the connections that workers dial to the join port.
    """

    def __init__(
        self,
        settings: ClusterSettings,
        embedded: EmbeddedCluster | None,
        trust: Trust | None = None,
        mesh: MeshSettings | None = None,
        cluster_id: str = "",
    ) -> None:
        self.scheduler = settings.scheduler
        self.mesh: Mesh | None = None
        self.uplinks: Uplinks | None = None
        self._mesh_settings = mesh
        self._cluster_id = cluster_id
        self._settings = settings
        self._embedded = embedded
        self._trust = trust
        self._directory: DaskDirectory | None = None
        self._failure = ""

    @property
    def dashboard(self) -> str:
        if self._embedded is not None:
            return PAGE if has_bokeh() else ""
        return self._directory.dashboard if self._directory else ""

    @property
    def problem(self) -> str:
        own = "" if self._trust is None else self._trust.identity.problem
        others = (part.problem for part in (self._directory, self._embedded) if part is not None)
        return next(filter(None, (self._failure, own, *others)), "")

    @property
    def plain_workers_hint(self) -> str:
        """The remedy if the scheduler has only workers that cannot host flows; else empty."""
        return self._directory.plain_workers_hint if self._directory else ""

    async def run(self, on_cards: OnCards) -> None:
        try:
            if self._trust is not None:
                self._trust.require()
            if self._embedded is not None:
                self._embedded.on_ready = lambda card: on_cards([card])
                self.scheduler = await self._embedded.start()
            own = None if self._trust is None else self._trust.identity
            identity = choose_identity(self.scheduler, own)
            self._directory = DaskDirectory(
                self.scheduler, every_s=self._settings.look_every_s, identity=identity
            )
            if self._embedded is not None:
                self._directory.ask_directly = self._embedded.identity
            sightings = CardMerger(on_cards)
            async with (
                self._enrollment() as join_port,
                self._mesh_member(identity, join_port, sightings),
            ):
                await self._directory.run(sightings.source())
        except Exception as error:  # boundary: the reason is shown with the workers
            self._failure = f"the cluster is unavailable: {error}"
            raise

    @asynccontextmanager
    async def _mesh_member(
        self, identity: Identity | None, join_port: int, sightings: CardMerger
    ) -> AsyncIterator[None]:
        host, on_cards = self._settings.listen, sightings.source()
        try:
            async with lead_mesh(
                self._mesh_settings,
                identity,
                host,
                join_port,
                self.scheduler,
                on_cards,
                self._cluster_id,
            ) as self.mesh:
                if self.mesh is not None:
                    self.mesh.paths.attached = self.uplinks
                yield
        finally:
            self.mesh = None

    @asynccontextmanager
    async def _enrollment(self) -> AsyncIterator[int]:
        """Serve the enrollment endpoint if other machines can reach this one; yield its port."""
        trust, host, port = self._trust, self._settings.listen, self._settings.join_port
        is_requested = self._mesh_settings is not None and self._mesh_settings.mesh == "on"
        is_requested |= bool(self._settings.join_address)
        if trust is None or trust.authority is None or (is_loopback(host) and not is_requested):
            yield 0
            return
        from vgd_kernel.features.deployments.enrollment import EnrollmentEndpoint

        def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            assert self.uplinks is not None
            scheduler = "" if self.problem else self.scheduler  # one that is down proves nothing
            self.uplinks.accept(trust.identity, scheduler, (reader, writer))

        async with AsyncExitStack() as stack:
            endpoint = EnrollmentEndpoint(trust.authority, trust.identity, lambda: self.scheduler)
            try:
                port = await stack.enter_async_context(
                    endpoint.open(host, port, accept if self.uplinks else None)
                )
                everywhere = host in ("0.0.0.0", "::")  # noqa: S104 - nothing is bound here
                address = local_address(self.scheduler) if everywhere else host
                trust.endpoint = f"{address}:{port}"
                trust.authority.note_address(self._settings.join_address or trust.endpoint)
            except OSError as error:
                raise PlatformError(
                    f"Cannot accept new machines on port {port} of {host}: {error.strerror}. Set "
                    "VGD_JOIN_PORT to a free port."
                ) from None
            yield port

    async def open_dashboard(self) -> str:
        if self._embedded is None:
            raise PlatformError(
                f"The Dask scheduler at {self.scheduler} is external. Open its dashboard at "
                f"{self.dashboard or 'an address of its own'}."
            )
        return await self._embedded.open_dashboard()

    def lost(self, card: WorkerCard) -> None:
        if self._embedded is not None:
            self._embedded.lost(card)

    async def exit_code(self, card: WorkerCard) -> int | None:
        return None if self._embedded is None else await self._embedded.exit_code(card)

    def refused(self, card: WorkerCard, reason: str) -> None:
        if self._directory is not None:
            self._directory.report_refusal(card, reason)

    def grow(self) -> None:
        if self._embedded is not None:
            self._embedded.grow()

    def end(self, card: WorkerCard) -> None:
        if self._embedded is not None:
            self._embedded.end(card)

    async def close(self) -> None:
        if self._embedded is not None:
            await self._embedded.close()


logger = logging.getLogger(__name__)


class MeshDirectory:
    """Requests the card of each worker in the mesh, once per worker process.

    A card contains a token, so it is never gossiped. A worker that gossip declares dead is only no
    longer listed; its link decides whether it is lost.
    """

    def __init__(self, mesh: Mesh, *, every_s: float = 0.5) -> None:
        self._mesh = mesh
        self._every_s = every_s
        self._cards: dict[tuple[str, str], WorkerCard | None] = {}  # by ID and life
        self._changed = asyncio.Event()

    async def run(self, on_cards: OnCards) -> None:
        """Call ``on_cards`` on every change and periodically, until canceled."""
        unsubscribe, tasks = self._mesh.subscribe(self._changed.set), TaskSet("mesh directory")
        try:
            while True:
                self._changed.clear()
                workers = {(m.id, m.greeting.life): m for m in self._mesh.members("worker")}
                for key in workers.keys() - self._cards.keys():
                    tasks.spawn(self._fetch(key, workers[key]))
                self._cards = {key: self._cards.get(key) for key in workers}
                on_cards([card for card in self._cards.values() if card is not None])
                await wait_for_event(self._changed, self._every_s)
        finally:
            unsubscribe()
            await tasks.close()

    async def _fetch(self, key: tuple[str, str], worker: Member) -> None:
        try:
            card = WorkerCard.from_json(await self._mesh.request(worker, "card"))
            if card.name != worker.name or not card.secure:
                raise ValueError(
                    f"it claims the name {card.name!r}, which does not match its certificate"
                )
        except (PeerError, ValueError) as error:
            logger.debug("Worker %s sent no announcement: %s", worker.name, error)
            self._cards.pop(key, None)
        else:
            self._cards[key] = card
            self._changed.set()


@contextlib.asynccontextmanager
async def lead_mesh(
    settings: MeshSettings | None,
    identity: Identity | None,
    host: str,
    join_port: int,
    scheduler: str,
    on_cards: OnCards,
    cluster: str = "",
) -> AsyncIterator[Mesh | None]:
    """Join the mesh as the leading server for the block; yield None if there is no mesh.

    Args:
        join_port: The port of the enrollment endpoint; 0 without one.
        scheduler: The address of the server's Dask scheduler.
        on_cards: Called repeatedly with the cards of the workers in the mesh.
        cluster: The cluster's ID; members of other clusters are ignored.

    Raises:
        PlatformError: The settings require the mesh, but it is unavailable.
    """
    reached_at = ""
    if host in ("0.0.0.0", "::"):  # noqa: S104 - nothing is bound here
        reached_at = await asyncio.to_thread(local_address, scheduler)
    mesh = await open_mesh(
        settings, identity, host, join_port=join_port, reached_at=reached_at, cluster=cluster
    )
    if mesh is None:
        yield None
        return
    tasks = TaskSet("leading server")
    try:
        mesh.announce(leads_since=time.time(), scheduler=scheduler)
        tasks.spawn(MeshDirectory(mesh).run(on_cards))
        yield mesh
    finally:
        await tasks.close()
        await mesh.close()
