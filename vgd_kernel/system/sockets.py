"""Portable socket options, network interface addresses, and private connections on one machine.

A private connection uses a Unix socket, or a named pipe on Windows.
"""

from __future__ import annotations

import secrets
import socket
import struct
import sys
from collections.abc import Iterator
from ipaddress import IPv6Address
from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.system import posix

if TYPE_CHECKING:
    import asyncio

    import aiohttp

_GET_ADDRESS, _GET_MASK = 0x8915, 0x891B
"""Linux ``ioctl`` requests (netdevice(7)), which fail on other systems."""


def allow_rebinding(listener: socket.socket) -> None:
    """Let a listener take a port right after its predecessor, but never one that is in use.

    That is the default on Windows, where ``SO_REUSEADDR`` would share the port silently.
    """
    if sys.platform != "win32":
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)


def keep_alive(connection: socket.socket, idle_s: int) -> None:
    """Probe a TCP connection that has been idle for some time."""
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    if sys.platform == "darwin":
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPALIVE, idle_s)
    elif hasattr(socket, "TCP_KEEPIDLE"):
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, idle_s)


def interface_addresses() -> Iterator[tuple[str, str, int]]:
    """Yield interfaces with their addresses, as ``address/bits``, and scopes."""
    if sys.platform != "linux" or not hasattr(posix, "ioctl"):
        import psutil  # type: ignore[import-untyped]  # it has no types

        for name, addresses in psutil.net_if_addrs().items():
            for each in addresses:
                if each.family == socket.AF_INET and each.netmask:
                    yield name, f"{each.address}/{each.netmask}", 0
        return
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        for _, name in socket.if_nameindex():
            request = struct.pack("256s", name.encode()[:15])
            try:
                address, mask = (
                    socket.inet_ntoa(posix.ioctl(probe, command, request)[20:24])
                    for command in (_GET_ADDRESS, _GET_MASK)
                )
            except OSError:
                continue  # it has none
            yield name, f"{address}/{mask}", 0
    table = Path("/proc/net/if_inet6")
    if not table.exists():
        return
    for line in table.read_text(encoding="utf-8").splitlines():
        address, index, bits, _, _, name = line.split()
        ipv6 = IPv6Address(int(address, 16))
        yield name, f"{ipv6}/{int(bits, 16)}", int(index, 16) if ipv6.is_link_local else 0


def pipe_address(name: str) -> str:
    """Return an unguessable name for a pipe on Windows."""
    return rf"\\.\pipe\vgd-{name}-{secrets.token_hex(16)}"


def private_address(folder: str, name: str) -> str:
    """Return an address for a local server, in a folder that only this user can read."""
    return pipe_address(name) if sys.platform == "win32" else str(Path(folder, name))


async def connect_privately(address: str) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Connect to a `private_address`."""
    import asyncio  # sandboxed processes need this module, but no event loop

    if sys.platform == "win32":
        loop, reader = asyncio.get_running_loop(), asyncio.StreamReader()
        protocol = asyncio.StreamReaderProtocol(reader)
        if not isinstance(loop, asyncio.ProactorEventLoop):
            raise OSError("On Windows, deploy or serve the flow to use this node's routes.")
        transport, _ = await loop.create_pipe_connection(lambda: protocol, address)
        return reader, asyncio.StreamWriter(transport, protocol, reader, loop)
    return await asyncio.open_unix_connection(address)


def private_connector(address: str) -> aiohttp.BaseConnector:
    """Return aiohttp's connector for a `private_address`."""
    import aiohttp  # large, and rarely needed

    if sys.platform == "win32":
        return aiohttp.NamedPipeConnector(address)
    return aiohttp.UnixConnector(address)
