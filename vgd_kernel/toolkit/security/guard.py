"""The `Guard` interface, which a node consults before it opens a file or a connection.

A node gets it from `guard_of`, and `vgd_kernel.toolkit.runtime.folders.file_locator` checks every
path with it. The base `Guard` allows everything. A sandboxed flow has
`vgd_kernel.engine.execution.sandbox_guard.PolicyGuard`.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from os import PathLike
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.errors import PlatformError

if TYPE_CHECKING:
    from vgd_kernel.toolkit.security.confinement import Policy

_PORTS = {"http": 80, "ws": 80, "https": 443, "wss": 443, "mqtt": 1883, "mqtts": 8883}


@dataclass(frozen=True, slots=True)
class Reach:
    """The paths and hosts in the fields of a node. Messages may name more.

    Attributes:
        read: Paths that it reads, as they were typed.
        write: Paths that it writes.
        hosts: Hosts that it connects to, each with its port.
        unguarded: What it does that no guard can check; completes "this node ...".
    """

    read: Sequence[str] = ()
    write: Sequence[str] = ()
    hosts: Sequence[tuple[str, int]] = ()
    unguarded: str = ""


class Guard:
    """Checks the paths and hosts of one node. Safe from any thread.

    Attributes:
        is_active: It may refuse something.
    """

    is_active = False

    def check_path(self, path: str | PathLike[str], *, write: bool = False) -> None:
        """Allow a path to be opened now, following symbolic links.

        Raises:
            SandboxError: The policy does not allow it; the text says how to grant it.
        """

    def allows_path(self, path: str | PathLike[str], *, write: bool = False) -> bool:
        """Return whether `check_path` would pass."""
        return True

    def check_host(self, host: str, port: int) -> None:
        """Allow a TCP connection.

        Raises:
            SandboxError: The policy does not allow it; the text says how to grant it.
        """

    def check_url(self, url: object) -> None:
        """Call `check_host` for a URL. A URL without a valid host is rejected."""
        if self.is_active:
            self.check_host(*host_of(str(url)))

    def check_request(self, request: Any) -> None:
        """Call `check_url` as an httpx request hook, which also runs for redirects."""
        self.check_url(request.url)

    @property
    def output_folder(self) -> str:
        """The flow's output folder; empty unless the policy grants one."""
        return ""

    def under(self, policy: Policy) -> Guard:
        """Return the guard for code with its own policy, which applies even to allowed types."""
        return self


NO_GUARD = Guard()


def guard_of(service: Callable[[Any], Any]) -> Guard:
    """Return the guard of a node, given ``ctx.service``."""
    try:
        guard: Guard = service(Guard)
    except PlatformError, KeyError:
        return NO_GUARD
    return guard


def host_of(url: str) -> tuple[str, int]:
    """Return the host and port of a URL; what is missing is empty or 0.

    >>> host_of("https://user@Example.org/a"), host_of("mqtt://[::1]:9"), host_of("http://a:b")
    (('example.org', 443), ('::1', 9), ('', 0))
    """
    try:
        parts = urlsplit(url.strip())
        return parts.hostname or "", parts.port or _PORTS.get(parts.scheme, 0)
    except ValueError:
        return "", 0


def is_same_origin(url: str, other: str) -> bool:
    """Return whether two URLs have the same scheme, host and port, and so may share credentials."""
    return host_of(url) == host_of(other) and urlsplit(url).scheme == urlsplit(other).scheme


def hosts_named(*urls: str) -> list[tuple[str, int]]:
    """Return the hosts for a `Reach`, without those that a template or a message completes."""
    return [(host, port) for host, port in map(host_of, urls) if host and port and "{" not in host]
