"""A worker's background loops that need no server: status reports and reconnection."""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.worker.data_directory import DataDirectory
from vgd_kernel.features.deployments.worker.endpoint import Endpoint
from vgd_kernel.features.deployments.worker.host import FlowHost
from vgd_kernel.features.deployments.worker.membership import Membership
from vgd_kernel.features.deployments.worker.status_file import StatusFile
from vgd_kernel.system.retry import backoff_s

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.uplink.dialer import Proxy
    from vgd_kernel.services.security.identity import Identity

ALONE_AFTER_S = 3.0
"""A server polls every second; after this long without a request the worker is offline."""

REPORT_S = 0.5
"""How often the worker checks whether its report has changed."""

BACKOFF_S = (1.0, 30.0)
"""The initial and maximum delay between attempts to reach the enrollment endpoints."""

logger = logging.getLogger(__name__)


class OfflineTasks:
    """Writes the worker's status report, and looks for a server while the worker is offline.

    Attributes:
        endpoint: The worker's current endpoint; None while its address changes.
        is_revoked: Whether a server has reported that this worker's certificate is revoked.
    """

    def __init__(self, host: FlowHost, membership: Membership, identity: Identity | None) -> None:
        self.endpoint: Endpoint | None = None
        self.is_revoked = False
        self._host = host
        self._membership = membership
        self._identity = identity
        self._refusal = ""

    @property
    def is_alone(self) -> bool:
        """Whether no server has sent a request recently; an open connection proves nothing."""
        if self.endpoint is not None and self.endpoint.pace:  # silence closes its connection
            return not self.endpoint.connected
        contact = self.endpoint.last_contact if self.endpoint is not None else None
        return contact is None or time.monotonic() - contact[1] > ALONE_AFTER_S

    async def seek_servers(
        self, on_revoked: Callable[[], None], proxy: Proxy | None = None
    ) -> None:
        """Contact the enrollment endpoints whenever the worker is offline, until it is revoked."""
        from vgd_kernel.features.deployments.worker.renewal import request_renewal

        assert self._identity is not None
        attempts = 0
        while not self.is_revoked:
            await asyncio.sleep(backoff_s(attempts, *BACKOFF_S))
            if not self.is_alone or self._identity.clock_problem:
                attempts, self._refusal = 0, ""
                continue
            attempts += 1
            renewal = await request_renewal(self._identity, proxy)
            if renewal.problem not in ("", self._refusal):
                logger.warning("%s", renewal.problem)
            self._refusal, self.is_revoked = renewal.problem, renewal.is_revoked
            if renewal.scheduler:
                self._membership.move(renewal.scheduler)
        on_revoked()

    async def report(self, home: DataDirectory) -> None:
        """Update the status file and retry failed disk writes, until canceled."""
        file = await asyncio.to_thread(StatusFile, home.folder)
        contact = file.before.get("heard")
        while True:
            await home.catch_up()
            if (endpoint := self.endpoint) is not None:
                if endpoint.last_contact is not None:
                    server, at_s = endpoint.last_contact
                    contact = {"server": server, "at": time.time() - (time.monotonic() - at_s)}
                if not file.is_current(facts := self._facts(endpoint, home)):
                    await asyncio.to_thread(file.write, facts, {"heard": contact})
            await asyncio.sleep(REPORT_S)

    def _facts(self, endpoint: Endpoint, home: DataDirectory) -> dict[str, Any]:
        identity = self._identity
        expiry = identity.clock_problem or identity.problem if identity else ""
        problems = [*home.problems(), expiry, self._refusal]
        for source in endpoint.problem_sources:
            problems += source()
        if endpoint.uplink is not None:
            problems.append(endpoint.uplink.problem)
        if self._host.exchange is not None:
            problems += self._host.exchange.backlogs.problems()
        return {
            "name": endpoint.card.name,
            "address": endpoint.card.address,
            "labels": dict(endpoint.card.labels),
            "scheduler": self._membership.scheduler,
            "is_alone": self.is_alone,
            "certificate_until": identity and identity.certificate.not_valid_after_utc.timestamp(),
            "flows": self._host.overview(),
            "problems": list(dict.fromkeys(filter(None, problems))),
        }
