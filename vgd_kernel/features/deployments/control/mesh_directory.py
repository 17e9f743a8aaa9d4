"""The leading server as a member of the mesh, and the workers that it finds there."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time
from collections.abc import AsyncIterator
from typing import TYPE_CHECKING

from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.cluster.addresses import local_address
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.mesh.opening import open_mesh
from vgd_kernel.system.tasks import TaskSet

if TYPE_CHECKING:
    from vgd_kernel.services.cluster.directory import OnCards
    from vgd_kernel.services.mesh.config import MeshSettings
    from vgd_kernel.services.mesh.node import Mesh
    from vgd_kernel.services.mesh.roster import Member
    from vgd_kernel.services.security.identity import Identity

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
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(self._every_s):
                        await self._changed.wait()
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
    door_port: int,
    scheduler: str,
    on_cards: OnCards,
    cluster: str = "",
) -> AsyncIterator[Mesh | None]:
    """Join the mesh as the leading server for the block; yield None if there is no mesh.

    Args:
        settings: The mesh settings.
        identity: The server's identity.
        host: The listen address.
        door_port: The port of the enrollment endpoint; 0 without one.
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
        settings, identity, host, door_port=door_port, reached_at=reached_at, cluster=cluster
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
