"""Renews a worker's certificate and finds its scheduler when no server can reach the worker.

The worker contacts the servers' enrollment endpoints. These require no valid certificate, so this
works after the worker's has expired. The response has a new certificate if one is due, the
revocation list, and the scheduler to join.
"""

import asyncio
from dataclasses import dataclass

from vgd_kernel.features.deployments.enrollment import LIMIT_S, ask_endpoint
from vgd_kernel.features.deployments.uplink.dialer import Proxy, preferred
from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.security.certificates import to_pem
from vgd_kernel.services.security.handshake_errors import tls_reason
from vgd_kernel.services.security.identity import Identity
from vgd_kernel.system.tasks import cancel_and_wait


@dataclass(frozen=True, slots=True)
class Renewal:
    """The result of contacting an enrollment endpoint.

    Attributes:
        scheduler: The address to join; empty if no server admitted the worker.
        is_revoked: The authority has revoked this worker's certificates.
        problem: Why a server that responded could not be used; otherwise empty.
    """

    scheduler: str = ""
    is_revoked: bool = False
    problem: str = ""


async def request_renewal(identity: Identity, proxy: Proxy | None = None) -> Renewal:
    """Contact all known endpoints concurrently, and apply the first useful response."""
    addresses = preferred(identity.endpoints)
    requests = [asyncio.ensure_future(_ask(identity, address, proxy)) for address in addresses]
    problem = ""
    try:
        for answered in asyncio.as_completed(requests):
            renewal = await answered
            if renewal.scheduler or renewal.is_revoked:
                return renewal
            problem = renewal.problem or problem
    finally:
        await cancel_and_wait(*requests, ignore_errors=True)
    return Renewal(problem=problem)


async def _ask(identity: Identity, address: str, proxy: Proxy | None) -> Renewal:
    request = {
        "renew": to_pem(identity.certificate).decode(),
        "request": identity.request().decode(),
    }
    try:
        async with asyncio.timeout(LIMIT_S):
            answer = await ask_endpoint(address, proxy, identity.client_context("server"), request)
    except PeerError as error:
        return Renewal(problem=f"the server at {address} rejected the request: {error}")
    except (OSError, TimeoutError, ValueError) as error:
        reason = tls_reason(error)
        return Renewal(problem=reason and f"the server at {address} is not trusted: {reason}")
    is_revoked = bool(answer.get("is_revoked"))
    try:
        identity.take(
            certificate=answer.get("certificate", "").encode(), revoked=answer["revoked"].encode()
        )
    except (OSError, PeerError) as error:
        problem = (
            f"cannot save the response of the server at {address} in {identity.folder}: {error}"
        )
        return Renewal(is_revoked=is_revoked, problem=problem)
    return Renewal(answer.get("scheduler", ""), is_revoked)
