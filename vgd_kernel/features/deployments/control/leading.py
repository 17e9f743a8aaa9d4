"""The right of a server to give orders to workers; a single server always has it.

One of several has it while its term is held (`features/servers/term`). When that lapses it renews
no worker's lease and sends no order. So the next leader knows that what must run once stands still
on every worker that it cannot reach, one lease after its own term began.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import sqlite3
from collections.abc import Awaitable, Callable
from typing import Any, Protocol, TypeVar

from vgd_kernel.features.deployments.lease import LEASE_CHECK_S, LEASE_S
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.interrupts import STOP_GRACE_S
from vgd_kernel.system.clock import boot_clock
from vgd_kernel.system.tasks import cancel_and_wait

LOOK_S = 0.1
"""How soon a term that has lapsed is noticed; well within the margin of a worker's lease."""

ENDING_S = STOP_GRACE_S + 3.0
"""Time for a deposed leader to end the runs of its jobs."""

T = TypeVar("T")

logger = logging.getLogger(__name__)


class Lead(Protocol):
    """A term: its number, when those before it had lapsed (`boot_clock`), whether it is held."""

    number: int
    began_s: float

    @property
    def is_held(self) -> bool:
        """Whether no other server can lead now."""


class Leading:
    """Lets the controller act only while it may. All calls on one loop.

    Attributes:
        cluster_id: Workers hear it, and keep to its members in the mesh; empty without a mesh.
        join_addresses: Returns the public addresses of the servers that have one.
    """

    def __init__(self) -> None:
        self.cluster_id = ""
        self.join_addresses: Callable[[], list[str]] = list
        self._lead: Lead | None = None
        self._schedulers: Callable[[], list[str]] = list
        self._was_one_of_several = False
        self._changed = asyncio.Event()

    def follow(self, lead: Lead | None, schedulers: Callable[[], list[str]] = list) -> None:
        """Act by a term from now on; by none as a single server.

        Args:
            lead: The term.
            schedulers: Returns the Dask schedulers of all servers, the own one first.
        """
        self._lead, self._schedulers = lead, schedulers
        self._was_one_of_several = True
        self._announce()

    @property
    def is_held(self) -> bool:
        """Whether orders may be given now."""
        return self._lead is None or self._lead.is_held

    async def run(self) -> None:
        """Notice changes, until cancelled."""
        seen = None
        while True:
            if self._lead is None:
                await self._changed.wait()
            elif seen != (now := (self.is_held, self._schedulers(), self.join_addresses())):
                seen = now
                self._announce()
            await asyncio.sleep(LOOK_S)

    async def held(self) -> None:
        """Wait until orders may be given."""
        while not self.is_held:  # noqa: ASYNC110 - a lapse may be over before `run` has seen it
            await asyncio.sleep(LOOK_S)

    async def deposed(self) -> None:
        """Wait until the term has been lapsed for a whole lease; never with a single server."""
        held_s = boot_clock()
        while self.is_held or boot_clock() < held_s + LEASE_S:
            if self._lead is None:
                await self._changed.wait()
            if self.is_held:
                held_s = boot_clock()
            await asyncio.sleep(LOOK_S)

    def handover_s(self) -> float:
        """Return how long an earlier leader may still be ending its work; see `deposed`."""
        if self._lead is None:
            return 0.0
        return max(0.0, self._lead.began_s + LEASE_S + ENDING_S - boot_clock())

    async def write(self, transaction: Callable[..., T], *arguments: Any) -> T:
        """Write to the store in a thread; what fails for want of a majority waits for one."""
        while True:
            await self.held()
            try:
                return await asyncio.to_thread(transaction, *arguments)
            except sqlite3.Error:
                if self.is_held:
                    raise

    async def accompany(self, link: Link, beat: Callable[[], Awaitable[None]]) -> None:
        """Renew a worker's lease by ``beat`` while the term is held, until cancelled."""
        while True:
            await self.held()
            changed = self._changed
            beating = asyncio.ensure_future(self._greet_and(link, beat))
            try:
                await changed.wait()
            finally:
                await cancel_and_wait(beating, ignore_errors=True)

    async def leases_over(self, lease_s: float = LEASE_S) -> bool:
        """Wait until no lease can run that an earlier leader gave; False with a single server."""
        if self._lead is None:
            return False
        await asyncio.sleep(self._lead.began_s + lease_s + 2 * LEASE_CHECK_S - boot_clock())
        return True

    async def _greet_and(self, link: Link, beat: Callable[[], Awaitable[None]]) -> None:
        if self._was_one_of_several:
            term = 0 if self._lead is None else self._lead.number
            try:
                await link.request(
                    "leader",
                    term=term,
                    schedulers=self._schedulers(),
                    join_addresses=self.join_addresses(),
                )
            except VgdError as error:
                logger.warning("%s rejected this leader: %s", link.card.name, error)
        if self.cluster_id:
            with contextlib.suppress(VgdError):  # it is lost, or from before the mesh
                await link.request("cluster", cluster=self.cluster_id)
        await beat()

    def _announce(self) -> None:
        changed, self._changed = self._changed, asyncio.Event()
        changed.set()
