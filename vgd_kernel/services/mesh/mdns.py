"""Members of one network segment announce themselves by mDNS (RFC 6762, RFC 6763), by zeroconf.

Anybody on the segment can announce anything: what is heard here is an address to try, no more.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable

from zeroconf import DNSQuestionType, IPVersion, ServiceStateChange, Zeroconf
from zeroconf.asyncio import AsyncServiceBrowser, AsyncServiceInfo, AsyncZeroconf

from vgd_kernel.services.mesh.config import join_address
from vgd_kernel.system.tasks import TaskSet

SERVICE = "_vgd._tcp.local."

DOOR_LIMIT_S = 3.0
"""How long a machine with a token looks for a server; one that is there answers within a second."""


@contextlib.asynccontextmanager
async def announced(
    instance: str,
    host: str,
    port: int,
    *,
    fingerprint: bytes,
    door_port: int,
    on_address: Callable[[str], None],
) -> AsyncIterator[None]:
    """Announce a member and look for the others of its cluster while the block runs.

    Args:
        instance: Unique name of the announcement.
        host: Address of the member; mDNS uses its interface alone.
        port: Where the member listens.
        fingerprint: Of the authority; other clusters on the segment are left alone.
        door_port: Where new machines join by a token, 0 when not here.
        on_address: Called with ``host:port`` of each other member.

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
        properties={"cluster": _label(fingerprint), "door": str(door_port)},
    )

    def hear(service: AsyncServiceInfo) -> None:
        if service.name != name and service.port:
            on_address(join_address(service.parsed_addresses()[0], service.port))

    async with _browsing(host, fingerprint, hear) as network:
        # the name is unique by its making, which saves the 0.5 s of probing (RFC 6762, 8.1)
        sending = await network.async_register_service(own, cooperating_responders=True)
        repeating = asyncio.ensure_future(sending)
        try:
            yield
        finally:
            repeating.cancel()


async def find_doors(fingerprint: bytes, host: str, *, limit_s: float = DOOR_LIMIT_S) -> list[str]:
    """Return ``host:port`` of servers that claim to let machines join; empty when none does.

    Args:
        fingerprint: Of the authority, as a token holds it.
        host: Own address, on whose interface is looked.
        limit_s: How long to wait for the first one.
    """
    doors: list[str] = []
    heard = asyncio.Event()

    def hear(service: AsyncServiceInfo) -> None:
        port = service.decoded_properties.get("door") or ""
        if port.isdecimal() and 0 < int(port) < 65536:
            doors.append(join_address(service.parsed_addresses()[0], int(port)))
            heard.set()

    async with _browsing(host, fingerprint, hear):
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(heard.wait(), limit_s)
    return list(dict.fromkeys(doors))


@contextlib.asynccontextmanager
async def _browsing(
    host: str, fingerprint: bytes, hear: Callable[[AsyncServiceInfo], None]
) -> AsyncIterator[AsyncZeroconf]:
    version = IPVersion.V6Only if ":" in host else IPVersion.V4Only
    tasks = TaskSet("mDNS")
    # answers by multicast: of several processes on a machine only one would get a unicast answer
    asking = DNSQuestionType.QM

    async def resolve(zeroconf: Zeroconf, name: str) -> None:
        service = AsyncServiceInfo(SERVICE, name)
        is_whole = await service.async_request(zeroconf, 3000, asking)
        if is_whole and service.decoded_properties.get("cluster") == _label(fingerprint):
            hear(service)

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
