"""Keeps a worker process in a Dask cluster by recreating its `distributed.Worker` as needed."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.services.cluster.account_guard import ACCOUNTS_KEY, AccountGuard
from vgd_kernel.services.cluster.card import CARD_KEY, WorkerCard
from vgd_kernel.services.cluster.dask_import import import_distributed
from vgd_kernel.services.security.handshake_errors import tls_reason
from vgd_kernel.system.files import write_private
from vgd_kernel.system.http import LOOPBACK

if TYPE_CHECKING:
    from vgd_kernel.services.security.identity import Identity

RETRY_S = 0.5
"""Pause between attempts to reach the scheduler."""

JOIN_LIMIT_S = 10.0
"""Timeout for a scheduler that accepts the connection but does not register the worker."""

_CLOSED = (
    "it closed the connection. If another account runs the server, add this worker's account to "
    "VGD_CLUSTER_ACCOUNTS there."
)

logger = logging.getLogger(__name__)


class Membership:
    """Keeps the process registered with a Dask scheduler, without affecting its flows.

    Attributes:
        scheduler: The current scheduler's address; empty until the mesh has found one.
    """

    def __init__(
        self,
        scheduler: str,
        card: Callable[[], WorkerCard],
        *,
        resources: Mapping[str, float],
        scratch: Path | None,
        identity: Identity | None = None,
        port: int = 0,
        guard: AccountGuard | None = None,
    ) -> None:
        """Configure the Dask worker; `run` starts it.

        Args:
            card: Returns the card to publish to the scheduler.
            resources: Dask resources; ``cpu`` is also the number of task threads.
            scratch: The folder for Dask's own files.
            identity: This machine's identity, for a scheduler with TLS.
            port: The Dask worker's port; 0 picks a free one.
            guard: Guards the Dask worker's ports, until a built-in scheduler names its accounts.
        """
        self.scheduler = scheduler
        self._card = card
        self._port = port
        self._guard = guard
        self._resources = resources
        self._scratch = scratch
        self._identity = identity
        self._refusal = ""
        self._worker: Any = None

    def move(self, scheduler: str) -> None:
        """Use another scheduler from now on."""
        if scheduler == self.scheduler:
            return
        self.scheduler = scheduler
        if self._identity is not None and scheduler.startswith("tls://"):
            with contextlib.suppress(OSError):  # the join endpoint reports it again after a reboot
                write_private(self._identity.folder / "scheduler", scheduler.encode())
        if self._worker is not None:
            asyncio.get_running_loop().create_task(self._worker.close(reason="vgd-moved"))

    async def run(self) -> None:
        """Join the scheduler, and rejoin after each disconnect, until canceled."""
        distributed = await asyncio.to_thread(import_distributed)
        while True:
            security = self._security()
            is_valid = self._identity is None or not self._own_problem()
            if (not is_valid or await self._reachable()) and await self._is_trusted(security):
                try:
                    await self._join(distributed, security)
                except (OSError, ValueError, RuntimeError, TimeoutError) as error:
                    logger.warning("Cannot join the scheduler %s: %s", self.scheduler, error)
            await asyncio.sleep(RETRY_S)

    def _own_problem(self) -> str:
        assert self._identity is not None
        return self._identity.clock_problem or self._identity.problem

    async def _reachable(self) -> bool:
        if not self.scheduler:
            return False
        host, _, port = self.scheduler.rpartition("://")[2].rpartition(":")
        try:
            async with asyncio.timeout(5):
                reader, writer = await asyncio.open_connection(host.strip("[]"), int(port))
        except OSError, TimeoutError:
            return False
        try:
            return self._identity is not None or await self._accounts_match(reader, writer)
        finally:
            writer.close()
            with contextlib.suppress(OSError):
                await writer.wait_closed()

    async def _accounts_match(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> bool:
        """Check that this worker and a scheduler without TLS accept each other's account."""
        try:
            async with asyncio.timeout(JOIN_LIMIT_S):
                greeting = await reader.read(1)
        except TimeoutError:
            self._note_refusal("it does not answer. If it requires TLS, use its tls:// address.")
            return False
        except OSError:
            return False
        self._note_refusal("" if greeting else _CLOSED)
        if not greeting:
            return False
        # Another account can take the scheduler's port while the server is down.
        return self._guard is None or self._guard.admits(writer.get_extra_info("socket"))

    def _security(self) -> Any:
        if self._identity is None:
            return None
        from vgd_kernel.services.security.dask_roles import dask_security

        return dask_security(self._identity)

    async def _is_trusted(self, security: Any) -> bool:
        """Check that both sides accept each other's certificate; Dask would not log the cause."""
        if self._identity is None:
            return True
        reason = self._own_problem() or await self._refusal_of(security)
        self._note_refusal(reason)
        return not reason

    def _note_refusal(self, reason: str) -> None:
        if reason not in ("", self._refusal):  # log it once, not on every retry
            logger.warning("Not joining the scheduler %s: %s", self.scheduler, reason)
        self._refusal = reason

    async def _refusal_of(self, security: Any) -> str:
        from distributed.comm.core import connect

        try:
            comm = await connect(
                self.scheduler, timeout=JOIN_LIMIT_S, **security.get_connection_args("worker")
            )
        except OSError as error:
            return tls_reason(error) or str(error) or type(error).__name__
        await comm.close()
        return ""

    async def _worker_class(self, distributed: Any) -> Any:
        """Return Dask's worker class. In a built-in cluster, it admits the scheduler's accounts."""
        if self._identity is None:
            async with asyncio.timeout(JOIN_LIMIT_S), distributed.rpc(self.scheduler) as scheduler:
                if accounts := (await scheduler.identity()).get(ACCOUNTS_KEY):
                    self._guard = AccountGuard(accounts)
        return self._guard.protect(distributed.Worker) if self._guard else distributed.Worker

    async def _join(self, distributed: Any, security: Any) -> None:
        card = self._card()
        worker_class = await self._worker_class(distributed)
        self._worker = worker_class(
            self.scheduler,
            name=card.name,
            host=card.host,
            port=self._port or None,
            nthreads=max(1, int(self._resources.get("cpu", os.cpu_count() or 1))),
            resources=dict(self._resources),
            memory_limit=0,  # flows live in this process: Dask must not pause or end it
            death_timeout=JOIN_LIMIT_S,
            dashboard=False,
            dashboard_address=f"{LOOPBACK}:0",  # it cannot be turned off, and has no TLS
            security=security,
            local_directory=str(self._scratch) if self._scratch else None,
            startup_information={CARD_KEY: lambda _: self._card().to_json()},
        )
        async with self._worker:
            logger.info("Joined the scheduler %s", self.scheduler)
            await self._worker.finished()
        logger.info("Left the scheduler %s; flows keep running", self.scheduler)
