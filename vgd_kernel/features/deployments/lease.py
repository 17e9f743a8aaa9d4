"""The lease of a worker: how long what must run once may run here without a word of the server.

A server renews it every second. When it cannot reach the worker any more it waits until the lease
has run out before it starts such a copy elsewhere, so the copy here has to pause by then:

    free    no server has spoken yet, or the last one has ended: everything runs, to be adopted
    held    until a moment of this worker's clock
    out     that moment has passed; what must run once stands still until a server renews it

A server that finds the worker again looks first at what runs there, and ends what it has started
elsewhere meanwhile; only then comes its first renewal.

A server that ends closes its connections, and the lease is free then. One that gives the worker up
says so first, if it still can: then the close that follows frees nothing. A renewal counts from the
clock value that it brings along, which the worker has told before, so one that was long under way
does not make the lease longer than the server knows.

A proxy may close the connection of a device, so there the server has to release the lease.
"""

from __future__ import annotations

import math

from vgd_kernel.features.deployments.uplink.pace import PACES
from vgd_kernel.system.clock import boot_clock

LEASE_S = 5.0
"""How long a lease lasts. A server takes a silent worker for lost after 2 s, and starts elsewhere
what must run once when the lease is over; every worker and server has to agree."""

LEASE_CHECK_S = 0.25
"""How often a worker looks whether its lease has run out."""


class Lease:
    """Pure but for its clock, which goes on while the machine sleeps, where the system has one."""

    def __init__(self) -> None:
        self.duration_s = LEASE_S
        self._until = math.inf
        self._given_up = False

    def renew(self, since: float) -> None:
        """Hold it for its duration since a value of `boot_clock`."""
        self._until = since + self.duration_s
        self._given_up = False

    def connected(self) -> None:
        """Hear that a server has connected; what stands still waits for its first renewal."""
        if not self.is_out:  # the server may never learn of this connection, so it adds little
            held_until = 0.0 if self._until == math.inf else self._until
            self._until, self._given_up = max(held_until, boot_clock() + LEASE_S), False

    def give_up(self) -> None:
        """Hear that the server takes this worker for lost."""
        self._given_up = True

    def closed(self) -> None:
        """Hear that the last connection of a server was closed."""
        if not self._given_up and not self.is_out:
            self._until = math.inf

    @property
    def is_out(self) -> bool:
        """Whether what must run once has to stand still."""
        return boot_clock() > self._until


def lease_s(uplink: str) -> float:
    """Return how long the lease of a worker lasts, given the name of its pace if it dials out."""
    return PACES[uplink].lease_s if uplink else LEASE_S
