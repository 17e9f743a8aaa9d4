"""REST routes that list and drain workers, and list, sign or revoke their certificates in bulk."""

from __future__ import annotations

import asyncio
import time
from typing import TYPE_CHECKING

from pydantic import Field
from vgd_server.access import allowed
from vgd_server.base import Body, VGDHandler

from vgd_kernel.features.audit.extension import Watch
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.model.errors import FlowError, PlatformError, VgdError

if TYPE_CHECKING:  # a server without certificates does not load their library
    from vgd_kernel.services.security.authority import Authority


class WorkersHandler(VGDHandler):
    @allowed("workers:read")
    async def get(self) -> None:
        """Return the workers; the first call starts the embedded cluster."""
        platform = await self.platform()
        self.answer(platform[Deployments].workers())


class DrainBody(Body):
    """A request to drain a worker, or to stop draining it."""

    on: bool = True


class DrainHandler(VGDHandler):
    @allowed("workers:change")
    async def post(self, name: str) -> None:
        """Move what runs on a worker elsewhere, and place nothing new there."""
        body = self.body(DrainBody)
        platform = await self.platform()
        self.answer(await platform[Deployments].drain(name, on=body.on))


WATCHES = [("worker", Watch)]


MAX_BATCH = 1000


class SigningBody(Body):
    """Certificate signing requests as PEM, by worker name."""

    requests: dict[str, str] = Field(min_length=1, max_length=MAX_BATCH)


class RevokingBody(Body):
    """Names of workers."""

    workers: list[str] = Field(min_length=1, max_length=MAX_BATCH)


class _AuthorityHandler(VGDHandler):
    async def authority(self) -> Authority:
        trust = (await self.platform())[Deployments].controller.trust
        if trust is None or trust.authority is None:
            raise PlatformError(
                "This server has no certificate authority. Run `vgd ca init` on its machine, and "
                "restart it."
            )
        return trust.authority


class CertificatesHandler(_AuthorityHandler):
    @allowed("workers:read")
    async def get(self) -> None:
        """Return the authority, its revocation list, and the workers with a valid certificate."""
        self.answer(await asyncio.to_thread(_describe, await self.authority()))

    @allowed("servers:change")  # a worker is handed the secrets of the flows that it runs
    async def post(self) -> None:
        """Sign the requests; the private keys stay with the caller."""
        requests = self.body(SigningBody).requests
        certificates = await asyncio.to_thread(_sign, await self.authority(), requests)
        self.answer({"certificates": certificates}, 201)


class RevocationHandler(_AuthorityHandler):
    @allowed("servers:change")
    async def post(self) -> None:
        """Revoke all certificates of these workers; names without one are skipped."""
        names = self.body(RevokingBody).workers
        self.answer({"revoked": await asyncio.to_thread(_revoke, await self.authority(), names)})


def _valid_workers(authority: Authority) -> set[str]:
    now_s = time.time()
    return {e.name for e in authority.issued() if e.role == "worker" and e.state(now_s) == "valid"}


def _describe(authority: Authority) -> dict[str, object]:
    from vgd_kernel.services.security.certificates import to_pem

    return {
        "authority": to_pem(authority.certificate).decode(),
        "revoked": authority.revoked.decode(),
        "workers": sorted(_valid_workers(authority)),
    }


def _sign(authority: Authority, requests: dict[str, str]) -> dict[str, str]:
    # revocation goes by name: a worker named like the server would take the server with it
    if taken := {e.name for e in authority.issued() if e.role != "worker"} & set(requests):
        raise FlowError(f"{min(taken)!r} is the name of a server or a client. Use a worker's name.")
    certificates = {}
    for name, request in requests.items():
        try:
            certificates[name] = authority.sign(request.encode(), name, "worker").decode()
        except VgdError as error:
            raise FlowError(f"Invalid request for {name[:63]!r}: {error}") from None
    authority.wait_until_shared()
    return certificates


def _revoke(authority: Authority, names: list[str]) -> list[str]:
    revoked = sorted(_valid_workers(authority).intersection(names))
    for name in revoked:
        authority.revoke(name)
    authority.wait_until_shared()
    return revoked


ROUTES = [
    ("/workers", WorkersHandler),
    ("/workers/{name}/drain", DrainHandler),
    ("/worker-certificates", CertificatesHandler),
    ("/worker-certificates/revoke", RevocationHandler),
]
