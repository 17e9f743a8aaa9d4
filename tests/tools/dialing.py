"""Keeps the test process from dialing an address that no test has set up.

Tests listen on this machine, on ports of the pool or on those that the system assigns; a
connection to anything else is refused before it is tried, and fails the test. For an address that
refuses, use `ports.closed_port`. Names are resolved by a stub that knows only this machine.
The one exception is the download of the models that tests run, on a machine that lacks them.
"""

from __future__ import annotations

import contextlib
import ipaddress
import socket
import traceback
from collections.abc import Iterator
from typing import Any
from urllib.parse import urlsplit

from ports import PORTS

_own_hosts: set[str] = set()
_own_addresses: set[tuple[str | None, int | None]] = set()

refused: list[str] = []
"""What was dialed in spite of the rule; ``conftest.py`` reports and clears it."""

may_download = True
"""Whether the current test may download a model; `tiers` sets it."""

_REAL = {"connect": socket.socket.connect, "connect_ex": socket.socket.connect_ex}
_resolve = socket.getaddrinfo


def guard() -> None:
    """Put the guard and the stub resolver in place for the rest of the process."""
    socket.getaddrinfo = _stub_resolver
    for name, connect in _REAL.items():
        setattr(socket.socket, name, _guarded(connect))


def set_up(network: str) -> None:
    """Allow every port of a network that a test has made for its own processes."""
    _own_hosts.update(map(str, ipaddress.ip_network(network).hosts()))


@contextlib.contextmanager
def served_at(url: str) -> Iterator[None]:
    """Allow the address that a test's own server reports, such as one with a default port."""
    address = urlsplit(url).hostname, urlsplit(url).port
    _own_addresses.add(address)
    try:
        yield
    finally:
        _own_addresses.discard(address)


def _stub_resolver(host: Any, port: Any, family=0, type=0, proto=0, flags=0) -> Any:
    name = host.decode() if isinstance(host, bytes) else host
    if (
        name
        and name.lower() not in ("localhost", socket.gethostname().lower())
        and not _downloads()
    ):
        flags |= socket.AI_NUMERICHOST  # asks no name server
    return _resolve(host, port, family, type, proto, flags)


def _guarded(connect: Any) -> Any:
    def checked(self: socket.socket, address: Any) -> Any:
        is_tcp = self.type == socket.SOCK_STREAM and isinstance(address, tuple)
        if is_tcp and not _is_own(address[0], address[1], self.family):
            if _downloads():
                return connect(self, address)
            refused.append(f"{address[0]}:{address[1]}")
            raise ConnectionRefusedError(f"no test has set up {refused[-1]}")
        return connect(self, address)

    return checked


def _downloads() -> bool:
    modules = (frame.f_globals.get("__name__", "") for frame, _ in traceback.walk_stack(None))
    return may_download and any(module.startswith("huggingface_hub.") for module in modules)


def _is_own(host: str, port: int, family: int) -> bool:
    if host in _own_hosts or (host, port) in _own_addresses:
        return True
    if port < PORTS.start:
        return False
    address = _stub_resolver(host or None, 0, family)[0][4]
    if ipaddress.ip_address(address[0]).is_loopback:
        return True
    with contextlib.suppress(OSError), socket.socket(family) as probe:
        probe.bind(address)
        return True
    return False
