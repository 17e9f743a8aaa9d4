"""Reconnects a worker that no server reaches, through the servers' enrollment endpoints.

An endpoint requires no valid certificate, so this works after the worker's has expired. The
response has a new certificate if one is due, the revocation list, and the scheduler to join.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass

from vgd_kernel.features.deployments.joining import LIMIT_S, ask_door
from vgd_kernel.features.deployments.uplink.dialing import Proxy, preferred
from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.security.certificates import to_pem
from vgd_kernel.services.security.identity import Identity
from vgd_kernel.services.security.reasons import tls_reason
from vgd_kernel.system.tasks import cancel_and_wait


@dataclass(frozen=True, slots=True)
class Welcome:
    """The result of contacting an enrollment endpoint.

    Attributes:
        scheduler: The address to join; empty if no server admitted the worker.
        is_revoked: The authority has revoked this worker's certificates.
        problem: Why a server that responded could not be used; otherwise empty.
    """

    scheduler: str = ""
    is_revoked: bool = False
    problem: str = ""


async def knock(identity: Identity, proxy: Proxy | None = None) -> Welcome:
    """Contact all known endpoints concurrently, and apply the first useful response."""
    doors = preferred(identity.doors)
    asking = [asyncio.ensure_future(_ask(identity, door, proxy)) for door in doors]
    problem = ""
    try:
        for answered in asyncio.as_completed(asking):
            welcome = await answered
            if welcome.scheduler or welcome.is_revoked:
                return welcome
            problem = welcome.problem or problem
    finally:
        await cancel_and_wait(*asking, ignore_errors=True)
    return Welcome(problem=problem)


async def _ask(identity: Identity, door: str, proxy: Proxy | None) -> Welcome:
    request = {
        "renew": to_pem(identity.certificate).decode(),
        "request": identity.request().decode(),
    }
    try:
        async with asyncio.timeout(LIMIT_S):
            answer = await ask_door(door, proxy, identity.client_context("server"), request)
    except PeerError as error:
        return Welcome(problem=f"the server at {door} rejected the request: {error}")
    except (OSError, TimeoutError, ValueError) as error:
        reason = tls_reason(error)
        return Welcome(problem=reason and f"the server at {door} is not trusted: {reason}")
    is_revoked = bool(answer.get("is_revoked"))
    try:
        identity.take(
            certificate=answer.get("certificate", "").encode(), revoked=answer["revoked"].encode()
        )
    except (OSError, PeerError) as error:
        problem = f"cannot save the response of the server at {door} in {identity.folder}: {error}"
        return Welcome(is_revoked=is_revoked, problem=problem)
    return Welcome(answer.get("scheduler", ""), is_revoked)
