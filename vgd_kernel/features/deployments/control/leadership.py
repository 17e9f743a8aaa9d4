"""Lets a server command workers only while it is the leader. A single server always is.

In a group, the leader is the server that holds the term (`features/servers/term`). Once its term
expires, it renews no lease and sends no order. So one lease period after its own term began, the
next leader knows that single-instance replicas are paused on every worker it cannot reach.
"""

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

POLL_S = 0.1
"""The polling interval for a lapsed term; well within the margin of a worker's lease."""

ENDING_S = STOP_GRACE_S + 3.0
"""Time for a deposed leader to stop its job runs."""

T = TypeVar("T")

logger = logging.getLogger(__name__)


class LeaderTerm(Protocol):
    """A leadership term; ``began_s`` is the `boot_clock` time when earlier terms had lapsed."""

    number: int
    began_s: float

    @property
    def is_held(self) -> bool:
        """Whether no other server can lead now."""


class Leadership:
    """Lets the controller act only while this server is the leader. Use it on one loop.

    Attributes:
        cluster_id: Sent to workers, which then ignore other clusters in the mesh; empty without
            one.
        join_addresses: Returns the public addresses of the servers that have one.
    """

    def __init__(self) -> None:
        self.cluster_id = ""
        self.join_addresses: Callable[[], list[str]] = list
        self._lead: LeaderTerm | None = None
        self._schedulers: Callable[[], list[str]] = list
        self._was_one_of_several = False
        self._changed = asyncio.Event()

    def follow(self, lead: LeaderTerm | None, schedulers: Callable[[], list[str]] = list) -> None:
        """Follow a term from now on.

        Args:
            lead: The term; None for a single server.
            schedulers: Returns the Dask schedulers of all servers, this server's first.
        """
        self._lead, self._schedulers = lead, schedulers
        self._was_one_of_several = True
        self._announce()

    @property
    def is_held(self) -> bool:
        """Whether this server may send orders now."""
        return self._lead is None or self._lead.is_held

    async def run(self) -> None:
        """Poll for changes, until canceled."""
        seen = None
        while True:
            if self._lead is None:
                await self._changed.wait()
            elif seen != (now := (self.is_held, self._schedulers(), self.join_addresses())):
                seen = now
                self._announce()
            await asyncio.sleep(POLL_S)

    async def held(self) -> None:
        """Wait until orders may be given."""
        while not self.is_held:  # noqa: ASYNC110 - a lapse may be over before `run` has seen it
            await asyncio.sleep(POLL_S)

    async def deposed(self) -> None:
        """Wait until the term has been lapsed for a full lease; forever on a single server."""
        held_s = boot_clock()
        while self.is_held or boot_clock() < held_s + LEASE_S:
            if self._lead is None:
                await self._changed.wait()
            if self.is_held:
                held_s = boot_clock()
            await asyncio.sleep(POLL_S)

    def handover_s(self) -> float:
        """Return how long an earlier leader may still be stopping its work; see `deposed`."""
        if self._lead is None:
            return 0.0
        return max(0.0, self._lead.began_s + LEASE_S + ENDING_S - boot_clock())

    async def write(self, transaction: Callable[..., T], *arguments: Any) -> T:
        """Write to the store in a thread. A write that fails without a quorum waits for one."""
        while True:
            await self.held()
            try:
                return await asyncio.to_thread(transaction, *arguments)
            except sqlite3.Error:
                if self.is_held:
                    raise

    async def renew_lease(self, link: Link, beat: Callable[[], Awaitable[None]]) -> None:
        """Renew a worker's lease by ``beat`` while the term is held, until canceled."""
        while True:
            await self.held()
            changed = self._changed
            beating = asyncio.ensure_future(self._announce_and_beat(link, beat))
            try:
                await changed.wait()
            finally:
                await cancel_and_wait(beating, ignore_errors=True)

    async def leases_over(self, lease_s: float = LEASE_S) -> bool:
        """Wait until the leases of earlier leaders have expired; False on a single server."""
        if self._lead is None:
            return False
        await asyncio.sleep(self._lead.began_s + lease_s + 2 * LEASE_CHECK_S - boot_clock())
        return True

    async def _announce_and_beat(self, link: Link, beat: Callable[[], Awaitable[None]]) -> None:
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
            with contextlib.suppress(VgdError):  # it is lost
                await link.request("cluster", cluster=self.cluster_id)
        await beat()

    def _announce(self) -> None:
        changed, self._changed = self._changed, asyncio.Event()
        changed.set()
