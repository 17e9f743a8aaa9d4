"""Finds the address at which other machines reach a worker; it may appear late, or change."""

from __future__ import annotations

import asyncio
import socket

from vgd_kernel.services.cluster.addresses import route_to
from vgd_kernel.services.mesh.config import MeshSettings, own_address

LOOK_UP_LIMIT_S = 2.0
"""Without a network, resolving a name takes half a minute to fail; flows do not wait for that."""


def if_assigned(host: str) -> str:
    """Return ``host`` if this machine can bind to it now, otherwise an empty string."""
    if not host:
        return ""
    try:
        with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as probe:
            probe.bind((host, 0))
    except OSError:
        return ""
    return host


class AddressFinder:
    """Looks up the worker's address in a thread, one lookup at a time."""

    def __init__(self, host: str, last: str, mesh: MeshSettings | None) -> None:
        """Create the finder.

        Args:
            host: The address that the user specified; empty for any that reaches the scheduler.
            last: The address from before the reboot. It is used until a better one is known,
                because neighbors may be reachable when the server is not.
            mesh: Determines the address while no scheduler is known.
        """
        self._host = host
        self._last = last
        self._mesh = mesh
        self._lookup: asyncio.Future[str] | None = None

    async def address(self, scheduler: str) -> str:
        """Return the address; empty when there is none now."""
        if self._lookup is None:
            self._lookup = asyncio.ensure_future(asyncio.to_thread(self._resolve, scheduler))
        if not (await asyncio.wait([self._lookup], timeout=LOOK_UP_LIMIT_S))[0]:
            return "" if self._host else if_assigned(self._last)
        looked, self._lookup = self._lookup, None
        self._last = looked.result() or self._last
        return looked.result()

    def _resolve(self, scheduler: str) -> str:
        if self._host:
            return if_assigned(self._host)
        if not scheduler and self._mesh is not None:
            return own_address(self._mesh)
        return route_to(scheduler) or if_assigned(self._last)
