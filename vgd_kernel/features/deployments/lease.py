"""A worker's lease, which limits how long single-instance replicas run without the server.

The server renews the lease every second. If it loses the worker, it waits for the lease to expire
before it starts such a replica elsewhere, so the worker must pause the replica by then:

    free    no server has connected yet, or the last one shut down: everything runs, to be adopted
    held    valid until a time on this worker's clock
    out     expired; single-instance replicas are paused until a server renews it

A server that reconnects first checks what the worker runs, and stops what it has started elsewhere
meanwhile. Only then does it renew the lease.

A server that shuts down closes its connections, which frees the lease. A server that gives up on
the worker says so first, if it can, and the close that follows frees nothing. A renewal counts from
a clock value that the worker sent earlier, so a delayed renewal cannot extend the lease beyond what
the server expects.

A proxy may close the connection of a device, so there the server has to release the lease.
"""

import math

from vgd_kernel.features.deployments.uplink.heartbeat_intervals import PACES
from vgd_kernel.system.clock import boot_clock

LEASE_S = 5.0
"""The lease duration, on which all workers and servers must agree. A server considers a silent
worker lost after 2 s, and starts its single-instance replicas elsewhere when the lease expires."""

LEASE_CHECK_S = 0.25
"""How often a worker checks whether its lease has expired."""


class Lease:
    """The lease's state. It does no I/O; its clock counts suspended time where supported."""

    def __init__(self) -> None:
        self.duration_s = LEASE_S
        self._until = math.inf
        self._given_up = False

    def renew(self, since: float) -> None:
        """Renew the lease, counting from the `boot_clock` value ``since``."""
        self._until = since + self.duration_s
        self._given_up = False

    def connected(self) -> None:
        """Record that a server connected. Paused replicas wait for its first renewal."""
        if not self.is_out:  # the server may never learn of this connection, so it adds little
            held_until = 0.0 if self._until == math.inf else self._until
            self._until, self._given_up = max(held_until, boot_clock() + LEASE_S), False

    def give_up(self) -> None:
        """Record that the server considers this worker lost."""
        self._given_up = True

    def closed(self) -> None:
        """Record that the last server connection was closed."""
        if not self._given_up and not self.is_out:
            self._until = math.inf

    @property
    def is_out(self) -> bool:
        """Whether the lease has expired, so that single-instance replicas must pause."""
        return boot_clock() > self._until


def lease_s(uplink: str) -> float:
    """Return how long the lease of a worker lasts, given the name of its pace if it dials out."""
    return PACES[uplink].lease_s if uplink else LEASE_S
