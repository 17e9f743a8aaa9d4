"""A way for wires to a worker that cannot be reached directly."""

from __future__ import annotations

import logging

from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.mesh.connection import MeshStream, splice
from vgd_kernel.services.mesh.listener import Listener
from vgd_kernel.services.mesh.paths import Paths
from vgd_kernel.system.http import LOOPBACK
from vgd_kernel.system.tasks import TaskSet

logger = logging.getLogger(__name__)


class RelayDetour:
    """A local port that relays wires to an unreachable worker; see `wires.link.Detour`.

    A relay is chosen for each connection, and ZeroMQ reconnects whenever one is lost.
    """

    needs_heartbeats = True

    def __init__(self, paths: Paths, id: str, tasks: TaskSet) -> None:
        """Listen for connections to the member ``id``, in one of the mesh's ``tasks``."""
        self.via = ""
        self._paths = paths
        self._id = id
        self._failed: set[str] = set()
        listener = Listener(LOOPBACK)
        self.address = f"tcp://{LOOPBACK}:{listener.port}"
        self._serving = tasks.spawn(listener.run(self._carry))
        self._serving.add_done_callback(lambda _: listener.close())

    async def _carry(self, near: MeshStream) -> None:
        relay = await self._paths.choose_relay(self._id, self._failed)
        if relay is None:
            self._failed.clear()
            return
        self._failed.add(relay.id)  # it may reach the member, and yet not the port of its wires
        try:
            far = await self._paths.tunnel(relay, self._id, "wires")
        except PeerError as error:
            logger.debug("%s", error)
            return
        self.via = relay.name
        if await splice(near, far):
            self._failed.clear()

    def close(self) -> None:
        """Close the port and its connections."""
        self._serving.cancel()
