"""Distributes revocation lists and renews certificates from the server to its workers.

Both travel over the existing links, so a worker never has to fetch them and needs no extra open
port. Only a worker that was offline until its certificate expired contacts an enrollment endpoint
(`vgd_kernel.features.deployments.worker.renewal`).
"""

import asyncio
import contextlib
import logging
import time
from collections.abc import Callable, Collection, Iterable
from pathlib import Path
from typing import Self
from weakref import WeakKeyDictionary

from vgd_kernel.features.deployments.link import Link
from vgd_kernel.model.errors import PlatformError, VgdError
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.services.security.certificates import to_pem
from vgd_kernel.services.security.identity import KEY, Identity

EVERY_S = 1.0
"""How often the server checks for a new revocation list; reading it costs 20 us."""

SEND_LIMIT_S = 2.0
"""A revoked worker that does not accept the list in this time is disconnected anyway."""

logger = logging.getLogger(__name__)


class Trust:
    """Keeps a cluster's certificates and revocation lists up to date.

    Attributes:
        authority: Issues certificates; None if it is on another machine. Certificates are then
            renewed by hand, and revocation lists are read from the identity folder.
        endpoint: This server's enrollment endpoint. The authority knows only the one that opened
            last, which may belong to another folder's server.
        endpoints: Returns the enrollment endpoints of all servers, for workers to remember.
    """

    def __init__(
        self,
        identity: Identity,
        authority: Authority | None,
        *,
        clock: Callable[[], float] = time.time,
    ) -> None:
        self.identity = identity
        self.authority = authority
        self.endpoint = ""
        self.endpoints: Callable[[], list[str]] = lambda: [self.endpoint] if self.endpoint else []
        self._endpoints: list[str] = []
        self._clock = clock
        self._spread = b""
        self._sent: WeakKeyDictionary[Link, bytes] = WeakKeyDictionary()
        self._due_s: WeakKeyDictionary[Link, float] = WeakKeyDictionary()

    @classmethod
    def open(cls, identity_folder: Path, authority_folder: Path) -> Self | None:
        """Load the identity and the authority; None if this machine has no identity.

        Raises:
            PlatformError: The identity is corrupt.
        """
        if not (identity_folder / KEY).exists():
            return None
        identity = Identity(identity_folder)
        authority = Authority(authority_folder) if (authority_folder / KEY).exists() else None
        if authority is not None and authority.certificate != identity.authority:
            authority = None
        if authority is not None:  # before any worker connects; `run` reports a failure
            with contextlib.suppress(VgdError, OSError, ValueError):
                identity.take(revoked=authority.revoked)
        return cls(identity, authority)

    def require(self) -> None:
        """Renew the server's certificate if it is due, and check that it is valid.

        Raises:
            PlatformError: Workers would not trust this server.
        """
        self._renew_own()
        self.identity.require("server")

    def identity_for(self, worker: str, folder: Path) -> Path:
        """Issue an identity for an embedded worker; return its folder.

        Raises:
            PlatformError: The authority is on another machine.
        """
        if self.authority is None:
            raise PlatformError(
                "Built-in workers need certificates, but the certificate authority is on another "
                "machine. Set VGD_WORKERS=0, and start workers with `vgd worker --identity "
                "FOLDER`."
            )
        return self.authority.issue(worker, "worker", folder / worker).folder

    async def run(self, links: Callable[[], Iterable[Link]]) -> None:
        """Call `check_certificates` periodically, until canceled."""
        while True:
            try:
                await self.check_certificates(tuple(links()))
            except (VgdError, OSError) as error:
                logger.warning("Certificate maintenance failed: %s", error)
            await asyncio.sleep(EVERY_S)

    async def check_certificates(self, links: Collection[Link]) -> None:
        """Send the revocation list, disconnect revoked workers, and renew due certificates."""
        if self.authority is None:
            self.identity.refresh()
            revoked = to_pem(self.identity.revoked)
        else:
            revoked = await asyncio.to_thread(lambda authority: authority.revoked, self.authority)
        if (endpoints := await asyncio.to_thread(self.endpoints)) != self._endpoints:
            self._endpoints = endpoints
            self._sent.clear()
        secure = [link for link in links if link.peer is not None]
        outdated = [link for link in secure if self._sent.get(link) != revoked]
        if outdated or revoked != self._spread:
            names = self.authority.barred() if self.authority is not None else frozenset()
            doomed = [link for link in secure if link.peer and link.peer.name in names]
            for link in doomed:
                link.doom = "its certificate was revoked"
            keys = [link.card.wires_key for link in doomed]
            await asyncio.gather(
                *(self._send_revocations(link, revoked, keys) for link in outdated)
            )
            self.identity.take(revoked=revoked)
            self.identity.cut(names)
            self._spread = revoked
        self._renew_own()
        now_s = self._clock()
        await asyncio.gather(
            *(self._renew(link) for link in secure if self._due_s.get(link, 0.0) <= now_s)
        )

    async def _send_revocations(self, link: Link, revoked: bytes, barred: list[str]) -> None:
        self._sent[link] = revoked
        try:
            async with asyncio.timeout(SEND_LIMIT_S):
                await link.request(
                    "trust", revoked=revoked.decode(), barred=barred, doors=self._endpoints
                )
        except (VgdError, TimeoutError) as error:
            logger.info("%s did not accept the revocation list: %s", link.card.name, error)

    async def _renew(self, link: Link) -> None:
        """Renew a worker's certificate if it is due, and schedule the next check."""
        if self.authority is None or link.peer is None:
            return
        self._due_s[link] = self._clock() + 60.0  # on failure, retry in a minute
        try:
            answer = await link.request("certify")
            if answer["due_s"] <= self._clock():
                certificate = await asyncio.to_thread(
                    self.authority.renew, answer["request"].encode(), link.peer
                )
                await link.request("trust", certificate=certificate.decode())
                logger.info("Renewed the certificate of the %s", link.peer)
            else:
                self._due_s[link] = answer["due_s"]
        except VgdError as error:
            logger.warning("Could not renew the certificate of the %s: %s", link.peer, error)

    def _renew_own(self) -> None:
        own = self.identity
        if self.authority is not None and own.due_s <= self._clock() and not own.is_revoked:
            own.take(certificate=self.authority.renew(own.request(), own.peer))
