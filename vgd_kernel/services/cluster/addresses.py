"""Network addresses of this machine, and the check of which addresses require TLS."""

from __future__ import annotations

import ipaddress
import socket
from typing import TYPE_CHECKING

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.security.handshake_errors import JOIN
from vgd_kernel.system.http import LOOPBACK
from vgd_kernel.toolkit.net.loopback import is_loopback

if TYPE_CHECKING:
    from vgd_kernel.services.security.identity import Identity


def overlap(first: str, second: str) -> bool:
    """Return whether listeners on two hosts may compete for a port."""
    try:
        one, other = ipaddress.ip_address(first), ipaddress.ip_address(second)
    except ValueError:
        return True
    return one == other or one.is_unspecified or other.is_unspecified


def host_of(address: str) -> str:
    """Return the host in an address like ``tls://host:port``."""
    return address.rpartition("://")[2].rpartition(":")[0].strip("[]")


def choose_identity(address: str, identity: Identity | None) -> Identity | None:
    """Return the identity to use at an address, None for a plain connection within this machine.

    Raises:
        PlatformError: The address needs an identity and there is none, or it is one without TLS.
    """
    if not address.startswith("tls://"):
        if is_loopback(host_of(address)):
            return None
        if identity is not None:
            raise PlatformError(
                f"The address {address} does not use TLS. Use tls://… or a local address, and "
                "start the remote scheduler with certificates from `vgd ca issue`."
            )
    if identity is None:
        raise PlatformError(
            f"{address} is remote or requires TLS, but this machine has no identity. {JOIN}"
        )
    return identity


def local_address(scheduler: str) -> str:
    """Return the address of this machine that reaches the scheduler."""
    return route_to(scheduler) or LOOPBACK


def route_to(scheduler: str) -> str:
    """Return the address of this machine that reaches a scheduler; empty without a route."""
    try:
        address = socket.getaddrinfo(host_of(scheduler), 1, type=socket.SOCK_DGRAM)[0]
        family, kind, _, _, target = address
        with socket.socket(family, kind) as probe:
            probe.connect(target)  # a datagram socket: nothing is sent
            return str(probe.getsockname()[0])
    except OSError:
        return ""
