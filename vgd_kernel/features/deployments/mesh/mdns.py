"""Announces and discovers members on the local network with mDNS (RFC 6762, 6763; zeroconf).

Any host on the segment can announce anything, so a result is only an address to try.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable

from zeroconf import DNSQuestionType, IPVersion, ServiceStateChange, Zeroconf
from zeroconf.asyncio import AsyncServiceBrowser, AsyncServiceInfo, AsyncZeroconf

from vgd_kernel.services.cluster.mesh_config import join_address
from vgd_kernel.system.tasks import TaskSet, wait_for_event

SERVICE = "_vgd._tcp.local."

SEARCH_LIMIT_S = 3.0
"""The time that a joining machine searches for a server; servers answer within a second."""


@contextlib.asynccontextmanager
async def announced(
    instance: str,
    host: str,
    port: int,
    *,
    fingerprint: bytes,
    join_port: int,
    on_address: Callable[[str], None],
) -> AsyncIterator[None]:
    """Announce a member, and discover the others of its cluster, while the block runs.

    Args:
        instance: The unique name of the announcement.
        host: The member's address; mDNS uses only its interface.
        fingerprint: The certificate authority's fingerprint; other clusters are ignored.
        join_port: The port on which new machines join with a token; 0 if there is none.
        on_address: Called with the ``host:port`` of each other member.

    Raises:
        OSError: The interface cannot be used for multicast.
    """
    name = f"{instance}.{SERVICE}"
    own = AsyncServiceInfo(
        SERVICE,
        name,
        port=port,
        parsed_addresses=[host],
        server=f"{instance}.local.",
        properties={"cluster": _label(fingerprint), "door": str(join_port)},
    )

    def on_service(service: AsyncServiceInfo) -> None:
        if service.name != name and service.port:
            on_address(join_address(service.parsed_addresses()[0], service.port))

    async with _browsing(host, fingerprint, on_service) as network:
        # the name is unique by construction, which saves 0.5 s of probing (RFC 6762, 8.1)
        sending = await network.async_register_service(own, cooperating_responders=True)
        repeating = asyncio.ensure_future(sending)
        try:
            yield
        finally:
            repeating.cancel()


async def find_join_ports(
    fingerprint: bytes, host: str, *, limit_s: float = SEARCH_LIMIT_S
) -> list[str]:
    """Return the ``host:port`` of servers that advertise a join port; empty after ``limit_s``.

    ``fingerprint`` is the certificate authority's, from the join token. The search uses the
    interface of the local address ``host``.
    """
    addresses: list[str] = []
    discovered = asyncio.Event()

    def on_service(service: AsyncServiceInfo) -> None:
        port = service.decoded_properties.get("door") or ""
        if port.isdecimal() and 0 < int(port) < 65536:
            addresses.append(join_address(service.parsed_addresses()[0], int(port)))
            discovered.set()

    async with _browsing(host, fingerprint, on_service):
        await wait_for_event(discovered, limit_s)
    return list(dict.fromkeys(addresses))


@contextlib.asynccontextmanager
async def _browsing(
    host: str, fingerprint: bytes, on_service: Callable[[AsyncServiceInfo], None]
) -> AsyncIterator[AsyncZeroconf]:
    version = IPVersion.V6Only if ":" in host else IPVersion.V4Only
    tasks = TaskSet("mDNS")
    # answers by multicast: of several processes on a machine only one would get a unicast answer
    asking = DNSQuestionType.QM

    async def resolve(zeroconf: Zeroconf, name: str) -> None:
        service = AsyncServiceInfo(SERVICE, name)
        is_whole = await service.async_request(zeroconf, 3000, asking)
        if is_whole and service.decoded_properties.get("cluster") == _label(fingerprint):
            on_service(service)

    def changed(
        zeroconf: Zeroconf, service_type: str, name: str, state_change: ServiceStateChange
    ) -> None:
        if state_change is not ServiceStateChange.Removed:
            tasks.spawn(resolve(zeroconf, name))

    async with AsyncZeroconf(interfaces=[host], ip_version=version) as network:
        browser = AsyncServiceBrowser(network.zeroconf, SERVICE, [changed], question_type=asking)
        try:
            yield network
        finally:
            await browser.async_cancel()
            await tasks.close()


def _label(fingerprint: bytes) -> str:
    return fingerprint[:8].hex()
