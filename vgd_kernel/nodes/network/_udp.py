"""UDP sockets for nodes. As in Node-RED, the nodes of a run share one socket per port."""

import asyncio
import errno
import socket
import struct
from collections.abc import Callable
from typing import Any
from weakref import WeakKeyDictionary

from vgd_kernel.model import Context
from vgd_kernel.model.context import ContextStore

MULTICAST_HOPS = 128
"""The multicast TTL, the same as in Node-RED."""

Take = Callable[[bytes, tuple[str, int]], None]


class UdpSocket(asyncio.DatagramProtocol):
    """One socket, shared by the nodes of a run that name its port."""

    def __init__(self, *, version6: bool) -> None:
        family = socket.AF_INET6 if version6 else socket.AF_INET
        self._version6 = version6
        self._socket = socket.socket(family, socket.SOCK_DGRAM)
        self._socket.setblocking(False)
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self._transport: asyncio.DatagramTransport | None = None
        self.takers: list[Take] = []

    def bind(self, port: int, host: str = "") -> int:
        """Bind and return the port; 0 picks a free one. Raises OSError if it is unavailable."""
        every = "::" if self._version6 else "0.0.0.0"  # noqa: S104 - Node-RED's
        self._socket.bind((host or every, port))
        bound: int = self._socket.getsockname()[1]
        return bound

    async def receive(self) -> None:
        loop = asyncio.get_running_loop()
        self._transport, _ = await loop.create_datagram_endpoint(lambda: self, sock=self._socket)

    def datagram_received(self, data: bytes, addr: tuple[Any, ...]) -> None:
        for take in self.takers:
            take(data, (addr[0], addr[1]))

    def broadcast(self) -> None:
        """Allow broadcasts, and disable multicast loopback."""
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        if self._version6:
            self._socket.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_LOOP, 0)
        else:
            self._socket.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_LOOP, 0)

    def join(self, group: str, interface: str) -> None:
        """Join a multicast group on an interface: its name or address, empty for any.

        Raises:
            OSError: No such group or interface.
        """
        named = bool(interface) and "." not in interface and ":" not in interface
        index = socket.if_nametoindex(interface) if named else 0
        if self._version6:
            request = socket.inet_pton(socket.AF_INET6, group) + struct.pack("@I", index)
            self._socket.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, MULTICAST_HOPS)
            self._socket.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_JOIN_GROUP, request)
            return
        address = socket.inet_aton(interface if interface and not named else "0.0.0.0")  # noqa: S104
        request = socket.inet_aton(group) + address + struct.pack("@i", index)
        self._socket.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_TTL, MULTICAST_HOPS)
        self._socket.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, request)

    def send(self, data: bytes, address: str, port: int) -> None:
        """Send a datagram to a numeric address.

        Raises:
            OSError: It cannot be sent.
        """
        self._socket.sendto(data, (address, port))

    def close(self) -> None:
        if self._transport is not None:
            self._transport.close()
        else:
            self._socket.close()


_sockets: WeakKeyDictionary[ContextStore, dict[int, UdpSocket]] = WeakKeyDictionary()


def sockets_of(ctx: Context) -> dict[int, UdpSocket]:
    return _sockets.setdefault(ctx.context("global"), {})


def error_name(error: OSError) -> str:
    """Return the system's name of an error: ``EADDRINUSE``."""
    return errno.errorcode.get(error.errno or 0, str(error))


def join_group(ctx: Context, opened: UdpSocket, group: str, interface: str) -> str:
    """Join a multicast group. On failure, report a node error and return its text."""
    try:
        opened.join(group, interface)
    except OSError as error:
        if error.errno in (errno.EINVAL, None):
            text = f"Bad Multicast Address: {group!r}; expected an address such as 239.1.2.3."
        elif error.errno == errno.ENODEV:
            text = f"Must be ip address of the required interface, got {interface!r}."
        else:
            text = f"error: {error_name(error)}"
        ctx.error(text)
        return text
    if interface:
        ctx.status(text=interface)
    return ""
