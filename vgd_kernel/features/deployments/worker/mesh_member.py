"""A worker's membership in the mesh, and its record of the cluster that it belongs to."""

from __future__ import annotations

import contextlib
import logging
import secrets
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.mesh.startup import open_mesh
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.libp2p_peers import libp2p_peers
from vgd_kernel.system.files import write_private

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.mesh.node import Mesh
    from vgd_kernel.features.deployments.wires import Exchange
    from vgd_kernel.services.cluster.mesh_config import MeshSettings
    from vgd_kernel.services.security.identity import Identity


class WorkerMesh:
    """Serves a worker's card to servers, follows the leader, and provides detours for wires.

    Attributes:
        mesh: The mesh node; None before `start`, and if this worker is not a member.
    """

    def __init__(
        self,
        settings: MeshSettings | None,
        identity: Identity | None,
        exchange: Exchange | None,
        on_scheduler: Callable[[str], None],
        scheduler: str = "",
    ) -> None:
        """``on_scheduler`` is called with the Dask scheduler of each new leader.

        With a ``scheduler`` the worker stays in that cluster; otherwise in the first one it finds.
        """
        self._record = None if identity is None else ClusterRecord(identity.folder, scheduler)
        self.mesh: Mesh | None = None
        self._settings = settings
        self._identity = identity
        self._exchange = exchange
        self._on_scheduler = on_scheduler
        self._scheduler = ""

    async def start(self, card: WorkerCard) -> None:
        """Join the mesh if the settings enable it.

        Raises:
            PlatformError: The settings require the mesh, but it is unavailable.
        """
        settings = self._settings
        if settings is not None and card.embedded:  # the port in the settings is its server's
            settings = settings.model_copy(update={"mesh_port": 0})
        cluster = "" if self._record is None else self._record.cluster
        mesh = self.mesh = await open_mesh(settings, self._identity, card.host, cluster=cluster)
        if mesh is None:
            return
        if self._record is not None and self._record.cluster != cluster:
            mesh.join_cluster(self._record.cluster)  # a server has set it meanwhile
        from vgd_kernel.features.deployments.mesh.roster import id_of

        async def show_card(*_: object) -> dict[str, Any]:
            return card.to_json()

        mesh.handle("card", show_card, roles=["server"])
        mesh.subscribe(lambda: self._follow(mesh))
        if (exchange := self._exchange) is not None:
            mesh.announce(wires_port=int(exchange.address.rpartition(":")[2]))
            mesh.scout.partners = lambda: [id_of(peer.public_key) for peer in exchange.links]
            exchange.use_detours(mesh.detour)

    def join_cluster(self, cluster: str) -> None:
        """Commit to the cluster of the server that has linked this worker."""
        if self._record is not None:
            self._record.note(cluster)
        if self.mesh is not None:
            self.mesh.join_cluster(cluster)

    def _follow(self, mesh: Mesh) -> None:
        leader = mesh.leader()
        if leader is not None and leader.greeting.scheduler not in ("", self._scheduler):
            self._scheduler = leader.greeting.scheduler
            if self._record is not None and leader.greeting.cluster:
                self._record.note(leader.greeting.cluster, self._scheduler)
            self._on_scheduler(self._scheduler)

    def report(self) -> dict[str, Any]:
        """Return this worker's connections and their quality, for the server's network view."""
        links = {} if self._exchange is None else self._exchange.links
        return {
            "neighbours": [] if self.mesh is None else self.mesh.scout.measurements(),
            "wires": [
                {
                    "key": peer.public_key.decode(),
                    "delivered": link.delivered,
                    "is_up": link.connected,
                    "via": link.via,
                }
                for peer, link in links.items()
            ],
            "libp2p": libp2p_peers(),
        }

    async def close(self) -> None:
        """Leave the mesh; wires keep their direct paths."""
        mesh, self.mesh = self.mesh, None
        if mesh is not None:
            if self._exchange is not None:
                self._exchange.use_detours(None)
            await mesh.close()


CLUSTER_FILE = "cluster"
"""The file in an identity folder with the cluster's ID and then its schedulers, one per line."""

MAX_SCHEDULERS = 16

logger = logging.getLogger(__name__)


class ClusterRecord:
    """The saved record of which cluster a worker belongs to.

    The servers of two folders can share an authority and still be separate clusters. A server sends
    its cluster ID when it links a worker, which saves it with the schedulers that it has used. A
    worker that is started with a different scheduler is meant for another cluster.

    Attributes:
        cluster: The cluster's ID. Empty if any will do; a random one while the worker waits for the
            server of the scheduler that it was started with.
    """

    def __init__(self, folder: Path, scheduler: str) -> None:
        """Load the record; ``scheduler`` is the one that the worker starts with, or empty."""
        self._file = folder / CLUSTER_FILE
        self._scheduler = scheduler
        self._lines: list[str] = []
        with contextlib.suppress(OSError, ValueError):
            self._lines = self._file.read_text("utf-8").split()
        if self._lines and scheduler in ("", *self._lines[1:]):
            self.cluster = self._lines[0]
        else:
            self.cluster = secrets.token_hex(8) if scheduler else ""

    def note(self, cluster: str, scheduler: str = "") -> None:
        """Save the worker's cluster, and remember one of its schedulers."""
        self.cluster = cluster
        previous = self._lines[1:] if self._lines[:1] == [cluster] else []
        schedulers = dict.fromkeys(filter(None, (self._scheduler, scheduler, *previous)))
        lines = [cluster, *list(schedulers)[:MAX_SCHEDULERS]]
        if set(lines) != set(self._lines):
            self._lines = lines
            try:
                write_private(self._file, "\n".join(lines).encode())
            except OSError as error:
                logger.warning("Cannot record the cluster in %s: %s", self._file, error)
